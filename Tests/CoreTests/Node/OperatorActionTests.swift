import TestSupport
import Testing

@testable import DiscoveryCore

/// Maintenance, overrides and deregistrations, and the writes that have missed them.
@Suite struct OperatorActionTests {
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

    private func operatorAction(_ kind: OperatorActions.Kind, _ value: String?, at node: String) {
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
        cancellation.tombstones = IDTombstone.keys(
            of: query, in: nil, scopes: scopes.map { Array($0.utf8) })
        send(.cancel(cancellation), at: node)
    }

    private func endPartition() {
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(agree(rig.nodes))
    }

    private var causes: [[Cause]?] { rig.nodes.map { $0.held("a")?.availability.causes } }

    @Test(arguments: OperatorActions.Kind.allCases, [false, true])
    func `an operator action and its end outlast a later write`(
        kind: OperatorActions.Kind, isRegister: Bool
    ) {
        let cause: Cause = kind == .maintenance ? .maintenance : .override
        register(at: "d1")
        for value in ["DOWN", nil] {
            rig.split(["d1"], ["d2"])
            operatorAction(kind, value, at: "d1")
            if isRegister { register(at: "d2") } else { report(.up, at: "d2") }
            endPartition()
            #expect(causes == (value == nil ? [[], []] : [[cause], [cause]]))
        }
    }

    @Test func `the maintenance of a machine reaches a service that it has not met`() {
        let record = key("down", app: "discovery.machines")
        let content = content(
            addrs: ["10.0.0.1"], metadata: ids + [(Declarations.leaseKey, Declarations.permanent)])
        rig.split(["d1"], ["d2"])
        send(.register(Registration(key: record, content: content, status: .waiting)), at: "d1")
        register(at: "d2")
        rig.register("b", zone: "sh002", at: "d1", more: ids)
        endPartition()
        #expect(causes == [[.machine], [.machine]])
        #expect(rig["d2"].node.held(key("b", zone: "sh002"))?.status == .up)
        rig["d2"].send { id, batch in
            .requested(id, .cancel(Cancellation(key: batch.store(record.packed))))
        }
        endPartition()
        #expect(causes == [[], []])
    }

    @Test func `actions of two kinds on two sides both hold, and mask no status of the client`() {
        register(at: "d1")
        report(.waiting, at: "d1")
        rig.split(["d1"], ["d2"])
        operatorAction(.maintenance, "disk", at: "d1")
        operatorAction(.override, "DOWN", at: "d2")
        endPartition()
        #expect(causes.allSatisfy { $0 == [.client, .maintenance, .override] })
        for kind in OperatorActions.Kind.allCases { operatorAction(kind, nil, at: "d2") }
        #expect(causes == [[.client], [.client]])
    }

    @Test func `the end of an operator action counts at a node that has missed its start`() {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        operatorAction(.maintenance, "disk", at: "d1")
        operatorAction(.maintenance, nil, at: "d2")
        report(.up, at: "d1")
        endPartition()
        #expect(causes == [[], []])
    }

    @Test func `an override outlasts an eviction, but not a deregistration`() {
        register(at: "d1", lease: "9s")
        operatorAction(.override, "DOWN", at: "d1")
        rig.run(seconds: 100)
        #expect(causes == [nil, nil])
        register(at: "d2", lease: "9s")
        #expect(causes == [[.override], [.override]])
        rig.split(["d1"], ["d2"])
        _ = rig["d1"].cancelling("a")
        register(at: "d1")
        endPartition()
        #expect(causes == [[], []])
    }

    @Test(arguments: ["DOWN", "OUT_OF_SERVICE"])
    func `only the override that an instance has set for itself ends with it`(last: String) {
        register(at: "d1", lease: "9s")
        set(
            .init(key: Array(OperatorActions.ownOverrideKey.utf8), value: Array("DOWN".utf8)),
            at: "d1")
        operatorAction(.override, last, at: "d1")
        rig.run(seconds: 100)
        register(at: "d2", lease: "9s")
        #expect(causes == (last == "DOWN" ? [[], []] : [[.override], [.override]]))
    }

    @Test(arguments: ["d1", "d2"])
    func `a node that still has the predecessor does not revive its override`(keeper: String) {
        rig.split(["d1"], ["d2"])
        register(at: keeper, lease: "1h")
        set(
            .init(key: Array(OperatorActions.ownOverrideKey.utf8), value: Array("DOWN".utf8)),
            at: keeper)
        operatorAction(.override, "DOWN", at: keeper)
        register(at: keeper == "d1" ? "d2" : "d1", lease: "1h")
        endPartition()
        #expect(causes == [[], []])
    }

    @Test func `a report does not bring back a service whose deregistration it has missed`() {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        _ = rig["d1"].cancelling("a")
        rig.run(seconds: 1)
        report(.up, at: "d2")
        #expect(causes == [nil, []])
        endPartition()
        #expect(causes == [nil, nil])
    }

