import TestSupport
import Testing

@testable import DiscoveryCore

/// Stores that are loaded before a peer with history has judged them. d1 has followed the cluster,
/// and has forgotten the deregistration of `gone`. d3 has a store from before.
@Suite struct UnconfirmedStoreTests {
    private let cluster = TestCluster()
    private let addresses = ["d1", "d2", "d3"]

    private var recent: Transaction {
        cluster.store(days: 0, [cluster.instance("kept"), cluster.tombstone("gone", days: 34)])
    }

    private var old: Transaction {
        cluster.store(days: 35, [cluster.instance("kept"), cluster.instance("gone")])
    }

    @discardableResult
    private func start(
        _ address: String, _ stored: Transaction?, name: String = "prod", hasStore: Bool = true
    ) -> TestNode {
        let node = cluster.start(address, seeds: addresses, stored: stored) {
            ($0.hasStore, $0.clusterName) = (hasStore, name)
        }
        cluster.wait(20 * TimeSpan.second)
        return node
    }

    private func endPartition() {
        (cluster.cuts, cluster.firewalls) = ([], [])
        cluster.wait(20 * TimeSpan.second)
    }

    private func register(_ host: String, at node: TestNode) {
        let content = content(metadata: TestCluster.permanent)
        let registration = Registration(key: key(host), content: content, status: .up)
        node.send { id, _ in .requested(id, .register(registration)) }
    }

    private func refusals(of node: TestNode) -> [Transaction.Refusal] {
        node.notes.compactMap { if case .startingOver(let refusal) = $0 { refusal } else { nil } }
    }

    @Test(arguments: [Transaction.Refusal.outdated, .foreign], [[], ["d1>d3"], ["d3>d1"]])
    func `the first contact judges a store, whichever node can call`(
        refusal: Transaction.Refusal, firewalls: [String]
    ) {
        let first = start("d1", recent)
        cluster.cut("d1", "d3")
        let foreign = cluster.store(days: 0, [cluster.instance("gone")], of: "staging")
        let late = start("d3", refusal == .outdated ? old : foreign)
        #expect(late.hosts().contains("gone"))
        register("acknowledged", at: late)
        (cluster.cuts, cluster.firewalls) = ([], Set(firewalls))
        cluster.wait(40 * TimeSpan.second)
        #expect(refusals(of: late) == [refusal] && first.held("gone") == nil)
        endPartition()
        #expect([first, late].allSatisfy { $0.hosts() == ["acknowledged", "kept"] })
        late.node.checkInvariants()
    }

    @Test func `a node that starts over answers what it holds, and keeps its schedules`() throws {
        start("d1", recent)
        cluster.cut("d1", "d3")
        let late = start("d3", old)
        late.schedule("a.b", [.init(caller: Array("sh001".utf8), shares: [])])
        let poll = late.poll([("a.b", late.latest())], hold: TimeSpan.minute)
        late.send { _, _ in .saved(isEmpty: false) }
        endPartition()
        #expect(late.take(poll) != nil)
        #expect(late.node.held(appKey("a.b"))?.schedule != nil)
        late.send { _, _ in .saved(isEmpty: false) }
        let saved = try #require(late.saves.last)
        #expect(saved.refusal == .outdated && saved.label?.unconfirmedSince == nil)
    }

    @Test(arguments: [true, false])
    func `a transfer from an unconfirmed store is no history`(hasStore: Bool) {
        let first = start("d1", recent)
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        let late = start("d3", old)
        let synced = start("d2", nil, hasStore: hasStore)
        cluster.wait(3 * TimeSpan.minute)
        #expect(synced.hosts() == ["gone", "kept"])
        cluster.cuts = ["d1>d3", "d3>d1"]
        cluster.wait(40 * TimeSpan.second)
        #expect([first, synced, late].allSatisfy { $0.hosts() == ["kept"] })
    }

    @Test func `two old stores do not confirm each other`() {
        let first = start("d1", recent)
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        let nodes = [start("d2", old), start("d3", old)]
        register("acknowledged", at: nodes[0])
        cluster.wait(TimeSpan.second)
        #expect(nodes[1].held("acknowledged") != nil)
        endPartition()
        #expect((nodes + [first]).allSatisfy { $0.hosts() == ["acknowledged", "kept"] })
    }

    @Test(arguments: [true, false])
    func `of two unconfirmed stores only the older fails`(isOlderFirst: Bool) {
        var newer = recent
        newer.time = cluster.ago(days: 1)
        let nodes = [
            start("d1", isOlderFirst ? old : newer), start("d2", isOlderFirst ? newer : old),
        ]
        #expect(nodes.map(refusals) == (isOlderFirst ? [[.outdated], []] : [[], [.outdated]]))
        #expect(nodes.allSatisfy { $0.hosts() == ["kept"] && !$0.node.restoration.hasHistory })
    }

    @Test func `nodes that share a store do not refuse each other for what one has forgotten`() {
        let nodes = [start("d2", old), start("d3", old)]
        var removal = cluster.tombstone("other", days: 31)
        removal.record?.age = 31 * TimeSpan.day
        var changes = Changes(isSameZone: true)
        changes.records = removal.record.map { [$0] } ?? []
        changes.lineage = nodes[1].node.cluster.lineage
        _ = nodes[0].answer(.changes(changes))
        cluster.wait(TimeSpan.minute)
        #expect(nodes.allSatisfy { $0.node.removals.forgottenUntil == removal.record?.version })
        #expect(nodes.flatMap(refusals).isEmpty)
    }

