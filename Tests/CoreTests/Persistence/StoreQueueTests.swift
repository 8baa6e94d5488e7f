import DiscoveryCore
import TestSupport
import Testing

/// What a node writes to its store, and what the next start makes of it.
@Suite struct StoreQueueTests {
    @Test func `restored deregistrations end by their age, not in the order of the store`() {
        let first = StoredNode()
        for host in 0..<10 {
            _ = first.node.register("h\(host)")
            _ = first.node.cancel("h\(host)")
            first.wait(2 * TimeSpan.second)
        }
        let second = StoredNode(after: first, away: 2 * TimeSpan.hour - 30 * TimeSpan.second)
        second.wait(19 * TimeSpan.second)
        #expect(second.node.node.tombstoneCount == 5)
    }

    @Test func `a restarted node has its instances at once, and its deregistrations`() {
        let first = StoredNode()
        _ = first.node.register("h1", metadata: [("weight", "3")])
        _ = first.node.register("h2")
        _ = first.node.cancel("h2")
        first.write()

        let second = StoredNode(after: first, away: 5 * TimeSpan.second)
        #expect(second.node.hosts() == ["h1"])
        #expect(second.node.held("h1")?.content == first.node.held("h1")?.content)
        // Another node that was away still holds the other one.
        let version = first.node.now.version - TimeSpan.second
        second.node.hear([record("h2", version: version)])
        #expect(second.node.hosts() == ["h1"])
    }

    @Test func `a renewal is not written, but the age of an overdue instance is`() throws {
        let stored = StoredNode()
        _ = stored.node.register("h1")
        _ = stored.node.register("h2")
        stored.write()
        let count = stored.node.saves.flatMap(\.rows).count
        stored.wait(30 * TimeSpan.second)
        _ = stored.node.renew("h1")
        stored.write()
        #expect(stored.node.saves.flatMap(\.rows).count == count)

        let renewed = stored.node.now.wall - 30 * TimeSpan.second
        stored.wait(35 * TimeSpan.second)
        #expect(stored.rows[key("h2")]?.heard == renewed)
        #expect(stored.rows[key("h1")]?.heard == nil)
        _ = stored.node.renew("h2")
        stored.write()
        #expect(try #require(stored.rows[key("h2")]).heard == nil)
    }

    @Test func `a start writes only the instances that then send no heartbeat`() {
        let first = StoredNode()
        for host in 1...10 { _ = first.node.register("h\(host)") }
        first.write()
        let second = StoredNode(after: first, away: 5 * TimeSpan.second)
        for _ in 0..<3 {
            second.wait(25 * TimeSpan.second)
            for host in 2...10 { _ = second.node.renew("h\(host)") }
        }
        #expect(second.node.saves.flatMap(\.rows).map(\.key) == [key("h1")])
        #expect(second.rows[key("h1")]?.heard != nil)
    }

    @Test func `what was restored has one lease to renew, and no longer`() {
        let first = StoredNode()
        for host in 1...10 { _ = first.node.register("h\(host)") }
        first.write()
        let second = StoredNode(after: first, away: 8 * TimeSpan.minute)
        #expect(second.node.hosts().count == 10)
        for _ in 0..<2 {
            second.wait(30 * TimeSpan.second)
            for host in 2...10 { _ = second.node.renew("h\(host)") }
        }
        second.wait(25 * TimeSpan.second)
        #expect(second.node.hosts().count == 10)
        second.wait(10 * TimeSpan.second)
        #expect(second.node.hosts().count == 9)
        #expect(second.rows[key("h1")]?.record?.kind == .evicted)
    }

