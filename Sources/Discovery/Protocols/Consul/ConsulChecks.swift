internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The checks of a service, and their place in its metadata.
///
/// The node runs the checks as declared ones. What the client itself reports as critical gives the
/// instance status 2, which every node and protocol understands.
struct ConsulChecks {
    var all: [ConsulCheck] = []

    private static let checksKey = "discovery.consul.checks"
    static let reportsKey = Orders.reportsKey
    /// Consul removes nothing sooner.
    private static let removalMillisecondsMin = 60_000
    /// In Consul a dead host's services end with its agent. Here nothing else would remove them.
    private static let removalMillisecondsUsual = 86_400_000
    private static let removalMillisecondsMax = 30 * 86_400_000

    init() {}

    init(of instance: Instance) {
        let content = instance.shown
        let reports = content.decoded([String: ConsulCheck.Report].self, for: Self.reportsKey)
        let stored = content.decoded([ConsulCheck].self, for: Self.checksKey) ?? []
        for (index, var check) in stored.prefix(Declarations.checksMax).enumerated() {
            guard let declaration = content.text(for: Declarations.checkKey(at: index)) else {
                continue
            }
            (check.declaration, check.report) = (declaration, reports?[check.id])
            (check.headers, check.position) = (nil, index)
            all.append(check)
        }
    }

    var status: InstanceStatus {
        all.contains { $0.report?.status == Health.State.critical.name } ? .waiting : .up
    }

    /// A TTL check that is there already keeps its state.
    mutating func add(_ check: ConsulCheck) {
        guard let index = all.firstIndex(where: { $0.id == check.id }) else {
            return all.append(check)
        }
        let old = exchange(&all[index], with: check)
        if old.isTTL, check.isTTL { all[index].report = old.report }
    }

    /// Empty if all TTL checks pass without an output, so that a heartbeat need not read it.
    var reportsEntry: InstanceContent.Entry {
        let reports = Dictionary(all.compactMap { check in check.report.map { (check.id, $0) } }) {
            $1
        }
        return reports.isEmpty ? .init(Self.reportsKey, "") : .init(Self.reportsKey, json: reports)
    }

    /// The register of a service with these checks. They replace those in the metadata of `parts`.
    func registration(
        of key: InstanceKey, serviceID: String, _ parts: ConsulParts, _ context: ProtocolContext
    ) throws(Rejection) -> Registration {
        guard all.count <= Declarations.checksMax else {
            throw Rejection("a service may have at most \(Declarations.checksMax) checks")
        }
        let own = entries(serviceID: serviceID)
        let others = parts.metadata.filter { entry in
            !entry.key.starts(with: Declarations.checkKey.utf8)
                && !own.contains { $0.key == entry.key }
        }
        let content = try context.content(
            region: Array(context.node.region.utf8), version: parts.version, addrs: parts.addrs,
            metadata: others + own.filter { !$0.value.isEmpty })
        var registration = Registration(key: key, content: content, status: status)
        registration.checkHeaders = try headers()
        registration.keptChecks = all.enumerated().compactMap { new, check in
            check.position.map { (old: $0, new: new) }
        }
        registration.keepsExpiredTTL = true
        return registration
    }

    private func entries(serviceID: String) -> [InstanceContent.Entry] {
        let ids = [ConsulID.service(serviceID)] + all.map { $0.isTTL ? .ttl($0.id) : .check($0.id) }
        // The node has one time for all checks, and must not remove sooner than any allows.
        let asked = all.map { $0.removeAfter ?? Self.removalMillisecondsUsual }.max() ?? 0
        let removal = min(max(asked, Self.removalMillisecondsMin), Self.removalMillisecondsMax)
        return all.enumerated().map { .init(Declarations.checkKey(at: $0), $1.declaration) } + [
            .init(ExternalIDs.idsKey, ids.map(\.text).joined(separator: "\n")),
            .init(Declarations.leaseKey, Declarations.permanent),
            .init(
                Declarations.removeAfterKey,
                all.isEmpty ? "" : DurationText.text(milliseconds: removal)),
            all.isEmpty ? .init(Self.checksKey, "") : .init(Self.checksKey, json: all),
            reportsEntry,
        ]
    }

    private func headers() throws(Rejection) -> [CheckHeader] {
        var headers: [CheckHeader] = []
        for (index, check) in all.enumerated() {
            for (name, value) in check.headers ?? [] {
                guard let header = CheckHeader(check: index, name: name, value: value) else {
                    throw Rejection(
                        "Invalid check: the header \(Message.quote(name)) cannot be sent")
                }
                headers.append(header)
            }
        }
        return headers
    }
}

typealias ConsulParts = (version: [UInt8], addrs: [[UInt8]], metadata: [InstanceContent.Entry])

/// Consul's IDs as `ExternalIDs`. Services and checks have IDs of their own.
enum ConsulID {
    case service(String)
    case ttl(String)
    case check(String)

    var isTTL: Bool { if case .ttl = self { true } else { false } }

    var text: String {
        switch self {
        case .service(let id): "service/" + id
        case .ttl(let id): "ttl/" + id
        case .check(let id): "check/" + id
        }
    }
}
