import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct TombstoneDeliveryTests {
    @Test func `a peer gets the tombstones once, however often it becomes the relay`() {
        let (cluster, far) = (TestCluster(), ["e1", "e2"])
        cluster.current = Set(far + ["d1"])
        let stored = cluster.store(days: 0, [cluster.tombstone("gone", days: 1)])
        cluster.start("d1", seeds: ["d1"], zones: ["sh002": far], stored: stored)
        for address in far {
            cluster.start(address, zone: "sh002", seeds: far, zones: ["sh001": ["d1"]])
        }
        for turn in 0..<8 {
            cluster.wait(30 * TimeSpan.second)
            cluster.cuts = []
            cluster.cut("d1", far[turn % 2])
        }
        let receivers = cluster.traffic.filter { sent in
            guard sent.from == "d1", case .changes(let changes) = sent.exchange else {
                return false
            }
            return changes.records.contains(where: \.isLasting)
        }
        #expect(receivers.map(\.to).sorted() == far)
    }
}
