import TestSupport
import Testing

@testable import DiscoveryCore

/// Defect: a node that had started empty told clients that their instances were gone.
@Suite struct EmptyStartTests {
    private let test = TestNode()
    private let env = Array("dev".utf8)
    private let foreign: Query.Wait.Options = [.emptyIsChange, .endsWithList]
    /// The timestamp of a list that the node has given before its restart.
    private let earlier: Int64

    init() {
        var before = TestNode.start
        before.wall -= TimeSpan.hour
        let node = TestNode(at: before)
        _ = node.register("h1")
        earlier = node.latest()
    }

    private func ask(_ query: Query) -> RequestID {
        test.send { id, _ in .requested(id, .query(query)) }
    }

    private func code(_ scope: Query.Scope, needsAllInstances: Bool = false) -> Int? {
        test.take(ask(Query(scope, needsAllInstances: needsAllInstances)))?.code
    }

    private func waitOnCatalog(since latest: Int64) -> RequestID {
        let wait = Query.Wait(hold: 10 * TimeSpan.second, options: foreign)
        return ask(Query(.catalog(env: env, latest: latest), wait: wait))
    }

    private func heartbeat(_ lookup: Lookup) {
        _ = test.node.lookUp(lookup, isForRenewal: true) { _ in true }
    }

    private var byHost: Lookup { .host(appKey("a.b"), hostname: Array("h1".utf8)) }
    private var byID: Lookup {
        .id(IDQuery(env: env, id: Array("ttl".utf8), machine: [], purpose: .heartbeat))
    }

    /// The codes of all reads that do not wait.
    private func reads() -> [Int?] {
        [
            test.fetch()?.code,
            test.take(test.poll([("a.b", 0)], foreign))?.code, code(.catalog(env: env)),
            test.take(waitOnCatalog(since: 0))?.code,
            code(.everything, needsAllInstances: true),
        ]
    }

    private let nothing: [Int?] = [-404, 0, 0, 0, 0]
    private let refused = [Int?](repeating: -500, count: 5)

    /// Defect: a stream kept the last instance if that went between two of its waits.
    @Test func `a list of this process may become empty`() {
        _ = test.renew("unknown", app: "lost")
        _ = test.register("h1")
        let latest = test.latest()
        _ = test.cancel("h1")
        let own = test.poll([("a.b", latest)], [.emptyIsChange, .hasOwnList])
        #expect(test.take(own)?.view?.hosts == [])
        #expect(test.take(test.poll([("a.b", latest)], foreign))?.view?.hosts == [])
        #expect(test.take(test.poll([("a.b", earlier)], .emptyIsChange)) == nil)
    }

    @Test(arguments: [false, true])
    func `a recent list stays only while a peer may have its instances`(isCut: Bool) {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        cluster.wait(15 * TimeSpan.second)
        if isCut { cluster.cut("d1", "d2") }
        _ = nodes[1].register("h1")
        cluster.wait(15 * TimeSpan.second)
        let latest = nodes[1].latest()
        if !isCut { _ = nodes[1].cancel("h1") }
        cluster.wait(TimeSpan.second)
        let poll = nodes[0].poll([("a.b", latest)], hold: TimeSpan.second, foreign)
        cluster.wait(2 * TimeSpan.second)
        #expect(nodes[0].take(poll)?.code == (isCut ? -500 : 0))
    }

    @Test func `a provider gets the catalog that consumers do not get`() {
        heartbeat(byID)
        var query = Query(.catalog(env: env))
        #expect(test.take(ask(query))?.code == -500)
        query.isOfProvider = true
        #expect(test.take(ask(query))?.code == 0)
    }

    enum Sign: CaseIterable { case renewal, hostHeartbeat, idHeartbeat, poll, catalogWait, delta }

