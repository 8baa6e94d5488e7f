import DiscoveryCore
import TestSupport
import Testing

@Suite struct WriteTests {
    @Test func `a registered instance is there, in the order of host names and zones`() throws {
        let test = TestNode()
        for (host, zone) in [("h3", "sh002"), ("h2", "sh001"), ("h10", "sh001"), ("h1", "sh001")] {
            #expect(test.register(host, zone: zone)?.code == 0)
        }
        let view = try #require(test.fetch()?.view)
        #expect(view.zoneNames == ["sh001", "sh002"])
        #expect(view.hosts == ["h1", "h10", "h2", "h3"])
        #expect(test.hosts(zone: "sh002") == ["h3"])
    }

    @Test func `keys are tuples: env a, appid b-c is not env a-b, appid c`() {
        let test = TestNode()
        _ = test.register("h1", app: "b-c", env: "a")
        #expect(test.fetch(app: "c", env: "a-b")?.code == -404)
        #expect(test.hosts(app: "b-c", env: "a") == ["h1"])
    }

    @Test func `registering again keeps up_timestamp and renews everything else`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let first = try #require(test.fetch()?.view?.instances.first)
        let latest = test.latest()
        test.wait(TimeSpan.second)
        _ = test.register("h1", addrs: ["http://2.2.2.2:80"])
        let second = try #require(test.fetch()?.view?.instances.first)
        #expect(second.upSince == first.upSince)
        #expect(second.registered == first.registered + TimeSpan.second)
        #expect(second.version > first.version && test.latest() > latest)
        #expect(second.content.unpacked.addrs == [Array("http://2.2.2.2:80".utf8)])
    }

    @Test func `a source write takes effect although the stored version is in the future`() throws {
        let test = TestNode()
        let future = test.now.version + TimeSpan.hour
        _ = test.register("h1", release: "old", sender: .ownZone, version: future)
        #expect(test.register("h1", release: "new")?.code == 0)
        let instance = try #require(test.fetch()?.view?.instances.first)
        #expect(instance.content.unpacked.version == Array("new".utf8))
        #expect(instance.version > future && instance.version < future + 2 * TimeSpan.second)
    }

    @Test func `a version more than a day ahead is refused: it would win for ever`() {
        let test = TestNode()
        for version in [RecordVersion(.max), test.now.version + 25 * TimeSpan.hour] {
            #expect(test.register("h1", sender: .ownZone, version: version)?.code == -400)
            #expect(test.cancel("h1", sender: .ownZone, version: version)?.code == -400)
            #expect(
                test.set([.init(key: key("h1"))], sender: .ownZone, version: version)?.code == -400)
        }
        #expect(test.hosts() == [])
    }

    @Test func `an identical register moves no timestamp of the application`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let before = try #require(test.fetch()?.view)
        test.wait(TimeSpan.second)
        _ = test.register("h1")
        let after = try #require(test.fetch()?.view)
        #expect(after.latest == before.latest)
        #expect(after.instances[0].version > before.instances[0].version)
    }

    @Test func `the view of a zone weighs only as much as that zone`() throws {
        let test = TestNode()
        _ = test.register("h1", zone: "small")
        _ = test.register("h2", metadata: [("a", String(repeating: "x", count: 50_000))])
        #expect(try #require(test.fetch(zone: "small")?.view).byteCount < 1_000)
        #expect(try #require(test.fetch()?.view).byteCount > 50_000)
    }

    static let visibleChanges: [(String, @Sendable (TestNode) -> Void)] = [
        ("addrs", { _ = $0.register("h1", addrs: ["grpc://2.2.2.2:1"]) }),
        ("version", { _ = $0.register("h1", release: "2") }),
        ("metadata", { _ = $0.register("h1", metadata: [("weight", "10")]) }),
        ("status", { _ = $0.register("h1", status: .waiting) }),
        ("another host", { _ = $0.register("h2") }),
        ("set", { _ = $0.set([.init(key: key("h1"), status: .waiting)]) }),
        ("cancel", { _ = $0.cancel("h1") }),
    ]

    @Test(arguments: visibleChanges)
    func `what consumers see moves the timestamp`(
        name: String, change: @Sendable (TestNode) -> Void
    ) throws {
        let test = TestNode()
        _ = test.register("h1")
        _ = test.register("other")
        let before = try #require(test.fetch(statuses: 3)?.view)
        change(test)
        let after = try #require(test.fetch(statuses: 3)?.view)
        #expect(after.latest > before.latest, "\(name)")
    }

    @Test func `latest_timestamp grows over deletion and re-creation, with the clock set back`()
        throws
    {
        let test = TestNode()
        var last: Int64 = 0
        for _ in 0..<5 {
            _ = test.register("h1")
            let latest = try #require(test.fetch()?.view?.latest)
            #expect(latest > last)
            last = latest
            _ = test.cancel("h1")
            #expect(test.fetch()?.code == -404)
            test.now.wall -= TimeSpan.hour
        }
    }

    @Test func `a cancelled instance stays gone for older writes and renewals`() throws {
        let test = TestNode()
        _ = test.register("h1", sender: .ownZone, version: test.now.version)
        let version = test.now.version
        #expect(test.cancel("h1")?.code == 0)
        #expect(test.cancel("h1")?.code == -404)
        #expect(test.register("h1", sender: .ownZone, version: version)?.code == 0)
        #expect(test.hosts() == [])
        #expect(test.renew("h1")?.code == -404)
        test.wait(TimeSpan.second)
        #expect(test.register("h1")?.code == 0)
        #expect(test.hosts() == ["h1"])
    }

    @Test func `a tombstone lasts two hours`() {
        let test = TestNode()
        _ = test.register("h1")
        let version = test.now.version
        _ = test.cancel("h1")
        test.wait(2 * TimeSpan.hour - TimeSpan.second)
        #expect(test.node.tombstoneCount == 1)
        _ = test.register("h1", sender: .ownZone, version: version)
        #expect(test.hosts() == [])
        test.wait(2 * TimeSpan.second)
        #expect(test.node.tombstoneCount == 0)
    }

    @Test func `tombstones are bounded, the oldest goes first`() {
        let test = TestNode { $0.tombstonesMax = 10 }
        for host in 0..<15 {
            _ = test.register("h\(host)")
            _ = test.cancel("h\(host)")
        }
        #expect(test.node.tombstoneCount == 10)
        #expect(test.node.tombstonesDropped == 5)
        _ = test.register("h4", sender: .ownZone, version: test.now.version - TimeSpan.second)
        _ = test.register("h5", sender: .ownZone, version: test.now.version - TimeSpan.second)
        #expect(test.hosts() == ["h4"])
    }

    /// Defect: a client that registered and deregistered without end made a node forget everybody's
    /// deregistrations.
    @Test func `an application that comes and goes displaces its own tombstones`() {
        let test = TestNode { $0.tombstonesMax = 100 }
        let version = test.now.version
        for app in 0..<20 {
            _ = test.register("gone", app: "app\(app)")
            _ = test.cancel("gone", app: "app\(app)")
        }
        for host in 0..<1_000 {
            _ = test.register("h\(host)", app: "flood")
            _ = test.cancel("h\(host)", app: "flood")
        }
        let lost = (0..<20).count { app in
            _ = test.register("gone", app: "app\(app)", sender: .ownZone, version: version)
            return test.hosts(app: "app\(app)") != []
        }
        #expect(lost == 0)
    }

    @Test func `what may have been cancelled comes back only if it has renewed since`() {
        let test = TestNode { $0.tombstonesMax = 10 }
        let version = test.now.version
        for app in 0..<20 {
            _ = test.register("gone", app: "app\(app)")
            _ = test.cancel("gone", app: "app\(app)")
            test.wait(TimeSpan.second)
        }
        test.hear([record("gone", app: "app0", version: version, age: TimeSpan.minute)])
        #expect(test.hosts(app: "app0") == [])
        test.hear([record("gone", app: "app0", version: version, age: TimeSpan.second)])
        #expect(test.hosts(app: "app0") == ["gone"])
    }

    /// Defect: instances were counted, but their metadata took a gigabyte in eight seconds.
    @Test func `instances take no more memory than they may`() {
        let test = TestNode { $0.instanceBytesMax = 1 << 20 }
        let value = String(repeating: "x", count: 50_000)
        var count = 0
        while test.register("h\(count)", metadata: [("a", value)])?.code == 0 { count += 1 }
        #expect((19...21).contains(count))
        #expect(test.register("small")?.code == -503)
        #expect(test.node.statistics.refusedForMemory == 2)
        #expect(test.renew("h0")?.code == 0)
        #expect(test.register("h0", metadata: [("a", value + "y")])?.code == -503)
        #expect(test.register("h0")?.code == 0, "it takes less than before")
        #expect(test.register("small")?.code == 0)
    }

    @Test func `a load test leaves a quarter of the memory to the other envs`() {
        let test = TestNode { $0.instanceBytesMax = 1 << 20 }
        let metadata = [("a", String(repeating: "x", count: 50_000))]
        func count(in env: String) -> Int {
            (0...).prefix { test.register("h\($0)", env: env, metadata: metadata)?.code == 0 }.count
        }
        #expect((14...16).contains(count(in: "bench-1")))
        #expect((4...6).contains(count(in: "dev")))
    }

    /// Defect: each deregistration counted, also of the same instance, and pushed out those of
    /// others.
    @Test func `an instance that comes and goes makes a node forget no other deregistration`() {
        let test = TestNode { $0.tombstonesMax = 10 }
        let version = test.now.version
        _ = test.register("gone")
        _ = test.cancel("gone")
        for _ in 0..<100 {
            test.wait(TimeSpan.second)
            _ = test.register("h1")
            _ = test.cancel("h1")
        }
        #expect(test.node.tombstonesDropped == 0)
        _ = test.register("gone", sender: .ownZone, version: version)
        #expect(test.hosts() == [])
    }

    /// Defect: only dropped deregistrations were thought of.
    @Test func `what may have been evicted comes back only if it has renewed since`() {
        let test = TestNode { $0.tombstonesMax = 10 }
        let version = test.now.version
        for app in 0..<20 {
            _ = test.register("dead", app: "app\(app)")
            test.wait(2 * TimeSpan.minute)
        }
        #expect(test.node.tombstonesDropped > 0)
        for app in 0..<10 {
            let age = TimeSpan.hour
            test.hear([record("dead", app: "app\(app)", version: version, age: age)])
            #expect(test.hosts(app: "app\(app)") == [])
        }
        test.hear([record("dead", app: "app0", version: version, age: TimeSpan.second)])
        #expect(test.hosts(app: "app0") == ["dead"])
    }

    /// Defect: it was the time of the last registration, if that came by a bilibili node.
    @Test func `a registration that another node passes on keeps up_timestamp`() {
        let test = TestNode()
        _ = test.register("h1", sender: .ownZone, version: test.now.version)
        let upSince = test.held("h1")?.upSince
        test.wait(TimeSpan.second)
        _ = test.register("h1", release: "2", sender: .ownZone, version: test.now.version)
        #expect(test.held("h1")?.registered == test.now.wall)
        #expect(test.held("h1")?.upSince == upSince)
    }

    @Test func `a deregistration older than the registration does not remove it`() {
        let test = TestNode()
        _ = test.register("h1")
        #expect(
            test.cancel("h1", sender: .ownZone, version: test.now.version - TimeSpan.second)?.code
                == 0
        )
        #expect(test.hosts() == ["h1"])
    }

    @Test func `a deregistration without a version, as bilibili nodes send it, applies at once`() {
        let test = TestNode()
        _ = test.register("h1")
        #expect(test.cancel("h1", sender: .ownZone)?.code == 0)
        #expect(test.hosts() == [])
    }

    @Test func `a deregistration that overtakes its registration wins`() {
        let test = TestNode()
        #expect(test.cancel("h1", sender: .ownZone, version: test.now.version)?.code == -404)
        _ = test.register("h1", sender: .ownZone, version: test.now.version - 1)
        #expect(test.hosts() == [])
    }

    @Test func `a node's renewal is compared before the lease is touched`() throws {
        let test = TestNode()
        _ = test.register("h1", sender: .ownZone, version: test.now.version)
        let version = test.now.version
        test.wait(TimeSpan.second)
        let older = try #require(test.renew("h1", sender: .ownZone, version: version - 1))
        #expect(older.code == -409 && older.instance?.version == version)
        let newer = try #require(test.renew("h1", sender: .ownZone, version: version + 1))
        #expect(newer.code == -404 && newer.instance?.version == version)
        guard case .senderIsNewer(_, let renewed) = newer else { return }
        #expect(renewed == version.time, "a stale renewal moved renew_timestamp")
        #expect(test.renew("h1", sender: .ownZone, version: version)?.code == 0)
        #expect(test.renew("h1", sender: .ownZone, version: 0)?.code == -409)
        #expect(test.renew("h1", sender: .otherZone, version: 0)?.code == 0)
        #expect(test.renew("h1", sender: .otherZone, version: version - 1)?.code == -409)
        #expect(test.renew("h1", version: 7)?.code == 0, "a client's version is not looked at")
    }

    @Test func `a renewal of an unknown host tells whether its zone is known`() {
        let test = TestNode()
        _ = test.register("h1")
        if case .notFound(true)? = test.renew("h2") {} else { Issue.record("known zone") }
        if case .notFound(false)? = test.renew("h1", zone: "x") {} else { Issue.record("zone") }
        if case .notFound(false)? = test.renew("h1", app: "x") {} else { Issue.record("app") }
        if case .notFound(false)? = test.renew("h1", env: "x") {} else { Issue.record("env") }
    }

    /// Defect: each write and read looked through all zones, of which clients may make up any.
    @Test func `an application has a bounded number of zones`() {
        let test = TestNode()
        for zone in 0..<100 { #expect(test.register("h1", zone: "z\(zone)")?.code == 0) }
        guard case .refused(.invalid, let sentence)? = test.register("h1", zone: "one more") else {
            Issue.record("not refused")
            return
        }
        #expect(sentence.contains("100 zones"))
        #expect(test.register("h2", zone: "z99")?.code == 0, "a zone that there is")
        #expect(test.register("h1", app: "c.d", zone: "one more")?.code == 0)
        _ = test.cancel("h1", zone: "z0")
        #expect(test.register("h1", zone: "one more")?.code == 0, "one has gone")
    }

    @Test func `infra.discovery is answered in every env, and nobody removes the node from it`()
        throws
    {
        let test = TestNode { $0.env = "prod" }
        test.announce("127.0.0.1:7171")
        for env in ["prod", "dev", "uat"] {
            let view = try #require(test.fetch(app: "infra.discovery", env: env, zone: "x")?.view)
            #expect(view.hosts == ["localhost"])
            #expect(
                view.env.map { String(decoding: $0, as: UTF8.self) } == (env == "prod" ? nil : env))
        }
        let app = "infra.discovery"
        #expect(test.cancel("localhost", app: app, env: "prod")?.code == -400)
        #expect(test.register("localhost", app: app, env: "prod")?.code == -400)
        let change = SetRequest.Change(
            key: key("localhost", app: app, env: "prod"), status: .waiting)
        #expect(test.set([change])?.code == -400)
        test.wait(2 * TimeSpan.hour)
        #expect(test.hosts(app: app) == ["localhost"], "its lease is the node's life")
    }

    @Test func `fetch of a zone the application is not in tells its timestamp`() {
        let test = TestNode()
        _ = test.register("h1")
        guard case .apps(let views, let missing)? = test.fetch(zone: "sh009") else {
            Issue.record("no list")
            return
        }
        #expect(views.isEmpty && missing.map(\.latestElsewhere) == [test.latest()])
    }

    @Test func `a fetch is fresh within a second and shared until then`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let first = try #require(test.fetch()?.view)
        test.wait(500 * TimeSpan.millisecond)
        _ = test.renew("h1")
        #expect(test.fetch()?.view === first)
        test.wait(600 * TimeSpan.millisecond)
        let second = try #require(test.fetch()?.view)
        #expect(second.zones[0].rows[0].renewed > first.zones[0].rows[0].renewed)
    }

    @Test func `a tombstone that was renewed counts once when it is dropped`() {
        let test = TestNode { $0.tombstonesMax = 10 }
        for _ in 0..<5 {
            _ = test.register("h0")
            _ = test.cancel("h0")
            test.wait(TimeSpan.second)
        }
        for host in 1...10 {
            _ = test.register("h\(host)")
            _ = test.cancel("h\(host)")
        }
        #expect(test.node.tombstoneCount == 10)
        #expect(test.node.tombstonesDropped == 1)
    }
}
