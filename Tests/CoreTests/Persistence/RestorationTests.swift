import DiscoveryCore
import TestSupport
import Testing

/// Which stores a starting node merges into its cluster.
@Suite struct RestorationTests {
    private let cluster = TestCluster()

    @discardableResult
    private func start(
        _ address: String, _ stored: Transaction?, name: String = "prod", hasStore: Bool = true
    ) -> TestNode {
        let node = cluster.start(address, seeds: ["d1", "d2"], stored: stored) {
            ($0.hasStore, $0.clusterName, $0.startupProtection) = (hasStore, name, .zero)
        }
        cluster.wait(20 * TimeSpan.second)
        return node
    }

    /// Kills a node, and returns its store with these rows.
    private func kill(_ node: TestNode, at address: String, _ rows: [Transaction.Row]) throws
        -> Transaction
    {
        node.send { _, _ in .saved(isEmpty: false) }
        _ = node.registering("last")
        cluster.wait(TimeSpan.second)
        var stored = try #require(node.saves.last)
        stored.rows = rows
        cluster.kill(address)
        return stored
    }

    @Test func `a store from before a forgotten deregistration is set aside`() {
        let first = start(
            "d1",
            cluster.store(days: 0, [cluster.instance("kept"), cluster.tombstone("gone", days: 34)]))
        let second = start(
            "d2", cluster.store(days: 35, [cluster.instance("kept"), cluster.instance("gone")]))
        #expect(first.hosts() == ["kept"] && second.hosts() == ["kept"])
        #expect(second.verdicts == [.outdated] && second.saves.first?.startsOver == true)
    }

    @Test func `a store from before a forgotten end of a rule is set aside`() {
        let subject = OperatorRule.Subject.split(appKey("a.b"))
        func row(_ rule: OperatorRule, days: Int) -> Transaction.Row {
            let version = RecordVersion(at: cluster.ago(days: days))
            let record = Record(key: subject.key, version: version, kind: .rule(rule))
            return Transaction.Row(key: subject.key, record: record, heard: version.time)
        }
        let first = start("d1", cluster.store(days: 0, [row(.end, days: 8)]))
        let second = start("d2", cluster.store(days: 9, [row(.split(["2": 0]), days: 10)]))
        #expect(first.splitInForce == nil && second.splitInForce == nil)
    }

    @Test func `an old store is merged while the peer remembers what it has missed`() {
        let first = start("d1", cluster.store(days: 0, [cluster.tombstone("gone", days: 20)]))
        let second = start(
            "d2", cluster.store(days: 25, [cluster.instance("gone"), cluster.instance("unsent")]))
        #expect(first.hosts() == ["unsent"] && second.hosts() == ["unsent"])
    }

    @Test(arguments: [true, false])
    func `a cluster returns from its disks after weeks`(hasFirstStore: Bool) {
        let rows = [cluster.instance("kept"), cluster.tombstone("gone", days: 40)]
        let first = start("d1", hasFirstStore ? cluster.store(days: 40, rows) : nil)
        start("d2", cluster.store(days: 40, rows + [cluster.instance("unsent")]))
        #expect(first.hosts() == ["kept", "unsent"])
    }

    /// The store is too young for a review; the removal is remembered; it is forgotten.
    @Test(arguments: [(0, 0), (1, 2), (34, 35)])
    func `a removal outlives the node that has transferred it`(removed: Int, stored: Int) {
        start(
            "d2",
            cluster.store(
                days: 0, [cluster.instance("kept"), cluster.tombstone("gone", days: removed)]))
        let synced = start("d1", nil)
        cluster.kill("d2")
        start(
            "d2", cluster.store(days: stored, [cluster.instance("kept"), cluster.instance("gone")]))
        #expect(synced.hosts() == ["kept"])
    }

    @Test func `a transfer from an empty node keeps no store out`() {
        start("d2", nil)
        let synced = start("d1", nil)
        cluster.kill("d2")
        start("d2", cluster.store(days: 1, [cluster.instance("db")]))
        #expect(synced.hosts() == ["db"])
    }

    @Test func `a peer that has missed a forgotten removal does not vouch for a store`() {
        start("d2", cluster.store(days: 0, [cluster.tombstone("gone", days: 34)]))
        let absent = start("d1", cluster.store(days: 0, []))
        cluster.kill("d2")
        start("d2", cluster.store(days: 35, [cluster.instance("gone")]))
        #expect(absent.hosts().isEmpty)
    }

    @Test(arguments: [false, true])
    func `an instance that has got a lease does not return as a permanent one`(wasGone: Bool) {
        let first = start("d1", cluster.store(days: 0, [cluster.instance("db")]))
        if wasGone { _ = first.cancelling("db") }
        _ = first.registering("db")
        cluster.wait(3 * TimeSpan.hour)
        let rows = [cluster.instance("db"), cluster.instance("unsent")]
        let second = start("d2", cluster.store(days: 1, rows))
        #expect(first.hosts() == ["unsent"] && second.hosts() == ["unsent"])
    }

