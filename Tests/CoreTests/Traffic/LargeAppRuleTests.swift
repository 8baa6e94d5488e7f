import TestSupport
import Testing

@testable import DiscoveryCore

/// Traffic rules on apps whose reviews take several steps.
struct LargeAppRuleTests {
    private let node = TestNode()
    private let split = OperatorRule.Subject.split(appKey("a.b"))
    private let warmUp = OperatorRule.Subject.warmUp(appKey("a.b"))

    private var listed: [Instance] { node.node.listed }
    private var work: Int { node.node.reviews.workDone }

    /// Registers `VERSION-0`, `VERSION-1` and so on in one step.
    private func fill(_ version: String, count: Int, zone: String = "sh001") {
        var batch = Batch()
        let (first, content) = (1_000_000 + node.node.instanceCount, content(version: version))
        batch.inputs = (0..<count).map {
            let registration = Registration(
                key: key("\(version)-\($0)", zone: zone), content: content, status: .up)
            return .requested(RequestID(UInt64(first + $0)), .register(registration))
        }
        node.step(batch)
    }

    /// How often the list changes until the rule has taken effect.
    private func countChanges(by subject: OperatorRule.Subject, _ rule: OperatorRule) -> Int {
        var lists: Set = [listed.map(\.contentHash)]
        node.steering(subject, rule, isForced: true)
        repeat {
            lists.insert(listed.map(\.contentHash))
            let before = work
            node.tick()
            #expect(work - before <= TrafficReviews.workPerStep)
        } while !node.node.isTrafficSettled
        return lists.union([listed.map(\.contentHash)]).count - 1
    }

    @Test(.slow)
    func `the weights of thousands of instances appear together, within the budget`() {
        fill("1", count: 4_200)
        #expect(countChanges(by: warmUp, .warmUp(30)) == 1)
        #expect(listed.allSatisfy { $0.weight == 1_000 })
    }

    @Test func `each rule, its change and its end are one change of the list`() {
        node.node.reviews.sliceSize = 4
        for zone in ["x", "y"] {
            for version in ["1", "2"] { fill(version, count: 15, zone: zone) }
        }
        let rules: [(OperatorRule.Subject, OperatorRule)] = [
            (warmUp, .warmUp(30)), (warmUp, .end), (split, .split(["2": 0])),
            (split, .split(["2": 100])), (split, .split(["2": 30])), (.zone("x"), .forAnHour),
            (split, .end), (.zone("x"), .end),
        ]
        for (subject, rule) in rules {
            #expect(countChanges(by: subject, rule) == 1, "\(rule.summary(about: subject))")
        }
    }

    @Test func `writes during a review are seen at once, with the old weights, also in deltas`()
        throws
    {
        node.node.reviews.sliceSize = 2
        fill("1", count: 100)
        var (weights, cursor, latest) = ([String: Int64](), Cursor.none, Int64(0))
        node.steering(warmUp, .warmUp(30))
        for round in 0..<60 {
            // `wait` would finish the review.
            node.now.monotonic += 20 * TimeSpan.millisecond
            _ = node.register("1-\(round % 3)", metadata: [("round", "\(round)")])
            let poll = node.send { id, batch in
                let asked = batch.store(apps: [(appKey("a.b"), latest)])
                batch.askedApps[0].cursor = cursor
                return .requested(id, .query(Query(.apps(asked), wait: .init(hold: .zero))))
            }
            #expect(listed.contains { $0.metadata["round"] == "\(round)" })
            let view = try #require(node.take(poll)?.view)
            (cursor, latest) = (view.cursor ?? .none, view.latest)
            for each in view.delta?.changed.map(\.instance) ?? view.instances {
                weights[each.host] = each.weight
            }
            #expect(Set(weights.values).count == 1)
        }
        #expect(Set(weights.values) == [1_000])
    }

    @Test func `fetch/all shows all of a rule's exclusions, or none`() {
        node.node.reviews.sliceSize = 2
        fill("1", count: 1)
        fill("2", count: 100)
        node.steering(split, .split(["2": 0]), isForced: true)
        var counts: Set<Int> = []
        for _ in 0..<200 {
            let id = node.send { id, _ in .requested(id, .query(Query(.everything))) }
            guard case .everything(let view)? = node.take(id) else { continue }
            counts.insert(view.rows.count { $0.instance.status == .waiting })
        }
        #expect(counts == [0, 100])
    }

    @Test func `a preview takes several steps, and counts every instance`() {
        fill("1", count: 2_000)
        fill("2", count: 500)
        let id = node.steering(split, .split(["2": 30]), isDryRun: true)
        #expect(node.take(id) == nil)
        node.wait(.zero)
        let rows = node.take(id)?.trafficReport?.effect.split?.subsets ?? []
        #expect(rows.map(\.count) == [500, 2_000] && rows.map(\.before) == [200, 800])
        #expect(rows.map(\.after) == [301, 699])
    }

