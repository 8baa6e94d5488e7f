import TestSupport
import Testing

@testable import DiscoveryCore

/// Defect: after an empty start, the first provider that came back was its app's whole list.
@Suite struct IncompleteListTests {
    private let second = TimeSpan.second
    private let env = Array("dev".utf8)
    private let hosts = ["h1", "h2"]
    /// The timestamp of a list from before the start.
    private let earlier = (TestNode.start.wall - TimeSpan.hour).nanoseconds | 1

    private func restarted(
        after away: TimeSpan, overdue: [String] = [], missing: Int = 0
    ) -> TestNode {
        let node = TestNode { $0.hasStore = true }
        let time = node.now.wall - away
        let rows = (hosts + overdue).map { host in
            let stored = record(host, version: 1)
            let heard = overdue.contains(host) ? time - 2 * TimeSpan.minute : nil
            return Transaction.Row(key: stored.key, record: stored, heard: heard)
        }
        var store = Transaction(time: time, rows: rows)
        store.missing = missing
        node.send { _, _ in .restored(store) }
        return node
    }

    private func catalog(of node: TestNode, needsAllInstances: Bool) -> Int? {
        let query = Query(.catalog(env: env), needsAllInstances: needsAllInstances)
        return node.take(node.send { id, _ in .requested(id, .query(query)) })?.code
    }

    @Test(arguments: [11 * TimeSpan.minute, TimeSpan.day])
    func `an app that the store has left out is withheld until all are back`(away: TimeSpan) {
        let node = restarted(after: away, overdue: ["dead"])
        let held = node.poll([("a.b", earlier)])
        _ = node.register("h1", app: "other")
        #expect(node.renew("h1")?.code == -404 && node.register("h1")?.code == 0)
        node.wait(second)
        #expect(node.fetch()?.code == -500 && node.take(held) == nil)
        #expect(node.hosts(app: "other") == ["h1"])
        #expect([false, true].map { catalog(of: node, needsAllInstances: $0) } == [0, -500])
        _ = node.register("h2")
        node.wait(second)
        #expect(node.take(held)?.view?.hosts == hosts && node.hosts() == hosts)
        #expect(catalog(of: node, needsAllInstances: true) == 0)
    }

    @Test func `an instance that stays away holds its app back for the first minute only`() {
        let node = restarted(after: TimeSpan.hour)
        _ = node.register("h1")
        node.wait(59 * second)
        let held = node.poll([("a.b", earlier)])
        #expect(node.fetch()?.code == -500 && node.take(held) == nil)
        node.wait(1_100 * TimeSpan.millisecond)
        #expect(node.take(held)?.view?.hosts == ["h1"])
    }

    @Test func `a poll of several apps gets the complete ones, and later the rest`() throws {
        let node = TestNode()
        _ = node.renew("h1")
        for app in ["a.b", "other"] { _ = node.register("h1", app: app) }
        let apps: [(String, Int64)] = [("a.b", 0), ("other", 0)]
        guard case .apps(let views, let missing)? = node.take(node.poll(apps)) else {
            throw Unexpected()
        }
        #expect(views.map(\.app) == [appKey("other")] && missing.isEmpty)
        #expect(node.take(node.poll(apps, .includesUnchanged))?.code == -500)
        node.wait(45 * second)
        let rest = node.poll([("a.b", 0), ("other", views[0].latest)])
        node.wait(16 * second)
        #expect(node.take(rest)?.view?.app == appKey("a.b"))
    }

    private struct Unexpected: Error {}

    @Test func `a heartbeat by ID holds back the app that registers the ID, in any spelling`() {
        let node = TestNode()
        let query = IDQuery(env: env, id: Array("ttl".utf8), machine: [], purpose: .heartbeat)
        for lookup in [Lookup.id(query), .host(appKey("shop"), hostname: Array("h1".utf8))] {
            _ = node.node.lookUp(lookup, isForRenewal: true) { _ in true }
        }
        _ = node.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        _ = node.register("h1", app: "other", metadata: [(ExternalIDs.idsKey, "new")])
        _ = node.register("h1", app: "Shop")
        #expect(["a.b", "other", "Shop"].map { node.fetch(app: $0)?.code } == [-500, 0, -500])
    }

    @Test func `a peer withholds the app too, although it has had no sign`() {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        cluster.wait(15 * second)
        _ = nodes[0].renew("h1")
        for app in ["a.b", "other"] { _ = nodes[0].register("h1", app: app) }
        cluster.wait(second)
        #expect(["a.b", "other"].map { nodes[1].fetch(app: $0)?.code } == [-500, 0])
    }

    @Test func `a trial node takes no heartbeat for a sign`() {
        let node = TestNode { $0.takesHeartbeatsForSigns = false }
        _ = node.renew("h1")
        _ = node.register("h1")
        #expect(node.hosts() == ["h1"])
    }

    @Test func `a timestamp that names no instance is no sign`() {
        let node = TestNode()
        let empty = earlier & ~0xF_FFFF | LatestTimestamp().value(for: 0)
        _ = node.register("h1")
        for latest in [1, 1_700_000_000, empty] {
            #expect(node.take(node.poll([("a.b", latest)]))?.view?.hosts == ["h1"])
        }
        _ = node.poll([("a.b", earlier)])
        #expect(node.fetch()?.code == -500)
    }

    /// Defect: it sent no empty list for a lease.
    @Test func `a node that restarts from the store of a young cluster withholds nothing`() {
        let node = restarted(after: second, missing: .max)
        _ = node.cancel("h2")
        _ = node.poll([("a.b", earlier)])
        #expect(node.hosts() == ["h1"])
        let poll = node.poll([("gone", earlier)], .emptyIsChange)
        node.wait(30 * second)
        #expect(node.take(poll)?.view?.hosts == [])
    }
}
