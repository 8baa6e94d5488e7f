import DiscoveryCore
import TestSupport
import Testing

struct EvacuationTests {
    private let node = TestNode()

    @Test func `a zone is out with all that registers later, until the evacuation ends`() {
        node.fill(["x": 2, "y": 1])
        let poll = node.poll([("a.b", node.latest())])
        let report = node.steer(.zone("x"), OperatorRule(length: TimeSpan.minute))?.trafficReport
        #expect(report?.effect.excludedDifference == 2)
        #expect(node.take(poll)?.view?.hosts == ["y0"])
        _ = node.register("late", zone: "x")
        _ = node.register("x0", zone: "x", release: "2")
        #expect(node.hostsInTraffic() == ["y0"] && node.hosts().count == 4)
        node.wait(TimeSpan.minute)
        #expect(node.hostsInTraffic().count == 4 && node.ruleNames == [])
    }

    @Test func `an app is exempt for just as long as it has no other instance`() {
        node.fill(["x": 2])
        let exempt = node.steer(.zone("x"), .forAnHour)?.trafficReport?.effect.exempt
        #expect(exempt?.map(\.app) == [appKey("a.b")] && node.hostsInTraffic() == ["x0", "x1"])
        node.fill(["y": 1])
        #expect(node.hostsInTraffic() == ["y0"])
        let poll = node.poll([("a.b", node.latest())])
        node.wait(TimeSpan.second)
        _ = node.cancel("y0", zone: "y")
        #expect(node.take(poll)?.view?.hosts == ["x0", "x1"])
        node.fill(["x": 1], app: "new")
        #expect(node.hostsInTraffic("new") == ["x0"])
        #expect(node.node.report(at: node.now).traffic.exempt == 2)
    }

    private func renew(_ zones: String..., seconds: Int) {
        for _ in 0..<seconds / 10 {
            for zone in zones {
                for number in 0..<20 { _ = node.renew("\(zone)\(number)", zone: zone) }
            }
            node.wait(10 * TimeSpan.second)
        }
    }

