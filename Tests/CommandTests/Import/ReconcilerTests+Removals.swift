import DiscoveryCore
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Which pods are deregistered.
extension ReconcilerTests {
    @Test(arguments: [true, false], [0, 5])
    func `pods that are missing go, however many they are`(isByEvent: Bool, left: Int) throws {
        try rig.list([slice(0..<30)])
        rig.write()
        let rest = slice(100..<100 + left)
        if isByEvent { try rig.apply(rest) } else { try rig.list([rest]) }
        #expect(rig.write() == 30 + left && rig.registry.count == left)
    }

    @Test func `the last Service may be deleted while the API server is away`() throws {
        try rig.list([slice(0..<30)])
        rig.write()
        try rig.list([])
        #expect(rig.write() == 30 && rig.registry.isEmpty)
    }

    @Test(arguments: [true, false])
    func `an importer that has seen no Service removes nothing`(isAllowed: Bool) throws {
        try rig.list([slice(0..<3)])
        rig.write()
        let held = rig.registry
        rig.reconciler = Reconciler(allowsMassCancel: isAllowed)
        for _ in 0..<2 {
            try rig.list([])
            rig.write()
        }
        #expect(rig.registry.count == (isAllowed ? 0 : 3))
        #expect(rig.reconciler.keptCount == rig.registry.count)
        #expect(rig.backfill(for: held).count == (isAllowed ? 3 : 0))
        try rig.apply(service("other", 0))
        rig.write()
        #expect(rig.registry.isEmpty && rig.reconciler.keptCount == 0)
    }

    @Test func `a list that is not complete removes nothing`() throws {
        try rig.list([service("a", 3), service("b", 3)])
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        rig.reconciler.beginRound(from: rig.registry)
        try rig.apply(service("a", 3))
        #expect(rig.write() == 0 && rig.registry.count == 6)
    }

    @Test func `a node that gives no lists is sent every pod, and the known removals`() throws {
        try rig.list([slice(0..<3)])
        rig.write()
        try rig.list([slice(0..<2)], nodeGivesLists: false)
        #expect(rig.write() == 3 && rig.registry.count == 2)
    }

    @Test func `a backfill removes a pod once its grace is over`() throws {
        try rig.list([slice(0..<3)])
        rig.write()
        let held = rig.registry
        try rig.apply(slice(0..<2))
        #expect(rig.backfill(for: held).isEmpty)
        rig.write()
        #expect(rig.backfill(for: held).map { $0.result == nil } == [true])
        #expect(rig.backfill(for: [:]).count == 2)
    }

    @Test func `a backfill has the status that the node in use has refused`() throws {
        try rig.list([slice(0..<1)])
        rig.write()
        rig.addressesMax = 0
        try rig.apply(slice(0..<1, Text.terminating))
        rig.write()
        #expect(rig.registry.values.map(\.status) == [.up])
        #expect(rig.backfill(for: [:]).map(\.result?.status) == [.waiting])
    }

    @Test func `unanswered registrations are undone, and do not pile up`() throws {
        for number in 0..<11 {
            try rig.list([service("app\(number)", 1000)])
            _ = rig.reconciler.takeWrites(at: 0)
        }
        try rig.list([])
        #expect(rig.write() == 10_000)
    }

    @Test func `two importers with one name notice each other, and one alone does not`() throws {
        let other = ImportRig()
        for round in 0..<8 {
            try rig.list([slice(round..<round + 3)])
            rig.write()
        }
        #expect(!rig.reconciler.conflicts.isRepeating)
        for _ in 0..<7 {
            for (each, previous, pods) in [(other, rig, 100..<103), (rig, other, 0..<3)] {
                each.registry = previous.registry
                try each.list([slice(pods)])
                each.write()
            }
        }
        #expect(rig.reconciler.conflicts.isRepeating && other.reconciler.conflicts.isRepeating)
    }
}