    @Test(arguments: [(["*"], true), (["a.*"], true), (["c.d", "a.b"], true), (["a.c*"], false)])
    func `a deregistration by ID reaches what its node lacks`(scopes: [String], isGone: Bool) {
        rig.split(["d1"], ["d2"])
        register(at: "d1")
        deregister(at: "d2", scopes: scopes)
        endPartition()
        #expect(causes == (isGone ? [nil, nil] : [[], []]))
    }

    @Test func `a node that holds the service needs only the tombstone of its ID`() {
        let node = TestNode()
        _ = node.register("a", metadata: ids)
        node.wait(TimeSpan.second)
        let keys = IDTombstone.keys(of: query, in: nil, scopes: [Array("a.*".utf8)])
        node.hear(keys.map { Record(key: $0, version: node.now.version, kind: .cancelled) })
        #expect(node.hosts() == [])
    }

    @Test func `a change of checks does not bring back a service either`() throws {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        _ = rig["d1"].cancelling("a")
        rig.run(seconds: 1)
        let held = try #require(rig["d2"].held("a"))
        let more = held.content.merging([.init(key: [120], value: [121])], keepsOld: true)
        var change = Registration(key: held.key, content: try #require(more), status: .up)
        change.basis = held.version
        send(.register(change), at: "d2")
        endPartition()
        #expect(causes == [nil, nil])
    }

    @Test(arguments: [false, true])
    func `a deregistration outbids an update only beside a bilibili node`(isMixed: Bool) throws {
        let cluster = TestCluster()
        _ = cluster.record("d2", isBilibili: isMixed)
        let nodes = [cluster.start("d1", seeds: ["d1", "d2"])]
        _ = nodes[0].registering("a")
        cluster.wait(TimeSpan.second)
        let cancel = Record(key: key("a"), version: cluster.now.version, kind: .cancelled)
        cluster.wait(TimeSpan.second)
        _ = nodes[0].set([.init(key: key("a"), status: .waiting)])
        let set = try #require(nodes[0].held("a")).version
        nodes[0].hear([cancel])
        let kept = nodes[0].node.removals.cancelVersion(
            of: key("a"), at: cluster.now.monotonic)
        #expect(kept == (isMixed ? set : cancel.version))
    }

    @Test(arguments: [false, true])
    func `a maintenance and a drain follow a service to its new address`(isSplit: Bool) {
        register(at: "d1")
        if isSplit { rig.split(["d1"], ["d2"]) }
        operatorAction(.maintenance, "disk", at: "d1")
        _ = rig["d1"].draining("a", isForced: true)
        rig.run(seconds: 1)
        let metadata = ids + [(Declarations.leaseKey, "permanent")]
        var moved = Registration(key: key("b"), content: content(metadata: metadata), status: .up)
        moved.replaces = [key("a")]
        send(.register(moved), at: "d2")
        endPartition()
        #expect(causes == [nil, nil])
        #expect(
            rig.nodes.allSatisfy { $0.held("b")?.availability.causes == [.maintenance, .drain] })
    }

    @Test(arguments: [false, true])
    func `a service that moves back has the drain of its last address`(isUndrained: Bool) {
        func move(from old: String, to new: String) {
            let metadata = ids + [(Declarations.leaseKey, "permanent")]
            var moved = Registration(
                key: key(new), content: content(metadata: metadata), status: .up)
            moved.replaces = [key(old)]
            send(.register(moved), at: "d1")
        }
        register(at: "d1")
        _ = rig["d1"].draining("a", isForced: true)
        move(from: "a", to: "b")
        #expect(rig.nodes.allSatisfy { $0.node.drains(at: $0.now).map(\.key) == [key("b")] })
        if isUndrained { _ = rig["d2"].undraining("b") }
        rig.run(seconds: 1)
        move(from: "b", to: "a")
        #expect(causes == (isUndrained ? [[], []] : [[.drain], [.drain]]))
    }

    @Test(arguments: [0, TimeSpan.millisecond])
    func `a moved service's tombstone may arrive before its new registration`(pause: TimeSpan) {
        let node = TestNode()
        _ = node.register("a", metadata: ids)
        let entry = OperatorActions.Kind.maintenance.entry(Array("disk".utf8))
        _ = node.set([.init(key: key("a"), metadata: .merged([entry]))])
        node.wait(TimeSpan.second)
        let time = node.now.wall + pause
        var state = Record.State(
            content: content(metadata: ids), status: .up, registered: time, upSince: time)
        state.actionVersions = ActionVersions()
        node.hear([
            Record(key: key("a"), version: node.now.version, kind: .cancelled),
            Record(key: key("b"), version: RecordVersion(at: time), kind: .instance(state)),
        ])
        // After a pause, the tombstone stands for a deregistration.
        #expect(node.held("b")?.availability.causes == (pause == 0 ? [.maintenance] : []))
    }