    @Test func `an app is exempt while only self-preservation keeps its other instances`() {
        node.fill(["x": 20, "y": 20])
        renew("x", "y", seconds: 100)
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 70)
        #expect(node.hostsInTraffic().count == 20)
        renew("x", seconds: 20)
        #expect(node.node.isSelfPreserving && node.hostsInTraffic().count == 40)
        _ = node.renew("y0", zone: "y")
        node.wait(200 * TimeSpan.millisecond)
        #expect(node.hostsInTraffic().map(\.first) == Array(repeating: "y", count: 20))
    }

    @Test func `a node that gets no heartbeats keeps its evacuation`() {
        node.fill(["x": 20, "y": 20])
        renew("x", "y", seconds: 100)
        node.steer(.zone("x"), .forAnHour)
        for _ in 0..<150 {
            node.wait(TimeSpan.second)
            #expect(node.hostsInTraffic().count == 20)
        }
    }

    @Test func `of two evacuations that would empty an app the earlier holds, also if extended`() {
        node.fill(["x": 1, "y": 1])
        node.steer(.zone("y"), .forAnHour)
        let exempt = node.steer(.zone("x"), .forAnHour)?.trafficReport?.effect.exempt
        #expect(exempt?.map(\.isPartlyEvacuated) == [true] && node.hostsInTraffic() == ["x0"])
        node.steer(.zone("y"), .forAnHour)
        #expect(node.hostsInTraffic() == ["x0"])
        node.steer(.zone("y"), .end)
        #expect(node.hostsInTraffic() == ["y0"])
    }

    @Test func `the earlier evacuation holds also if its node's clock is ahead`() {
        let cluster = TestCluster()
        let ahead = cluster.start("d1", seeds: ["d2"], skew: 2 * TimeSpan.minute)
        let right = cluster.start("d2", seeds: ["d1"])
        right.fill(["x": 1, "y": 1])
        for (node, zone) in [(ahead, "x"), (right, "y")] {
            cluster.wait(5 * TimeSpan.second)
            _ = node.steering(.zone(zone), .forAnHour)
        }
        cluster.wait(TimeSpan.second)
        #expect(right.ruleNames.count == 2)
        #expect(ahead.hostsInTraffic() == ["y0"] && right.hostsInTraffic() == ["y0"])
    }

    /// Defect: the first instances to come back all had status 2, and the app was empty.
    @Test func `an eviction of the last other instance shows no reader an empty app`() {
        _ = node.register("y", zone: "y")
        node.wait(50 * TimeSpan.second)
        for number in 10..<50 {
            _ = node.register("x\(number)", zone: "x", status: number < 49 ? .waiting : .up)
        }
        node.steer(.zone("x"), .forAnHour)
        let latest = node.latest()
        node.wait(30 * TimeSpan.second)
        let poll = node.poll([("a.b", latest)])
        node.wait(15 * TimeSpan.second)
        #expect(node.take(poll)?.view?.hosts == ["x49"])
    }

    /// Defect: it began again.
    @Test func `an evacuation that is over stays so at a start with an earlier clock`() throws {
        let node = TestNode { $0.hasStore = true }
        node.send { _, _ in .started }
        node.steer(.zone("x"), OperatorRule(length: TimeSpan.minute), isForced: true)
        node.send { _, _ in .saved(isEmpty: false) }
        var stored = try #require(node.saves.first { !$0.rows.isEmpty })
        for (later, count) in [(TimeSpan.second * 30, 1), (TimeSpan.day, 0)] {
            stored.time = node.now.wall + later
            let next = TestNode(
                id: 2, at: Moment(wall: stored.time - TimeSpan.second, monotonic: 1))
            next.send { [stored] _, _ in .restored(stored) }
            #expect(next.ruleNames.count == count)
        }
    }

    @Test func `a machine is found by an address or a hostname, in one zone`() {
        node.fill(["x": 3, "y": 1])
        _ = node.register("twin", zone: "y", addrs: ["grpc://x-0:2"])
        #expect(
            node.steer(.machine("x-0"), .forAnHour)?.refusalText.hasSuffix("of them: x, y") == true)
        #expect(
            node.steer(.machine("z"), .forAnHour)?.refusalText.hasPrefix("no instance has z")
                == true)
        node.steer(.machine("x-0", in: "x"), .forAnHour)
        node.steer(.machine("x1"), .forAnHour)
        #expect(node.hostsInTraffic() == ["x2", "twin", "y0"])
        _ = node.register("x0", zone: "x", addrs: ["http://elsewhere:1"])
        _ = node.register("x2", zone: "x", addrs: ["http://x-0:2"])
        #expect(node.hostsInTraffic() == ["x0", "twin", "y0"])
        for host in ["x-0", "x1"] { #expect(node.steer(.machine(host), .end)?.code == 0) }
        #expect(node.hostsInTraffic().count == 5 && node.steer(.machine("x1"), .end)?.code == -404)
    }

    @Test func `a machine that was named without a zone stays out in another zone`() {
        node.fill(["x": 2, "y": 1])
        #expect(node.steer(.machine("x-0"), .forAnHour)?.trafficReport.map(\.shape) == .some(nil))
        _ = node.cancel("x0", zone: "x")
        _ = node.register("moved", zone: "y", addrs: ["http://x-0:1"])
        #expect(node.hostsInTraffic() == ["x1", "y0"])
        #expect(node.steer(.machine("x-0"), .forAnHour)?.code == 0 && node.ruleNames.count == 1)
        #expect(node.hostsInTraffic() == ["x1", "y0"])
        node.steer(.machine("x-0"), .end)
        #expect(node.hostsInTraffic() == ["x1", "moved", "y0"])
    }

    @Test func `a dry run and an unknown zone change nothing, and the nodes are never out`() {
        node.announce("d1")
        node.fill(["sh001": 1, "y": 1])
        let effect = node.steer(.zone("sh001"), .forAnHour, isDryRun: true)?.trafficReport?.effect
        let callers = effect?.apps.first?.callers ?? []
        #expect(callers.map { $0.after.map(\.zone) } == [[Array("y".utf8)], [Array("y".utf8)]])
        #expect(
            callers.first?.before.map(\.zone) == [Array("sh001".utf8)] && effect?.exemptCount == 0)
        #expect(node.steer(.zone("sh01"), .forAnHour)?.refusalText.contains("zone sh01") == true)
        #expect(node.ruleNames == [] && node.hostsInTraffic().count == 2)
        _ = node.register("d2", app: "infra.discovery", zone: "y", status: .waiting)
        _ = node.register("d3", app: "infra.discovery", zone: "y", addrs: [])
        node.steer(.zone("sh001"), .forAnHour)
        #expect(node.hostsInTraffic("infra.discovery").count == 2)
    }

    @Test(.slow)
    func `many instances take several steps, and one row of the store`() {
        let node = TestNode { $0.hasStore = true }
        var batch = Batch()
        batch.inputs = [.started]
        for number in 0..<3_000 {
            let zone = number < 2_500 ? "x" : "y"
            let registration = Registration(
                key: key("h\(number)", zone: zone), content: content(), status: .up)
            batch.inputs.append(
                .requested(RequestID(UInt64(10_000 + number)), .register(registration)))
        }
        node.step(batch)
        func save() { for _ in 0..<8 { node.send { _, _ in .saved(isEmpty: false) } } }
        save()
        let before = node.saves.count
        _ = node.steering(.zone("x"), .forAnHour)
        for _ in 0..<30 where node.node.report(at: node.now).traffic.evacuated == 0 { node.tick() }
        #expect(node.node.held(appKey("a.b"))?.instances.count { $0.status == .up } == 3_000)
        #expect((1..<2_500).contains(node.node.report(at: node.now).traffic.evacuated))
        save()
        #expect(node.hostsInTraffic().count == 500)
        #expect(
            node.saves[before...].flatMap(\.rows).map(\.key) == [OperatorRule.Subject.zone("x").key]
        )
    }

    @Test(.slow)
    func `an app that loses its last other instance just after the end is not empty`() {
        // In one step, because each step is followed by a walk over all apps.
        var batch = Batch()
        for number in 0..<4_000 as Range<UInt64> {
            let registration = Registration(
                key: key("h", app: "first.\(number)", zone: "z"), content: content(), status: .up)
            batch.inputs.append(.requested(RequestID(10_000 + number), .register(registration)))
        }
        node.step(batch)
        node.fill(["x": 1, "y": 1])
        node.steer(.zone("x"), .forAnHour)
        #expect(node.hostsInTraffic() == ["y0"])
        _ = node.steering(.zone("x"), .end)
        for _ in 0..<100 where !node.ruleNames.isEmpty { node.tick() }
        #expect(node.ruleNames.isEmpty && node.node.held(key("x0", zone: "x"))?.status == .waiting)
        _ = node.cancel("y0", zone: "y")
        #expect(node.node.held(key("x0", zone: "x"))?.status == .up)
    }

    @Test(arguments: ["d1", "d2", "x2"])
    func `each traffic rule and its end take effect at all nodes within a second`(taker: String) {
        let rig = CheckRig(["sh001": ["d1", "d2", "d3"], "sh002": ["x1", "x2"]])
        rig["d1"].fill(["x": 1, "y": 7])
        rig.cluster.wait(5 * TimeSpan.second)
        let app = appKey("a.b")
        for (subject, rule, share) in [
            (.spillOver(app), .percent(50), 50), (.shares(from: "x"), .shares(["y": 1]), 0),
            (.schedule(app), .end, 100), (.zone("x"), .forAnHour, 0), (.zone("x"), .end, 100),
            (.machine("x-0"), .forAnHour, 0), (.machine("x-0"), .end, 100),
        ] as [(OperatorRule.Subject, OperatorRule, Int)] {
            _ = rig[taker].steering(subject, rule)
            rig.cluster.wait(TimeSpan.second)
            #expect(rig.nodes.allSatisfy { $0.shares(from: "x")["x", default: 0] == share })
        }
    }

    @Test func `a traffic rule that has waited for a paused node ends there in time`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        rig.cluster.stop("d2")
        _ = rig["d1"].steering(.zone("sh001"), OperatorRule(length: 10 * TimeSpan.minute))
        rig.cluster.wait(5 * TimeSpan.minute)
        rig.cluster.resume("d2")
        rig.cluster.wait(5 * TimeSpan.minute - TimeSpan.second)
        #expect(rig.nodes.map(\.ruleNames.count) == [1, 1])
        rig.cluster.wait(2 * TimeSpan.second)
        #expect(rig.nodes.map(\.ruleNames.count) == [0, 0])
    }

    @Test(arguments: ["x1", "x2"])
    func `the relay of a zone is a node that keeps traffic rules`(bilibili: String) {
        let cluster = TestCluster()
        for peer in ["x1", "x2"] { _ = cluster.record(peer, isBilibili: peer == bilibili) }
        let node = cluster.start("d1", zones: ["sh002": ["x1", "x2"]])
        cluster.wait(30 * TimeSpan.second)
        #expect(node.node.targets == [bilibili == "x1" ? "x2" : "x1"])
    }

    @Test func `a bilibili node is sent the status, and its echo brings no drain`() throws {
        let cluster = TestCluster()
        let bilibili = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go"])
        node.fill(["x": 1, "y": 1])
        func give(_ rule: OperatorRule) throws -> Record {
            _ = node.steering(.zone("x"), rule)
            cluster.wait(TimeSpan.second)
            return try #require(bilibili.records.last { $0.key == key("x0", zone: "x") })
        }
        var sent = try give(.forAnHour)
        var state = try #require(sent.state)
        #expect(state.statusForBilibili == .waiting)
        (state.content, state.status) = (state.contentForBilibili, .waiting)
        sent.kind = .instance(state)
        let fresh = TestNode(id: 9, at: node.now)
        fresh.hear([sent])
        #expect(fresh.hostsInTraffic() == ["x0"] && fresh.node.drainCount == 0)
        let ended = try give(.end)
        #expect(ended.state?.statusForBilibili == .up && ended.version > sent.version)
    }

    @Test func `a bilibili node at the address of an earlier peer follows no schedule`() {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.start("d2", seeds: ["d1"])
        node.fill(["x": 1, "y": 1])
        cluster.wait(3 * TimeSpan.second)
        func unable() -> [String]? {
            node.steer(.shares(from: "x"), .shares(["y": 1]), isDryRun: true)?.trafficReport?.unable
        }
        #expect(unable() == [])
        cluster.kill("d2")
        _ = cluster.record("d2", isBilibili: true)
        cluster.wait(15 * TimeSpan.second)
        #expect(unable() == ["d2"])
    }
}
