internal import DiscoveryCore
internal import DiscoveryWire

/// One check of a service, as its client has defined it.
struct ConsulCheck: Codable {
    var id: String
    var name: String?
    var notes: String?
    /// `DeregisterCriticalServiceAfter`, milliseconds.
    var removeAfter: Int?
    /// The value of `Declarations.checkKey`, and stored there.
    var declaration = ""
    /// Nil for a check that the node holds: it shows its headers to nobody.
    var headers: [(name: String, value: String)]? = []
    /// Where the node holds the check; nil for one that a request has brought.
    var position: Int?
    /// For a TTL check: what its client has reported last; nil: passing, without an output.
    var report: Report?

    struct Report: Codable, Equatable {
        let status: String
        let output: String
        /// Until when changes of the output alone have been paid for, seconds since 1970.
        var paidUntil: Int64?

        /// Each change is a write that all nodes and consumers get. So after three in a row, the
        /// output changes once in this many seconds.
        private static let outputCost: Int64 = 10

        init(_ state: Health.State, output: String?) {
            (status, self.output) = (state.name, ConsulCheck.shortened(output ?? ""))
        }

        static let passing = Report(.passing, output: nil)

        /// This report as the successor of `old`; nil if it is not worth a write.
        func following(_ old: Report, at second: Int64) -> Report? {
            if status != old.status { return self }
            // A later time is that of a wrong clock.
            let paid = old.paidUntil.flatMap { $0 > second + 3_600 ? nil : $0 }
            let start = max(paid ?? second, second)
            guard output != old.output, start - second <= 2 * Self.outputCost else { return nil }
            var next = self
            next.paidUntil = start + Self.outputCost
            return next
        }
    }

    private enum CodingKeys: CodingKey { case id, name, notes, removeAfter }

    var isTTL: Bool { declaration.hasPrefix("ttl=") }

    /// Every consumer gets these texts with the instance.
    static func shortened(_ text: String) -> String { String(text.unicodeScalars.prefix(256)) }

    static func state(named name: String) -> Health.State? {
        [.passing, .warning, .critical].first { $0.name == name }
    }
}

extension ConsulCheck {
    private static let unsupported = [
        "Args", "ScriptArgs", "Script", "DockerContainerID", "GRPC", "H2PING", "UDP", "OSService",
        "AliasService", "AliasNode", "Body", "TLSServerName", "TCPUseTLS",
    ]

    init(_ object: ConsulObject, id: String) throws(Rejection) {
        if let key = Self.unsupported.first(where: object.has) {
            throw Rejection("Invalid check: \(key) is not supported; TTL, HTTP and TCP checks are")
        }
        guard let start = Self.state(named: try object.text("Status") ?? "critical") else {
            throw Rejection("Invalid check: Status must be passing, warning or critical")
        }
        self.init(
            id: id, name: try object.text("Name").map(Self.shortened),
            notes: try object.text("Notes").map(Self.shortened),
            removeAfter: try object.milliseconds("DeregisterCriticalServiceAfter"))
        let (ttl, interval) = (try object.milliseconds("TTL"), try object.milliseconds("Interval"))
        if let ttl, interval == nil, !object.has("HTTP"), !object.has("TCP") {
            declaration = "ttl=\(Self.duration(ttl, in: 1_000...86_400_000))"
            report = start == .passing ? nil : Report(start, output: nil)
            return
        }
        guard let interval, ttl == nil, object.has("HTTP") != object.has("TCP") else {
            throw Rejection("Invalid check: it needs either TTL, or Interval with HTTP or TCP")
        }
        let timeout = try object.milliseconds("Timeout") ?? 10_000
        let options = [
            "interval=\(Self.duration(interval, in: 1_000...3_600_000))",
            "timeout=\(Self.duration(timeout, in: 100...30_000))",
            "failures=\(max(1, try object.integer("FailuresBeforeCritical", in: 0...100) ?? 1))",
            "successes=\(max(1, try object.integer("SuccessBeforePassing", in: 0...100) ?? 1))",
        ]
        declaration =
            (try Self.target(object) + options + (start == .critical ? ["initial=critical"] : []))
            .joined(separator: " ")
        for member in object.has("HTTP") ? try object.map("Header") : [] where member.value != .null
        {
            guard let values = ConsulObject.texts(member.value) else {
                throw Rejection("Invalid check: each value of Header must be a list of strings")
            }
            headers? += values.map { (member.name, $0) }
        }
    }

    private static func duration(_ milliseconds: Int, in range: ClosedRange<Int>) -> String {
        DurationText.text(milliseconds: min(max(milliseconds, range.lowerBound), range.upperBound))
    }

    /// The target, and the options that only HTTP has.
    private static func target(_ object: ConsulObject) throws(Rejection) -> [String] {
        let (http, tcp) = (try object.text("HTTP"), try object.text("TCP"))
        let url = http ?? "tcp://\(tcp ?? "")"
        guard !url.contains(where: \.isWhitespace), let parts = URLParts(Array(url.utf8)),
            object.has("TCP") || url.lowercased().hasPrefix("http")
        else { throw Rejection("Invalid check: HTTP must be a URL, and TCP like host:port") }
        var (bytes, words) = (Array(url.utf8), [String]())
        // To Consul's client, loopback is its own machine, where the agent runs.
        let host = String(decoding: parts.host, as: UTF8.self)
        if ["", "127.0.0.1", "::1"].contains(host) {
            let brackets = host == "::1" ? 1 : 0
            bytes.replaceSubrange(
                parts.host.startIndex - brackets..<parts.host.endIndex + brackets,
                with: "localhost".utf8)
        }
        if try object.flag("TLSSkipVerify"), url.lowercased().hasPrefix("https:") {
            words.append("verify=false")
        }
        if object.has("HTTP"), let method = try object.text("Method")?.uppercased(), method != "GET"
        {
            guard Check.methods.contains(method) else {
                throw Rejection("Invalid check: Method must be GET, HEAD or OPTIONS")
            }
            words.append("method=\(method)")
        }
        return [String(decoding: bytes, as: UTF8.self)] + words
    }
}
