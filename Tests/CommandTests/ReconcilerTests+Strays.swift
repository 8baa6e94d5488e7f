import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Unlisted pods that the node in use lacks, and another node may have.
extension ReconcilerTests {
    @Test func `a start at an empty node does not lower the guard at the next node`() throws {
        try rig.list([service("a", 5)])
        rig.write()
        let otherSide = exchange(&rig.registry, with: [:])
        rig.reconciler = Reconciler(allowsMassCancel: false)
        for _ in 0..<2 {
            try rig.list([service("b", 1)])
            rig.write()
        }
        rig.registry = otherSide
        try rig.list([service("b", 1)])
        rig.write()
        #expect(rig.count(of: "a") == 5 && rig.reconciler.sparedCount == 5)
    }

    @Test(arguments: [(0, 0), (14, 0), (15, 15), (29, 1)])
    func `pods with unanswered registers are cancelled only if half of their app is left`(
        left: Int, cancels: Int
    ) throws {
        try rig.list([slice(0..<30)])
        _ = rig.reconciler.takeWrites(at: 0)
        try rig.list([slice(0..<left)])
        #expect(rig.write() == left + cancels)
    }

    @Test(arguments: [true, false])
    func `unanswered registers do not pile up`(nodeGivesLists: Bool) throws {
        for first in stride(from: 0, to: 200, by: 10) {
            try rig.list([slice(first..<first + 10)], nodeGivesLists: nodeGivesLists)
            _ = rig.reconciler.takeWrites(at: 0)
        }
        try rig.list([slice(200..<210)])
        #expect(rig.write() <= 20 && rig.registry.count == 10)
    }

    @Test(arguments: [(0, 0), (14, 0), (15, 15), (29, 1)])
    func `a backfill cancels an earlier importer's pods only if half of their app is left`(
        left: Int, cancels: Int
    ) throws {
        let earlier = ImportRig()
        try earlier.list([slice(0..<30)])
        earlier.write()
        for nodeGivesLists in [false, true] {
            try rig.list([slice(0..<left), service("other", 40)], nodeGivesLists: nodeGivesLists)
            rig.write()
            let writes = rig.reconciler.backfill(for: earlier.registry)
            #expect(writes.count { $0.result == nil } == (nodeGivesLists ? cancels : 0))
        }
    }
}
