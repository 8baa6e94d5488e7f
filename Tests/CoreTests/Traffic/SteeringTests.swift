import TestSupport
import Testing

@testable import DiscoveryCore

/// Schedules and spill-overs from traffic rules.
struct SteeringTests {
    private let node = TestNode()
    private let app = appKey("a.b")

    private func rule(_ caller: String, to zone: String) -> ZoneSchedule.Rule {
        .init(caller: Array(caller.utf8), shares: [.init(zone: Array(zone.utf8), weight: 1)])
    }

    @Test func `a rule replaces that of the file, which applies again afterwards`() {
        node.fill(["x": 1, "y": 5])
        node.schedule("a.b", [rule("x", to: "y"), rule("y", to: "x")])
        let poll = node.poll([("a.b", node.latest())])
        node.steer(.shares(from: "x"), .shares(["x": 3, "y": 1]))
        #expect(node.take(poll)?.code == 0)
        #expect(
            node.shares(from: "x") == ["x": 75, "y": 25] && node.shares(from: "y") == ["x": 100])
        node.steer(.spillOver(app), .percent(0))
        node.steer(.schedule(app), .end)
        #expect(node.shares(from: "x") == ["y": 100] && node.ruleNames == [])
        #expect(node.steer(.schedule(app), .end)?.code == -404)
    }

    @Test func `a file that is shown without an empty zone has another digest`() throws {
        let file = ZoneSchedule(rules: [rule("x", to: "x"), rule("y", to: "y")]) { _ in [] }
        func digest(_ zones: String...) throws -> UInt64 {
            let weights = zones.map { ZoneWeight(name: Array($0.utf8), weight: 1) }
            return try #require(Steering(file: file).schedule(for: weights, .init())).digest
        }
        #expect(try digest("x", "y") == file.digest)
        #expect(try Set([digest("x"), digest("y"), file.digest]).count == 3)
    }

    @Test func `a zone keeps its proportion of the threshold, and others share the rest by weight`()
    {
        node.fill(["x": 10, "y": 10, "z": 30])
        node.steer(.envSpillOver(Array("dev".utf8)), .percent(50))
        #expect(node.balance()?.view?.schedule == nil)
        for number in 1..<10 { _ = node.cancel("x\(number)", zone: "x") }
        // The threshold is half of 41/3 instances.
        #expect(node.shares(from: "x") == ["x": 15, "y": 21, "z": 64])
        #expect(node.shares(from: "y") == ["y": 100])
        #expect(node.node.report(at: node.now).traffic.spilling == [Array("x".utf8): 1])
        node.steer(.spillOver(app), .percent(0))
        #expect(node.shares(from: "x") == ["x": 100])
    }

    @Test func `a rule spills too, but not to a zone that it closes`() {
        node.fill(["x": 1, "y": 7, "z": 4])
        node.steer(.spillOver(app), .percent(50))
        node.steer(.shares(from: "y"), .shares(["x": 1, "y": 1, "z": 0]))
        #expect(node.shares(from: "y") == ["x": 25, "y": 75])
    }

    @Test func `around the threshold the shares move as little as the weights, either way`() {
        _ = node.register("y", zone: "y", metadata: [("weight", "300")])
        node.steer(.spillOver(app), .percent(50))
        func kept(_ weight: Int) -> Int {
            _ = node.register("x", zone: "x", metadata: [("weight", "\(weight)")])
            return node.shares(from: "x")["x"] ?? 0
        }
        let falling = (90...110).reversed().map(kept)
        #expect(falling.first == 100 && falling.last == 92)
        #expect(zip(falling, falling.dropFirst()).allSatisfy { (0...1).contains($0 - $1) })
        #expect((90...110).map(kept) == falling.reversed())
    }

    @Test func `an app without a spill-over adds up no weights, and derives nothing`() {
        func isSteered(_ name: String) -> Bool {
            let held = node.node.registry.apps.first { $0.key == appKey(name) }
            return held?.steered != nil || held?.zones.allSatisfy { $0.up.weight == 0 } != true
        }
        for name in ["a.b", "other"] { node.fill(["x": 1, "y": 7], app: name) }
        node.steer(.spillOver(app), .percent(50))
        #expect(isSteered("a.b") && !isSteered("other"))
        node.steer(.schedule(app), .end)
        #expect(!isSteered("a.b"))
    }

    @Test func `a rule that is redated to before the end of its schedule goes`() {
        var rules = RuleTable()
        for (subject, rule, version) in [
            (.schedule(app), .end, 50), (.shares(from: "x"), .shares(["y": 1]), 1_010),
            (.shares(from: "y"), .shares(["y": 1]), 1_060),
        ] as [(OperatorRule.Subject, OperatorRule, RecordVersion)] {
            let record = Record(key: subject.key, version: version, kind: .rule(rule))
            rules.put(record, subject, rule, from: RuleStart(instant: Instant(0)), at: Instant(0))
        }
        let kept = OperatorRule.Subject.shares(from: "y").key
        #expect(rules.restamp(after: 100) { $0 - 1_000 } == [kept] && rules.trafficRuleCount == 2)
    }

    @Test func `names that nobody knows are refused, unless the rule is forced`() {
        node.fill(["x": 1])
        let typo = OperatorRule.shares(["x": 1, "w": 1])
        #expect(
            node.steer(.shares(from: "x"), typo)?.refusalText.contains(
                "zone w (there are sh001, x)")
                == true)
        #expect(node.steer(.spillOver(appKey("other")), .percent(1))?.code == -400)
        #expect(node.steer(.envSpillOver(Array("prod".utf8)), .percent(1))?.code == -400)
        #expect(
            node.steer(.spillOver(appKey("infra.discovery")), .percent(1), isForced: true)?.code
                == -400)
        #expect(node.ruleNames == [])
        #expect(node.steer(.shares(from: "x"), typo, isForced: true)?.code == 0)
    }

    /// Defect: SDKs of the other shape then took no change of the nodes.
    @Test func `the spill-over of an env leaves the list of nodes alone`() {
        node.fill(["x": 1, "y": 9], app: "infra.discovery")
        #expect(node.steer(.envSpillOver(Array("dev".utf8)), .percent(50))?.code == 0)
        let view = node.balance(app: "infra.discovery")?.view
        #expect(view?.instanceCount == 10 && view?.schedule == nil)
    }

    @Test func `one address cannot take all the room for traffic rules`() {
        func give(_ app: String, by author: String) -> Record {
            var rule = OperatorRule.percent(1)
            rule.author = Array(author.utf8)
            return Record(
                key: OperatorRule.Subject.spillOver(appKey(app)).key, version: 1,
                kind: .rule(rule))
        }
        node.hear((0..<10_000).map { give("app\($0)", by: "greedy") })
        for (author, code) in [("greedy", -503), ("other", 0)] {
            let rule = give("", by: author).trafficRule ?? .end
            #expect(node.steer(.spillOver(app), rule, isForced: true)?.code == code)
        }
        var end = OperatorRule.end
        end.author = Array("greedy".utf8)
        #expect(node.steer(.schedule(appKey("app0")), end)?.code == 0)
    }

    private func startPair() -> (cluster: TestCluster, one: TestNode, other: TestNode) {
        let cluster = TestCluster()
        let (one, other) = (cluster.start("d1", seeds: ["d2"]), cluster.start("d2", seeds: ["d1"]))
        one.fill(["x": 1, "y": 1])
        cluster.wait(3 * TimeSpan.second)
        return (cluster, one, other)
    }

    @Test func `an end that has missed its rule undoes it, and no later one`() {
        let (cluster, one, other) = startPair()
        cluster.cut("d1", "d2")
        _ = one.steering(.shares(from: "x"), .shares(["y": 1]))
        cluster.wait(15 * TimeSpan.second)
        let end = other.steering(.schedule(app), .end)
        cluster.wait(3 * TimeSpan.second)
        #expect(other.take(end)?.trafficReport?.untold == ["d1"])
        _ = one.steering(.shares(from: "y"), .shares(["x": 1]))
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        for node in [one, other] { #expect(node.ruleNames == ["schedule of dev/a.b from y"]) }
        #expect(agree([one, other]))
    }

    @Test func `a node that starts empty learns the traffic rules`() {
        let (cluster, one, _) = startPair()
        _ = one.steering(.zone("x"), .forAnHour)
        cluster.wait(TimeSpan.second)
        cluster.kill("d2")
        #expect(cluster.start("d2", seeds: ["d1"]).hostsInTraffic() == ["y0"])
    }

    @Test func `a bilibili node is named as unable to follow a schedule`() {
        let cluster = TestCluster()
        _ = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go"])
        node.fill(["x": 1, "y": 1])
        cluster.wait(11 * TimeSpan.second)
        let id = node.steering(.shares(from: "x"), .shares(["y": 1]))
        cluster.wait(TimeSpan.second)
        let report = node.take(id)?.trafficReport
        #expect(report?.unable == ["go"] && report?.told == ["d1"] && report?.untold == [])
    }

    @Test func `a comparison finds a difference in an evacuation`() {
        let question = Exchange.compare(digest: 0, rules: [0, 0])
        #expect(node.answer(question) == .same(isComplete: false))
        node.steer(.zone("x"), .forAnHour, isForced: true)
        #expect(node.answer(question) != .same(isComplete: false))
    }

    @Test func `an author with its share takes over no rule, and any other may end one`() {
        var rules = RuleTable()
        func give(_ number: Int, by author: UInt8) -> Bool {
            var rule = OperatorRule.percent(50)
            rule.author = [author]
            let subject = OperatorRule.Subject.spillOver(appKey("\(number)"))
            guard rules.hasRoom(for: subject, by: rule.author) else { return false }
            let record = Record(key: subject.key, version: 1, kind: .rule(rule), origin: [])
            rules.put(record, subject, rule, from: RuleStart(instant: Instant(0)), at: Instant(0))
            return true
        }
        let given = (0..<10_000).map { give($0, by: 1) } + (10_000..<15_000).map { give($0, by: 2) }
        #expect(!given.contains(false))
        #expect([give(0, by: 2), give(0, by: 1), give(0, by: 3)] == [false, true, true])
    }

    @Test(.slow, arguments: [8, 250])
    func `greedy authors leave room for the rules of another author`(nameLength: Int) {
        var rules = RuleTable()
        for author in 1...4 as ClosedRange<UInt8> {
            var rule = OperatorRule.percent(50)
            rule.author = [author]
            for number in 0..<RuleTable.countMax {
                let name = String(repeating: "a", count: nameLength - 8) + "\(author).\(number)"
                let subject = OperatorRule.Subject.shares(appKey(name), from: Array(name.utf8))
                guard rules.hasRoom(for: subject, by: rule.author) else { continue }
                let record = Record(key: subject.key, version: 1, kind: .rule(rule), origin: [])
                rules.put(
                    record, subject, rule, from: RuleStart(instant: Instant(0)), at: Instant(0))
            }
        }
        #expect(rules.trafficRuleCount > RuleTable.countMax / 2)
        #expect((0..<500).allSatisfy { rules.hasRoom(for: .spillOver(appKey("\($0)")), by: [9]) })
    }
}
