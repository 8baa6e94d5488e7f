import TestSupport
import Testing

@testable import DiscoveryCore

/// A registration that only one side of a partition has taken.
@Suite struct NewestWriteTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"]])

    /// The client registers a new address at d1, and the write does not reach d2.
    init() {
        rig.run(seconds: 90)
        rig.register("a", lease: "6s", more: [("old", "1")], address: "http://old:80")
        rig.cluster.cut("d1", "d2")
        rig.run(seconds: 1)
        rig.register("a", lease: "6s", address: "http://new:80")
        rig.run(seconds: 1)
    }

    private func renewAtOtherNode(seconds: Double) {
        rig.run(seconds: seconds) { _ = rig["d2"].renew("a") }
    }

    private var addresses: [String?] {
        rig.nodes.map {
            $0.held("a").map { String(decoding: $0.content.addresses[0], as: UTF8.self) }
        }
    }

    @Test func `it wins although its node has evicted it`() {
        renewAtOtherNode(seconds: 10)
        #expect(addresses == [nil, "http://old:80"])
        rig.cluster.cuts = []
        renewAtOtherNode(seconds: 4)
        #expect(addresses == ["http://new:80", "http://new:80"])
    }

    @Test func `the store keeps it with the eviction`() throws {
        renewAtOtherNode(seconds: 10)
        var rows: [Transaction.Row] = []
        rig["d1"].node.snapshot(at: rig["d1"].now).forEachRow { rows.append($0) }
        let next = TestNode(at: rig["d1"].now) { $0.hasStore = true }
        next.send { _, _ in .restored(Transaction(time: next.now.wall, rows: rows)) }
        let older = rig["d2"].node.records.record(of: key("a"), at: rig["d2"].now.monotonic)
        _ = next.hear([try #require(older)])
        #expect(next.held("a")?.content.addresses == [Array("http://new:80".utf8)])
    }

    @Test(arguments: [1.0, 10])
    func `a later set at the other node is applied to it`(seconds: Double) {
        let weight = InstanceContent.Entry(key: Array("weight".utf8), value: Array("5".utf8))
        _ = rig["d2"].set([.init(key: key("a"), status: .waiting, metadata: .merged([weight]))])
        renewAtOtherNode(seconds: seconds)
        rig.cluster.cuts = []
        renewAtOtherNode(seconds: 4)
        #expect(addresses == ["http://new:80", "http://new:80"] && agree(rig.nodes))
        let held = rig["d2"].held("a")
        #expect(held?.status == .waiting && held?.content.value(for: "old") == nil)
        #expect(held?.content.value(for: "weight") == weight.value[...])
    }

    @Test func `a later deregistration wins`() {
        renewAtOtherNode(seconds: 10)
        _ = rig["d2"].cancel("a")
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(addresses == [nil, nil])
    }
}