    @Test func `all excluded instances return when the last other instance goes`() {
        node.node.reviews.sliceSize = 2
        fill("1", count: 1)
        fill("2", count: 50)
        node.steer(split, .split(["2": 0]), isForced: true)
        _ = node.cancel("1-0")
        #expect(listed.map(\.weight) == Array(repeating: 1_000, count: 50))
    }

    @Test(.slow, arguments: [false, true])
    func `a very large app is never empty, and returns within the budget`(isEvacuated: Bool) {
        fill("1", count: 1, zone: "x")
        fill("2", count: 6_000, zone: "y")
        node.steer(
            isEvacuated ? .zone("y") : split, isEvacuated ? .forAnHour : .split(["2": 0]),
            isForced: true)
        node.wait(TimeSpan.second)
        let before = work
        _ = node.cancel("1-0", zone: "x")
        #expect(work - before <= 2 * TrafficReviews.workPerStep)
        var counts: Set = [listed.count]
        while !node.node.isTrafficSettled {
            node.tick()
            counts.insert(listed.count)
        }
        #expect(counts == [1_024, 6_000])
        node.node.checkInvariants()
    }

    @Test(.slow, arguments: [false, true])
    func `most replacements neither walk the app nor change other weights`(warmsUp: Bool) {
        fill("1", count: 1_500)
        fill("2", count: 1_500)
        node.steer(warmsUp ? warmUp : split, warmsUp ? .warmUp(60) : .split(["2": 30]))
        let costs = (0..<20).map { number in
            let before = work
            _ = (node.register("new-\(number)", release: "2"), node.cancel("1-\(number)"))
            node.wait(50 * TimeSpan.millisecond)
            return work - before
        }
        #expect(costs.count { $0 > 100 * TrafficReviews.instanceWork } <= 3, "\(costs)")
        #expect(abs(node.permille(of: "2") - (warmsUp ? 500 : 300)) <= 5)
    }

    @Test(.slow)
    func `an instance that comes and goes at the edge of a rounding changes no weight`() {
        fill("1", count: 1_005)
        fill("2", count: 1_000)
        node.steer(split, .split(["2": 50]))
        for _ in 0..<5 {
            _ = node.cancel("1-0")
            node.wait(400 * TimeSpan.millisecond)
            #expect(node.held("2-0")?.weight == 1_010)
            _ = node.register("1-0")
        }
        _ = node.cancel("1-0")
        node.wait(2 * TimeSpan.second)
        #expect(node.held("2-0")?.weight == 1_000)
    }

    @Test func `a new canary leaves the reduced weights of the stable instances alone`() {
        fill("1", count: 1_100)
        fill("2", count: 20)
        node.steer(split, .split(["2": 5]))
        for number in 0..<10 {
            _ = node.register("new-\(number)", release: "2")
            node.wait(2 * TimeSpan.second)
            #expect(node.held("1-0")?.reducedWeight == 50)
        }
    }

    @Test(.slow, arguments: 0..<12 as Range<UInt64>)
    func `reviews in slices end with the result of a review from scratch`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func pick<Item>(_ items: [Item]) -> Item { items[Int(random.next() % UInt64(items.count))] }
        node.node.reviews.sliceSize = pick([1, 2, 5])
        let hosts = (0..<pick([2, 12])).map { "h\($0)" }
        for _ in 0..<200 {
            let zone = pick(["x", "y", "z"])
            switch random.next() % 12 {
            case 0:
                let rule = OperatorRule.split(["2": pick([0, 20, 100])])
                node.steering(split, pick([rule, rule, .end]), isForced: true)
            case 1: node.steering(warmUp, pick([.warmUp(6), .end]), isForced: true)
            case 2: node.steering(.zone(zone), pick([.forAnHour, .end]), isForced: true)
            case 3: node.steering(.spillOver(appKey("a.b")), pick([.percent(90), .end]))
            case 4, 5, 6: _ = node.cancel(pick(hosts), zone: zone)
            case 7:
                node.wait(TimeSpan.second)
                let settled = node.latest()
                node.node.reviews.addAll()
                node.wait(.zero)
                #expect(node.latest() == settled)
            default:
                _ = node.register(
                    pick(hosts), zone: zone, release: pick(["1", "2"]),
                    metadata: [("weight", pick(["10", "30"]))])
            }
            node.node.checkInvariants()
            #expect(Set(listed.map { $0.shapedWeight == nil }).count <= 1)
            #expect(listed.isEmpty == (node.node.held(appKey("a.b")) == nil))
        }
    }
}

extension Node {
    /// What a reader of `a.b` would get, without the step that a query takes.
    fileprivate var listed: [Instance] {
        held(appKey("a.b"))?.instances.filter { $0.status == .up } ?? []
    }
}
