import Testing

@testable import DiscoveryCore

/// Defect: in an env of ten instances, one lost machine stopped all evictions for an hour.
@Suite struct LostMachineTests {
    /// `lost`: the machine of each instance whose heartbeats stop.
    @Test(arguments: [
        (lost: [1, 1], living: 8, isEvicted: true),
        (lost: [1, 1, 2, 2], living: 5, isEvicted: true),
        (lost: [1, 2, 3], living: 8, isEvicted: false),
        (lost: [1, 1, 2, 2], living: 4, isEvicted: false),
    ])
    func `the instances of two machines go with their leases, if they are fewer than half`(
        lost: [Int], living: Int, isEvicted: Bool
    ) {
        let node = TestNode()
        let machines = lost + Array(repeating: 9, count: living)
        for (number, machine) in machines.enumerated() {
            _ = node.register("h\(number)", addrs: ["http://m\(machine).internal:\(80 + number)"])
        }
        for turn in 0..<4 {
            node.wait(30 * TimeSpan.second)
            for number in (turn == 0 ? 0 : lost.count)..<machines.count {
                _ = node.renew("h\(number)")
            }
        }
        node.wait(2 * TimeSpan.second)
        #expect(node.hosts().count == (isEvicted ? living : machines.count))
        #expect(node.isSelfPreserving != isEvicted)
    }
}
