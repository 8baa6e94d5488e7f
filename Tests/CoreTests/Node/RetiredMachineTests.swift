import TestSupport
import Testing

@testable import DiscoveryCore

/// A machine in maintenance loses its services, and a service registers at its address.
@Suite struct RetiredMachineTests {
    private static let source: UInt64 = 0xFFFF_0A00_0001

    private var rig = CheckRig(["sh001": ["d1", "d2"]])
    private let record = key("_node_maintenance@10.0.0.1", app: "discovery.machines")

    private var holdsMaintenance: [Bool] { rig.nodes.map { $0.node.held(record) != nil } }

    private func metadata(id: String) -> [(String, String)] {
        [(ExternalIDs.idsKey, id), (ExternalIDs.hostsKey, "10.0.0.1")]
    }

    private func beginMaintenance() {
        let entries = metadata(id: "check/_node_maintenance") + TestCluster.permanent
        let content = content(addrs: ["10.0.0.1"], metadata: entries)
        let registration = Registration(key: record, content: content, status: .waiting)
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        rig.run(seconds: 1)
    }

    private func register(
        _ app: String, id: String = "one", at node: String = "d2", from source: UInt64 = source
    ) {
        rig.register(id, "ttl=24h", at: node, more: metadata(id: app + id), from: source, app: app)
        rig.run(seconds: 1)
    }

    private func deregister(_ app: String) {
        _ = rig["d1"].cancel("one", app: app)
        rig.run(seconds: 1)
    }

    private func retire(_ apps: String...) {
        for app in apps { register(app) }
        beginMaintenance()
        for app in apps { deregister(app) }
    }

    @Test(arguments: ["d1", "d2"])
    func `the maintenance ends with the first service of another app`(node: String) {
        retire("shop")
        #expect(holdsMaintenance == [true, true])
        register("billing", at: node)
        #expect(holdsMaintenance == [false, false] && agree(rig.nodes))
        #expect(rig.nodes.allSatisfy { $0.node.held(key("one", app: "billing"))?.status == .up })
    }

    @Test func `the maintenance stays if the first service is of any app that the machine has had`()
    {
        retire("shop", "cart")
        register("shop", id: "two")
        register("billing")
        #expect(holdsMaintenance == [true, true])
    }

    @Test func `a service that has left before the maintenance may return`() {
        register("shop")
        deregister("shop")
        retire("cart")
        register("shop")
        #expect(holdsMaintenance == [true, true])
    }

    @Test func `the maintenance stays while the machine has a service`() {
        register("cart")
        retire("shop")
        register("billing")
        #expect(holdsMaintenance == [true, true])
    }

    @Test(arguments: [false, true])
    func `a new machine's own maintenance stays`(hasPredecessor: Bool) {
        if hasPredecessor { retire("shop") }
        beginMaintenance()
        register("billing")
        #expect(holdsMaintenance == [true, true])
    }

    @Test func `a node remembers the apps of a machine across a restart`() {
        retire("shop")
        var rows: [Transaction.Row] = []
        let stopped = rig["d1"].now
        rig["d1"].node.snapshot(at: stopped).forEachRow { rows.append($0) }
        for (app, stays) in [("shop", true), ("billing", false)] {
            let alone = CheckRig()
            alone.cluster.wait(stopped.wall - alone["d1"].now.wall)
            alone.start("d1")
            alone["d1"].send { _, _ in .restored(Transaction(time: stopped.wall, rows: rows)) }
            alone.register("two", "ttl=24h", more: metadata(id: app), app: app)
            #expect((alone["d1"].node.held(record) != nil) == stays)
        }
    }

    @Test(arguments: [source, source + 1])
    mutating func `where teams are kept apart, the service must register from the address`(
        source: UInt64
    ) {
        rig = CheckRig { $0.isolatesApps = true }
        retire()
        rig.register("one", "ttl=24h", more: metadata(id: "shop"), app: "shop")
        deregister("shop")
        register("billing", at: "d1", from: source)
        #expect(holdsMaintenance == [source != Self.source])
    }
}
