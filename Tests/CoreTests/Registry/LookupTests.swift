import Testing

@testable import DiscoveryCore

@Suite struct LookupTests {
    private let node = TestNode()

    private func register(
        _ host: String, app: String = "a.b", zone: String = "sh001", hosts: String
    ) {
        node.wait(TimeSpan.millisecond)
        let metadata = [(ExternalIDs.idsKey, "web\nttl"), (ExternalIDs.hostsKey, hosts)]
        #expect(node.register(host, app: app, zone: zone, metadata: metadata)?.code == 0)
    }

    private func lookUp(
        _ id: String = "web", from host: String, _ purpose: IDQuery.Purpose = .other,
        reach: IDQuery.Reach = .guarded, addresses: IDQuery.Addresses = .unknown,
        denied: String = ""
    ) -> LookupResult {
        var query = IDQuery(
            env: Array("dev".utf8), id: Array(id.utf8), machine: Array(host.utf8), purpose: purpose)
        (query.reach, query.addresses) = (reach, addresses)
        return node.node.lookUp(.id(query)) { $0 != appKey(denied) }
    }

    @Test func `a name is a suffix while a readable app ends with it`() {
        func isSuffix(_ name: String, denied: String = "none") -> Bool {
            node.node.lookUp(.app([appKey(name)])) { $0 != appKey(denied) }.isSuffix
        }
        _ = node.register("h", app: "x.Y.z")
        _ = node.register("h", app: "far.w", env: "uat")
        #expect(
            ["z", "y.z", "y", ".z", "w"].map { isSuffix($0) } == [true, true, false, false, false])
        #expect(!isSuffix("z", denied: "x.Y.z"))
        _ = node.cancel("h", app: "x.Y.z")
        #expect(!isSuffix("z"))
    }

    /// `ZONE/HOST`, "several" or "none".
    private func find(
        _ id: String = "web", from host: String, _ purpose: IDQuery.Purpose = .other,
        reach: IDQuery.Reach = .guarded, addresses: IDQuery.Addresses = .unknown,
        denied: String = ""
    ) -> String {
        let found = lookUp(
            id, from: host, purpose, reach: reach, addresses: addresses, denied: denied)
        guard let key = found.instance?.key else { return found.isAmbiguous ? "several" : "none" }
        return String(decoding: key.packed[key.zone.range], as: UTF8.self) + "/" + key.host
    }

    @Test func `an ID means the instance for the caller, then from it, then the only one`() {
        register("a", hosts: "10.0.0.1\n10.0.0.9")
        #expect(find(from: "10.0.0.7") == "sh001/a" && find("other", from: "10.0.0.1") == "none")
        #expect(find(from: "10.0.0.7", reach: .machine) == "none")
        register("b", hosts: "10.0.0.2")
        #expect(find("ttl", from: "10.0.0.2") == "sh001/b" && find(from: "10.0.0.9") == "sh001/a")
        #expect(
            find(from: "10.0.0.7") == "none" && find(from: "10.0.0.7", reach: .any) == "several")
        register("c", hosts: "10.0.0.9")
        register("d", hosts: "10.0.0.4\n10.0.0.2")
        #expect(find(from: "10.0.0.9") == "sh001/c" && find(from: "10.0.0.2") == "sh001/b")
    }

    @Test func `another machine reaches a direct service only when that is dead`() {
        node.announce("d1")
        let metadata = [
            (ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "10.0.0.1"),
            (Declarations.checkKey, "ttl=5s"),
        ]
        _ = node.register("a", metadata: metadata)
        #expect(
            find(from: "10.0.0.7") == "none" && find(from: "10.0.0.7", reach: .any) == "sh001/a")
        node.wait(10 * TimeSpan.second)
        #expect(find(from: "10.0.0.7") == "sh001/a" && find(from: "10.0.0.7", .heartbeat) == "none")
        // The service waits for its first heartbeat.
        _ = node.register("a", status: .waiting, metadata: metadata)
        #expect(find(from: "10.0.0.7") == "none")
    }

    @Test(arguments: [IDQuery.Purpose.update, .removeCheck], ["name\n10.0.0.1", "10.0.0.1"])
    func `an update reaches another machine's service only if any machine may`(
        purpose: IDQuery.Purpose, hosts: String
    ) {
        let metadata = [(ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, hosts)]
        _ = node.register("a", status: .waiting, metadata: metadata)
        node.wait(TimeSpan.minute)
        #expect(find(from: "10.0.0.1", purpose) == "sh001/a")
        #expect(find(from: "10.0.0.7", purpose) == "none")
        #expect(find(from: "10.0.0.7", purpose, reach: .any) == "sh001/a")
    }

    @Test func `an update names the same service in another zone, unless addresses are known`() {
        register("a", hosts: "10.0.0.1")
        register("b", zone: "sh002", hosts: "10.0.0.2\n10.0.0.1")
        #expect(lookUp(from: "10.0.0.1", .update).elsewhere.isEmpty)
        register("a", zone: "sh002", hosts: "10.0.0.1")
        let found = lookUp(from: "10.0.0.1", .update)
        #expect(
            found.instance?.key == key("a")
                && found.elsewhere.map(\.key) == [key("a", zone: "sh002")])
        for addresses in [IDQuery.Addresses.unique, .overlapping] {
            #expect(lookUp(from: "10.0.0.1", .update, addresses: addresses).elsewhere.isEmpty)
        }
    }

    @Test func `the case of an env counts, unless the lookup folds it`() {
        func find(_ app: String, foldsEnv: Bool) -> LookupResult {
            node.node.lookUp(.app([appKey(app, env: "uat")], foldsEnv: foldsEnv)) { _ in true }
        }
        _ = node.register("h", app: "x.Shop", env: "UAT")
        #expect(find("x.shop", foldsEnv: true).app == appKey("x.Shop", env: "UAT"))
        #expect(find("shop", foldsEnv: true).isSuffix)
        #expect(
            find("x.shop", foldsEnv: false).app == nil && !find("shop", foldsEnv: false).isSuffix)
        _ = node.register("h", app: "x.SHOP", env: "uat")
        let found = find("x.shop", foldsEnv: true)
        #expect(found.app == appKey("x.SHOP", env: "uat") && found.spellings.isEmpty)
    }

    @Test func `each zone has its own service, and a machine that has moved finds its old one`() {
        let registering = IDQuery.Purpose.register(address: Array("10.0.0.1".utf8))
        register("a", zone: "sh002", hosts: "10.0.0.1")
        #expect(
            find(from: "10.0.0.1") == "sh002/a" && find(from: "10.0.0.1", registering) == "none")
        #expect(find(from: "10.0.0.1", registering, addresses: .unique) == "sh002/a")
        #expect(find(from: "10.0.0.1", reach: .any, addresses: .overlapping) == "none")
        register("a", hosts: "10.0.0.1")
        register("a", zone: "sh002", hosts: "10.0.0.1")
        #expect(find(from: "10.0.0.1") == "sh001/a")
    }

    @Test func `a registration replaces what its machine has at other addresses, unless probed`() {
        register("own", hosts: "10.0.0.1")
        register("moved", hosts: "10.0.0.2\n10.0.0.1")
        register("foreign", hosts: "10.0.0.1\n10.0.0.9")
        let probed = [
            (ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "10.0.0.3\n10.0.0.1"),
            (Declarations.checkKey, "tcp initial=critical"),
        ]
        _ = node.register("replica", metadata: probed)
        let found = lookUp(from: "10.0.0.1", .register(address: Array("10.0.0.4".utf8)))
        #expect(found.instance == nil && found.replaced.map(\.host).sorted() == ["moved", "own"])
        #expect(lookUp(from: "10.0.0.1", .deregister).hasSiblings)
        #expect(!lookUp(from: "10.0.0.2", .deregister).hasSiblings)
    }

    @Test(arguments: [("sh001", "10.0.0.7"), ("sh002", "10.0.0.1")])
    func `a deregistration reaches another machine or zone only for a dead service`(
        zone: String, caller: String
    ) {
        node.announce("d1")
        let metadata = [
            (ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "web.internal\n10.0.0.1"),
            (Declarations.checkKey, "ttl=5s"),
        ]
        _ = node.register("a", zone: zone, metadata: metadata)
        #expect(find(from: caller, .deregister) == "none")
        #expect(find(from: caller, .heartbeat) == "\(zone)/a")
        #expect(find(from: caller, .deregister, reach: .any) == "\(zone)/a")
        #expect(find(from: "10.0.0.1", .deregister, addresses: .unique) == "\(zone)/a")
        node.wait(10 * TimeSpan.second)
        #expect(find(from: caller, .deregister) == "\(zone)/a")
    }

    @Test func `a caller that states its zone has its services there`() {
        for zone in ["sh002", "sh001"] { register("a", zone: zone, hosts: "10.0.0.1") }
        var query = IDQuery(
            env: Array("dev".utf8), id: Array("web".utf8), machine: Array("10.0.0.1".utf8),
            purpose: .deregister)
        query.zone = Array("sh002".utf8)
        let found = node.node.lookUp(.id(query)) { _ in true }
        #expect(found.instance?.key == key("a", zone: "sh002"))
    }

    @Test func `a dead predecessor at the caller's address does not mask its successor`() {
        for host in ["old", "new"] {
            let metadata = [
                (ExternalIDs.idsKey, "web"), (ExternalIDs.hostsKey, "\(host)\n10.0.0.1"),
                (Declarations.checkKey, "ttl=5s"),
            ]
            node.announce("d1")
            node.wait(10 * TimeSpan.second)
            _ = node.register(host, metadata: metadata)
        }
        #expect(find(from: "10.0.0.1", .heartbeat) == "sh001/new")
        #expect(find(from: "10.0.0.1") == "several")
    }

    @Test func `a write that rests on an older version is refused`() throws {
        _ = node.register("a")
        let basis = try #require(node.held("a")).version
        var change = SetRequest.Change(key: key("a"), status: .waiting)
        change.basis = basis
        #expect(node.set([change])?.code == 0 && node.set([change])?.code == -503)
        var registration = Registration(key: key("a"), content: content(), status: .up)
        registration.basis = basis
        _ = node.cancel("a")
        #expect(
            node.take(node.send { id, _ in .requested(id, .register(registration)) })?.code == -503)
    }

    @Test func `a caller whose instance has gone does not get another replica`() {
        register("a", hosts: "10.0.0.1")
        register("b", hosts: "10.0.0.2")
        node.wait(TimeSpan.millisecond)
        #expect(node.cancel("a")?.code == 0)
        #expect(
            find(from: "10.0.0.1", reach: .any) == "none"
                && find(from: "10.0.0.7", reach: .any) == "sh001/b")
    }

    @Test func `what another app has had with the ID blocks no request`() {
        register("a", hosts: "10.0.0.1\n10.0.0.8")
        register("thief", app: "c.d", hosts: "10.0.0.9")
        #expect(node.cancel("thief", app: "c.d")?.code == 0)
        #expect(find(from: "10.0.0.9", .heartbeat) == "sh001/a")
    }

    @Test func `of two registrations for one host the later counts, among the apps admitted`() {
        register("a", hosts: "10.0.0.1")
        register("a", zone: "sh002", hosts: "10.0.0.1")
        register("thief", app: "c.d", hosts: "10.0.0.1")
        #expect(find(from: "10.0.0.1", addresses: .unique, denied: "c.d") == "sh002/a")
        let byHost = node.node.lookUp(.host(appKey("a.b"), hostname: Array("a".utf8))) { _ in true }
        #expect(byHost.instance?.key == key("a", zone: "sh002"))
    }

    @Test func `the index follows the metadata, and is empty at the end`() {
        register("a", hosts: "10.0.0.1")
        register("a", hosts: "10.0.0.2")
        #expect(find(from: "10.0.0.1") == "none")
        #expect(find(from: "10.0.0.2") == "sh001/a")
        _ = node.register("a")
        #expect(find(from: "10.0.0.2") == "none" && node.node.protocolRules.byteCount == 0)
    }

    @Test func `an app is found in its own spelling first, and then in any case`() {
        func spelling(_ names: String..., denied: String = "") -> AppKey? {
            node.node.lookUp(.app(names.map { appKey($0) })) { $0 != appKey(denied) }.app
        }
        _ = node.register("h", app: "none", env: "DEV")
        _ = node.register("h", app: "Shop")
        #expect(
            spelling("none", "sHOP") == appKey("Shop") && spelling("shop", denied: "Shop") == nil)
        _ = node.register("h", app: "shop")
        #expect(spelling("Shop") == appKey("Shop") && spelling("SHOP") == appKey("shop"))
        for app in ["Shop", "shop"] { _ = node.cancel("h", app: app) }
        #expect(spelling("shop") == nil)
    }

    @Test func `a registration removes the instance that it replaces, unless it is refused`() {
        func register(_ metadata: [(String, String)]) -> Int? {
            var registration = Registration(
                key: key("a", app: "c.d"), content: content(metadata: metadata), status: .up)
            registration.replaces = [key("a")]
            return node.take(node.send { id, _ in .requested(id, .register(registration)) })?.code
        }
        _ = node.register("a")
        #expect(register([(Declarations.leaseKey, "soon")]) == -400 && node.hosts() == ["a"])
        #expect(register([]) == 0 && node.hosts() == [] && node.hosts(app: "c.d") == ["a"])
    }
}
