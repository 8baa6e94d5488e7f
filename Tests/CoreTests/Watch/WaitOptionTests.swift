import DiscoveryCore
import Testing

/// Waits of other protocols than that of bilibili nodes, and waits with denied apps.
@Suite struct WaitOptionTests {
    private let test = TestNode()

    private func settle() { test.wait(2 * TimeSpan.minute) }

    @Test(arguments: [true, false])
    func `a list that emptied between two waits is a change only if the wait says so`(
        _ isAppLeft: Bool
    ) throws {
        settle()
        _ = test.register("h1")
        let full = test.latest()
        _ = isAppLeft ? test.register("h1", status: .waiting) : test.cancel("h1")
        let view = try #require(test.take(test.poll([("a.b", full)], .emptyIsChange))?.view)
        #expect(view.instanceCount == 0 && view.latest > full)
        #expect(test.take(test.poll([("a.b", full)])) == nil)
        let next = test.poll([("a.b", view.latest)], .emptyIsChange)
        #expect(test.take(next) == nil, "the client does not spin")
        _ = test.register("h2")
        #expect(test.take(next)?.view?.hosts == ["h2"])
    }

    @Test func `a wait sees the statuses that it asks for`() {
        let waits = [1, 2, 3].map { test.poll([("a.b", 0)], statuses: $0) }
        _ = test.register("h1", status: .waiting)
        #expect(waits.map { test.take($0)?.view?.hosts } == [nil, ["h1"], ["h1"]])
    }

    @Test func `a denied app is missing in its place, and wakes nobody`() throws {
        settle()
        for app in ["first", "a.b", "last"] { _ = test.register("h1", app: app) }
        let before = test.node.byteCount
        let apps = [
            ("first", 0), ("nope", 0), ("a.b", test.latest()), ("last", test.latest("last")),
        ]
        let wait = test.poll(apps, denied: [0, 3], .includesUnchanged)
        let neighbour = test.poll([apps[2]])
        #expect(test.node.byteCount > before)
        _ = test.register("h2", app: "last")
        #expect(test.take(wait) == nil)
        _ = test.register("h2")
        let atOnce = test.poll(apps, denied: [0, 3], .includesUnchanged)
        for (id, names) in [
            (wait, ["first", "nope", "last"]), (atOnce, ["first", "nope", "last"]), (neighbour, []),
        ] {
            guard case .apps(let views, let missing)? = test.take(id) else {
                Issue.record("no outcome")
                continue
            }
            #expect(views.map(\.app) == [appKey("a.b")])
            #expect(missing == names.map { MissingApp(appKey($0)) })
        }
    }

    @Test func `a restart ends only the waits that ask for it, and heartbeats end none for long`() {
        let node = TestNode()
        _ = node.register("h")
        let woken = (0..<12).map { _ in
            let polls = [.endsAtRestart, .plain].map {
                node.poll([("a.b", node.latest())], hold: 29 * TimeSpan.second, $0)
            }
            node.wait(TimeSpan.second)
            _ = node.register("h")
            node.wait(40 * TimeSpan.second)
            return polls.map { node.take($0)?.code == 0 }
        }
        #expect(woken.map { $0[0] } == (0..<12).map { $0 < 8 })
        #expect(woken.allSatisfy { !$0[1] })
    }
}
