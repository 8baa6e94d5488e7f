internal import DiscoveryCore
internal import DiscoveryHTTP

/// A line of the audit log, without the outcome of its operation.
struct AuditLine {
    let message: String
    let fields: [String: String]
    let topic: AuditLog.Topic
    let source: SourceAddress

    /// An update with more hosts takes several lines, so the limit of lines also limits the bytes.
    private static let hostsPerLine = 20

    /// The lines for an operation whose policy asks for them.
    static func lines(of operation: Operation, by caller: Caller) -> [AuditLine] {
        switch operation {
        // Anybody can claim to pass on another node's update, so only a known node is left out. A
        // bilibili node passes one on as an ordinary `set`, and is known only by `cluster.allow`.
        case .set(let setting):
            setting.sender.isClient || !caller.isNode ? lines(setting, caller) : []
        case .drain(let drain): [line(drain, caller)]
        case .steer(let request): request.isDryRun ? [] : [line(request, caller)]
        default: []
        }
    }

    private init(
        _ message: String, _ fields: [String: String], _ topic: AuditLog.Topic, _ caller: Caller
    ) {
        self.message = message
        self.fields = fields.merging(["from": caller.address, "principal": caller.name]) { $1 }
        self.topic = topic
        source = caller.source
    }

    /// Metadata is left out, because it may hold secrets.
    private static func lines(_ setting: SetRequest, _ caller: Caller) -> [AuditLine] {
        guard let key = setting.changes.first?.key else { return [] }
        func field(_ range: ByteRange) -> String { text(key.packed[range.range]) }
        return stride(from: 0, to: setting.changes.count, by: hostsPerLine).map { first in
            let changes = setting.changes[first...].prefix(hostsPerLine)
            func list(_ item: (SetRequest.Change) -> String) -> String {
                changes.map(item).joined(separator: ",")
            }
            let fields = [
                "app": "\(field(key.env))/\(field(key.appid))", "zone": field(key.zone),
                "hosts": "\(setting.changes.count)",
                "hostname": list { text($0.key.packed[$0.key.hostname.range]) },
                "status": list { $0.status.map { "\($0.rawValue)" } ?? "unchanged" },
                "metadata": list { $0.metadata == .unchanged ? "unchanged" : "changed" },
            ]
            return AuditLine("set", fields, first == 0 ? .sets : .moreHosts, caller)
        }
    }

    private static func line(_ drain: DrainRequest, _ caller: Caller) -> AuditLine {
        let fields = [
            "app": "\(text(drain.env))/\(text(drain.appid))", "zone": text(drain.zone),
            "hostname": text(drain.hostname), "reason": text(drain.reason),
        ]
        return AuditLine(drain.length == nil ? "undrain" : "drain", fields, .drains, caller)
    }

    private static func line(_ request: TrafficRequest, _ caller: Caller) -> AuditLine {
        var fields = request.rule.fields(about: request.subject)
        if request.change != .replacement { fields["update"] = "true" }
        return AuditLine(request.rule.isEnd ? "end of an order" : "order", fields, .rules, caller)
    }

    private static func text(_ bytes: some Collection<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self)
    }
}

extension OperatorRule {
    /// For a line of either log.
    func fields(about subject: Subject) -> [String: String] {
        var fields = ["order": subject.name, "reason": String(decoding: reason, as: UTF8.self)]
        if isEnd { return fields }
        if length != Self.endless { fields["seconds"] = "\(length / TimeSpan.second)" }
        if [.spillOver, .envSpillOver].contains(subject.kind) { fields["percent"] = "\(percent)" }
        if let split { fields["split"] = String(split.text.prefix(1_000)) }
        if [.warmUp, .envWarmUp].contains(subject.kind) {
            fields["warm_up_seconds"] = "\(window / TimeSpan.second)"
        }
        let all = shares.map { "\(String(decoding: $0.zone, as: UTF8.self))=\($0.weight)" }
        if !all.isEmpty { fields["shares"] = String(all.joined(separator: ",").prefix(1_000)) }
        return fields
    }
}