    @Test(arguments: Sign.allCases)
    func `after a sign no read says nothing, for the rest of the minute`(_ sign: Sign) {
        test.announce("10.0.0.1:7171")
        test.wait(20 * TimeSpan.second)
        #expect(reads() == nothing)
        switch sign {
        case .renewal: #expect(test.renew("h1")?.code == -404)
        case .hostHeartbeat: heartbeat(byHost)
        case .idHeartbeat: heartbeat(byID)
        case .poll: _ = test.poll([("a.b", earlier)])
        case .catalogWait: _ = waitOnCatalog(since: earlier)
        case .delta: #expect(code(.changes(env: env)) == -500)
        }
        #expect(reads() == refused)
        test.wait(39 * TimeSpan.second)
        #expect(reads() == refused && test.fetch(app: "infra.discovery")?.code == 0)
        test.wait(TimeSpan.second)
        #expect(reads() == nothing && code(.changes(env: env)) == 0)
    }

    @Test func `an importer may backfill once the providers have had their turn`() {
        func codes() -> [Int?] {
            [false, true].map { isPartial in
                var query = Query(.catalog(env: env))
                (query.isOfOwnApps, query.acceptsPartial) = (true, isPartial)
                return test.take(ask(query))?.code
            }
        }
        _ = test.renew("unknown")
        test.wait(39 * TimeSpan.second)
        #expect(codes() == [-500, -500])
        test.wait(TimeSpan.second)
        #expect(codes() == [-500, 0] && reads() == refused)
    }

    @Test func `what clients have learnt from this node is no sign`() {
        _ = test.register("h1", metadata: [(ExternalIDs.idsKey, "ttl")])
        let full = test.latest()
        #expect(code(.catalog(env: env)) == 0 && code(.changes(env: env)) == 0)
        _ = test.cancel("h1")
        _ = test.renew("h1")
        for lookup in [byHost, byID] { heartbeat(lookup) }
        _ = test.poll([("a.b", full), ("infra.discovery", earlier)])
        let empty = test.take(test.poll([("new", 0)], foreign))?.view?.latest
        _ = test.poll([("new", empty ?? 1)], foreign)
        #expect(reads() == nothing)
    }

    @Test func `other nodes and other requests than heartbeats give no sign`() {
        _ = test.renew("h1", sender: .ownZone)
        for lookup in [byHost, byID] { _ = test.node.lookUp(lookup) { _ in true } }
        #expect(reads() == nothing)
    }

    @Test func `what has registered again is served, but replaces no earlier catalog`() {
        let wait = waitOnCatalog(since: earlier)
        _ = test.register("h2")
        #expect(reads() == [0, 0, 0, 0, -500])
        #expect(test.fetch(statuses: 2)?.code == 0 && test.fetch(zone: "sh002")?.code == -500)
        #expect(code(.changes(env: env)) == -500)
        test.wait(10 * TimeSpan.second)
        #expect(test.take(wait)?.code == -500)
    }

    @Test func `a poll leaves a missing app out, unless its client would forget that`() {
        _ = test.renew("h1", app: "lost")
        let apps: [(String, Int64)] = [("a.b", 0), ("other", 0)]
        let held = [test.poll(apps), test.poll(apps, .includesUnchanged)]
        _ = test.register("h1")
        let arriving = [test.poll(apps), test.poll(apps, .includesUnchanged)]
        #expect((held + arriving).map { test.take($0)?.code } == [0, -500, 0, -500])
    }

    @Test func `a held poll learns of an emptying only if it had this node's list`() {
        let test = TestNode {
            $0.cluster.configured = [.init(address: "unreachable", zone: "sh001")]
        }
        _ = test.register("h1")
        _ = test.renew("h1", app: "lost")
        let own = test.poll([("a.b", test.latest())])
        let other = test.poll([("a.b", test.latest() + TimeSpan.second.nanoseconds)])
        _ = test.cancel("h1")
        test.wait(30 * TimeSpan.second)
        #expect(test.take(own)?.view?.instanceCount == 0 && test.take(other)?.code == -304)
    }

