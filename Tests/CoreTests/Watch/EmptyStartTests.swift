import TestSupport
import Testing

@testable import DiscoveryCore

/// What a refilling node gives to clients that have a list from before its start.
@Suite struct EmptyStartTests {
    private let test = TestNode()
    private let second = TimeSpan.second
    private let env = Array("dev".utf8)
    private let foreign: Query.Wait.Options = [.emptyIsChange, .endsWithList]
    /// The timestamp of a list that the node has given before its restart.
    private let earlier = (TestNode.start.wall - TimeSpan.hour).nanoseconds | 1

    private func ask(_ query: Query) -> RequestID {
        test.send { id, _ in .requested(id, .query(query)) }
    }

    private func code(_ scope: Query.Scope, client: UInt64? = nil) -> Int? {
        var query = Query(scope, needsAllInstances: true)
        query.client = client
        return test.take(ask(query))?.code
    }

    private func waitOnCatalog(since latest: Int64) -> RequestID {
        let wait = Query.Wait(hold: 10 * second, options: foreign)
        return ask(Query(.catalog(env: env, latest: latest), wait: wait))
    }

    /// The codes of reads that show no list.
    private func reads() -> [Int?] {
        [
            test.fetch()?.code, test.take(test.poll([("a.b", 0)], foreign))?.code,
            code(.catalog(env: env)), test.take(waitOnCatalog(since: 0))?.code, code(.everything),
        ]
    }

    @Test func `only the client with an earlier list waits, and only for 35 s`() {
        test.wait(10 * second)
        let polls = [test.poll([("a.b", earlier)]), test.poll([("a.b", earlier)], foreign)]
        let catalog = waitOnCatalog(since: earlier)
        #expect(code(.changes(env: env)) == -500 && reads() == [-404, 0, 0, 0, 0])
        _ = test.register("h1")
        #expect(reads() == [0, 0, 0, 0, 0])
        test.wait(24 * second)
        #expect(polls.allSatisfy { test.take($0) == nil } && test.take(catalog)?.code == -500)
        let later = waitOnCatalog(since: earlier)
        test.wait(1_100 * TimeSpan.millisecond)
        #expect(polls.map { test.take($0)?.view?.hosts } == [["h1"], ["h1"]])
        #expect(test.take(later)?.code == 0 && code(.changes(env: env)) == 0)
    }

    @Test func `the refusal and the report say why, and for how long`() throws {
        test.wait(14 * second)
        #expect(test.node.report(at: test.now).withholding == nil)
        let outcome = test.take(ask(Query(.changes(env: env))))
        guard case .refused(.notReady, let message)? = outcome else {
            Issue.record("the changes are served")
            return
        }
        let report = try #require(test.node.report(at: test.now).withholding)
        #expect(message.contains("21 s more") && message.contains(report.predicate))
        #expect(report.cause == .earlierList)
    }

    @Test func `a client gets changes once it has read the whole list here`() {
        #expect(code(.catalog(env: env), client: 1) == 0)
        #expect([1, 2].map { code(.changes(env: env), client: $0) } == [0, -500])
        // Another program may look like the second client.
        #expect(code(.catalog(env: env), client: 2) == 0)
        #expect(code(.changes(env: env), client: 2) == -500)
    }

    @Test func `an earlier list of a vanished app is kept until the refilling ends`() {
        let node = TestNode { $0.lease = 3 * TimeSpan.second }
        let polls = [[], foreign].map { node.poll([("a.b", earlier)], $0) }
        node.wait(30 * second)
        #expect(polls.map { node.take($0)?.code } == [-304, -500])
        let next = node.poll([("a.b", earlier)])
        node.wait(30 * second)
        #expect(node.take(next)?.view?.hosts == [])
    }

    @Test func `a withheld empty list follows when the refilling ends`() {
        test.wait(20 * second)
        _ = test.register("h1", status: .waiting)
        let poll = test.poll([("a.b", earlier)], foreign)
        test.wait(15_100 * TimeSpan.millisecond)
        #expect(test.take(poll)?.view?.hosts == [])
    }

    @Test func `a timestamp that names no instance is no earlier list`() {
        let empty = earlier & ~0xF_FFFF | LatestTimestamp().value(for: 0)
        _ = test.register("h1")
        for latest in [1, 1_700_000_000, empty] {
            #expect(test.take(test.poll([("a.b", latest)]))?.view?.hosts == ["h1"])
        }
    }

    @Test func `a list of this process changes as usual, however old its writes are`() {
        _ = test.hear([record("h1", version: RecordVersion(earlier))])
        let latest = test.latest()
        let parked = test.poll([("a.b", latest)])
        _ = test.cancel("h1")
        let between = test.poll([("a.b", latest)], [.emptyIsChange, .hasOwnList])
        #expect([parked, between].map { test.take($0)?.view?.hosts } == [[], []])
    }

    @Test(arguments: [true, false])
    func `a poll that replaces all lists is refused only if it would lose one`(holdsList: Bool) {
        let apps: [(String, Int64)] = [("a.b", 0), ("other", holdsList ? earlier : 0)]
        let held = [test.poll(apps), test.poll(apps, .includesUnchanged)]
        _ = test.register("h1")
        let arriving = [test.poll(apps), test.poll(apps, .includesUnchanged)]
        let code = holdsList ? -500 : 0
        #expect((held + arriving).map { test.take($0)?.code } == [0, code, 0, code])
    }

    @Test func `an earlier list is not told that its app is not found`() {
        let sinceStart = (test.now.wall + second).nanoseconds
        let polls = [0, sinceStart, earlier].map { test.poll([("a.b", $0)], .needsInstance) }
        #expect(polls.map { test.take($0)?.code } == [-404, -404, nil])
    }

    @Test func `a list that the node has at its start is no earlier list`() {
        _ = test.hear(["h1", "h2"].map { record($0, version: RecordVersion(earlier)) })
        test.send { _, _ in .started }
        let latest = test.latest()
        _ = test.cancel("h1")
        #expect(test.take(test.poll([("a.b", latest)]))?.view?.hosts == ["h2"])
    }

    @Test(arguments: [true, false], ["sh001", "sh002"])
    func `only a peer of its zone that is not refilling ends the refilling`(
        _ isComplete: Bool, zone: String
    ) throws {
        let node = TestNode { $0.cluster.configured = [.init(address: "d2", zone: zone)] }
        node.send { _, _ in .started }
        _ = node.renew("h1")
        let call = try #require(node.takeCalls().first)
        let reply = PeerReply(node: NodeID(2), outcome: .answered(.same(isComplete: isComplete)))
        node.send { _, _ in .peerReplied(call.id, reply) }
        _ = node.takeCalls(answeringChecksAs: NodeID(2))
        #expect(node.fetch()?.code == (isComplete && zone == "sh001" ? -404 : -500))
    }

    @Test func `the 35 s begin when the port opens`() {
        let node = TestNode {
            $0.cluster.configured = [.init(address: "silent", zone: "sh001")]
            $0.cluster.joinTimeout = TimeSpan.minute
        }
        node.send { _, _ in .started }
        _ = node.renew("h1")
        node.wait(94 * second)
        #expect(node.fetch()?.code == -500)
        node.wait(second)
        #expect(node.fetch()?.code == -404)
    }
}
