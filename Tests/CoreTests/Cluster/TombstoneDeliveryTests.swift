import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct TombstoneDeliveryTests {
    @Test func `a peer gets the tombstones once, however often it becomes the relay`() {
        let (cluster, far) = (TestCluster(), ["e1", "e2"])
        let stored = cluster.store(days: 0, [cluster.tombstone("gone", days: 1)])
        cluster.start("d1", seeds: ["d1"], zones: ["sh002": far], stored: stored)
        for address in far {
            cluster.start(address, zone: "sh002", seeds: far, zones: ["sh001": ["d1"]])
        }
        #expect(receiversOfTombstones(in: cluster, changingRelayAmong: far) == far)
    }

    @Test func `a tombstone from after the first ping reaches a zone only by replication`() {
        let (cluster, far) = (TestCluster(), ["e1", "e2"])
        let stored = cluster.store(days: 0, [cluster.instance("gone")])
        let node = cluster.start("d1", seeds: ["d1"], zones: ["sh002": far], stored: stored)
        for address in far {
            cluster.start(address, zone: "sh002", seeds: far, zones: ["sh001": ["d1"]])
        }
        cluster.wait(30 * TimeSpan.second)
        _ = node.cancel("gone")
        cluster.wait(TimeSpan.second)
        #expect(receiversOfTombstones(in: cluster, changingRelayAmong: far).count == 1)
    }

    private func receiversOfTombstones(in cluster: TestCluster, changingRelayAmong far: [String])
        -> [String]
    {
        for turn in 0..<8 {
            cluster.wait(30 * TimeSpan.second)
            cluster.cuts = []
            cluster.cut("d1", far[turn % 2])
        }
        let deliveries = cluster.traffic.filter { sent in
            guard sent.from == "d1", case .changes(let changes) = sent.exchange else {
                return false
            }
            return changes.records.contains { $0.isLasting && $0.state == nil }
        }
        return deliveries.map(\.to).sorted()
    }
}
