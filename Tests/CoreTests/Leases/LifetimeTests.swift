import TestSupport
import Testing

@testable import DiscoveryCore

/// Instances with a lease of their own, and permanent ones.
@Suite struct LifetimeTests {
    private let permanent = [("discovery.lease", "permanent")]

    private func started() -> TestNode {
        let node = TestNode()
        node.wait(90 * TimeSpan.second)
        return node
    }

    @Test(arguments: [10, 600] as [Int64])
    func `an instance is evicted when its own lease ends, on all nodes`(seconds: Int64) {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        rig.cluster.wait(90 * TimeSpan.second)
        rig.register("a", lease: "\(seconds)s")
        for _ in 0..<4 {
            rig.cluster.wait(seconds * TimeSpan.second / 2)
            #expect(rig["d1"].renew("a")?.code == 0)
            #expect(rig.nodes.allSatisfy { $0.node.overdueCount == 0 })
        }
        rig.cluster.wait((seconds - 1) * TimeSpan.second)
        #expect(rig.nodes.allSatisfy { $0.listed == ["a"] })
        rig.cluster.wait(2 * TimeSpan.second)
        #expect(rig.nodes.allSatisfy { $0.listed == [] })
        rig.cluster.wait(60 * TimeSpan.second)
        #expect(rig.nodes.allSatisfy { $0.listed == [] })
    }

    @Test func `a stop of the node does not end a short lease`() {
        let cluster = TestCluster()
        let node = cluster.start("d1")
        cluster.wait(90 * TimeSpan.second)
        _ = node.register("a", metadata: [("discovery.lease", "6s")])
        cluster.stop("d1")
        cluster.wait(20 * TimeSpan.second)
        cluster.resume("d1")
        cluster.wait(5 * TimeSpan.second)
        #expect(node.listed == ["a"])
        cluster.wait(2 * TimeSpan.second)
        #expect(node.listed == [])
    }

    @Test func `a permanent instance stays, and does not count for self-preservation`() {
        let node = started()
        for index in 0..<5 { _ = node.register("db\(index)", metadata: permanent) }
        _ = node.register("beat", metadata: permanent + [("discovery.check", "ttl=24h")])
        _ = node.register("a")
        #expect(node.node.expectedCount == 1)
        node.wait(92 * TimeSpan.second)
        #expect(node.listed.count == 6 && !node.isSelfPreserving)
        node.wait(2 * TimeSpan.hour)
        #expect(node.listed.count == 6 && node.renew("db0")?.code == 0)
    }

    @Test func `a lifetime can change with a registration`() {
        let node = started()
        _ = node.register("a")
        _ = node.register("a", metadata: permanent)
        node.wait(5 * TimeSpan.minute)
        #expect(node.listed == ["a"] && node.node.healthSummary.permanent == 1)
        _ = node.register("a")
        node.wait(89 * TimeSpan.second)
        #expect(node.listed == ["a"] && node.node.healthSummary.permanent == 0)
        node.wait(2 * TimeSpan.second)
        #expect(node.listed == [])
    }

    @Test func `the end of the command that registered a permanent instance is no suspicion`() {
        let node = started()
        node.allowProbes()
        var registration = Registration(
            key: key("a"), content: content(metadata: permanent), status: .up)
        registration.channel = Channel(id: 1, source: (0, 1))
        node.send { id, _ in .requested(id, .register(registration)) }
        node.wait(TimeSpan.minute)
        #expect(node.probes.isEmpty)
    }

    /// What a start finds that is `away` after the node's last moment.
    private func restart(_ node: TestNode, away: TimeSpan) -> TestNode {
        var rows: [Transaction.Row] = []
        node.node.snapshot(at: node.now).forEachRow { rows.append($0) }
        let next = TestNode(
            at: Moment(wall: node.now.wall + away, monotonic: Instant(after: TimeSpan.hour))
        ) {
            $0.hasStore = true
            $0.startupProtection = TimeSpan.minute
        }
        next.send { _, _ in .restored(Transaction(time: node.now.wall, rows: rows)) }
        return next
    }

