import TestSupport
import Testing

@testable import DiscoveryCore

/// How a crash report travels between nodes, and how it ends. d1 gets the heartbeats of `a`.
@Suite struct CrashReportTests {
    private let cluster = TestCluster()
    private let nodes: [TestNode]

    init() {
        nodes = [
            cluster.start("d1", seeds: ["d2"], zones: ["sh002": ["d3"]]),
            cluster.start("d2", seeds: ["d1"], zones: ["sh002": ["d3"]]),
            cluster.start("d3", zone: "sh002", zones: ["sh001": ["d1", "d2"]]),
        ]
        cluster.wait(5 * TimeSpan.second)
        for node in nodes { node.allowProbes() }
        nodes[0].register("a", on: 1)
        run(.open)
    }

    /// One second in which all probes have this result.
    private func run(_ result: Probe.Result) {
        for _ in 0..<40 {
            cluster.wait(25 * TimeSpan.millisecond)
            for node in nodes { node.answerProbes { _ in result } }
        }
    }

    private func crash() {
        nodes[0].close(1)
        run(.refused(port: 8080))
    }

    /// A report that seems to be new, as a node of 2.0 sends it. Without a reason it is withdrawn.
    private func report(_ version: RecordVersion, _ reason: Reason = .portRefuses(8080)) -> Record {
        let health = Health(
            reason == .none ? .passing : .critical, reason: reason, observer: Array("d9".utf8),
            since: .zero)
        let report = CrashReport(health: health, registered: .epoch, age: .zero)
        return Record(key: key("a").health, version: version, kind: .crash(report))
    }

    private var critical: [Bool?] { nodes.map { $0.held("a")?.isCritical } }

    @Test func `all nodes show a crash report, and their digests stay as they are`() {
        let digest = nodes[0].held("a")?.digest
        crash()
        #expect(critical == [true, true, true] && agree(nodes))
        #expect(nodes.allSatisfy { $0.held("a")?.digest == digest })
        let crashReport = nodes[2].held("a")?.conditions.crash
        #expect(crashReport?.reason.text == Array("port 8080 refuses connections".utf8))
        #expect(crashReport?.observer == Array("d1".utf8))
    }

    @Test(arguments: 0..<3, [false, true])
    func `a renewal or a registration at any node ends a crash report everywhere at once`(
        node: Int, registers: Bool
    ) {
        crash()
        cluster.wait(5 * TimeSpan.second)
        if registers { nodes[node].register("a", on: 2) } else { nodes[node].renew("a", on: 2) }
        cluster.settle()
        #expect(critical == [false, false, false] && agree(nodes))
    }

    @Test(arguments: 0..<3, [Probe.Result.open, .unknown])
    func `an early renewal ends a crash report`(
        node: Int, result: Probe.Result
    ) {
        crash()
        nodes[node].renew("a", on: 2)
        run(result)
        #expect(critical == [false, false, false] && agree(nodes))
    }

    private func tellHeartbeat(
        to node: TestNode, age: TimeSpan = 100 * TimeSpan.millisecond, isFromOlderPeer: Bool = false
    ) throws {
        let version = try #require(node.held("a")?.version)
        var changes = Changes(isSameZone: true)
        changes.endsCrashReports = !isFromOlderPeer
        changes.bytes = key("a").packed
        let place = ByteRange(start: 0, count: changes.bytes.count)
        changes.renewals = [.init(key: place, version: version, age: age)]
        node.hear(changes)
    }

    @Test(arguments: 0..<3, [Probe.Result.refused(port: 8080), .unknown, .open])
    func `a heartbeat that a peer passes on ends a crash only if the port is open`(
        node: Int, result: Probe.Result
    ) throws {
        crash()
        cluster.wait(10 * TimeSpan.second)
        try tellHeartbeat(to: nodes[node])
        for _ in 0..<2 { run(result) }
        #expect(critical == Array(repeating: result != .open, count: 3))
        #expect(nodes[0].notes.count { if case .critical = $0 { true } else { false } } == 1)
    }

    @Test(arguments: 0..<3, [1, 5])
    func `a heartbeat from a node of 2.0 ends a crash that is 4 s old`(node: Int, seconds: Int)
        throws
    {
        crash()
        cluster.wait(seconds * TimeSpan.second)
        try tellHeartbeat(to: nodes[node], isFromOlderPeer: true)
        run(.unknown)
        #expect(critical == Array(repeating: seconds < 4, count: 3))
    }

    @Test func `a node of 2.0 can report a crash, but not withdraw it`() throws {
        let version = try #require(nodes[1].held("a")?.version)
        nodes[1].hear([report(version)])
        nodes[1].hear([report(version, .none)])
        run(.open)
        #expect(nodes[1].held("a")?.isCritical == true)
    }

    @Test func `the late end of a crash does not outrank the next crash`() {
        for other in ["d1", "d3"] { cluster.cut("d2", other) }
        crash()
        nodes[1].renew("a", on: 2)
        run(.open)
        nodes[0].renew("a", on: 1)
        run(.open)
        let first = Health(.critical, reason: .portRefuses(1), observer: [], since: 1)
        crash()
        let registered = nodes[1].held("a")?.registered ?? .epoch
        let late = CrashReport(health: first, registered: registered, age: 4 * TimeSpan.second)
        nodes[1].hear([Record(key: key("a").health, version: 1, kind: .crash(late))])
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        #expect(critical == [true, true, true])
    }

