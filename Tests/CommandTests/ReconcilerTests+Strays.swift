import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Unlisted pods that the node in use lacks, and another node may have.
extension ReconcilerTests {
    @Test(arguments: [true, false])
    func `an empty node does not lower the guard at the next node`(hasListFailed: Bool) throws {
        try rig.list([service("a", 5)])
        rig.write()
        let otherSide = exchange(&rig.registry, with: [:])
        rig.reconciler = Reconciler(allowsMassCancel: false)
        for _ in 0..<2 {
            if hasListFailed { rig.reconciler.beginRound(from: otherSide) }
            try rig.list([service("b", 1)])
            rig.write()
        }
        rig.registry = otherSide
        try rig.list([service("b", 1)])
        rig.write()
        #expect(rig.count(of: "a") == 5 && rig.reconciler.sparedCount == 5)
    }

    /// Returns what the node has that took these writes without answering.
    private func writeUnanswered() -> [Pod.Key: Pod] {
        rig.reconciler.takeWrites(at: 0).reduce(into: [:]) { $0[$1.key] = $1.result }
    }

    @Test(arguments: [(30, 0, 0), (30, 14, 0), (30, 15, 15), (30, 29, 1), (9, 0, 9)])
    func `pods with unanswered registers are guarded too`(size: Int, left: Int, cancels: Int) throws
    {
        try rig.list([slice(0..<size)])
        let otherSide = writeUnanswered()
        try rig.list([slice(0..<left)])
        #expect(rig.write() == left + cancels)
        rig.registry = otherSide
        try rig.list([slice(0..<left)])
        rig.write()
        #expect(rig.registry.count == size - cancels)
    }

    @Test func `strays that were seen to terminate are cancelled`() throws {
        for conditions in ["", Text.terminating] {
            try rig.list([slice(0..<30, conditions)])
            _ = writeUnanswered()
        }
        try rig.list([])
        #expect(rig.write() == 30)
    }

    @Test func `unanswered registers do not pile up`() throws {
        rig.reconciler = Reconciler(allowsMassCancel: true)
        for number in 0..<11 {
            try rig.list([service("app\(number)", 1000)])
            _ = writeUnanswered()
        }
        try rig.list([])
        #expect(rig.write() == 10_000)
    }

    @Test(arguments: [16, 22])
    func `a backfill counts the pods that have vanished at the node in use`(held: Int) throws {
        let earlier = ImportRig()
        try earlier.list([slice(0..<held + 8)])
        earlier.write()
        for count in [held, 10] {
            try rig.list([slice(0..<count)])
            rig.write()
        }
        for pause in [0, 2 * TimeSpan.minute] {
            rig.write(after: pause)
            let cancels = rig.backfill(for: earlier.registry).count { $0.result == nil }
            #expect(cancels == held - rig.registry.count)
        }
    }

    @Test func `a backfill keeps spared pods until their app has half of its former size`() throws {
        try rig.list([slice(22..<30)])
        rig.write()
        let part = rig.registry
        for count in [30, 14] {
            try rig.list([slice(0..<count)])
            rig.write()
        }
        rig.registry = [:]
        for (count, cancels) in [(14, 0), (15, 8)] {
            try rig.list([slice(0..<count)])
            rig.write()
            #expect(rig.backfill(for: part).count { $0.result == nil } == cancels)
        }
    }

    @Test func `pods that an empty node got first replace inherited ones`() throws {
        try rig.list([slice(0..<5)])
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        for held in [[:], rig.registry] {
            rig.registry = held
            try rig.list([slice(100..<103)])
            rig.write()
        }
        #expect(rig.registry.count == 3)
    }

    @Test func `strays are cancelled if most other pods are left`() throws {
        try rig.list([service("a", 10), service("b", 20)])
        _ = writeUnanswered()
        try rig.list([service("b", 20)])
        #expect(rig.write() == 30)
    }

    @Test func `refused pods replace none in a backfill`() throws {
        let earlier = ImportRig()
        try earlier.list([slice(0..<30)])
        earlier.write()
        rig.addressesMax = 0
        try rig.list([slice(100..<130)])
        rig.write()
        #expect(rig.backfill(for: earlier.registry).isEmpty)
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
            let writes = rig.backfill(for: earlier.registry)
            #expect(writes.count { $0.result == nil } == (nodeGivesLists ? cancels : 0))
        }
    }
}
