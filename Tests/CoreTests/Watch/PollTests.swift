import DiscoveryCore
import TestSupport
import Testing

@Suite struct PollTests {
    @Test func `a poll with news is answered at once, with data and timestamp of one moment`()
        throws
    {
        let test = TestNode()
        _ = test.register("h1")
        let id = test.poll([("a.b", 0)])
        let view = try #require(test.take(id)?.view)
        #expect(view.hosts == ["h1"] && view.latest == test.latest())
    }

    @Test func `a waiting poll is told of a change in the same step, exactly once`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let id = test.poll([("a.b", test.latest())])
        #expect(test.take(id) == nil && test.node.waiterCount == 1)
        _ = test.register("h2")
        let view = try #require(test.take(id)?.view)
        #expect(view.hosts == ["h1", "h2"])
        #expect(test.node.waiterCount == 0)
        _ = test.register("h3")
        test.wait(TimeSpan.minute)
        #expect(test.take(id) == nil)
    }

    @Test func `a poll without a change answers -304 after 30 s, or when the client asks`() {
        let test = TestNode()
        _ = test.register("h1")
        let long = test.poll([("a.b", test.latest())])
        let short = test.poll([("a.b", test.latest())], hold: 1480 * TimeSpan.millisecond)
        test.wait(1470 * TimeSpan.millisecond)
        #expect(test.take(short) == nil)
        test.wait(30 * TimeSpan.millisecond)
        #expect(test.take(short)?.code == -304)
        test.wait(28 * TimeSpan.second)
        #expect(test.take(long) == nil)
        test.wait(600 * TimeSpan.millisecond)
        #expect(test.take(long)?.code == -304)
        #expect(test.node.statistics.wokenByTimeout == 2)
    }

    @Test func `pollers of one host name in other zones and with other lists never mix`() throws {
        let test = TestNode()
        for app in ["x", "y", "z"] { _ = test.register("h1", app: app) }
        let times = ["x", "y", "z"].map { test.latest($0) }
        let first = test.poll([("x", times[0]), ("y", times[1])])
        let second = test.poll([("y", times[1]), ("z", times[2])])
        _ = test.register("h2", app: "z")
        #expect(test.take(first) == nil)
        guard case .apps(let views, let missing)? = test.take(second) else {
            Issue.record("the poller of z was not told")
            return
        }
        #expect(
            views.map { String(decoding: $0.app.packed[$0.app.appid.range], as: UTF8.self) } == [
                "z"
            ])
        #expect(missing.isEmpty)
        _ = test.register("h2", app: "y")
        #expect(test.take(first)?.view?.hosts == ["h1", "h2"])
    }

    @Test func `a poller of one zone is not woken by another, and sees only its own`() throws {
        let test = TestNode()
        _ = test.register("h1", zone: "sh001")
        _ = test.register("h2", zone: "sh002")
        let id = test.poll([("a.b", test.latest(zone: "sh002"))], zone: "sh002")
        _ = test.register("h3", zone: "sh001")
        test.wait(TimeSpan.second)
        #expect(test.take(id) == nil)
        _ = test.register("h4", zone: "sh002")
        let view = try #require(test.take(id)?.view)
        #expect(view.hosts == ["h2", "h4"] && view.zoneNames == ["sh002"])
        #expect(view.latest == test.latest(zone: "sh002"))
    }

    @Test func `an arriving poll that would see no instance is held, and woken when one appears`() {
        let test = TestNode()
        _ = test.register("h1", status: .waiting)
        let id = test.poll([("a.b", 0)])
        #expect(test.take(id) == nil)
        _ = test.register("h2", status: .waiting)
        test.wait(TimeSpan.second)
        #expect(test.take(id) == nil, "a change it cannot see woke it")
        _ = test.set([.init(key: key("h1"), status: .up)])
        #expect(test.take(id)?.view?.hosts == ["h1"])
    }

    @Test func `a waiting poll is told once when the last instance goes, then held`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let id = test.poll([("a.b", test.latest())])
        _ = test.cancel("h1")
        let view = try #require(test.take(id)?.view)
        #expect(view.hosts.isEmpty && view.zoneNames == ["sh001"] && view.latest > 0)
        let next = test.poll([("a.b", view.latest)])
        let behind = test.poll([("a.b", 0)])
        test.wait(TimeSpan.second)
        #expect(test.take(next) == nil && test.take(behind) == nil)
        _ = test.register("h1")
        #expect(test.take(next)?.view?.hosts == ["h1"])
        #expect(test.take(behind)?.view?.hosts == ["h1"])
    }

    /// Defect: the client was answered -304 from then on, and kept the instance for ever.
    @Test func `a client that was between two polls when the last instance went is told at last`()
        throws
    {
        let test = TestNode()
        for host in ["h1", "h2"] { _ = test.register(host) }
        var poll = test.poll([("a.b", test.latest())])
        _ = test.cancel("h1")
        var latest = try #require(test.take(poll)?.view?.latest)
        _ = test.cancel("h2")
        for code in [0, -304] {
            poll = test.poll([("a.b", latest)])
            test.wait(31 * TimeSpan.second)
            let answer = try #require(test.take(poll))
            #expect(answer.code == code && answer.view?.hosts ?? [] == [])
            latest = answer.view?.latest ?? latest
        }
    }

    /// Defect: as long as another application kept changing, the client kept dead instances.
    @Test func `an empty list is told with the news of another application`() throws {
        let test = TestNode()
        for app in ["gone", "busy"] { _ = test.register("h1", app: app) }
        let times = ["gone", "busy"].map { test.latest($0) }
        _ = test.cancel("h1", app: "gone")
        let poll = test.poll([("gone", times[0]), ("busy", times[1])])
        #expect(test.take(poll) == nil)
        _ = test.register("h2", app: "busy")
        guard case .apps(let views, _)? = test.take(poll) else {
            Issue.record("not told")
            return
        }
        #expect(views.map(\.hosts) == [[], ["h1", "h2"]])
    }

    /// Defect: a client that never had to wait was never told.
    @Test func `a poll that is answered at once also says which lists are empty`() throws {
        let test = TestNode()
        test.wait(91 * TimeSpan.second)
        for app in ["gone", "idle", "busy"] { _ = test.register("h1", app: app) }
        let times = ["gone", "idle"].map { test.latest($0) }
        _ = test.cancel("h1", app: "gone")
        _ = test.register("h1", app: "idle", status: .waiting)
        let poll = test.poll([("gone", times[0]), ("idle", times[1]), ("busy", 0), ("new", 0)])
        guard case .apps(let views, let missing)? = test.take(poll) else {
            Issue.record("not told")
            return
        }
        #expect(views.map(\.hosts) == [[], [], ["h1"]] && missing.map(\.key) == [appKey("new")])
        #expect(views.allSatisfy { $0.latest > 0 })
    }

    /// Defect: beside an empty list it counted as one of several, and never came.
    @Test func `an application of any size is told beside an empty list`() {
        let test = TestNode { $0.answerInstancesMax = 2 }
        test.wait(91 * TimeSpan.second)
        for host in ["h1", "h2", "h3"] { _ = test.register(host, app: "large") }
        let poll = test.poll([("gone", 7), ("large", 0)])
        guard case .apps(let views, _)? = test.take(poll) else {
            Issue.record("not told")
            return
        }
        #expect(views.map(\.hosts.count) == [0, 3])
    }

    @Test func `a missing application is waited for and named; poll alone answers at once`() throws
    {
        let test = TestNode()
        _ = test.register("h1")
        let held = test.poll([("nope", 0), ("a.b", test.latest())])
        #expect(test.take(held) == nil)
        let single = test.poll([("nope", 0)], .needsInstance)
        guard case .apps(let none, let named)? = test.take(single) else {
            Issue.record("poll of a missing application was held")
            return
        }
        #expect(none.isEmpty && named == [MissingApp(appKey("nope"))])
        let partial = test.poll([("nope", 0), ("a.b", 0)])
        guard case .apps(let views, let missing)? = test.take(partial) else {
            Issue.record("a poll with news was held")
            return
        }
        #expect(views.count == 1 && missing.map(\.key) == [appKey("nope")])
        _ = test.register("h1", app: "nope")
        #expect(test.take(held)?.view?.hosts == ["h1"])
    }

    @Test func `a burst of changes is told in two answers, the first at once`() throws {
        let test = TestNode()
        _ = test.register("h0")
        test.wait(TimeSpan.second)
        let first = test.poll([("a.b", test.latest())])
        _ = test.register("h1")
        let told = try #require(test.take(first)?.view)
        let second = test.poll([("a.b", told.latest)])
        for host in 2..<20 {
            _ = test.register("h\(host)")
            #expect(test.take(second) == nil)
        }
        test.wait(10 * TimeSpan.millisecond)
        #expect(test.take(second)?.view?.hosts.count == 20)
    }

    @Test func `a client whose clock is ahead gets the content at its deadline`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let ahead = test.poll([("a.b", test.latest() + TimeSpan.hour.nanoseconds)])
        test.wait(29 * TimeSpan.second)
        #expect(test.take(ahead) == nil)
        test.wait(2 * TimeSpan.second)
        #expect(test.take(ahead)?.view?.hosts == ["h1"])
        let again = test.poll([("a.b", test.latest() + TimeSpan.hour.nanoseconds)])
        _ = test.register("h2")
        #expect(test.take(again)?.view?.hosts == ["h1", "h2"], "it missed a change")
    }

    @Test func `a client with the same list from another node is told nothing for a while`() {
        let test = TestNode()
        _ = test.register("h1")
        // Other nodes count their changes differently: only the lowest bits name the list.
        let elsewhere = [1, -1].map { test.latest() + $0 << 30 }
        let polls = elsewhere.map { test.poll([("a.b", $0)]) }
        let present = test.poll([("a.b", test.latest())])
        test.wait(29 * TimeSpan.second)
        for poll in polls + [present] { #expect(test.take(poll) == nil) }
        test.wait(2 * TimeSpan.second)
        #expect(test.take(present)?.code == -304)
        // Another list has the same bits once in a million times.
        for poll in polls { #expect(test.take(poll)?.view?.hosts == ["h1"]) }
    }

    /// Defect: a change that waited to be told went to polls that came after it too.
    @Test func `a client with a newer list from another node is not told of an older change`() {
        let test = TestNode()
        _ = test.register("h1")
        let first = test.poll([("a.b", test.latest())])
        _ = test.register("h2")
        #expect(test.take(first)?.view?.hosts == ["h1", "h2"])
        // The next change is told with others that may follow.
        let second = test.poll([("a.b", test.latest())])
        _ = test.register("h3")
        let newer = test.poll([("a.b", (test.latest() + 1 << 30) ^ 1)])
        test.wait(TimeSpan.second)
        #expect(test.take(second)?.view?.hosts == ["h1", "h2", "h3"])
        #expect(test.take(newer) == nil)
        _ = test.register("h4")
        #expect(test.take(newer)?.view?.hosts.count == 4)
    }

    @Test func `a client that replaces all it knows gets every application`() throws {
        let test = TestNode()
        _ = test.register("h1", app: "x")
        _ = test.register("h1", app: "y")
        let (x, y) = (test.latest("x"), test.latest("y"))
        let id = test.poll([("x", x), ("y", y), ("gone", 0)], .includesUnchanged)
        _ = test.register("h2", app: "y")
        guard case .apps(let views, let missing)? = test.take(id) else {
            Issue.record("not told")
            return
        }
        #expect(views.map(\.hosts) == [["h1"], ["h1", "h2"]])
        #expect(missing.map(\.key) == [appKey("gone")])
    }

    @Test func `a poll of infra.discovery from zero is never held, in any env and zone`() throws {
        let test = TestNode()
        test.announce("127.0.0.1:7171")
        for env in ["dev", "prod"] {
            let id = test.poll([("infra.discovery", 0), ("svc", 0)], env: env, zone: "sh777")
            guard case .apps(let views, let missing)? = test.take(id) else {
                Issue.record("held in \(env)")
                continue
            }
            #expect(
                views.map(\.hosts) == [["localhost"]]
                    && missing.map(\.key) == [appKey("svc", env: env)])
            let latest = views[0].latest
            let next = test.poll([("infra.discovery", latest)], env: env)
            #expect(test.take(next) == nil)
            _ = test.register("peer-\(env)", app: "infra.discovery")
            #expect(test.take(next)?.view?.hosts.contains("peer-\(env)") == true)
            test.wait(TimeSpan.second)
            _ = test.cancel("peer-\(env)", app: "infra.discovery")
        }
    }

    @Test func `protection at start refuses reads but not infra.discovery, writes or nodes`() {
        let test = TestNode { $0.startupProtection = TimeSpan.minute }
        test.announce("127.0.0.1:7171")
        #expect(test.register("h1")?.code == 0)
        #expect(test.fetch()?.code == -500)
        #expect(test.take(test.poll([("a.b", 0)]))?.code == -500)
        #expect(test.fetch(app: "infra.discovery")?.code == 0)
        #expect(test.take(test.poll([("infra.discovery", 0)]))?.code == 0)
        #expect(test.take(test.send { id, _ in .requested(id, .nodes()) })?.code == 0)
        test.wait(TimeSpan.minute)
        #expect(test.fetch()?.code == 0)
        let ended = test.notes.contains {
            if case .startupProtectionEnded = $0 { true } else { false }
        }
        #expect(ended)
    }

    @Test func `before it stops a node answers all polls, and holds none`() {
        let test = TestNode()
        _ = test.register("h1")
        let ids = (0..<10).map { _ in test.poll([("a.b", test.latest())]) }
        test.send { _, _ in .stopping }
        for id in ids { #expect(test.take(id)?.code == -503) }
        #expect(test.take(test.poll([("a.b", 0)]))?.code == -503)
        #expect(test.fetch()?.code == 0 && test.renew("h1")?.code == 0)
    }

    /// Defect: an answer in parts took applications away from a client that replaces all it knows.
    @Test
    func `a client that forgets what an answer leaves out is given all of it, or told why not`() {
        let test = TestNode { $0.answerInstancesMax = 31 }
        let apps = ["x", "y", "z"]
        for app in apps { for host in 0..<10 { _ = test.register("h\(host)", app: app) } }
        func poll(_ latest: (String) -> Int64) -> RequestID {
            test.poll(apps.map { ($0, latest($0)) }, .includesUnchanged)
        }
        func counts(_ poll: RequestID) -> [Int]? {
            guard case .apps(let views, _)? = test.take(poll) else { return nil }
            return views.map(\.hosts.count)
        }
        #expect(counts(poll { _ in 0 }) == [10, 10, 10])
        let waiting = poll { test.latest($0) }
        _ = test.register("h10", app: "x")
        #expect(counts(waiting) == [11, 10, 10])
        test.wait(TimeSpan.second)
        let last = poll { test.latest($0) }
        _ = test.register("h11", app: "x")
        for poll in [last, poll { _ in 0 }] { #expect(test.take(poll)?.code == -400) }
    }

    /// Defect: with nine kinds in turn, each of hundreds of questions copied all instances.
    @Test func `whoever asks for all zones and statuses in turn has the instances copied once`()
        throws
    {
        let test = TestNode()
        for zone in ["z1", "z2", "z3"] { _ = test.register("h", zone: zone) }
        func views() throws -> [AppView] {
            try ["", "z1", "z2", "z3"].flatMap { zone in
                try (UInt8(1)...3).map { statuses in
                    _ = test.fetch(zone: "none", statuses: statuses)
                    return try #require(test.fetch(zone: zone, statuses: statuses)?.view)
                }
            }
        }
        let first = try views()
        #expect(try zip(first, views()).allSatisfy { $0 === $1 })
    }

    @Test func `an application asked for twice in one poll is waited for once`() {
        let test = TestNode()
        let id = test.poll([("a.b", 0), ("a.b", 0)])
        _ = test.register("h1")
        guard case .apps(let views, _)? = test.take(id) else {
            Issue.record("not told")
            return
        }
        #expect(views.count == 1)
    }

    @Test func `a poll whose time ends with the last instance is told of the empty list`() {
        let test = TestNode()
        _ = test.register("h1")
        let id = test.poll([("a.b", test.latest())], hold: TimeSpan.second)
        test.now.monotonic += 2 * TimeSpan.second
        _ = test.cancel("h1")
        #expect(test.take(id)?.view?.hosts == [])
    }
}
