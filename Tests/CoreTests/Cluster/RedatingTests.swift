import Testing

@testable import DiscoveryCore

/// A cut-off node that has taken a maintenance while its clock is over a day ahead.
private struct Rig {
    let cluster: TestCluster
    let node: TestNode
    let peer: TestNode

    /// `lead`: by how much the clock is more than a day ahead.
    init(lead: TimeSpan) {
        let seeds = ["d1", "d2", "d3"]
        cluster = TestCluster()
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        peer = cluster.start("d2", seeds: seeds)
        cluster.start("d3", seeds: seeds)
        node = cluster.start("d1", seeds: seeds, skew: TimeSpan.day + lead)
        cluster.wait(20 * TimeSpan.second)
        for each in [peer, node] { _ = each.registering("a") }
        maintain("disk")
    }

    func maintain(_ reason: String?) {
        let entry = OperatorActions.Kind.maintenance.entry(reason.map { Array($0.utf8) })
        let request = SetRequest(changes: [.init(key: key("a"), metadata: .merged([entry]))])
        node.send { id, _ in .requested(id, .set(request)) }
    }

    func renew(at renewing: TestNode, rounds: Int) {
        for _ in 0..<rounds {
            cluster.wait(20 * TimeSpan.second)
            _ = renewing.renew("a")
        }
    }

    var statuses: [InstanceStatus?] { [node, peer].map { $0.held("a")?.status } }
}

struct RedatingTests {
    @Test func `a maintenance that is less than a day ahead after a partition can be ended`() {
        let rig = Rig(lead: TimeSpan.minute)
        rig.renew(at: rig.node, rounds: 6)
        _ = rig.node.registering("a")
        rig.cluster.cuts = []
        rig.renew(at: rig.node, rounds: 1)
        #expect(rig.statuses == [.waiting, .waiting])
        rig.maintain(nil)
        rig.renew(at: rig.node, rounds: 1)
        #expect(rig.statuses == [.up, .up])
    }

    @Test func `a maintenance holds although its instance has lapsed there`() {
        let rig = Rig(lead: TimeSpan.day)
        rig.renew(at: rig.peer, rounds: 8)
        #expect(rig.statuses == [nil, .up])
        rig.cluster.cuts = []
        rig.renew(at: rig.peer, rounds: 2)
        #expect(rig.statuses == [.waiting, .waiting])
    }
}
