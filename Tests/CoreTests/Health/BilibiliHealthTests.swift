import TestSupport
import Testing

@testable import DiscoveryCore

/// bilibili nodes know nothing of health, and are told of it by an instance's status.
@Suite struct BilibiliHealthTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "go"]])
    private var bilibili: Recorder { rig.cluster.recorder("go") }

    /// The instance "a" as the bilibili node holds it.
    private func told() throws -> (record: Record, state: Record.State) {
        let records = bilibili.records.filter { $0.key == key("a") }
        let record = try #require(records.max { $0.version < $1.version })
        return (record, try #require(record.state))
    }

    private func fail() {
        rig.register("a", "/ interval=1s")
        rig.register("b")
        rig.results["a"] = .status(503)
        rig.run(seconds: 4)
    }

    @Test func `a critical instance is told as status 2, with the failure`() throws {
        fail()
        let (first, state) = try told()
        let mark = state.content.value(for: Health.markKey) ?? []
        #expect(
            state.status == .waiting && mark.starts(with: "critical: http://a/ answers 503".utf8))
        rig.run(seconds: 45)
        #expect(rig.nodes.allSatisfy { $0.held("a")?.version == first.version }, "versions rest")
        rig.results = [:]
        rig.run(seconds: 2)
        #expect(try told().state.status == .up && told().state.content.markedState == nil)
    }

    @Test func `status 1 that is set there does not bring a critical instance back`() throws {
        fail()
        let version = rig["d1"].now.version
        for node in rig.nodes {
            _ = node.set([.init(key: key("a"), status: .up)], sender: .ownZone, version: version)
        }
        rig.run(seconds: 1)
        #expect(rig.lists("a") == [false, false])
        #expect(try told().state.status == .waiting && told().record.version >= version)
        #expect(rig.nodes.allSatisfy { $0.held("a") != nil })
        #expect(Set(rig.nodes.map { $0.held("a")?.digest }).count == 1)
    }

    @Test func `a failure that only a bilibili node has kept keeps no healthy instance out`() throws
    {
        fail()
        var (echo, state) = try told()
        (state.health, state.source) = (nil, [])
        echo.kind = .instance(state)
        for node in ["d1", "d2"] { rig.cluster.kill(node) }
        rig.results = [:]
        rig.start("d1")
        rig["d1"].hear([echo])
        rig.run(seconds: 5)
        #expect(rig["d1"].listed == ["a"])
        #expect(try told().state.status == .up)
    }

    @Test func `a crash is told as status 2, and a heartbeat ends it`() throws {
        rig.register("b")
        rig["d1"].allowProbes()
        rig["d1"].register("a", on: 1)
        rig.run(seconds: 2) { rig["d1"].answerProbes { _ in .open } }
        rig["d1"].close(1)
        rig.run(seconds: 5) {
            rig["d1"].answerProbes { $0.contains("//b") ? .open : .refused(port: 80) }
        }
        #expect(try rig.lists("a") == [false, false] && told().state.status == .waiting)
        _ = rig["d2"].renew("a")
        rig.run(seconds: 1)
        #expect(try rig.lists("a") == [true, true] && told().state.status == .up)
    }

    @Test func `a permanent instance is renewed there, within each lease`() {
        rig.register("a")
        for _ in 0..<3 {
            bilibili.forget()
            rig.run(seconds: 45)
            #expect(bilibili.renewed.contains("a"))
        }
    }

    @Test func `a bilibili node is not told that the last instance of an app is out`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go"])
        let ttl = [("discovery.check", "ttl=2s")]
        func told() -> InstanceStatus? {
            bilibili.records.last { $0.key.host == "a" }?.state?.status
        }
        _ = node.register("a", metadata: ttl)
        cluster.wait(5 * TimeSpan.second)
        #expect(node.listed == [] && told() == .up)
        _ = node.register("b")
        cluster.settle()
        #expect(told() == .waiting)
        _ = node.cancel("b")
        cluster.settle()
        #expect(told() == .up)
    }

    @Test func `a registration that echoes discovery.health has the client's own status`() {
        let node = TestNode()
        _ = node.register("a", status: .waiting, metadata: [("discovery.health", "critical: x")])
        #expect(node.listed == ["a"] && node.held("a")?.shown == content())
    }
}
