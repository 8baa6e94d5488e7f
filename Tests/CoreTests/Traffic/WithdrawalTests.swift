import DiscoveryCore
import TestSupport
import Testing

/// What drains and evacuations have in common.
struct WithdrawalTests {
    enum Way: CaseIterable { case drain, evacuation }

    private let cluster = TestCluster()

    /// Takes x0 out for an hour.
    private func withdraw(by way: Way, at node: TestNode) {
        _ = way == .drain ? node.draining("x0") : node.steering(.zone("x"), .forAnHour)
        cluster.wait(TimeSpan.second)
    }

    @Test(.slow, arguments: Way.allCases, [120, 20, -20] as [Int64])
    func `a start with a wrong clock does not move the end`(way: Way, minutes: Int64) throws {
        let first = cluster.start("d1", seeds: ["d2"]) { $0.hasStore = true }
        let peer = cluster.start("d2", seeds: ["d1"])
        for (host, zone) in [("x0", "x"), ("y0", "y")] {
            _ = peer.register(host, zone: zone, metadata: [("discovery.lease", "permanent")])
        }
        withdraw(by: way, at: peer)
        for _ in 0..<4 { first.send { _, _ in .saved(isEmpty: false) } }
        let stored = try #require(first.saves.last { $0.rows.contains { $0.record?.state == nil } })
        cluster.kill("d1")
        cluster.wait(30 * TimeSpan.minute)
        let next = cluster.start(
            "d1", seeds: ["d2"], skew: minutes * TimeSpan.minute, stored: stored)
        while next.isJoining { cluster.wait(TimeSpan.second) }
        for _ in 0..<30 {
            #expect([next, peer].map { $0.hostsInTraffic() } == [["y0"], ["y0"]])
            cluster.wait(TimeSpan.minute)
        }
        #expect([next, peer].map { $0.hostsInTraffic().count } == [2, 2])
    }

    @Test func `an estimate that is passed on corrects nobody`() {
        var rule = Record(
            key: OperatorRule.Subject.zone("x").key, version: 1, kind: .rule(.forAnHour))
        rule.isAgeEstimated = true
        let right = cluster.start("d1", seeds: ["d2", "d3"])
        right.hear([rule])
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        rule.age = 2 * TimeSpan.hour
        cluster.start("d2").hear([rule])
        let learner = cluster.start("d3", seeds: ["d2"])
        cluster.cuts = []
        cluster.wait(2 * TimeSpan.minute)
        #expect(right.ruleNames.count == 1 && learner.ruleNames.isEmpty)
    }

    @Test(arguments: Way.allCases)
    func `a bilibili node's echo of a withdrawn instance is no heartbeat`(way: Way) throws {
        let bilibili = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go"])
        node.fill(["x": 1, "y": 1])
        cluster.wait(TimeSpan.second)
        let other = TestNode(id: 9, at: node.now)
        other.hear(bilibili.records)
        cluster.wait(70 * TimeSpan.second)
        other.wait(70 * TimeSpan.second)
        withdraw(by: way, at: node)
        let sent = try #require(bilibili.records.last { $0.key == key("x0", zone: "x") })
        let state = try #require(sent.state)
        #expect(state.withdrawnFor == 0 && sent.age > TimeSpan.minute)
        let echo = Registration(
            key: sent.key, content: state.contentForBilibili, status: state.statusForBilibili,
            sender: .ownZone, version: sent.version)
        other.send { id, _ in .requested(id, .register(echo)) }
        other.wait(30 * TimeSpan.second)
        #expect(other.node.held(sent.key)?.liveness == .unknown)
    }

    @Test func `a bilibili node that has restarted is told that an app's last instance is up`()
        throws
    {
        let bilibili = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go"])
        _ = node.register("h")
        _ = node.draining("h", isForced: true)
        cluster.wait(5 * TimeSpan.second)
        let copied = try #require(node.held("h"))
        _ = node.register(
            "go", app: "infra.discovery", addrs: ["http://go"], sender: .ownZone,
            version: RecordVersion(node.now.wall.nanoseconds))
        cluster.wait(TimeSpan.second)
        let sent = try #require(bilibili.records.last { $0.key == key("h") })
        #expect(sent.version > copied.version && sent.state?.statusForBilibili == .up)
    }
}
