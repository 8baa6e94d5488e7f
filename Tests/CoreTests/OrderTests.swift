import Testing

@testable import DiscoveryCore

/// Maintenance, overrides and cancels, and the writes that have missed them.
@Suite struct OrderTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"]])
    private let ids = [(ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "10.0.0.1")]
    private let query = IDQuery(
        env: Array("dev".utf8), id: Array("web".utf8), machine: Array("10.0.0.1".utf8),
        purpose: .other)

    private func send(_ operation: Operation, at address: String) {
        rig[address].send { id, _ in .requested(id, operation) }
        rig.run(seconds: 0.1)
    }

    private func set(_ entry: InstanceContent.Entry, at node: String, status: InstanceStatus? = nil)
    {
        let change = SetRequest.Change(key: key("a"), status: status, metadata: .merged([entry]))
        send(.set(SetRequest(changes: [change])), at: node)
    }

    private func order(_ kind: Orders.Kind, _ value: String?, at node: String) {
        set(kind.entry(value.map { Array($0.utf8) }), at: node)
    }

    private func report(_ status: InstanceStatus, at node: String) {
        set(
            .init(key: Array("report".utf8), value: [status.rawValue + 48]), at: node,
            status: status)
    }

    private func register(at node: String, lease: String = "permanent") {
        rig.register("a", lease: lease, at: node, more: ids)
        rig.run(seconds: 0.1)
    }

    private func deregister(at node: String, scopes: [String] = ["*"]) {
        var cancellation = Cancellation(key: ByteRange(start: 0, count: 0))
        cancellation.idTombstones = IDTombstone.keys(
            of: query, in: nil, scopes: scopes.map { Array($0.utf8) })
        send(.cancel(cancellation), at: node)
    }

    private func heal() {
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(agree(rig.nodes))
    }

    private var causes: [[Cause]?] { rig.nodes.map { $0.held("a")?.availability.causes } }

    @Test(arguments: Orders.Kind.allCases, [false, true])
    func `an order and its end outlast a later write`(kind: Orders.Kind, isRegister: Bool) {
        let cause: Cause = kind == .maintenance ? .maintenance : .override
        register(at: "d1")
        for value in ["DOWN", nil] {
            rig.split(["d1"], ["d2"])
            order(kind, value, at: "d1")
            if isRegister { register(at: "d2") } else { report(.up, at: "d2") }
            heal()
            #expect(causes == (value == nil ? [[], []] : [[cause], [cause]]))
        }
    }

    @Test func `orders of two kinds on two sides both hold, and hide no status of the client`() {
        register(at: "d1")
        report(.waiting, at: "d1")
        rig.split(["d1"], ["d2"])
        order(.maintenance, "disk", at: "d1")
        order(.override, "DOWN", at: "d2")
        heal()
        #expect(causes.allSatisfy { $0 == [.client, .maintenance, .override] })
        for kind in Orders.Kind.allCases { order(kind, nil, at: "d2") }
        #expect(causes == [[.client], [.client]])
    }

    @Test func `the end of an order counts at a node that has not heard of the order`() {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        order(.maintenance, "disk", at: "d1")
        order(.maintenance, nil, at: "d2")
        report(.up, at: "d1")
        heal()
        #expect(causes == [[], []])
    }

    @Test func `an override outlasts an eviction, but not a cancel`() {
        register(at: "d1", lease: "9s")
        order(.override, "DOWN", at: "d1")
        rig.run(seconds: 100)
        #expect(causes == [nil, nil])
        register(at: "d2", lease: "9s")
        #expect(causes == [[.override], [.override]])
        rig.split(["d1"], ["d2"])
        _ = rig["d1"].cancelling("a")
        register(at: "d1")
        heal()
        #expect(causes == [[], []])
    }

    @Test func `a report does not bring back a service whose cancel it has missed`() {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        _ = rig["d1"].cancelling("a")
        rig.run(seconds: 1)
        report(.up, at: "d2")
        heal()
        #expect(causes == [nil, nil])
    }

    @Test(arguments: [(["*"], true), (["a.*"], true), (["c.d", "a.b"], true), (["a.c*"], false)])
    func `a cancel by ID reaches what its node has not heard of`(scopes: [String], isGone: Bool) {
        rig.split(["d1"], ["d2"])
        register(at: "d1")
        deregister(at: "d2", scopes: scopes)
        heal()
        #expect(causes == (isGone ? [nil, nil] : [[], []]))
    }

    @Test func `a register after a cancel by ID stays, also if its node's clock is behind`() {
        let cluster = TestCluster()
        let nodes = [("d1", Duration.minute), ("d2", 0)].map {
            cluster.start($0, seeds: ["d1", "d2"], skew: $1)
        }
        cluster.wait(Duration.second)
        cluster.cut("d1", "d2")
        var cancellation = Cancellation(key: ByteRange(start: 0, count: 0))
        cancellation.idTombstones = IDTombstone.keys(
            of: query, in: nil, scopes: [IDTombstone.everyApp])
        nodes[0].send { id, _ in .requested(id, .cancel(cancellation)) }
        cluster.wait(Duration.second)
        _ = nodes[1].register("a", metadata: ids + [(Declarations.leaseKey, "permanent")])
        cluster.cuts = []
        cluster.wait(15 * Duration.second)
        #expect(nodes.map { $0.hosts() } == [["a"], ["a"]])
    }

    @Test func `while a peer is missed, a cancel is kept by name and an undrain is refused`() {
        rig.split(["d1"], ["d2"])
        register(at: "d1")
        rig.run(seconds: 15)
        #expect(rig["d2"].cancel("a")?.code == -404)
        #expect(rig["d2"].take(rig["d2"].undraining("a"))?.code == -500)
        heal()
        #expect(causes == [nil, nil])
    }

    @Test func `a record of release 1.1 gives and ends orders by its metadata`() throws {
        let node = TestNode()
        func hear(_ version: Int64, _ status: InstanceStatus, _ metadata: [(String, String)]) {
            let content = content(metadata: metadata)
            node.hear([
                record("a", version: node.now.wall + version, content: content, status: status)
            ])
        }
        let reports = ("discovery.consul.reports", #"{"a":{"output":"","status":"critical"}}"#)
        hear(1, .waiting, [("discovery.consul.maintenance", "disk"), reports])
        #expect(node.held("a")?.availability.causes == [.client, .maintenance])
        hear(2, .waiting, [("discovery.eureka.override", "OUT_OF_SERVICE")])
        #expect(node.held("a")?.availability.causes == [.override])
        _ = node.register("a")
        let held = try #require(node.held("a"))
        #expect(held.metadata == ["discovery.eureka.override": "OUT_OF_SERVICE"])
        #expect(held.ownStatus == .waiting)
        hear(9, .up, [("discovery.eureka.override", "")])
        #expect(node.held("a")?.availability.causes == [])
    }

    @Test func `a drain that a Go node's set has undone is sent twice`() {
        let cluster = TestCluster()
        let go = cluster.record("g1", isGo: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(Duration.second)
        for host in ["a", "b"] { _ = node.registering(host) }
        _ = node.draining("a")
        cluster.wait(Duration.second)
        go.forget()
        _ = node.set([.init(key: key("a"), status: .up)], sender: .ownZone, version: node.now.wall)
        cluster.wait(2 * Duration.second)
        #expect(go.records.map { $0.state?.statusForGoNodes } == [.waiting, .waiting])
        #expect(go.records.allSatisfy { $0.state?.listeningFor != nil })
    }
}
