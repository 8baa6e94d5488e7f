import DiscoveryCore
import Testing

/// Drains that only one side of a partition knows.
struct DrainPartitionTests {
    private func startPair() -> (cluster: TestCluster, first: TestNode, second: TestNode) {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        cluster.wait(TimeSpan.second)
        return (cluster, nodes[0], nodes[1])
    }

    @Test func `both sides of a partition may drain up to the limit`() {
        let (cluster, first, second) = startPair()
        cluster.cut("d1", "d2")
        cluster.wait(15 * TimeSpan.second)
        // Names so long that the keys fit into no request.
        let name = String(repeating: "h", count: 150)
        for (node, zone) in [(first, "x"), (second, "y")] {
            for number in 0..<1_000 { _ = node.draining("\(name)\(zone)\(number)", zone: zone) }
            #expect(node.take(node.draining("more", zone: zone))?.code == -503)
        }
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        cluster.kill("d2")
        let restarted = cluster.start("d2", seeds: ["d1", "d2"])
        let request = first.undraining("\(name)x0")
        cluster.wait(20 * TimeSpan.second)
        #expect(first.take(request)?.code == 0)
        #expect([first, restarted].map { $0.node.drainCount } == [1_999, 1_999])
    }

    @Test(arguments: [false, true], [false, true])
    func `the last action on a drain wins after a long partition`(isUndrain: Bool, restarts: Bool) {
        let (cluster, first, second) = startPair()
        let permanent = [(Declarations.leaseKey, Declarations.permanent)]
        for host in ["h1", "h2"] { _ = first.register(host, metadata: permanent) }
        _ = first.draining("h1", for: 15 * TimeSpan.second)
        cluster.settle()
        cluster.cut("d1", "d2")
        _ = first.draining("h1", for: TimeSpan.day)
        cluster.wait(TimeSpan.second)
        _ = isUndrain ? second.undraining("h1") : second.draining("h1", for: TimeSpan.second)
        var stored = Transaction(time: second.now.wall)
        second.node.snapshot(at: second.now).forEachRow { stored.rows.append($0) }
        if restarts { cluster.kill("d2") }
        cluster.wait(3 * TimeSpan.minute)
        if restarts { cluster.start("d2", seeds: ["d1", "d2"], stored: stored) }
        #expect(first.hostsInTraffic() == ["h2"])
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(cluster.nodes.values.map { $0.hostsInTraffic() } == [["h1", "h2"], ["h1", "h2"]])
    }
}
