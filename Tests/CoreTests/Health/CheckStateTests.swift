import TestSupport
import Testing

@testable import DiscoveryCore

/// Each check has its own state, result and clock.
@Suite struct CheckStateTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"]])
    private let one = "http://one/ interval=1s"
    private let two = "http://two/ interval=1s"

    /// Nil if the nodes differ.
    private func states(_ host: String = "a") -> [Health.State]? {
        let all = rig.nodes.compactMap { $0.held(host) }.map { held in
            held.declared.checks.indices.map {
                held.conditions.health?.result(of: $0).state ?? .passing
            }
        }
        return all.count == 2 && all[0] == all[1] ? all[0] : nil
    }

    private func beat(_ check: UInt8, at address: String) {
        rig[address].send { id, batch in
            var renewal = Renewal(key: append(key("a").packed, to: &batch))
            renewal.check = check
            return .requested(id, .renew(renewal))
        }
    }

    @Test(arguments: [CheckRun.Result.failed("refuses connections"), .timedOut("does not answer")])
    func `each check that fails is critical, and no other`(failure: CheckRun.Result) {
        rig.register("a", one, two)
        rig.results["one"] = failure
        rig.run(seconds: 12)
        #expect(states() == [.critical, .passing])
        rig.results["two"] = failure
        rig.run(seconds: 12)
        #expect(states() == [.critical, .critical])
        rig.results["one"] = nil
        rig.run(seconds: 12)
        #expect(states() == [.passing, .critical])
    }

    @Test func `a TTL does not pass on the heartbeats of another, at whichever node`() {
        rig.register("a", "ttl=3s", "ttl=3s")
        rig.run(seconds: 15) { for check: UInt8 in [0, 1] { beat(check, at: "d\(check + 1)") } }
        #expect(states() == [.passing, .passing])
        rig.run(seconds: 12) { beat(0, at: "d1") }
        #expect(states() == [.passing, .critical])
        rig.run(seconds: 2) { for check: UInt8 in [0, 1] { beat(check, at: "d2") } }
        #expect(states() == [.passing, .passing])
    }

    @Test(arguments: [false, true])
    func `a registration revives a TTL only if it is a heartbeat`(keepsExpiredTTL: Bool) throws {
        rig.register("a", "ttl=3s")
        rig.run(seconds: 12)
        var registration = Registration(
            key: key("a"), content: try #require(rig["d1"].held("a")).content, status: .up)
        registration.keepsExpiredTTL = keepsExpiredTTL
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        rig.run(seconds: 2)
        #expect(states() == [keepsExpiredTTL ? .critical : .passing])
    }

    @Test(arguments: [CheckRun.Result.status(503), .timedOut("does not answer")])
    func `a change of checks keeps each state until the check has run`(failure: CheckRun.Result) {
        rig.results["one"] = failure
        rig.register("a", one)
        rig.run(seconds: 12)
        rig.register("a", two, one)
        #expect(states() == [.passing, .critical])
        rig.register("a", two, "http://three/ interval=1s")
        #expect(states() == [.passing, .critical])
        rig.run(seconds: 3)
        #expect(states() == [.passing, .passing])
    }

    @Test func `the failure shown is the latest, is reported seldom, and delays no removal`() {
        rig.results["one"] = .failed("refuses connections")
        rig.register("a", one, more: [(Declarations.removeAfterKey, "40s")])
        rig.run(seconds: 3)
        rig.results["one"] = .status(404)
        rig.run(seconds: 7)
        #expect(
            rig.nodes.indices.allSatisfy {
                rig.mark("a", at: "d\($0 + 1)")?.contains("404") == true
            })
        var (status, marks) = (500, Set<String?>())
        rig.run(seconds: 20) {
            status += 1
            rig.results["one"] = .status(status)
            marks.insert(rig.mark("a"))
        }
        #expect((3...5).contains(marks.count))
        rig.run(seconds: 14)
        #expect(rig.states("a") == [nil, nil])
    }

    @Test func `two checks that differ only in a header each keep theirs`() throws {
        let headers = try [0, 1].map {
            try #require(CheckHeader(check: $0, name: "Host", value: "h\($0)"))
        }
        func register(checks: Int, _ change: (inout Registration) -> Void) -> [String] {
            let metadata = (0..<checks).map { (Declarations.checkKey(at: $0), one) }
            var registration = Registration(
                key: key("a"), content: content(metadata: metadata), status: .up)
            registration.channel = Channel(id: 1, source: (0, 7))
            change(&registration)
            rig["d1"].send { id, _ in .requested(id, .register(registration)) }
            return rig["d1"].node.checks.table[0].headers.map { "\($0.check) \($0.value)" }
        }
        _ = register(checks: 2) { $0.checkHeaders = headers }
        #expect(register(checks: 3) { $0.keptChecks = [(0, 0), (1, 1)] } == ["0 h0", "1 h1"])
        #expect(register(checks: 1) { $0.keptChecks = [(1, 0)] } == ["0 h1"])
    }

    @Test(arguments: [2, 60])
    func `a service that fails right after its machine registers again has moved`(after: Double) {
        for host in ["old", "new"] {
            let ids = [(ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "\(host)\n10.0.0.1")]
            rig.register(host, "/ interval=1s", more: ids)
            rig.run(seconds: after)
        }
        rig.results["old"] = .failed("refuses connections")
        rig.run(seconds: 5)
        #expect(rig.states("old") == (after < 30 ? [nil, nil] : [.critical, .critical]))
        #expect(states("new") == [.passing])
    }

    @Test func `a delayed pass from before a deregistration lets nothing in`() throws {
        rig.register("a", one)
        rig.run(seconds: 2)
        let node = rig["d1"]
        var delayed = try #require(node.node.records.record(of: key("a"), at: node.now.monotonic))
        var state = try #require(delayed.state)
        // The clock of the node that has seen the pass is ahead.
        state.health = Health(
            .passing, reason: .none, observer: Array("d2".utf8),
            since: node.now.version + TimeSpan.hour)
        state.healthAge = 0
        delayed.kind = .instance(state)
        _ = node.cancel("a")
        rig.results["one"] = .status(503)
        rig.register("a", one)
        rig.run(seconds: 3)
        #expect(states() == [.critical])
        node.hear([delayed])
        rig.cluster.settle()
        #expect(states() == [.critical])
    }

    @Test func `a backup has the same record of an instance as the store`() {
        rig.register("a", "ttl=30s", "ttl=40s")
        rig.run(seconds: 1)
        beat(1, at: "d1")
        let node = rig["d1"]
        var rows: [Transaction.Row] = []
        node.node.snapshot(at: node.now).forEachRow { rows.append($0) }
        let stored = node.node.records.storedRecord(of: key("a"), at: node.now.monotonic)
        #expect(stored?.state?.heartbeatAges.count == 2)
        #expect(rows.map(\.record?.kind) == [stored?.kind])
    }

    @Test func `the heartbeats of several TTLs travel together, like other renewals`() {
        rig.register("a", "ttl=30s", "ttl=40s")
        rig.run(seconds: 5)
        let before = rig.cluster.traffic.count
        for check: UInt8 in [0, 1, 0, 1] {
            beat(check, at: "d1")
            rig.cluster.wait(10 * TimeSpan.millisecond)
        }
        rig.run(seconds: 0.3)
        let sent = rig.cluster.traffic[before...].count {
            if case .changes(let changes) = $0.exchange { !changes.records.isEmpty } else { false }
        }
        let peer = rig["d2"]
        let ages = peer.node.records.record(of: key("a"), at: peer.now.monotonic)?.state?
            .heartbeatAges
        #expect(sent == 1 && ages?.map { $0 < TimeSpan.second } == [true, true])
    }
}
