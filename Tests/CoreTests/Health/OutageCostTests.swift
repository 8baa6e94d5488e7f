import Testing

@testable import DiscoveryCore

/// The instances are in the zone of d1 and d2, and e1 is in another. All share one machine, so no
/// time-out is a mass time-out.
struct OutageCostTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"], "sh002": ["e1"]])

    private func register(_ count: Int, at rig: CheckRig) {
        for number in 0..<count {
            rig.register("h\(number)", "/ interval=2s", address: "http://box:\(1_000 + number)")
        }
    }

    private func hang() {
        register(20, at: rig)
        rig.run(seconds: 30)
        rig.results["box"] = .timedOut("does not answer")
        rig.run(seconds: 10)
    }

    @Test func `another zone gets a time-out and its end without any indirect check`() {
        hang()
        #expect(rig.nodes.allSatisfy { $0.listed.isEmpty })
        rig.run(seconds: 40)
        rig.results = [:]
        rig.run(seconds: 5)
        #expect(rig.nodes.allSatisfy { $0.listed.count == 20 })
        let crossing = rig.cluster.traffic.filter { $0.from == "e1" || $0.to == "e1" }
        #expect(
            crossing.count { if case .checkRequests = $0.exchange { true } else { false } } == 0)
    }

    @Test func `a node that starts with an old time-out shows the reason in the zone's log`() {
        hang()
        var stored = Transaction(time: rig.cluster.now.wall, rows: [])
        rig["e1"].node.snapshot(at: rig["e1"].now).forEachRow { stored.rows.append($0) }
        let old = rig.mark("h0", at: "e1")
        rig.cluster.kill("e1")
        rig.results["box"] = .timedOut("has no route")
        rig.run(seconds: 90)
        rig.start("e1", stored: stored)
        rig.run(seconds: 30)
        #expect(rig.mark("h0") != old && rig.mark("h0", at: "e1") == rig.mark("h0"))
    }

    @Test func `another zone shows the new reason of a time-out after a link was cut`() {
        hang()
        let old = rig.mark("h0", at: "e1")
        rig.cluster.cut("d2", "e1")
        rig.results["box"] = .timedOut("has no route")
        rig.run(seconds: 8)
        rig.cluster.cuts = []
        rig.run(seconds: 30)
        #expect(rig.mark("h0") != old)
        #expect((0..<20).allSatisfy { rig.mark("h\($0)", at: "e1") == rig.mark("h\($0)") })
    }

    @Test(arguments: ["d1", "d2"])
    func `no node speaks for a peer that it cannot reach`(node: String) {
        hang()
        rig.cluster.cut("d1", "d2")
        rig.answer = { asking, _ in asking == node ? .status(200) : .timedOut("does not answer") }
        rig.run(seconds: 32)
        #expect(rig["e1"].listed.count == 20)
    }

    @Test func `the instances of one app go out in slices`() {
        let rig = CheckRig { $0.reviewsPerStepMax = 2 }
        rig.allowsProbes = true
        for number in 0..<100 { rig.register("h\(number)") }
        rig.run(seconds: 40)
        for number in 0..<40 { rig.results["h\(number)"] = .timedOut("does not answer") }
        var counts = [100]
        rig["d1"].afterStep = { node in
            counts.append(node.held(appKey("a.b"))?.instances.count { $0.status == .up } ?? 0)
        }
        rig.run(seconds: 90)
        #expect(counts.last == 60 && zip(counts, counts.dropFirst()).map(-).max() ?? 0 <= 2)
    }

    @Test func `runs that wait borrow spare files`() {
        let rig = CheckRig { $0.checkSocketsMax = 8 }
        var borrowing = 0
        rig.answer = { _, run in
            if run.borrowsFile { borrowing += 1 }
            return nil
        }
        register(100, at: rig)
        rig.run(seconds: 1)
        #expect(rig.runs.count == 8 && borrowing == 0)
        rig["d1"].send { _, _ in .spareFiles(150) }
        rig.run(seconds: 1)
        #expect(rig.runs.count == 58 && borrowing == 50)
    }

    @Test func `what waits for a peer that is down goes with its instance`() {
        func resends() -> Int {
            rig["d1"].node.peerReports(at: rig["d1"].now).reduce(0) { $0 + $1.resendsQueued }
        }
        rig.allowsProbes = true
        rig.cluster.kill("d2")
        for number in 0..<10 { rig.register("h\(number)", lease: "90s") }
        rig.run(seconds: 2)
        #expect(resends() == 10)
        for number in 0..<10 { _ = rig["d1"].cancelling("h\(number)") }
        #expect(resends() == 0)
    }

    @Test func `a sweep that is begun again and again reaches every position`() {
        var sweep = Sweep()
        let reached = (0..<5).map { _ in
            sweep.begin(count: 5)
            return sweep.next()
        }
        #expect(reached == [0, 1, 2, 3, 4])
    }

    @Test(arguments: [false, true])
    func `a follower trusts a log only while it reaches the log's end`(hasMore: Bool) {
        let start = rig.cluster.now.monotonic
        var follower = rig["e1"].node.checks.followers[0]
        var page = ZoneResultPage()
        page.hasMore = hasMore
        for second in 0..<30 {
            _ = follower.take(page, panel: 0, countMax: 100, at: start + second * TimeSpan.second)
        }
        #expect(follower.isTrusted(at: start + 30 * TimeSpan.second) == !hasMore)
    }

    @Test func `the log of zone results forgets only instances that are not down`() {
        var log = ZoneResultLog(id: NodeID(1))
        let epoch = log.end.epoch
        log.append(key("down"), isDown: true)
        for number in 0..<3_000 { log.append(key("h\(number)"), isDown: false) }
        #expect(log.end.count < 1_100 && log.end.epoch != epoch && log[0] == key("down"))
    }
}