    @Test func `an evicted instance with an override is registered in its old zone`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["d2"]])
        rig.register("a", lease: "9s")
        let entry = OperatorActions.Kind.override.entry(Array("DOWN".utf8))
        _ = rig["d1"].set([.init(key: key("a"), metadata: .merged([entry]))])
        rig.run(seconds: 100)
        let found = ["a", "b"].map {
            rig["d2"].node.lookUp(.host(appKey("a.b"), hostname: Array($0.utf8))) { _ in true }
        }
        #expect(found.map(\.absentKeys.first) == [key("a"), key("b", zone: "sh002")])
    }

    @Test func `a registration after a deregistration by ID stays, also if its clock is behind`() {
        let cluster = TestCluster()
        let nodes = [("d1", TimeSpan.minute), ("d2", 0)].map {
            cluster.start($0, seeds: ["d1", "d2"], skew: $1)
        }
        cluster.wait(TimeSpan.second)
        cluster.cut("d1", "d2")
        var cancellation = Cancellation(key: ByteRange(start: 0, count: 0))
        cancellation.tombstones = IDTombstone.keys(
            of: query, in: nil, scopes: [IDTombstone.everyApp])
        nodes[0].send { id, _ in .requested(id, .cancel(cancellation)) }
        cluster.wait(TimeSpan.second)
        _ = nodes[1].register("a", metadata: ids + [(Declarations.leaseKey, "permanent")])
        cluster.cuts = []
        cluster.wait(15 * TimeSpan.second)
        #expect(nodes.map { $0.hosts() } == [["a"], ["a"]])
    }

    @Test func `with a peer unreachable, a deregistration is kept by name, an undrain refused`() {
        rig.split(["d1"], ["d2"])
        register(at: "d1")
        rig.run(seconds: 15)
        #expect(rig["d2"].cancel("a")?.code == -404)
        #expect(rig["d2"].take(rig["d2"].undraining("a"))?.code == -500)
        endPartition()
        #expect(causes == [nil, nil])
    }

    @Test
    func `a record without versions of actions starts and ends operator actions by its metadata`()
        throws
    {
        let node = TestNode()
        func hear(_ lead: TimeSpan, _ status: InstanceStatus, _ metadata: [(String, String)]) {
            let content = content(metadata: metadata)
            node.hear([
                record("a", version: node.now.version + lead, content: content, status: status)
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

    @Test func `a drain that an update at a bilibili node has undone is sent twice`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(TimeSpan.second)
        for host in ["a", "b"] { _ = node.registering(host) }
        _ = node.draining("a")
        cluster.wait(TimeSpan.second)
        bilibili.forget()
        _ = node.set(
            [.init(key: key("a"), status: .up)], sender: .ownZone, version: node.now.version)
        cluster.wait(2 * TimeSpan.second)
        #expect(bilibili.records.map { $0.state?.statusForBilibili } == [.waiting, .waiting])
        #expect(bilibili.records.allSatisfy { $0.state?.listeningFor != nil })
        // The bilibili node has missed both, and goes on renewing its own version.
        cluster.wait(40 * TimeSpan.second)
        bilibili.forget()
        #expect(node.renew("a", sender: .ownZone, version: 1)?.code == -409)
        cluster.settle()
        #expect(bilibili.records.map(\.age) == [0])
    }

    @Test func `a bilibili node is told of an evacuation again after its own update`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(10 * TimeSpan.second)
        for host in ["a", "b"] { _ = node.registering(host) }
        _ = node.steering(.machine("a"), .forAnHour)
        cluster.wait(20 * TimeSpan.second)
        bilibili.forget()
        _ = node.set(
            [.init(key: key("a"), status: .up)], sender: .ownZone, version: node.now.version)
        cluster.wait(2 * TimeSpan.second)
        #expect(bilibili.records.contains { $0.state?.statusForBilibili == .waiting })
    }

    @Test(arguments: [false, true])
    func `a service that has registered in two zones is one with unique addresses`(
        isRegistration: Bool
    ) {
        for zone in ["sh001", "sh002"] {
            rig.register("a", zone: zone, more: ids)
            rig.run(seconds: 1)
        }
        var asked = IDQuery(
            env: query.env, id: query.id, machine: query.machine,
            purpose: isRegistration ? .register(address: query.machine) : .deregister)
        asked.addresses = .unique
        let found = rig["d1"].node.lookUp(.id(asked)) { _ in true }
        #expect(found.instance?.key == key("a", zone: "sh002") && !found.hasSiblings)
        if isRegistration { return #expect(found.replaced.map(\.key) == [key("a")]) }
        rig.split(["d1"], ["d2"])
        rig["d1"].send { id, batch in
            var cancellation = Cancellation(key: append(key("a", zone: "sh002").packed, to: &batch))
            cancellation.tombstones = IDTombstone.keys(of: asked, in: nil, scopes: found.scopes)
            return .requested(id, .cancel(cancellation))
        }
        #expect(rig["d1"].hosts() == [])
    }
}
