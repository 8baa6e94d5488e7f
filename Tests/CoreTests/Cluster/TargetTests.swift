import DiscoveryCore
import Testing

/// The nodes that are told: one of each other zone, and each node at one of its addresses.
struct TargetTests {
    /// The node of sh002 that is told, and the other one.
    private func contacts(_ node: TestNode) -> (present: String, other: String) {
        node.targets.contains("x1") ? ("x1", "x2") : ("x2", "x1")
    }

    @Test func `a contact that is lost is replaced, and what it missed goes to the next`() {
        let (cluster, node) = TestCluster.withRecorders()
        let (first, second) = contacts(node)
        cluster.recorder(first).answer = { _ in nil }
        _ = node.register("h1")
        cluster.wait(3 * TimeSpan.second)
        #expect(cluster.recorder(second).hosts == ["h1"])
        #expect(cluster.recorder(second).comparisons == 1, "the first one may have told nobody")
        #expect(node.targets.contains(second) && !node.targets.contains(first))
    }

    @Test func `a contact is kept while it is reachable, though the one before it is back`() {
        let (cluster, node) = TestCluster.withRecorders()
        let (first, second) = contacts(node)
        cluster.recorder(first).answer = { _ in .failed("refused") }
        _ = node.register("h1")
        cluster.wait(3 * TimeSpan.second)
        #expect(node.targets.contains(second))
        cluster.recorder(first).answer = Recorder.agree
        cluster.wait(4 * TimeSpan.second)
        let report = node.node.peerReports(at: node.now).first { $0.address == first }
        #expect(report?.isReachable == true && report?.isTarget == false)
        for address in [first, second] { cluster.recorder(address).forget() }
        _ = node.register("h2")
        cluster.settle()
        #expect(cluster.recorder(second).hosts == ["h2"])
        #expect(cluster.recorder(first).hosts == [])
    }

    /// A bilibili node is told no age, and does not tell what it has evicted.
    @Test func `a contact of our own kind is preferred, and gets a deregistration that it missed`()
    {
        let cluster = TestCluster()
        let bilibiliNodes = ["go1", "go2", "go3", "go4"]
        for address in bilibiliNodes { _ = cluster.record(address, isBilibili: true) }
        let first = cluster.start("d1", seeds: ["d1"], zones: ["sh002": bilibiliNodes + ["e1"]])
        cluster.wait(2 * TimeSpan.second)
        #expect(first.targets.first?.hasPrefix("go") == true)
        _ = first.register("h1")
        cluster.wait(TimeSpan.second)
        let second = cluster.start("e1", zone: "sh002", seeds: ["e1"], zones: ["sh001": ["d1"]])
        cluster.wait(10 * TimeSpan.second)
        #expect(first.targets == ["e1"])
        #expect(second.hosts() == ["h1"])
        cluster.cut("d1", "e1")
        _ = first.cancel("h1")
        cluster.wait(30 * TimeSpan.second)
        #expect(second.hosts() == ["h1"])
        #expect(first.targets.first?.hasPrefix("go") == true)
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(first.targets == ["e1"])
        #expect(second.hosts() == [])
    }

    @Test func `one node under two addresses is told once, and a node itself never`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "alias1", "d2", "alias2"])
        cluster.aliases = ["alias1": "d1", "alias2": "d2"]
        cluster.start("d2", seeds: ["d1"])
        cluster.wait(10 * TimeSpan.second)
        #expect(first.targets == ["d2"])
        #expect(first.node.nodes.map(\.address) == ["d1", "d2"])
    }

    @Test func `what a node missed is told at whichever of its addresses answers`() {
        let cluster = TestCluster()
        cluster.aliases = ["seed2": "d2"]
        let first = cluster.start("d1", seeds: ["d1", "seed2"])
        let second = cluster.start("d2", seeds: ["d1"])
        for host in 0..<20 { _ = first.register("h\(host)") }
        cluster.wait(5 * TimeSpan.second)
        #expect(first.targets == ["d2"], "as it has announced itself")
        cluster.cuts = ["d1>seed2", "d1>d2"]
        for _ in 0..<3 {
            for host in 0..<20 { _ = first.renew("h\(host)") }
            cluster.wait(25 * TimeSpan.second)
        }
        cluster.cuts = ["d1>d2"]
        cluster.wait(20 * TimeSpan.second)
        #expect(first.targets == ["seed2"])
        #expect(second.hosts().count == 20)
        #expect(second.node.statistics.evictions == 0)
    }
}
