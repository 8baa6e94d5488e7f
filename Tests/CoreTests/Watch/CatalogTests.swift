import DiscoveryCore
import TestSupport
import Testing

@Suite struct CatalogTests {
    private let test = TestNode()

    private func ask(_ env: String = "dev", since latest: Int64? = nil, of node: TestNode? = nil)
        -> RequestID
    {
        let wait = latest.map { _ in Query.Wait(hold: 10 * TimeSpan.second) }
        let query = Query(.catalog(env: Array(env.utf8), latest: latest ?? 0), wait: wait)
        return (node ?? test).send { id, _ in .requested(id, .query(query)) }
    }

    private func view(_ id: RequestID, of node: TestNode? = nil) -> CatalogView? {
        if case .catalog(let view)? = (node ?? test).take(id) { view } else { nil }
    }

    /// `app/host` for each instance.
    private func names(_ view: CatalogView?) -> [String]? {
        view?.apps.flatMap { app in
            let appid = String(decoding: app.key.packed[app.key.appid.range], as: UTF8.self)
            return app.instances.map { "\(appid)/\($0.host)" }
        }
    }

    @Test func `a catalog has the apps of its env by name, and is shared until it changes`() {
        for app in ["zz", "b", "ccc"] { _ = test.register("h1", app: app, status: .waiting) }
        _ = test.register("h1", app: "other", env: "uat")
        let first = view(ask())
        #expect(names(first) == ["b/h1", "ccc/h1", "zz/h1"] && view(ask()) === first)
        _ = test.cancel("h1", app: "b")
        #expect(names(view(ask())) == ["ccc/h1", "zz/h1"] && names(first)?.count == 3)
        #expect(names(view(ask("nowhere"))) == [])
    }

    @Test func `a wait ends with any change in its env, and with no other`() throws {
        var latest = try #require(view(ask(since: 0))).latest
        let changes: [(() -> Outcome?, [String])] = [
            ({ test.register("h1") }, ["a.b/h1"]), ({ test.register("h2") }, ["a.b/h1", "a.b/h2"]),
            ({ test.register("h2", release: "2") }, ["a.b/h1", "a.b/h2"]),
            ({ test.cancel("h1") }, ["a.b/h2"]), ({ test.cancel("h2") }, []),
        ]
        for (number, (change, expected)) in changes.enumerated() {
            let wait = ask(since: latest)
            _ = test.register("h\(number)", env: "uat")
            _ = test.renew("h2")
            test.wait(TimeSpan.second)
            #expect(test.node.waiterCount == 1)
            _ = change()
            let woken = try #require(view(wait))
            #expect(names(woken) == expected && woken.latest > latest)
            latest = woken.latest
        }
    }

    @Test func `a wait ends at its deadline, with its client, or with the node`() throws {
        let latest = try #require(view(ask())).latest
        let (before, expiring, leaving) = (
            test.node.byteCount, ask(since: latest), ask(since: latest)
        )
        test.hangUp(leaving)
        #expect(test.node.waiterCount == 1)
        test.wait(11 * TimeSpan.second)
        #expect(test.take(expiring)?.code == -304 && test.take(leaving) == nil)
        #expect(test.node.byteCount == before)
        let last = ask(since: latest)
        test.send { _, _ in .stopping }
        #expect(test.take(last)?.code == -503 && test.take(ask(since: latest))?.code == -503)
    }

    /// Spring's own health page reads the catalog, from the one address that it has.
    @Test(arguments: [false, true])
    func `a stopping node gives lists to clients that need no wait`(isApp: Bool) throws {
        _ = test.register("h1")
        test.send { _, _ in .stopping }
        func read(since latest: Int64) -> Outcome? {
            let wait = Query.Wait(hold: TimeSpan.second, options: [.emptyIsChange, .endsWithList])
            let id = test.send { id, batch in
                let scope: Query.Scope =
                    isApp
                    ? .apps(batch.store(apps: [(key("h1").app, latest)]))
                    : .catalog(env: Array("dev".utf8), latest: latest)
                return .requested(id, .query(Query(scope, wait: wait)))
            }
            return test.take(id)
        }
        let latest: Int64? =
            switch read(since: 0) {
            case .catalog(let view): view.latest
            case .apps(let views, _): views.first?.latest
            default: nil
            }
        #expect(read(since: try #require(latest))?.code == -503)
    }

    @Test func `a client that moves to a node with the same catalog goes on waiting`() throws {
        let other = TestNode(id: 2)
        for app in ["a", "b"] { _ = test.register("h1", app: app) }
        other.wait(TimeSpan.second)
        for app in ["b", "a"] { _ = other.register("h1", app: app) }
        let wait = ask(since: try #require(view(ask())).latest, of: other)
        #expect(other.take(wait) == nil)
        _ = other.cancel("h1", app: "a")
        #expect(names(view(wait, of: other)) == ["b/h1"])
    }

    @Test func `a view is dropped after a minute`() throws {
        _ = test.register("h1")
        let first = try #require(view(ask()))
        test.wait(61 * TimeSpan.second)
        let second = try #require(view(ask()))
        #expect(second !== first && second.latest == first.latest)
    }

    @Test func `a node that is not ready refuses`() {
        let young = TestNode { $0.startupProtection = TimeSpan.minute }
        #expect(young.take(ask(of: young))?.code == -500)
    }

    @Test func `a client that always waits follows every change`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        test.wait(2 * TimeSpan.minute)
        var (known, wait) = (CatalogView?.none, ask(since: 0))
        for _ in 0..<1_000 {
            let (host, app) = ("h\(random.next() % 2)", "a\(random.next() % 3)")
            let env = random.next() % 4 == 0 ? "uat" : "dev"
            _ =
                random.next() % 3 == 0
                ? test.register(host, app: app, env: env) : test.cancel(host, app: app, env: env)
            // Otherwise the client is between two waits during the next change.
            if random.next() % 2 == 0 { continue }
            for _ in 0..<2 {
                test.wait(100 * TimeSpan.millisecond)
                guard test.answers[wait] != nil else { break }
                known = view(wait) ?? known
                wait = ask(since: known?.latest)
            }
            #expect(names(known) == names(view(ask())), "\(seed)")
        }
    }
}