    @Test func `a recent store of another cluster does not outdate the cluster's own`() {
        var foreign = recent
        foreign.label?.cluster = "staging"
        let nodes = [start("d1", foreign), start("d2", old)]
        #expect(nodes.map(refusals) == [[.foreign], []])
    }

    @Test(arguments: [true, false])
    func `an empty seed has no say when a cluster is renamed`(hasStore: Bool) {
        let empty = start("d1", nil, name: "shop", hasStore: hasStore)
        let keeper = start("d2", recent, name: "shop")
        #expect(refusals(of: keeper).isEmpty && empty.hosts() == ["kept"])
    }

    @Test func `an empty seed gains no say by a restart`() {
        let saved = start("d1", nil, name: "shop").saves.last
        cluster.kill("d1")
        start("d1", saved, name: "shop")
        #expect(saved != nil && refusals(of: start("d3", recent, name: "shop")).isEmpty)
    }

    @Test(arguments: [true, false])
    func `a new cluster has history with a majority of its nodes, or after an hour`(isAlone: Bool) {
        start("d1", nil)
        if isAlone { cluster.wait(TimeSpan.hour) } else { start("d2", nil) }
        let foreign = cluster.store(days: 0, [cluster.instance("test")], of: "staging")
        #expect(refusals(of: start("d3", foreign)) == [.foreign])
    }

    @Test func `a cluster that has returned from its disks has history once all nodes have met`() {
        let nodes = addresses.prefix(2).map { start($0, old) }
        #expect(nodes.allSatisfy { !$0.node.restoration.hasHistory })
        let last = start("d3", old)
        #expect((nodes + [last]).allSatisfy { $0.node.restoration.hasHistory })
    }

    @Test func `a caller without a lineage gets and brings no record before the judgement`() {
        let late = start("d3", old)
        var changes = Changes(isSameZone: true)
        changes.records = [record("new", version: RecordVersion(at: cluster.now.wall))]
        #expect(late.answer(.changes(changes)) == nil && late.held("new") == nil)
        let entries = late.answer(.entries(Entries(buckets: Array(0..<16))))
        guard case .changes(let reply)? = entries else {
            Issue.record("the response is \(String(describing: entries))")
            return
        }
        #expect(reply.newer.isEmpty && reply.lineage.lacksHistory)
    }

    @Test func `a caller without a lineage that is no seed becomes a member, and is asked`() {
        let first = cluster.start("other", seeds: ["other"], stored: recent) { $0.hasStore = true }
        let late = start("d3", old)
        var changes = Changes(isSameZone: true)
        let now = first.now.monotonic
        changes.records =
            first.node.records.record(of: first.node.own.key, at: now).map { [$0] } ?? []
        #expect(late.answer(.changes(changes)) == nil)
        cluster.wait(20 * TimeSpan.second)
        #expect(refusals(of: late) == [.outdated] && late.held("gone") == nil)
    }

    @Test func `no row outlasts its store because the clock of the store was behind`() {
        let first = start("d1", recent)
        var stored = old
        stored.rows.append(cluster.instance("ahead", days: 34))
        let late = start("d3", stored)
        #expect([first, late].allSatisfy { $0.hosts() == ["kept"] })
    }

    @Test func `a write outlasts its store although the clock was set back before it`() {
        let first = start("d1", recent)
        cluster.cut("d1", "d3")
        let late = start("d3", old)
        late.now = Moment(wall: late.now.wall - 10 * TimeSpan.minute, monotonic: late.now.monotonic)
        register("acknowledged", at: late)
        endPartition()
        #expect(first.hosts() == ["acknowledged", "kept"])
    }

    @Test func `a write outlasts two stores that fail in turn`() {
        let first = start("d1", recent)
        for (one, other) in [("d1", "d2"), ("d1", "d3"), ("d2", "d3")] { cluster.cut(one, other) }
        let foreign = start("d3", cluster.store(days: 0, [], of: "staging"))
        start("d2", old)
        register("acknowledged", at: foreign)
        cluster.cuts.subtract(["d2>d3", "d3>d2"])
        cluster.wait(20 * TimeSpan.second)
        cluster.kill("d2")
        endPartition()
        #expect(refusals(of: foreign) == [.foreign, .outdated])
        #expect(first.hosts() == ["acknowledged", "kept"])
    }

    @Test func `an empty node that knows no seed has no say`() {
        let empty = cluster.start("d1", seeds: ["d1"]) {
            ($0.hasStore, $0.clusterName) = (true, "shop")
        }
        cluster.wait(20 * TimeSpan.second)
        #expect(
            refusals(of: start("d2", recent, name: "shop")).isEmpty && empty.hosts() == ["kept"])
    }

    @Test func `a store that is read late is judged by the node's own history`() {
        let first = start("d1", recent)
        let late = start("d3", nil)
        late.send { _, _ in .restored(old) }
        cluster.wait(TimeSpan.minute)
        #expect([first, late].allSatisfy { $0.hosts() == ["kept"] })
    }
}
