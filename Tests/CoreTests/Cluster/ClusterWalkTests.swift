import DiscoveryCore
import Testing

/// How a cluster begins, and how its nodes leave, step by step.
struct ClusterWalkTests {
    private func members(_ node: TestNode?) -> [String] {
        node?.hosts(app: "infra.discovery") ?? []
    }

    /// Whom `/nodes` calls reachable: the node itself among them.
    private func reachable(_ node: TestNode?) -> [String] {
        (node?.node.nodes ?? []).filter { $0.status == 0 }.map(\.address).sorted()
    }

    @Test func `three nodes started one after another all hold all three`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2", "d3"]
        for count in 1...3 {
            cluster.start(seeds[count - 1], seeds: seeds)
            cluster.wait(4 * TimeSpan.second)
            let started = Array(seeds[..<count])
            for address in started {
                let node = cluster.nodes[address]
                #expect(members(node) == started)
                #expect(node?.targets.sorted() == started.filter { $0 != address })
                #expect(reachable(node) == started)
            }
        }
        for node in cluster.nodes.values { #expect(node.node.nodes.count == 3) }
    }

    @Test func `before anybody has called it a seed is told, afterwards only if it answers`() {
        let cluster = TestCluster()
        let hanging = cluster.record("d2")
        hanging.answer = { _ in nil }
        let node = cluster.start("d1", seeds: ["d2", "d3"])
        #expect(node.targets == ["d2"], "d3 has refused at once")
        cluster.wait(3 * TimeSpan.second)
        #expect(node.targets == [])
        hanging.answer = Recorder.agree
        cluster.wait(4 * TimeSpan.second)
        #expect(node.targets == ["d2"])
    }

    @Test func `a member that stops is forgotten, a seed that stops never`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1"])
        let second = cluster.start("d2", seeds: ["d1"])
        cluster.wait(TimeSpan.second)
        #expect(first.targets == ["d2"])
        second.send { _, _ in .stopping }
        cluster.wait(TimeSpan.second)
        let isFlushed = second.node.isFlushed
        #expect(isFlushed)
        cluster.kill("d2")
        #expect(members(first) == ["d1"])
        #expect(first.node.nodes.map(\.address) == ["d1"])

        let again = cluster.start("d2", seeds: ["d1"])
        cluster.wait(TimeSpan.second)
        cluster.kill("d1")
        cluster.wait(200 * TimeSpan.second)
        #expect(members(again) == ["d2"])
        #expect(again.node.nodes.map(\.status) == [0, 1])
        cluster.start("d1")
        cluster.wait(5 * TimeSpan.second)
        #expect(again.targets == ["d1"])
        #expect(members(cluster.nodes["d1"]) == ["d1", "d2"])
    }
}
