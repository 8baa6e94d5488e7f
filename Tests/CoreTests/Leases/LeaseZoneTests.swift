import TestSupport
import Testing

@testable import DiscoveryCore

/// sh002 has 100 instances and sh001 has 8. `far` is listed in sh002, but renews in sh001.
@Suite struct LeaseZoneTests {
    private let cluster = TestCluster()

    private func startFar(knowing seed: String) -> TestNode {
        cluster.start("e1", zone: "sh002", seeds: ["e1"], zones: ["sh001": [seed]])
    }

    @Test func `an update from another zone does not move a lease there`() {
        let near = cluster.start("d1", seeds: ["d1"], zones: ["sh002": ["e1"]])
        let far = startFar(knowing: "d1")
        _ = near.register("a")
        cluster.wait(TimeSpan.second)
        _ = far.set([.init(key: key("a"), status: .waiting)])
        cluster.wait(TimeSpan.second)
        let restarted = cluster.start("d1", seeds: ["d1"], zones: ["sh002": ["e1"]]).node
        #expect(restarted.registry.find(key("a")).map(restarted.leases.zone) == Array("sh001".utf8))
    }

    enum History: CaseIterable { case plain, updatedInOwnZone, originIsNoSeed }

    @Test(arguments: History.allCases)
    func `a zone keeps an instance whose heartbeats come from across a partition`(history: History)
    {
        let near = cluster.start("d1", seeds: ["d1", "d2"])
        cluster.start("d2", seeds: ["d1", "d2"])
        for host in 0..<8 { _ = near.register("near\(host)") }
        _ = near.register("far", zone: "sh002")
        cluster.settle()
        let far = startFar(knowing: history == .originIsNoSeed ? "d2" : "d1")
        for host in 0..<100 { _ = far.register("h\(host)", zone: "sh002") }
        if history == .updatedInOwnZone {
            _ = far.set([.init(key: key("far", zone: "sh002"), status: .up)])
        }
        for round in 0..<12 {
            if round == 3 { for node in ["d1", "d2"] { cluster.cut(node, "e1") } }
            cluster.wait(30 * TimeSpan.second)
            for host in 0..<8 { _ = near.renew("near\(host)") }
            for host in 0..<100 { _ = far.renew("h\(host)", zone: "sh002") }
            _ = near.renew("far", zone: "sh002")
        }
        #expect(far.hosts(zone: "sh002").contains("far"))
        far.node.checkInvariants()
    }
}
