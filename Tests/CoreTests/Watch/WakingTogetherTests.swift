import DiscoveryCore
import Testing

/// Polls that one change wakes share their answer, but only if they have asked the same.
@Suite struct WakingTogetherTests {
    /// Each poll differs from the one before it in one respect.
    @Test func `no poll gets the answer to the question before it`() {
        let test = TestNode()
        _ = test.register("h1", zone: "z1")
        _ = test.register("h2", zone: "z2")
        _ = test.register("h3", app: "other")
        let (app, other) = (("a.b", test.latest()), ("other", test.latest("other")))
        let inZone = ("a.b", test.take(test.poll([("a.b", 0)], zone: "z1"))?.view?.latest ?? 0)
        let polls = [
            test.poll([app], .needsInstance), test.poll([app]), test.poll([app]),
            test.poll([app, other], .includesUnchanged), test.poll([app]),
            test.poll([inZone], zone: "z1"),
        ]
        #expect(test.node.waiterCount == polls.count)
        _ = test.register("h4", zone: "z1")
        let answers = polls.map { poll in
            switch test.take(poll) {
            case .apps(let views, _): "\(views.map(\.hosts.count))"
            default: "none"
            }
        }
        #expect(answers == ["[3]", "[3]", "[3]", "[3, 1]", "[3]", "[2]"])
        #expect(test.node.waiterCount == 0)
    }

    @Test func `polls for the nodes get them in their own env`() {
        let test = TestNode()
        let nodes = "infra.discovery"
        _ = test.register("n1", app: nodes)
        let polls = ["one", "two"].map { test.poll([(nodes, test.latest(nodes))], env: $0) }
        #expect(test.node.waiterCount == 2)
        _ = test.register("n2", app: nodes)
        #expect(polls.map { test.take($0)?.view?.env } == [Array("one".utf8), Array("two".utf8)])
    }
}
