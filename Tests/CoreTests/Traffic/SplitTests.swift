import TestSupport
import Testing

@testable import DiscoveryCore

struct SplitTests {
    private let node = TestNode()
    private let subject = OperatorRule.Subject.split(appKey("a.b"))

    @Test(arguments: [(3, 1), (20, 20), (1, 10), (200, 1)])
    func `a version gets its percentage, however many instances either has`(old: Int, new: Int) {
        node.deploy("1", count: old)
        node.deploy("2", count: new)
        node.steer(subject, .split(["2": 5]), isForced: true)
        #expect(abs(node.permille(of: "2") - 50) <= 5)
    }

    @Test func `a stable instance costs one wake-up, and changes only the canary's weight`() {
        node.deploy("1", count: 3)
        node.deploy("2", count: 1)
        node.steer(subject, .split(["2": 5]))
        let poll = node.poll([("a.b", node.latest())])
        node.deploy("1", count: 4)
        let view = node.take(poll)?.view
        #expect(view?.instances.map(\.weight) == [1_000, 1_000, 1_000, 1_000, 211])
        node.wait(TimeSpan.second)
        #expect(node.latest() == view?.latest)
    }

    @Test func `a rollback takes a version out, also its later instances, until the split ends`() {
        node.deploy("1", count: 1)
        let before = node.fetch()?.view?.instances.map(\.contentHash)
        node.steer(subject, .split(["2": 0]))
        node.deploy("2", count: 2)
        #expect(node.hostsInTraffic() == ["1-0"] && node.held("2-1")?.state == .excluded)
        _ = node.register("2-0", release: "3")
        #expect(node.hostsInTraffic() == ["1-0", "2-0"])
        node.steer(subject, .end)
        #expect(node.fetch()?.view?.instances.map(\.weight) == [10, 10, 10])
        #expect(node.held("1-0").map { [$0.contentHash] } == before)
    }

    @Test func `a split never empties an app`() {
        node.deploy("1", count: 1)
        node.deploy("2", count: 2)
        node.steer(subject, .split(["2": 0]))
        let poll = node.poll([("a.b", node.latest())])
        _ = node.cancel("1-0")
        #expect(node.take(poll)?.view?.instances.map(\.weight) == [1_000, 1_000])
        node.deploy("1", count: 1)
        #expect(node.hostsInTraffic() == ["1-0"])
    }

    @Test func `a rollback outranks an earlier evacuation`() {
        node.deploy("1", count: 1, zone: "x")
        node.deploy("2", count: 1, zone: "y")
        node.steer(.zone("x"), .forAnHour)
        let effect = node.steer(subject, .split(["2": 0]))?.trafficReport?.effect
        #expect(node.hostsInTraffic() == ["1-0"])
        #expect(effect?.warnings.contains { $0.hasPrefix("zone y is left without") } == true)
    }

    @Test func `a version whose instances are all unknown earns no share`() {
        node.deploy("1", count: 20)
        node.deploy("2", count: 20)
        node.steer(subject, .split(["2": 50]))
        for round in 0..<20 {
            for number in 0..<20 {
                _ = node.renew("1-\(number)")
                if round < 10 { _ = node.renew("2-\(number)") }
            }
            node.wait(10 * TimeSpan.second)
        }
        #expect(node.held("2-0")?.state == .unknown && node.permille(of: "2") <= 5)
        _ = node.renew("2-0")
        node.wait(TimeSpan.second)
        #expect(node.permille(of: "2") == 500)
    }

    @Test func `a split by metadata works within the zones' shares, and outlives their end`() {
        for zone in ["x", "y"] {
            _ = node.register("old", zone: zone)
            _ = node.register("new", zone: zone, release: "2", metadata: [("track", "green")])
        }
        node.steer(.shares(from: "x"), .shares(["x": 3, "y": 1]))
        node.steer(subject, .split(["green": 20], by: .metadata(Array("track".utf8))))
        #expect(node.shares(from: "x") == ["x": 75, "y": 25])
        #expect(node.permille(of: "2", from: "x") == 200)
        node.steer(.schedule(appKey("a.b")), .end)
        #expect(node.ruleNames == ["split of dev/a.b"])
    }

    @Test func `a zone that has only the canary spills over`() {
        node.deploy("2", count: 10, zone: "x")
        node.deploy("1", count: 10, zone: "y")
        node.steer(.spillOver(appKey("a.b")), .percent(100))
        let planned = node.steer(subject, .split(["2": 5]))?.trafficReport?.effect.apps[0].callers
        #expect(node.shares(from: "x") == ["x": 10, "y": 90])
        #expect(planned?[0].after.map(\.weight) == [100, 900])
        node.steer(subject, .end)
        #expect(node.shares(from: "x") == ["x": 100])
    }