    @Test(arguments: [false, true])
    func `a repeated deregistration is remembered as long as the first`(isOvertaken: Bool) {
        let node = TestNode()
        var first = Record(key: key("db"), version: node.now.version, kind: .cancelled)
        first.isLasting = true
        let second = Record(key: key("db"), version: node.now.version + 1, kind: .cancelled)
        node.hear(isOvertaken ? [second, first] : [first, second])
        node.wait(3 * TimeSpan.hour)
        #expect(
            node.node.removals.cancelVersion(of: key("db"), at: node.now.monotonic)
                == second.version)
    }

    @Test func `permanent instances and their health outlast a downtime of 400 days`() {
        let rig = CheckRig()
        rig.results["sick"] = .status(500)
        rig.register("db")
        rig.register("sick", "/")
        rig.register("leased", lease: "")
        rig.run(seconds: 1)
        let next = restart(rig["d1"], away: 400 * TimeSpan.day)
        #expect(["db", "sick", "leased"].map { next.held($0)?.status } == [.up, .waiting, nil])
        #expect(next.isProtectedAtStart, "the other instances are still missing")
    }

    @Test func `the store does not keep the age of a long lease that was renewed since`() {
        let node = TestNode { $0.hasStore = true }
        node.send { _, _ in .started }
        _ = node.register("a", metadata: [("discovery.lease", "1h")])
        node.wait(5 * TimeSpan.minute)
        node.send { _, _ in .saved(isEmpty: false) }
        #expect(node.saves.flatMap(\.rows).last?.heard != nil)
        _ = node.renew("a")
        node.send { _, _ in .saved(isEmpty: false) }
        #expect(node.saves.flatMap(\.rows).map { $0.heard == nil } == [false, true])
    }

    @Test func `a restart is no renewal for a TTL that has run out`() {
        let rig = CheckRig()
        rig.register("a", "ttl=80s")
        rig.cluster.wait(85 * TimeSpan.second)
        let next = restart(rig["d1"], away: TimeSpan.second)
        next.announce("d1")
        next.wait(5 * TimeSpan.second)
        #expect(next.held("a")?.isCritical == true && next.node.healthSummary.ownChecks == 1)
    }

    @Test func `after a restart the first heartbeat completes a recovery`() throws {
        let rig = CheckRig()
        rig.results["a"] = .status(503)
        rig.register("a", "/", "ttl=30s")
        rig.run(seconds: 1)
        let next = restart(rig["d1"], away: TimeSpan.second)
        next.send { _, _ in .checksAllowed { _, _ in nil } }
        next.announce("d1")
        next.wait(2 * TimeSpan.second)
        let run = try #require(next.checks.last)
        next.send { _, _ in .checked(run.id, .status(200)) }
        _ = next.renew("a")
        next.wait(TimeSpan.second)
        #expect(next.held("a")?.status == .up)
    }

    @Test func `the time without a heartbeat goes on over a restart`() throws {
        let rig = CheckRig()
        rig.register("a", "ttl=3s")
        rig.run(seconds: 5)
        let next = restart(rig["d1"], away: 2 * TimeSpan.minute)
        let since = try #require(next.node.checks.table[0].outSince)
        #expect(next.now.monotonic - since > 2 * TimeSpan.minute)
    }

    @Test func `an unlisted instance stays unlisted over a restart, until it renews`() {
        let rig = CheckRig()
        rig.register("a", "ttl=3s", more: [(Declarations.removeAfterKey, "5s")])
        rig.run(seconds: 10)
        let next = restart(rig["d1"], away: TimeSpan.second)
        #expect(next.held("a")?.isUnlisted == true)
        next.announce("d1")
        _ = next.renew("a")
        next.wait(TimeSpan.second)
        #expect(next.held("a")?.status == .up && next.held("a")?.isUnlisted == false)
    }

    @Test func `deregistering a permanent instance keeps an old record out for 30 days`() throws {
        let node = started()
        _ = node.register("db", metadata: permanent)
        let held = node.node.records.record(of: key("db"), at: node.now.monotonic)
        let copy = try #require(held)
        _ = node.cancel("db")
        let later = restart(node, away: 29 * TimeSpan.day)
        var changes = Changes(isSameZone: true)
        changes.records = [copy]
        #expect(later.hear(changes).newer.map(\.isLasting) == [true] && later.held("db") == nil)
        later.now.monotonic += 31 * TimeSpan.day
        later.tick()
        #expect(later.node.tombstoneCount == 0)
    }

    @Test func `pods that come and go displace no other app's lasting tombstone`() {
        let node = TestNode { $0.tombstonesMax = 10 }
        let permanent = [("discovery.lease", "permanent")]
        let old = record("db", version: 1, content: content(metadata: permanent))
        node.hear([old])
        _ = node.cancel("db")
        for number in 0..<20 {
            _ = node.register("p\(number)", app: "pods", metadata: permanent)
            _ = node.cancel("p\(number)", app: "pods")
        }
        #expect(node.hear([old]).newer.count == 1 && node.held("db") == nil)
    }
}