    @Test func `the end of a permanence removes no instance that an update has given its lease`() {
        let first = start("d1", cluster.store(days: 0, [cluster.instance("db")]))
        let permanent = cluster.instance("db").record?.version ?? 0
        _ = first.edit("db", addrs: ["http://1.1.1.1:80"], metadata: [])
        _ = first.hear([Record(key: key("db"), version: permanent.next, kind: .cancelled)])
        #expect(first.hosts() == ["db"])
    }

    @Test func `the store notes that a peer has responded`() {
        let first = start("d1", nil)
        func hasKnownPeer() -> Bool? {
            first.send { _, _ in .saved(isEmpty: false) }
            cluster.wait(11 * TimeSpan.second)
            return first.saves.last?.label?.hasKnownPeer
        }
        #expect(hasKnownPeer() == false)
        start("d2", nil)
        #expect(hasKnownPeer() == true)
    }

    @Test func `a new lease at a node that has begun empty keeps no store out`() {
        let first = start("d1", nil)
        let new = Registration(
            key: key("new"), content: content(metadata: TestCluster.permanent), status: .up)
        first.send { id, _ in .requested(id, .register(new)) }
        _ = first.registering("new")
        start("d2", cluster.store(days: 2, [cluster.instance("db")]))
        #expect(first.hosts() == ["db", "new"])
    }

    @Test func `a tombstone behind a later one counts until it is forgotten`() {
        var tombstone = cluster.tombstone("gone", days: 30)
        tombstone.heard? += TimeSpan.minute
        let first = start("d1", cluster.store(days: 0, [cluster.tombstone("later", days: 0)]))
        first.send { _, _ in .restored(cluster.store(days: 0, [tombstone])) }
        cluster.wait(2 * TimeSpan.minute)
        start("d2", cluster.store(days: 31, [cluster.instance("gone")]))
        #expect(first.hosts().isEmpty)
    }

    @Test(arguments: ["staging", ""])
    func `only a store with another name is foreign`(name: String) {
        let first = start("d1", cluster.store(days: 0, []))
        let second = start("d2", cluster.store(days: 0, [cluster.instance("db")], of: name))
        #expect(first.hosts() == (name.isEmpty ? ["db"] : []))
        #expect(second.verdicts == [name.isEmpty ? .load : .foreign(name)])
    }

    @Test func `a stranger at the address of a seed keeps no store out`() {
        start("d1", nil)
        cluster.notAdmitted = ["d2>d1"]
        let node = start("d2", cluster.store(days: 5, [cluster.instance("db")]))
        cluster.wait(TimeSpan.minute)
        #expect(node.verdicts == [.load] && node.hosts() == ["db"])
    }

    @Test func `a cluster is renamed in two rounds`() throws {
        let rows = [cluster.instance("kept")]
        let unnamed = start("d1", cluster.store(days: 0, rows), name: "")
        let renamed = start("d1", try kill(unnamed, at: "d1", rows), name: "shop")
        #expect(renamed.hosts() == ["kept"] && renamed.saves.last?.label?.cluster == "shop")
    }

    @Test(arguments: [true, false])
    func `a peer that has begun empty makes no store whole`(hasStore: Bool) {
        let second = cluster.start("d2", seeds: ["d1", "d2"]) { $0.hasStore = true }
        second.send { _, _ in .storeLost(true) }
        cluster.wait(20 * TimeSpan.second)
        start("d1", nil, hasStore: hasStore)
        cluster.wait(4 * TimeSpan.minute)
        second.send { _, _ in .saved(isEmpty: false) }
        #expect(second.saves.last?.isCaughtUp == false)
    }

    @Test(arguments: [true, false])
    func `a peer that has lost its own store makes no store whole`(isLost: Bool) {
        let first = start("d1", cluster.store(days: 0, []))
        first.send { _, _ in .storeLost(isLost) }
        cluster.wait(2 * TimeSpan.minute)
        let second = start("d2", nil)
        second.send { _, _ in .saved(isEmpty: false) }
        #expect(second.saves.last?.isCaughtUp == !isLost)
    }

    @Test func `a restored backup is merged whatever its age`() {
        let first = start("d1", cluster.store(days: 0, [cluster.tombstone("db", days: 34)]))
        var backup = cluster.store(days: 35, [cluster.instance("db")])
        backup.isRestoredBackup = true
        start("d2", backup)
        #expect(first.hosts() == ["db"])
    }

    @Test func `a store in parts is the same as a whole one`() {
        let node = TestNode { $0.hasStore = true }
        var part = cluster.store(days: 0, [cluster.instance("h1")])
        part.isContinued = true
        for input in [
            .restored(part), .restored(cluster.store(days: 0, [cluster.instance("h2")])),
            Input.started,
        ] {
            node.send { _, _ in input }
        }
        #expect(node.hosts() == ["h1", "h2"] && !node.node.isProtectedAtStart)
        #expect(node.saves.flatMap(\.rows).isEmpty)
    }

    @Test func `a stop owes the store the writes of clients, and no transferred records`() {
        let first = start("d1", nil)
        for host in 0..<3_000 { _ = first.registering("h\(host)") }
        let second = start("d2", nil)
        // The store has not finished its first transaction.
        let owed = second.node.countUnstored()
        #expect(second.hosts().count == 3_000 && owed < 600)
        _ = second.registering("own")
        #expect(second.node.countUnstored() == owed + 1)
    }
}
