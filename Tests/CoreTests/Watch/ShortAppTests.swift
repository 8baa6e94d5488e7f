import TestSupport
import Testing

@testable import DiscoveryCore

/// Defect: after an empty start, the first provider that came back was its app's whole list.
@Suite struct ShortAppTests {
    private let second = TimeSpan.second
    private let env = Array("dev".utf8)
    private let hosts = ["h1", "h2"]
    private let byHost = Lookup.host(appKey("a.b"), hostname: Array("h1".utf8))
    private let byID = Lookup.id(
        IDQuery(env: Array("dev".utf8), id: Array("ttl".utf8), machine: [], purpose: .heartbeat))

    private func restarted(
        after away: TimeSpan, missing: Int = 0, _ change: (inout NodeSettings) -> Void = { _ in }
    ) -> TestNode {
        let node = TestNode {
            $0.hasStore = true
            change(&$0)
        }
        let time = node.now.wall - away
        let dead = record("h1", app: "dead", version: 1)
        var rows = [Transaction.Row(key: dead.key, record: dead, heard: time - 2 * TimeSpan.minute)]
        for stored in hosts.map({ record($0, version: 1) }) {
            rows.append(Transaction.Row(key: stored.key, record: stored, heard: nil))
        }
        var store = Transaction(time: time, rows: rows)
        store.missing = missing
        node.send { _, _ in .restored(store) }
        return node
    }

    /// The codes of a read of the apps' names, and of a read of all instances.
    private func catalogs(of node: TestNode, for reader: Query.Reader = .consumer) -> [Int?] {
        [false, true].map { needsAllInstances in
            let wait = Query.Wait(hold: second, options: .endsWithList)
            var query = Query(.catalog(env: env), wait: wait, needsAllInstances: needsAllInstances)
            query.reader = reader
            return node.take(node.send { id, _ in .requested(id, .query(query)) })?.code
        }
    }

    private func statesComplete(_ node: TestNode) -> Bool? {
        switch node.answer(.compare(digest: 0)) {
        case .same(let isComplete)?, .digests(_, let isComplete)?: isComplete
        default: nil
        }
    }

    @Test(arguments: [11 * TimeSpan.minute, TimeSpan.day, -365 * TimeSpan.day])
    func `an app that the store has left out is short until it has an instance`(away: TimeSpan) {
        let node = restarted(after: away)
        _ = node.register("h1", app: "other")
        #expect(["a.b", "other", "dead"].map { node.fetch(app: $0)?.code } == [-500, 0, -404])
        #expect(
            catalogs(of: node) == [-500, -500] && catalogs(of: node, for: .provider) == [0, 0])
        #expect(node.node.report(at: node.now).withholding?.apps == [appKey("a.b")])
        #expect(node.node.lookUp(.app([appKey("A.B")])) { _ in true }.isWithheld)
        _ = node.register("new")
        #expect(node.hosts() == ["new"] && catalogs(of: node) == [0, 0])
    }

    @Test(arguments: ["h1", "not-stored"])
    func `an unknown heartbeat keeps its app short until the refilling ends`(host: String) {
        let node = restarted(after: TimeSpan.hour)
        #expect(node.renew(host)?.code == -404)
        for host in hosts { _ = node.register(host) }
        node.wait(34 * second)
        let held = node.poll([("a.b", 1)])
        #expect(node.fetch()?.code == -500 && node.take(held) == nil)
        #expect(catalogs(of: node) == [0, -500] && statesComplete(node) == false)
        node.wait(1_100 * TimeSpan.millisecond)
        #expect(node.take(held)?.view?.hosts == hosts && statesComplete(node) == true)
    }

    @Test(arguments: [0, Int.max])
    func `only a complete store ends the refilling`(missing: Int) {
        let node = restarted(after: second, missing: missing)
        #expect(node.hosts() == hosts && statesComplete(node) == (missing == 0))
        _ = node.renew("unknown")
        #expect(node.fetch()?.code == (missing == 0 ? 0 : -500))
    }

    @Test func `a resolver gets the instances of a short app`() {
        let node = TestNode()
        func resolve() -> Outcome? {
            node.take(
                node.send { id, batch in
                    var query = Query(.apps(batch.store(apps: [(appKey("a.b"), 0)])))
                    query.reader = .resolver
                    return .requested(id, .query(query))
                })
        }
        _ = node.renew("h1")
        #expect(resolve()?.code == -500)
        _ = node.register("h1")
        #expect(resolve()?.view?.hosts == ["h1"])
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
        #expect(node.take(node.poll([("a.b", 0)]))?.code == -500)
        node.wait(20 * second)
        let rest = node.poll([("a.b", 0), ("other", views[0].latest)])
        node.wait(16 * second)
        #expect(node.take(rest)?.view?.app == appKey("a.b"))
    }

    private struct Unexpected: Error {}

    @Test func `a heartbeat by ID holds back the app that registers the ID, in any spelling`() {
        let node = TestNode()
        for lookup in [byID, .host(appKey("shop"), hostname: Array("h1".utf8))] {
            _ = node.node.lookUp(lookup, isForRenewal: true) { _ in true }
        }
        _ = node.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        _ = node.register("h1", app: "other", metadata: [(ExternalIDs.idsKey, "new")])
        _ = node.register("h1", app: "Shop")
        #expect(["a.b", "other", "Shop"].map { node.fetch(app: $0)?.code } == [-500, 0, -500])
    }

    @Test func `an instance that was removed here is not unknown`() {
        let node = TestNode()
        _ = node.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        _ = node.cancel("h1")
        _ = node.renew("h1")
        for lookup in [byHost, byID] {
            _ = node.node.lookUp(lookup, isForRenewal: true) { _ in true }
        }
        _ = node.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        #expect(node.hosts() == ["h1"])
    }

    @Test func `only a provider's heartbeat makes an app short`() {
        let node = TestNode()
        _ = node.renew("h1", sender: .ownZone)
        for lookup in [byHost, byID] { _ = node.node.lookUp(lookup) { _ in true } }
        _ = node.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        #expect(node.hosts() == ["h1"])
    }

    @Test func `a heartbeat to a peer makes the app short too`() {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        cluster.wait(15 * second)
        _ = nodes[0].renew("h1")
        for app in ["a.b", "other"] { _ = nodes[0].register("h1", app: app) }
        cluster.wait(second)
        #expect(["a.b", "other"].map { nodes[1].fetch(app: $0)?.code } == [-500, 0])
    }

    @Test func `a trial node has no short apps`() {
        let node = restarted(after: TimeSpan.day) { $0.withholdsShortApps = false }
        #expect(node.fetch()?.code == -404)
        _ = node.renew("h1")
        _ = node.register("h1")
        #expect(node.hosts() == ["h1"])
    }
}