    @Test func `a restart warns of no missing heartbeats that it has caused itself`() {
        let first = StoredNode()
        for host in 1...10 { _ = first.node.register("h\(host)") }
        first.write()
        let second = StoredNode(after: first, away: 5 * TimeSpan.minute)
        second.wait(20 * TimeSpan.second)
        for host in 1...10 { _ = second.node.renew("h\(host)") }
        second.wait(TimeSpan.minute)
        #expect(
            !second.node.notes.contains { if case .protectionEntered = $0 { true } else { false } })
    }

    @Test func `instances of last week are left out, and leave the store`() {
        let first = StoredNode()
        _ = first.node.register("h1")
        _ = first.node.register("h2")
        _ = first.node.cancel("h2")
        first.write()
        let second = StoredNode(after: first, away: 11 * TimeSpan.minute)
        #expect(second.node.hosts() == [])
        #expect(second.rows.keys.map(\.host) == ["h2"])
    }

    @Test func `instances are served though the clock was set back a little`() {
        let first = StoredNode()
        _ = first.node.register("h1")
        first.write()
        let second = StoredNode(after: first, clockStep: -5 * TimeSpan.minute)
        #expect(second.node.hosts() == ["h1"])
        // The age of the last heartbeat is unknown, so a node that asks is not told that the client
        // has just renewed.
        var question = Changes(isSameZone: true)
        question.renew(
            key("h1"), version: second.node.held("h1")?.version ?? 0, age: 80 * TimeSpan.second)
        #expect(second.node.hear(question).heard.isEmpty)
    }

    @Test func `an instance that another node has evicted does not come back with a restart`() {
        let first = StoredNode()
        _ = first.node.register("h1")
        first.write()
        let second = StoredNode(after: first, away: TimeSpan.minute)
        let eviction = Record(
            key: key("h1"), version: second.node.held("h1")?.version ?? 0, kind: .evicted)
        second.node.hear([eviction])
        #expect(second.node.hosts() == [])
    }

    @Test func `a store that begins with a new file gets everything again`() {
        let stored = StoredNode()
        for host in 1...2_500 { _ = stored.node.register("h\(host)") }
        _ = stored.node.cancel("h1")
        stored.write()
        let before = stored.node.saves.count
        _ = stored.node.register("last")
        var batch = Batch()
        batch.inputs.append(.saved(isEmpty: true))
        stored.node.step(batch)
        stored.write()
        #expect(stored.rows.count == 2_501)
        #expect(stored.node.saves.count > before + 2)
        #expect(stored.node.node.unsavedCount == 0)
    }

    /// Defect: a client that registered and cancelled ever new instances filled the memory with
    /// what a slow store had not written yet.
    @Test func `no more waits for a slow store than the node itself remembers`() {
        let test = TestNode {
            $0.hasStore = true
            $0.tombstonesMax = 10
        }
        var batch = Batch()
        batch.inputs += [.restored(nil), .started]
        test.step(batch)
        for number in 0..<200 {
            _ = test.register("h\(number)")
            _ = test.cancel("h\(number)")
        }
        #expect(test.saves.count == 1 && test.node.unsavedCount < 40)
    }

    /// Defect: living instances were taken for forgotten ones, because the node had forgotten
    /// deregistrations when it came to them.
    @Test func `a node with more deregistrations than it may remember restores every instance`() {
        var rows: [Transaction.Row] = []
        let now = TestNode.start
        for number in 10..<30 {
            let old = now.wall - TimeSpan.minute
            let cancelled = Record(
                key: key("h\(number)a"), version: RecordVersion(at: old), kind: .cancelled,
                age: 0)
            rows.append(Transaction.Row(key: cancelled.key, record: cancelled, heard: old))
            let living = record("h\(number)b", version: RecordVersion(at: old - TimeSpan.hour))
            rows.append(Transaction.Row(key: living.key, record: living, heard: nil))
        }
        let test = TestNode {
            $0.hasStore = true
            $0.tombstonesMax = 5
        }
        var batch = Batch()
        batch.inputs += [.restored(Transaction(time: now.wall, rows: rows)), .started]
        test.step(batch)
        #expect(test.hosts().count == 20)
    }

    @Test func `starts with a clock that is days behind take nothing out of the store`() {
        var last = StoredNode()
        _ = last.node.register("a", metadata: [("discovery.lease", "permanent")])
        last.node.steer(.shares(from: "sh001"), .shares(["sh001": 1]))
        for days in [-2, 0, 2] as [Int64] {
            last.wait(5 * TimeSpan.second)
            last = StoredNode(after: last, clockStep: days * TimeSpan.day)
            #expect(last.node.hosts() == ["a"] && last.node.ruleNames.count == 1)
        }
        last = StoredNode(after: last, clockStep: -2 * TimeSpan.day)
        last.node.steer(.schedule(appKey("a.b")), .end)
        #expect(last.node.ruleNames == [])
    }

    @Test func `rows from a clock that was days ahead reach peers, and undo no later write`() {
        let early = StoredNode(after: StoredNode(), away: 3 * TimeSpan.day)
        for host in ["a", "b"] {
            _ = early.node.register(host, metadata: [("discovery.lease", "permanent")])
        }
        early.wait(5 * TimeSpan.second)
        let cluster = TestCluster()
        let peer = cluster.start("d2", seeds: ["d1"])
        _ = peer.registering("b")
        cluster.wait(5 * TimeSpan.second)
        _ = peer.cancelling("b")
        cluster.wait(TimeSpan.minute)
        let stored = Transaction(time: early.time, rows: Array(early.rows.values))
        let node = cluster.start("d1", seeds: ["d2"], stored: stored)
        cluster.wait(TimeSpan.minute)
        #expect(node.hosts() == ["a"] && peer.hosts() == ["a"])
    }

    /// `skew`: how far the clock is still ahead after the restart, in days.
    @Test(arguments: [0, 1.5, 2.5, 3], [false, true])
    func `what a cut-off node is told on top of such rows counts from when it was told`(
        skew: Double, isOverruled: Bool
    ) {
        let early = StoredNode(after: StoredNode(), away: 3 * TimeSpan.day - TimeSpan.hour)
        _ = early.node.register("a", metadata: [("discovery.lease", "permanent")])
        early.node.steer(.shares(from: "sh001"), .shares(["sh001": 1]))
        early.wait(5 * TimeSpan.second)
        let cluster = TestCluster()
        let peer = cluster.start("d2", seeds: ["d1", "d3"])
        cluster.start("d3", seeds: ["d1", "d2"])
        func write(at node: TestNode, isOn: Bool) {
            _ = isOn ? node.registering("a") : node.cancelling("a")
            _ = node.steering(.shares(from: "sh001"), isOn ? .shares(["sh001": 2]) : .end)
            cluster.wait(5 * TimeSpan.second)
        }
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        let node = cluster.start(
            "d1", seeds: ["d2", "d3"],
            skew: TimeSpan(nanoseconds: Int64(skew * Double(TimeSpan.day.nanoseconds))),
            stored: Transaction(time: early.time, rows: Array(early.rows.values)))
        cluster.wait(30 * TimeSpan.second)
        write(at: peer, isOn: true)
        write(at: node, isOn: false)
        if isOverruled { write(at: peer, isOn: true) }
        cluster.cuts = []
        cluster.wait(30 * TimeSpan.second)
        for each in [node, peer] {
            #expect(each.hosts() == (isOverruled ? ["a"] : []))
            #expect(each.ruleNames.count == (isOverruled ? 1 : 0))
        }
    }

    @Test func `the first peer that answers a node whose clock is behind redates nothing`() {
        let cluster = TestCluster()
        let early = StoredNode()
        let peer = cluster.start("d2", seeds: ["d1", "d3"])
        cluster.start("d3", seeds: ["d1", "d2"])
        for node in [early.node, peer] { _ = node.register("a", metadata: TestCluster.permanent) }
        early.wait(5 * TimeSpan.second)
        for other in ["d2", "d3"] { cluster.cut("d1", other) }
        let node = cluster.start(
            "d1", seeds: ["d2", "d3"], skew: -3 * TimeSpan.day,
            stored: Transaction(time: early.time, rows: Array(early.rows.values)))
        cluster.wait(20 * TimeSpan.second)
        _ = node.cancelling("a")
        cluster.cuts = ["d1>d3", "d3>d1"]
        cluster.wait(10 * TimeSpan.second)
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(node.hosts() == [] && peer.hosts() == [])
    }

    @Test func `an instance that lapsed with a version from the future comes back without it`() {
        let early = StoredNode(after: StoredNode(), away: 3 * TimeSpan.day)
        _ = early.node.register("a")
        early.wait(5 * TimeSpan.second)
        let cluster = TestCluster()
        let peer = cluster.start("d2", seeds: ["d1"])
        cluster.cut("d1", "d2")
        let stored = Transaction(time: early.time, rows: Array(early.rows.values))
        let node = cluster.start("d1", seeds: ["d2"], stored: stored)
        _ = peer.registering("a")
        for round in 0..<12 {
            if round == 8 {
                #expect(node.hosts() == [])
                cluster.cuts = []
            }
            cluster.wait(20 * TimeSpan.second)
            _ = peer.renew("a")
        }
        #expect(node.hosts() == ["a"] && node.held("a")?.version == peer.held("a")?.version)
    }

    @Test func `nothing is written before the store has been read`() {
        let node = TestNode { $0.hasStore = true }
        node.step(Batch())
        #expect(node.saves.isEmpty)
        var batch = Batch()
        batch.inputs += [.restored(nil), .started]
        node.step(batch)
        #expect(node.saves.count == 1)
    }

    @Test(arguments: [(2, false), (50, true)])
    func `a node does not answer from a store that was never filled`(
        _ missing: Int, _ isProtected: Bool
    ) {
        let first = StoredNode()
        for host in 1...100 { _ = first.node.register("h\(host)") }
        first.write()
        let second = StoredNode(
            after: first, missing: missing, startupProtection: TimeSpan.minute)
        #expect(second.node.isProtectedAtStart == isProtected)
    }

    @Test func `a node that is restarted twice waits for its clients both times`() {
        let first = StoredNode(startupProtection: TimeSpan.minute)
        for host in 1...100 { _ = first.node.register("h\(host)") }
        first.write()
        // Not all clients have renewed yet.
        let second = StoredNode(after: first, startupProtection: TimeSpan.minute)
        second.wait(30 * TimeSpan.second)
        #expect(second.node.isProtectedAtStart)
        let third = StoredNode(after: second, startupProtection: TimeSpan.minute)
        #expect(third.node.isProtectedAtStart)
        third.wait(90 * TimeSpan.second)
        let fourth = StoredNode(after: third, startupProtection: TimeSpan.minute)
        #expect(!fourth.node.isProtectedAtStart)
    }

    @Test func `nodes are not kept: they say themselves that they are there`() {
        let stored = StoredNode()
        stored.node.announce("10.0.0.1:7171")
        stored.write()
        #expect(stored.rows.isEmpty)
    }

    @Test func `a forgotten deregistration leaves the store too`() {
        let stored = StoredNode()
        _ = stored.node.register("h1")
        _ = stored.node.cancel("h1")
        stored.write()
        #expect(stored.rows.count == 1)
        stored.wait(2 * TimeSpan.hour + TimeSpan.minute)
        #expect(stored.rows.isEmpty)
    }
}