    @Test func `a port that opens again ends no crash`() {
        crash()
        for _ in 0..<7 {
            cluster.wait(10 * TimeSpan.second)
            run(.open)
        }
        #expect(critical == [true, true, true])
    }

    @Test(
        arguments: 0..<3,
        [("weight", "30"), (Declarations.leaseKey, "30s"), (Declarations.checkKey, "ttl=1h")])
    func `neither an edit nor an update ends a crash`(node: Int, entry: (String, String)) {
        crash()
        #expect(nodes[node].edit("a", metadata: [entry]) ?? 0 == 0)
        run(.open)
        #expect(critical == [true, true, true] && agree(nodes))
        nodes[node].update("a", Declarations.leaseKey, to: "20s")
        run(.open)
        #expect(critical == [true, true, true] && agree(nodes))
        #expect(nodes.allSatisfy { $0.held("a")?.declared.leaseLength == 20 * TimeSpan.second })
    }

    @Test(arguments: 0..<3)
    func `an edit that gives other addresses ends a crash`(node: Int) {
        crash()
        _ = nodes[node].edit("a", addrs: ["elsewhere"], metadata: [])
        run(.open)
        #expect(critical == [false, false, false] && agree(nodes))
    }

    @Test func `an update from afar does not hide the next crash`() {
        cluster.transit = { _, _ in 150 * TimeSpan.millisecond }
        nodes[0].renew("a", on: 1)
        for _ in 0..<4 { run(.open) }
        nodes[2].update("a", "weight", to: "30")
        for _ in 0..<2 { run(.open) }
        crash()
        #expect(critical == [true, true, true])
    }

    @Test func `a crash outlasts an update that has missed it`() {
        for other in ["d1", "d2"] { cluster.cut("d3", other) }
        crash()
        _ = nodes[2].edit("a", metadata: [("weight", "30")])
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        #expect(critical == [true, true, true] && agree(nodes))
    }

    @Test(arguments: 1..<3)
    func `a provider that renews elsewhere before its port reopens is listed`(node: Int) {
        crash()
        nodes[node].renew("a", on: 2)
        for _ in 0..<3 { run(.refused(port: 8080)) }
        run(.open)
        run(.open)
        #expect(critical == [false, false, false] && agree(nodes))
    }

    @Test(arguments: 0..<3)
    func `a report that arrives after its end changes nothing`(node: Int) throws {
        crash()
        let late = try #require(
            nodes[0].node.records.record(of: key("a").health, at: cluster.now.monotonic))
        nodes[0].renew("a", on: 2)
        run(.open)
        nodes[node].hear([late])
        #expect(critical == [false, false, false] && agree(nodes))
    }

    @Test func `a provider that renews elsewhere outlasts a firewall that rejects one node`() {
        crash()
        for _ in 0..<5 {
            nodes[1].renew("a", on: 2)
            run(.refused(port: 8080))
        }
        #expect(critical == [false, false, false])
    }

    @Test func `a provider that has moved is probed after a hang-up at either node`() {
        nodes[1].renew("a", on: 5)
        run(.open)
        nodes[0].close(1)
        run(.open)
        #expect(critical == [false, false, false])
        nodes[1].close(5)
        run(.refused(port: 8080))
        #expect(critical == [true, true, true])
    }

    @Test func `a starting node has the crash report before any peer can call it`() {
        crash()
        cluster.kill("d2")
        cluster.firewalls = ["d1>d2", "d3>d2"]
        #expect(cluster.start("d2", seeds: ["d1"]).held("a")?.isCritical == true)
    }

    @Test func `a node that starts later learns the crash report`() {
        crash()
        cluster.kill("d2")
        let restarted = cluster.start("d2", seeds: ["d1"], zones: ["sh002": ["d3"]])
        cluster.wait(11 * TimeSpan.second)
        #expect(restarted.held("a")?.isCritical == true)
    }

    @Test func `a crash report from behind a partition loses against a later renewal`() {
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        crash()
        nodes[1].renew("a", on: 2)
        cluster.wait(5 * TimeSpan.second)
        #expect(critical == [true, false, false])
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        run(.open)
        #expect(critical == [false, false, false])
        let notes = nodes[1].notes + nodes[2].notes
        #expect(!notes.contains { if case .critical = $0 { true } else { false } })
    }

    @Test func `a late crash report does not hit the next process`() throws {
        let version = try #require(nodes[1].held("a")?.version)
        nodes[1].register("a", on: 2)
        cluster.wait(TimeSpan.second)
        let late = report(version)
        #expect(nodes[1].hear([late]).newer.map(\.key) == [key("a")])
        #expect(critical == [false, false, false])
    }

    /// The registration may come before, between or after the probes. A refusal from the old
    /// process may arrive after the registration, and the registration may reach d1 late.
    @Test(arguments: 0..<3, 0..<8)
    func `a provider that restarts at once is listed without a heartbeat`(node: Int, ticks: Int) {
        let tick = 25 * TimeSpan.millisecond
        var channel: UInt32 = 1
        for transit in [.zero, tick, 6 * tick] {
            cluster.transit = { _, _ in transit }
            nodes[0].close(channel)
            for _ in 0..<ticks {
                nodes[0].answerProbes { _ in .refused(port: 8080) }
                cluster.wait(tick)
            }
            nodes[node].register("a", on: channel + 1)
            cluster.wait(TimeSpan.millisecond)
            nodes[0].answerProbes { _ in .refused(port: 8080) }
            run(.open)
            #expect(critical == [false, false, false], "with a transit of \(transit)")

            channel += 2
            nodes[0].register("a", on: channel)
            run(.open)
        }
    }
}
