import TestSupport
import Testing

@testable import DiscoveryCore

/// Messages about checks and heartbeats that are slow, or that cross a change at their receiver.
@Suite struct LateMessageTests {
    private let timeout = CheckRun.Result.timedOut("does not answer")
    private let probe = "/ interval=2s failures=1"

    private func record(of host: String, at node: TestNode) throws -> Record {
        try #require(node.node.records.record(of: key(host), at: node.now.monotonic))
    }

    private func delayRequests(by delay: TimeSpan, in rig: CheckRig) {
        rig.cluster.transit = { _, call in
            if case .checkRequests = call.exchange { delay } else { .zero }
        }
    }

    @Test(arguments: [false, true])
    func `a page of zone results counts only for the follower that has asked`(isReplaced: Bool) {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        rig.register("a", probe)
        rig.run(seconds: 6)
        let (node, now) = (rig["e1"].node, rig["e1"].now.monotonic)
        var monitor = node.checks
        if isReplaced {
            monitor.followers = []
            monitor.chooseSources(at: now)
        }
        var (page, zoneResult) = (ZoneResultPage(), ZoneResult(key: key("a")))
        (zoneResult.signature, zoneResult.isDown) = (monitor.table[0].signature, true)
        page.zoneResults = [zoneResult]
        monitor.take(page, from: "d1", node.registry, node.leases.heartbeats, at: now)
        #expect(monitor.followers.map { $0.isDown(monitor.table[0]) } == [!isReplaced])
    }

    @Test(arguments: [1, 10])
    func `a failure that was long in transit waits for a new run`(seconds: Int) throws {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        rig.register("a", probe)
        rig.run(seconds: 20)
        var late = try record(of: "a", at: rig["d1"])
        var state = try #require(late.state)
        let sent = RecordVersion(at: rig.cluster.now.wall - seconds * TimeSpan.second)
        state.health = Health(
            .critical, reason: .portRefuses(80), observer: Array("d1".utf8), since: sent)
        state.healthAge = .zero
        late.kind = .instance(state)
        rig["d2"].hear([late])
        #expect(rig["d2"].listed == (seconds == 10 ? ["a"] : []))
    }

    @Test func `a late failure counts soon after a slow run in another zone`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        rig.register("a", "/ interval=60s timeout=30s failures=1")
        rig.run(seconds: 1)
        rig.cluster.cut("d1", "e1")
        rig.results["a"] = .status(503)
        rig.run(seconds: 70)
        var slowRuns: [CheckRun] = []
        rig.answer = { _, run in
            slowRuns.append(run)
            return nil
        }
        rig.cluster.cuts = []
        rig.run(seconds: 22)
        #expect(rig.lists("a") == [false, true] && !slowRuns.isEmpty)
        rig.answer = nil
        for run in slowRuns { rig["d1"].send { _, _ in .checked(run.id, .status(503)) } }
        rig.run(seconds: 1.5)
        #expect(rig.lists("a") == [false, false])
    }

    @Test func `many instances return within a few round trips of a slow link`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]]) { $0.reviewsPerStepMax = 2 }
        for number in 0..<60 {
            rig.register("h\(number)", probe, address: "http://box:\(1_000 + number)")
        }
        rig.cluster.cut("d1", "d2")
        rig.answer = { [timeout] node, _ in node == "d1" ? .status(200) : timeout }
        rig.run(seconds: 30)
        #expect(rig["d2"].listed.isEmpty)
        delayRequests(by: 500 * TimeSpan.millisecond, in: rig)
        rig.cluster.cuts = []
        rig.run(seconds: 6)
        #expect(rig["d2"].listed.count == 60)
    }

    @Test func `a port's refusal waits for the response of a node at which the port accepts`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]]) {
            ($0.lease, $0.overdueAfter) = (18 * TimeSpan.second, 12 * TimeSpan.second)
        }
        rig.allowsProbes = true
        rig.register("a", lease: "")
        rig.run(seconds: 5) { _ = rig["d1"].renew("a") }
        rig.answer = { node, _ in node == "d1" ? .failed("refuses connections") : .connected }
        delayRequests(by: 500 * TimeSpan.millisecond, in: rig)
        var lists: Set<[Bool]> = []
        for _ in 0..<160 {
            rig.run(seconds: 0.1)
            lists.insert(rig.lists("a"))
        }
        #expect(lists == [[true, true]] && Set(rig.runs.map(\.node)) == ["d1", "d2"])
    }

    @Test func `a node that takes a newer version sends its later heartbeat again`() throws {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.registering("a")
        cluster.wait(20 * TimeSpan.second)
        _ = node.renew("a")
        cluster.wait(2 * TimeSpan.second)
        cluster.recorder("p1").forget()
        var newer = try record(of: "a", at: node)
        newer.version = RecordVersion(at: cluster.now.wall - 15 * TimeSpan.second)
        newer.age = 15 * TimeSpan.second
        node.hear([newer])
        cluster.wait(2 * TimeSpan.second)
        let renewals = cluster.recorder("p1").changes.flatMap(\.renewals)
        #expect(renewals.contains { $0.version == newer.version })
    }

    @Test func `a failure is sent back to a node that has evicted the instance with it`() throws {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        rig.results["a"] = .status(503)
        rig.register("a", probe, lease: "")
        rig.run(seconds: 3)
        var registered = try record(of: "a", at: rig["d1"])
        var state = try #require(registered.state)
        // The next registration at a node that has evicted the instance comes without a report.
        state.health = nil
        (registered.kind, registered.version) = (.instance(state), .init(at: rig.cluster.now.wall))
        let before = rig.cluster.traffic.count
        for node in rig.nodes { node.hear([registered]) }
        rig.run(seconds: 1)
        let returned = rig.cluster.traffic[before...].flatMap { sent -> [Record] in
            guard sent.from == "d2", case .changes(let changes) = sent.exchange else { return [] }
            return changes.records
        }
        #expect(returned.map { $0.state?.health?.state } == [.critical])
    }
}