    @Test func `weights stay small where the Go SDK would overflow`() {
        let zones = ["w", "x", "y", "z"]
        for zone in zones { node.deploy("1", count: 100, zone: zone) }
        node.steer(subject, .split(["2": 0]))
        #expect(node.fetch()?.view?.instances[0].weight == 1_000)
        node.steer(.shares(from: "x"), .shares(["w": 1, "x": 1_000, "y": 1, "z": 1]))
        #expect(node.fetch()?.view?.instances.allSatisfy { $0.weight == 10 } == true)
        node.steer(.schedule(appKey("a.b")), .end)
        let shares = zones.map { ZoneSchedule.Share(zone: Array($0.utf8), weight: 1) }
        node.schedule("a.b", [ZoneSchedule.Rule(caller: Array("x".utf8), shares: shares)])
        #expect(node.fetch()?.view?.instances.allSatisfy { $0.weight == 100 } == true)
    }

    @Test(.slow)
    func `a new instance of a large app has the unit of the others at once`() {
        for zone in ["x", "y", "z"] { node.deploy("1", count: 1_400, zone: zone) }
        node.steer(.shares(from: "x"), .shares(["x": 50, "y": 25, "z": 25]))
        node.steer(subject, .split(["2": 0]))
        _ = node.register("late", zone: "x")
        #expect(["1-0", "late"].map { node.node.held(key($0, zone: "x"))?.weight } == [100, 100])
    }

    @Test func `a share without an instance, or a threefold load, needs force`() {
        node.deploy("1", count: 9)
        node.deploy("2", count: 1)
        func refusal(_ rule: OperatorRule) -> String {
            node.steer(subject, rule)?.refusalText ?? ""
        }
        #expect(refusal(.split(["v2": 5])).contains("has version v2 (the app has 1, 2)"))
        #expect(refusal(.split(["1": 50, "2": 10])).contains("for the other 40 %"))
        #expect(refusal(.split(["2": 50])).contains("would get 5.0 times the requests"))
        let dry = node.steer(subject, .split(["2": 50]), isDryRun: true)?.trafficReport
        #expect(dry?.effect.split?.objections.count == 1 && node.ruleNames == [])
        #expect(
            dry?.effect.split?.subsets.map { [$0.before, $0.after] } == [[100, 500], [900, 500]])
        node.steer(subject, .split(["2": 50]), isForced: true)
        #expect(node.node.report(at: node.now).traffic.overloaded == 1)
        #expect(refusal(.split(["2": 40])) == "" && refusal(.split(["2": 30])) == "")
        #expect(node.node.report(at: node.now).traffic.overloaded == 0)
    }

    @Test func `no shaped weight is in a record, also if a client registers what it has polled`() {
        let node = TestNode { $0.hasStore = true }
        node.send { _, _ in .started }
        _ = node.register("a", metadata: [("weight", "7")])
        let digest = node.held("a")?.digest
        node.steer(subject, .split(["2": 0]))
        #expect(node.held("a")?.weight == 700 && node.held("a")?.digest == digest)
        _ = node.register("a", metadata: [("weight", "70"), ("discovery.weight", "7 70")])
        _ = node.register("b", metadata: [("weight", "100"), ("discovery.weight", "0 100")])
        _ = node.register("c", metadata: [("weight", "5"), ("discovery.weight", "7 70")])
        let stored = ["a", "b", "c"].map {
            node.node.records.storedRecord(of: key($0), at: node.now.monotonic)
        }
        #expect(
            stored.map { $0?.state?.content }
                == [[("weight", "7")], [], [("weight", "5")]].map { content(metadata: $0) })
    }

    @Test func `stable weights stay, whatever the counts`() {
        _ = node.register("canary", release: "2", metadata: [("weight", "1")])
        node.steer(subject, .split(["2": 5]), isForced: true)
        for number in 0..<12 {
            _ = node.register("\(number)", metadata: [("weight", "1")])
            #expect(node.held("0")?.weight == 100)
        }
    }

    @Test func `one app's rollback causes no review of another`() {
        for version in ["1", "2"] { node.deploy(version, count: 1) }
        node.steer(subject, .split(["2": 0]))
        _ = node.register("a", app: "other", status: .waiting)
        let packed = appKey("other").packed
        let other = node.node.registry.findApp(packed.span)
        if let other { node.node.noteTrafficChange(of: other, at: node.now.monotonic) }
        #expect(other != nil && node.node.reviews.isEmpty)
    }

    @Test func `a comparison finds a difference in a split`() {
        let question = Exchange.compare(digest: 0, rules: [0, 0])
        #expect(node.answer(question) == .same(isComplete: false))
        node.steer(subject, .split(["2": 0]), isForced: true)
        #expect(node.answer(question) != .same(isComplete: false))
    }

    @Test func `of two splits on both sides of a partition the later holds, and whole`() {
        let cluster = TestCluster()
        let (one, other) = (cluster.start("d1", seeds: ["d2"]), cluster.start("d2", seeds: ["d1"]))
        for version in ["1", "2", "3"] { one.deploy(version, count: 1) }
        cluster.wait(3 * TimeSpan.second)
        cluster.cut("d1", "d2")
        one.steering(subject, .split(["2": 60]))
        cluster.wait(10 * TimeSpan.second)
        other.steering(subject, .split(["3": 60]))
        cluster.wait(5 * TimeSpan.second)
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        #expect([one, other].map { $0.permille(of: "3") } == [600, 600] && agree([one, other]))
        cluster.kill("d2")
        #expect(cluster.start("d2", seeds: ["d1"]).permille(of: "3") == 600)
    }
}
