internal import DiscoveryCore
internal import DiscoveryWire

/// One check of a service, as its client has defined it.
struct ConsulCheck: JSONRecord {
    var id = ""
    var name: String?
    var notes: String?
    /// `DeregisterCriticalServiceAfter`, milliseconds.
    var removeAfter: Int?
    /// The value of `Declarations.checkKey`, and stored there.
    var declaration = ""
    /// Nil for a check that the node holds: it shows its headers to nobody.
    var headers: JSONMap<String>? = .blank
    /// Where the node holds the check; nil for one that a request has brought.
    var position: Int?
    /// For a TTL check: what its client has reported last; nil: passing, without an output.
    var report: Report?

    struct Report: JSONRecord {
        private(set) var status = ""
        private(set) var output = ""
        /// Until when changes of the output alone have been paid for, seconds since 1970.
        var paidUntil: Int64?

        /// Each change is a write that all nodes and consumers get. So after twenty in a row, the
        /// output changes once in this many seconds.
        private static let outputCost: Int64 = 10

        init() {}

        init(_ state: Health.State, output: String?) {
            (status, self.output) = (state.name, ConsulCheck.shortened(output ?? ""))
        }

        static let passing = Report(.passing, output: nil)

        mutating func map(_ member: inout JSONMembers) {
            member("output", &output)
            member("paidUntil", &paidUntil, .sparse)
            member("status", &status)
        }

        /// This report as the successor of `old`; nil if it is not worth a write.
        func following(_ old: Report, at second: Int64) -> Report? {
            if status != old.status { return self }
            // A later time is that of a wrong clock.
            let paid = old.paidUntil.flatMap { $0 > second + 3_600 ? nil : $0 }
            let start = max(paid ?? second, second)
            guard output != old.output, start - second < 20 * Self.outputCost else { return nil }
            var next = self
            next.paidUntil = start + Self.outputCost
            return next
        }
    }

    mutating func map(_ member: inout JSONMembers) {
        member("id", &id)
        member("name", &name, .sparse)
        member("notes", &notes, .sparse)
        member("removeAfter", &removeAfter, .sparse)
    }

    var isTTL: Bool { declaration.hasPrefix("ttl=") }

    /// Every consumer gets these texts with the instance.
    static func shortened(_ text: String) -> String { String(text.unicodeScalars.prefix(256)) }

    static func state(named name: String) -> Health.State? {
        [.passing, .warning, .critical].first { $0.name == name }
    }
}

extension ConsulCheck {
    private static let unsupported = [
        "Args", "ScriptArgs", "Script", "DockerContainerID", "H2PING", "UDP", "OSService",
        "AliasService", "AliasNode",
    ]

    init(_ object: ConsulObject, id: String) throws(Rejection) {
        if let key = Self.unsupported.first(where: object.has) {
            throw .unsupported(
                "Invalid check: \(key) is not supported; TTL, HTTP, TCP and GRPC checks are")
        }
        let start = try object.status("Status") ?? .critical
        self.init(
            id: id, name: try object.text("Name").map(Self.shortened),
            notes: try object.text("Notes").map(Self.shortened),
            removeAfter: try object.milliseconds("DeregisterCriticalServiceAfter"))
        let (ttl, interval) = (try object.milliseconds("TTL"), try object.milliseconds("Interval"))
        let targets = ["HTTP", "TCP", "GRPC"].count(where: object.has)
        if let ttl, interval == nil, targets == 0 {
            let length = DurationText.text(milliseconds: min(max(ttl, 1_000), 86_400_000))
            declaration = "ttl=\(length)"
            report = start == .passing ? nil : Report(start, output: nil)
            return
        }
        guard let interval, ttl == nil, targets > 0 else {
            throw Rejection(
                "Invalid check: it needs either TTL, or Interval with HTTP, TCP or GRPC")
        }
        var probe = try ConsulProbe(object)
        let timeout = try object.milliseconds("Timeout") ?? 10_000
        probe.check.interval = Self.duration(interval, in: 1_000...3_600_000)
        probe.check.timeout = Self.duration(timeout, in: 100...30_000)
        probe.check.failures = try Self.count("FailuresBeforeCritical", in: object)
        probe.check.successes = try Self.count("SuccessBeforePassing", in: object)
        probe.check.startsCritical = start == .critical
        (declaration, headers) = (probe.check.declaration, JSONMap(probe.headers))
    }

    /// Without its initial status, if the check would have had another result since.
    func aged(by age: TimeSpan) -> ConsulCheck {
        guard age > .zero, var check = declared, age > check.interval else { return self }
        var aged = self
        if isTTL {
            aged.report = Report(.critical, output: nil)
        } else {
            check.startsCritical = true
            aged.declaration = check.declaration
        }
        return aged
    }

    private static func duration(_ milliseconds: Int, in range: ClosedRange<Int>) -> TimeSpan {
        Int64(min(max(milliseconds, range.lowerBound), range.upperBound)) * TimeSpan.millisecond
    }

    private static func count(_ key: String, in object: ConsulObject) throws(Rejection) -> Int {
        Int(max(1, try object.integer(key, in: 0...100) ?? 1))
    }
}

/// What entries show of the definition.
extension ConsulCheck {
    /// `type` is "ttl", "http", "grpc" or "tcp", and empty without a declaration. The durations are
    /// as Go prints them, and empty for a TTL.
    var definition: (type: String, interval: String, timeout: String) {
        if isTTL { return ("ttl", "", "") }
        guard !declaration.isEmpty, let probe = declared else { return ("", "", "") }
        let type = probe.isHTTP ? "http" : probe.isGRPC ? "grpc" : "tcp"
        return (type, Self.text(of: probe.interval), Self.text(of: probe.timeout))
    }

    private var declared: Check? {
        // An update can declare a target that refers to the instance's address. Any will do here.
        return Declarations(
            metadata: [
                .init(key: Array(Declarations.checkKey.utf8), value: Array(declaration.utf8))
            ],
            addresses: [Array("http://localhost".utf8), Array("grpc://localhost:1".utf8)]
        ).checks.first
    }

    private static func text(of duration: TimeSpan) -> String {
        let milliseconds = duration / TimeSpan.millisecond
        if milliseconds < 1_000 { return "\(milliseconds)ms" }
        var fraction = "." + String(1_000 + milliseconds % 1_000).dropFirst()
        while fraction.last == "0" || fraction.last == "." { fraction.removeLast() }
        let (minutes, seconds) = (milliseconds / 1_000).quotientAndRemainder(dividingBy: 60)
        return (minutes < 60 ? "" : "\(minutes / 60)h") + (minutes < 1 ? "" : "\(minutes % 60)m")
            + "\(seconds)\(fraction)s"
    }
}
