import TestSupport
import Testing

@testable import DiscoveryCore

/// What a restart, a departure or a partition leaves of the events and of the consumers.
struct IncompleteHistoryTests {
    private let cluster = TestCluster()
    private let one: TestNode
    private let other: TestNode

    /// d2 is no seed of d1.
    init() {
        one = cluster.start("d1")
        other = cluster.start("d2", seeds: ["d1"])
        cluster.wait(100 * TimeSpan.second)
    }

    private func page(at node: TestNode) -> FeedPage? {
        let filter = EventFilter(env: Array("dev".utf8), appid: Array("a.b".utf8))
        let id = node.askForEvents(.since(.min), filter)
        cluster.wait(TimeSpan.second)
        return node.page(id)
    }

    @Test func `all nodes say when a node has restarted without its events`() {
        #expect(page(at: one)?.completeSince == TestNode.start.wall)
        cluster.kill("d2")
        let (restart, new) = (cluster.now.wall, cluster.start("d2", seeds: ["d1"]))
        cluster.wait(3 * TimeSpan.second)
        #expect([one, new].map { page(at: $0)?.completeSince } == [restart, restart])
    }

    @Test func `events and consumers count from the departure of a node`() {
        let departure = cluster.now.wall
        other.send { _, _ in .stopping }
        cluster.wait(TimeSpan.second)
        cluster.kill("d2")
        #expect(page(at: one)?.completeSince ?? .min >= departure)
        #expect(one.node.consumerPage(.app(appKey("a.b")), at: one.now).watchedSince >= departure)
    }

    @Test func `why leaves out an eviction that other events have refuted`() {
        func run(rounds: Int) {
            for _ in 0..<rounds {
                _ = one.renew("a")
                cluster.wait(10 * TimeSpan.second)
            }
        }
        _ = one.register("a")
        run(rounds: 2)
        cluster.cut("d1", "d2")
        run(rounds: 12)
        #expect(other.held("a") == nil)
        cluster.cuts = []
        run(rounds: 4)
        let id = one.send { id, _ in .requested(id, .why(EventQuery(app: appKey("a.b")))) }
        cluster.settle()
        let events =
            if case .events(let report)? = one.take(id) { report.events } else { [Event]() }
        #expect(events.map(\.kind) == [.registered] && events == page(at: one)?.events)
    }
}
