import TestSupport
import Testing

@testable import ProcessSupport

/// Records of every kind that no provider renews, so that a lost or garbled record stays so.
struct StandingRecords {
    /// Accepts the connections of any node that probes an instance.
    private let service: CheckedService
    private var rounds = 0
    /// The records as the nodes that took the writes have shown them.
    private var expected: Set<String> = []

    init() throws { service = try CheckedService() }

    /// Writes three instances, two operator actions on them, a tombstone and four traffic rules.
    mutating func add(at node: NodeProcess) throws {
        rounds += 1
        let name = "standing\(rounds)"
        let metadata = #"{"discovery.lease":"permanent","city":"上海","weight":"7"}"#
        let fields = [("appid", name), ("addrs", service.url), ("metadata", metadata)]
        for host in ["kept", "removed"] { try #require(try node.register(host, fields).code == 0) }
        try #require(try node.cancel("removed", [("appid", name)]).code == 0)

        let app = "env=dev&appid=\(name)"
        for (route, form) in [
            ("split", "\(app)&shares=2=5"), ("warm-up", "\(app)&seconds=60"),
            ("schedule", "\(app)&callers=sh001&shares=sh001=3,sh002=1"),
            ("evacuate", "zone=sh001&machine=\(name)&seconds=3600"),
        ] {
            let reply = try node.post("/discovery/\(route)", "\(form)&reason=r&force=true")
            try #require(try reply.code == 0, "\(reply.text)")
        }

        let consul = #"{"Name":"\#(name)","Port":\#(service.port),"Tags":["blue"]}"#
        try node.agent("service/register", consul)
        try node.agent("service/maintenance/\(name)?enable=true&reason=disk")
        try node.eureka(
            "eureka", app: name, port: service.port, #","leaseInfo":{"durationInSecs":3600}"#)
        try node.send("PUT", "/eureka/apps/\(name)/eureka/status?value=OUT_OF_SERVICE")

        let added = try Self.records(at: node).subtracting(expected)
        try #require(added.count == 7, "\(added)")
        for part in ["上海", "blue", #"maintenance":"disk""#, "OUT_OF_SERVICE"] {
            try #require(added.contains { $0.contains(part) }, "\(part)")
        }
        expected.formUnion(added)
    }

    func expect(at nodes: [NodeProcess], sourceLocation: SourceLocation = #_sourceLocation) throws {
        for node in nodes {
            var differences: Set<String> = []
            _ = try eventually {
                differences = try Self.records(at: node).symmetricDifference(expected)
                return differences.isEmpty
            }
            try #require(differences == [], sourceLocation: sourceLocation)
        }
    }

    /// One text for each instance and each rule, without the times that each node has for itself.
    private static func records(at node: NodeProcess) throws -> Set<String> {
        let instances = try Command.run(["export"], node).lines
        let rules = try node.get("/discovery/orders").text.matches(of: /"kind":.*?"begin_/)
        let all = (instances + rules.map { String($0.output) }).filter { $0.contains("standing") }
        return Set(all.map { $0.replacing(/"(renew|latest)_timestamp":[0-9]+/, with: "") })
    }
}