    /// A poll as the native API makes it.
    private func pollAlone(
        _ apps: [(String, Int64)], _ options: Query.Wait.Options = .plain, at node: TestNode? = nil
    ) -> RequestID {
        (node ?? test).send { id, batch in
            let asked = batch.store(apps: apps.map { (appKey($0), $1) })
            let wait = Query.Wait(hold: 30 * TimeSpan.second, options: options)
            return .requested(id, .query(Query(.apps(asked), wait: wait).judgedAlone()))
        }
    }

    /// Defect: one renewal of an unknown instance turned -404 into -500 for all native clients.
    @Test func `a native read is not refused for what another app lacks`() {
        _ = test.renew("unknown", app: "lost")
        let fetch = test.send { id, batch in
            let apps = batch.store(apps: [(appKey("a.b"), 0)])
            return .requested(id, .query(Query(.apps(apps)).judgedAlone()))
        }
        #expect(test.take(fetch)?.code == -404)
        let sinceStart = (test.now.wall + TimeSpan.second).nanoseconds
        let polls = [0, sinceStart, earlier].map { pollAlone([("a.b", $0)], .needsInstance) }
        #expect(polls.map { test.take($0)?.code } == [-404, -404, nil])
        #expect(reads() == refused)
    }

    @Test(arguments: [true, false])
    func `a native poll that replaces all lists is refused only if it would lose one`(
        _ holdsList: Bool
    ) {
        _ = test.renew("h1", app: "lost")
        let apps: [(String, Int64)] = [("a.b", 0), ("other", holdsList ? earlier : 0)]
        let held = pollAlone(apps, .includesUnchanged)
        _ = test.register("h1")
        for poll in [held, pollAlone(apps, .includesUnchanged)] {
            #expect(test.take(poll)?.code == (holdsList ? -500 : 0))
        }
    }

    @Test func `a native poll learns of an emptying unless its list is from before the start`() {
        let node = TestNode { $0.lease = 3 * TimeSpan.second }
        _ = node.renew("h1", app: "lost")
        _ = node.register("h1")
        let latest = node.latest()
        let ofPeer = pollAlone([("a.b", latest + TimeSpan.second.nanoseconds)], at: node)
        _ = node.cancel("h1")
        let betweenPolls = pollAlone([("a.b", latest)], at: node)
        let fromBefore = pollAlone([("other", earlier)], at: node)
        node.wait(TimeSpan.second)
        #expect(node.take(ofPeer)?.view?.instanceCount == 0)
        node.wait(29 * TimeSpan.second)
        #expect(node.take(betweenPolls)?.view?.instanceCount == 0)
        #expect(node.take(fromBefore)?.code == -304)
    }

    @Test func `a short lease does not shorten the minute`() {
        let node = TestNode { $0.lease = 3 * TimeSpan.second }
        let (plain, waiting) = (
            node.poll([("a.b", earlier)]), node.poll([("a.b", earlier)], foreign)
        )
        node.wait(30 * TimeSpan.second)
        #expect(node.take(plain)?.code == -304 && node.take(waiting)?.code == -500)
    }

    @Test(arguments: [true, false])
    func `a peer that knows all instances ends it`(_ isComplete: Bool) throws {
        let node = TestNode { $0.cluster.configured = [.init(address: "d2", zone: "sh001")] }
        node.send { _, _ in .started }
        _ = node.renew("h1")
        let call = try #require(node.takeCalls().first)
        let reply = PeerReply(node: NodeID(2), outcome: .answered(.same(isComplete: isComplete)))
        node.send { _, _ in .peerReplied(call.id, reply) }
        _ = node.takeCalls(answeringChecksAs: NodeID(2))
        #expect(node.fetch()?.code == (isComplete ? -404 : -500))
    }

    @Test func `a node that has restored its instances has not started empty`() {
        let node = TestNode { $0.hasStore = true }
        let stored = record("h1", app: "other", version: 1)
        let row = Transaction.Row(key: stored.key, record: stored, heard: nil)
        node.send { _, _ in .restored(Transaction(time: node.now.wall, rows: [row])) }
        _ = node.renew("h1")
        #expect(node.fetch()?.code == -404)
    }
}
