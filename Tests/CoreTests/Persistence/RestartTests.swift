import Testing

@testable import DiscoveryCore

/// A restart neither lists a dead instance again, nor removes a living one.
@Suite struct RestartTests {
    private let second = TimeSpan.second

    @Test func `a crashed instance stays out until its provider calls`() {
        let before = StoredNode()
        before.node.allowProbes()
        before.node.register("a", on: 1)
        before.node.run(second) { _ in .open }
        before.node.close(1)
        before.node.run(second) { _ in .refused(port: 80) }
        before.wait(2 * second)

        let after = StoredNode(after: before, away: 5 * second)
        #expect(after.node.held("a")?.conditions.crash == before.node.held("a")?.conditions.crash)
        #expect(after.node.held("a")?.liveness == .failing && after.node.node.expectedCount == 0)
        after.node.renew("a", on: 2)
        after.wait(2 * second)
        #expect(after.node.listed == ["a"])
        #expect(StoredNode(after: after, away: 5 * second).node.listed == ["a"])
    }

    @Test(arguments: 1...2)
    func `the made-up heartbeat of a stored instance makes no sibling its successor`(restarts: Int)
    {
        var stored = StoredNode()
        let (first, later) = (["a1", "a2", "a3", "a4"], ["b1", "b2", "b3", "b4"])
        for hosts in [first, later] {
            for host in hosts { _ = stored.node.register(host, addrs: ["http://\(host):80"]) }
            stored.wait(5 * second)
        }
        for host in first + later { _ = stored.node.renew(host) }
        for restart in 1...restarts {
            stored = StoredNode(after: stored, away: second)
            for _ in 0..<(restart < restarts ? 3 : 6) {
                for host in later { _ = stored.node.renew(host) }
                stored.wait(25 * second)
            }
        }
        #expect(stored.node.hosts() == first + later && stored.node.isSelfPreserving)
    }
}
