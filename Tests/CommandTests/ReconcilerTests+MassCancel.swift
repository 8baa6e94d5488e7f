import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Which vanished pods are spared, and for how long.
extension ReconcilerTests {
    /// Leaves 30 pods of the app a spared, and 20 of b alive.
    private func spareOneApp() throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        try rig.apply(service("a", 0))
        try #require(rig.write() == 0 && rig.reconciler.sparedCount == 30)
    }

    @Test func `labels that are lost one by one count together`() throws {
        try rig.list((0..<20).map { slice($0..<$0 + 1, name: "s\($0)") })
        for number in 0..<20 {
            rig.write()
            try rig.apply(slice(0..<0, name: "s\(number)"))
        }
        #expect(rig.write() == 0 && rig.registry.count == 10)
    }

    @Test func `a few pods may go during an outage of the API server`() throws {
        try rig.list([slice(0..<3)])
        rig.write()
        try rig.list([slice(0..<1)])
        #expect(rig.write() == 2)
    }

    @Test func `most pods do not go at once, unless they were out or are replaced`() throws {
        try rig.list([slice(0..<30)])
        rig.write()
        try rig.apply(slice(0..<14))
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 16)
        try rig.apply(slice(0..<13))
        #expect(rig.write() == 1)
        try rig.list([])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 29)
        try rig.list([slice(100..<130)])
        #expect(rig.write() == 59)
        try rig.apply(slice(100..<130, Text.terminating), slice(0..<0))
        #expect(rig.write() == 30 && rig.registry.isEmpty)
    }

    @Test func `a node that gives no lists is sent every pod, and no cancel by comparison`() throws
    {
        try spareOneApp()
        try rig.list([service("b", 19)], nodeGivesLists: false)
        #expect(rig.write() == 19 && rig.registry.count == 50 && rig.reconciler.sparedCount == 30)
        try rig.apply(service("b", 18))
        #expect(rig.write() == 1)
        try rig.list([service("b", 18)])
        #expect(rig.write() == 1 && rig.count(of: "a") == 30 && rig.count(of: "b") == 18)
    }

    @Test func `a backfill cancels only what the guard has let go`() throws {
        let earlier = ImportRig()
        try earlier.list([service("unknown", 2)])
        earlier.write()
        try spareOneApp()
        let held = rig.registry.merging(earlier.registry) { $1 }
        try rig.apply(service("b", 19))
        #expect(rig.backfill(for: held).isEmpty, "a pod in its grace stays")
        rig.write()
        let writes = rig.backfill(for: held)
        #expect(writes.map(\.key.app) == ["b"] && writes.allSatisfy { $0.result == nil })
        #expect(
            rig.backfill(for: [:]).map(\.key.app) == Array(repeating: "b", count: 19))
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

    @Test func `the first comparison is distrusted, also after a round without lists`() throws {
        try rig.list([service("a", 3)])
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        for nodeGivesLists in [false, true] {
            try rig.list([], nodeGivesLists: nodeGivesLists)
            #expect(rig.write() == 0)
        }
    }

    /// The cancels would reach the nodes that still have the pods.
    @Test(arguments: [true, false])
    func `a node that has lost its pods lets no mass cancel through`(wereSpared: Bool) throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        if wereSpared { try rig.apply(service("a", 0)) }
        rig.write()
        rig.registry = [:]
        try rig.list([service("b", 20)])
        #expect(rig.write() == 20 && rig.reconciler.sparedCount == 0)
    }

    @Test(arguments: [true, false])
    func `spared pods keep no dead pod of another app`(isRestarted: Bool) throws {
        try spareOneApp()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("b", 19)])
        #expect(rig.write() == 1 && rig.count(of: "a") == 30 && rig.count(of: "b") == 19)
    }

    @Test(arguments: [true, false])
    func `refused pods of another team let no mass cancel through`(isRestarted: Bool) throws {
        try rig.list([service("a", 30), service("forbidden", 40)])
        rig.write()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("forbidden", 40)])
        rig.write()
        #expect(rig.count(of: "a") == 30 && rig.reconciler.sparedCount == 30)
    }

    @Test func `pods that have terminated are not spared at a node that has missed it`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        let otherSide = rig.registry
        for text in [slice(0..<25, Text.terminating), slice(0..<0)] {
            try rig.apply(text)
            #expect(rig.write() == 25)
        }
        rig.registry = otherSide
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)

        // The pods of a StatefulSet come back under their names, and are guarded again.
        try rig.apply(slice(0..<25))
        rig.write()
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 25)
    }

    @Test(arguments: [true, false])
    func `spared pods stay when another app grows`(isRestarted: Bool) throws {
        try spareOneApp()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("b", 40)])
        #expect(rig.write() == 20 && rig.count(of: "a") == 30)
    }

    @Test func `a restart between the marks keeps all spared pods`() throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        let unmarked = rig.registry.filter { $0.key.app == "a" }.prefix(15)
        try spareOneApp()
        for (key, pod) in unmarked { rig.registry[key] = pod }
        rig.reconciler = Reconciler(allowsMassCancel: false)
        try rig.list([service("b", 20)])
        #expect(rig.write() == 0 && rig.registry.values.count { $0.mark != nil } == 30)
    }

    @Test(arguments: [0, 1])
    func `a pod that dies during a restart does not join the spared ones`(returned: Int) throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<0))
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        try rig.list([slice(0..<returned), slice(25..<29, name: "rest")])
        #expect(rig.write() == 1 + returned && rig.reconciler.sparedCount == 25 - returned)
    }

    @Test(arguments: [true, false])
    func `pods that are replaced by somewhat fewer are not spared`(isByEvent: Bool) throws {
        try rig.list([slice(0..<30)])
        rig.write()
        for numbers in [100..<129, 200..<228] {
            try isByEvent ? rig.apply(slice(numbers)) : rig.list([slice(numbers)])
            rig.write()
            #expect(rig.registry.count == numbers.count)
        }
    }

    @Test func `replacements count although they came just before`() throws {
        try rig.list([slice(0..<30)])
        rig.write()
        for text in [slice(100..<128, name: "new"), slice(0..<0)] {
            try rig.apply(text)
            rig.write(after: Reconciler.grace * 2 / 3)
        }
        #expect(rig.write() == 30)
    }

    @Test func `a pod that vanishes twice counts once`() throws {
        for count in [8, 0, 8, 0] {
            try rig.list([slice(0..<count)])
            #expect(rig.write() == 8)
        }
    }

    @Test func `labels that only lists show to be lost count together`() throws {
        for count in (0...4).reversed() {
            try rig.list((0..<count).map { service("app\($0)", 8) })
            rig.write()
        }
        #expect(rig.registry.count == 16)
    }

    @Test func `only ready pods replace spared ones`() throws {
        try rig.list([slice(0..<30)])
        for text in [slice(0..<0), slice(100..<115, #""ready":false"#)] {
            rig.write()
            try rig.list([text])
        }
        #expect(rig.write() == 15 && rig.reconciler.sparedCount == 30)
        try rig.apply(slice(100..<115))
        #expect(rig.reconciler.cancelGuard?.mayRelease == true)
        try rig.list([slice(100..<115)])
        #expect(rig.write() == 45 && rig.registry.count == 15)
    }

    @Test func `pods that terminate as a round ends are not spared`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<25, Text.terminating), slice(0..<0))
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)
    }

    @Test func `spared pods stay until their app has half of its former size`() throws {
        try rig.list([slice(0..<30)])
        for count in [18, 10] {
            rig.write()
            try rig.apply(slice(0..<count))
        }
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 8)
        try rig.list([slice(0..<10), slice(100..<104, name: "new")])
        #expect(rig.write(after: 2 * TimeSpan.minute) == 4 && rig.reconciler.sparedCount == 8)
        try rig.list([slice(0..<10), slice(100..<105, name: "new")])
        #expect(rig.write() == 9 && rig.registry.count == 15)
    }

    @Test func `pods that terminate while no node answers are not spared`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<25, Text.terminating))
        _ = rig.reconciler.takeWrites(at: 0)
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)
    }

    @Test(arguments: [(2, 8), (61, 0)], 0...2)
    func `spared pods count for a minute when the next label is lost`(
        _ row: (seconds: Int64, kept: Int), nodeChanges: Int
    ) throws {
        let others = [service("b", 8), service("c", 12)]
        for texts in [[service("a", 30)] + others, others] {
            try rig.list(texts)
            rig.write()
        }
        rig.write(after: row.seconds * TimeSpan.second)
        // The node on the other side of a partition has never had the app a.
        let sides = [rig.registry, rig.registry.filter { $0.key.app != "a" }]
        for round in 0...nodeChanges {
            rig.registry = sides[round % 2]
            try rig.list(others)
            rig.write()
        }
        try rig.apply(service("b", 0), service("c", 11))
        rig.write()
        #expect(["b", "c"].map(rig.count) == [row.kept, 11])
    }

    @Test(arguments: [1, 20, 30])
    func `a restart before the marks of a small app keeps its pods`(markCount: Int) throws {
        try rig.list([service("a", 30), service("b", 2), service("c", 20)])
        rig.write()
        try rig.apply(service("a", 0), service("b", 0))
        rig.write()
        let marked = rig.registry.keys.filter { $0.app == "a" }.prefix(markCount)
        for key in Set(rig.registry.keys).subtracting(marked) { rig.registry[key]?.mark = nil }
        rig.reconciler = Reconciler(allowsMassCancel: false)
        try rig.list([service("c", 20)])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 32)
    }

    @Test(arguments: [0, 1])
    func `pods that came before an outage replace none that vanish in it`(leaving: Int) throws {
        try rig.list([slice(0..<16 + leaving)])
        rig.write()
        try rig.apply(slice(100..<114, name: "second"), slice(0..<16))
        rig.write(after: 0)
        try rig.list([slice(100..<114, name: "second")])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 16 + leaving)
    }

    @Test(arguments: [true, false])
    func `an outage in the midst of a replacement spares no pod`(isWatchCut: Bool) throws {
        try rig.list([slice(0..<30)])
        rig.write()
        try rig.apply(slice(100..<129))
        if isWatchCut { rig.reconciler.finishWatch() }
        rig.write(after: 0)
        rig.reconciler.endRound()
        try rig.list([slice(100..<129)])
        #expect(rig.write() == 30)
    }
}
