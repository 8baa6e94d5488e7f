import Testing

@testable import DiscoveryCore

/// Overdue instances that newer instances have replaced, and cases that only look alike.
@Suite struct SuccessorTests {
    /// A node whose clients renew every 30 s while they are in `alive`.
    private final class Fleet {
        let test: TestNode
        var alive: [(host: String, app: String, zone: String)] = []

        /// The instances have run for five minutes.
        init(_ hosts: [String], isolatesApps: Bool = false) {
            test = TestNode { $0.isolatesApps = isolatesApps }
            for host in hosts { start(host) }
            run(seconds: 300)
        }

        func start(
            _ host: String, app: String = "a.b", zone: String = "sh001", at address: String? = nil,
            status: InstanceStatus = .up, behind gateway: [String] = []
        ) {
            test.wait(TimeSpan.millisecond)
            let addrs = ["http://\(address ?? host):80"] + gateway
            #expect(
                test.register(host, app: app, zone: zone, status: status, addrs: addrs)?.code == 0)
            alive.append((host, app, zone))
        }

        func age(_ hosts: String...) { alive.removeAll { hosts.contains($0.host) } }

        func run(seconds: Int) {
            for _ in 0..<seconds / 30 {
                test.wait(30 * TimeSpan.second)
                for one in alive { _ = test.renew(one.host, app: one.app, zone: one.zone) }
            }
        }

        /// The hosts of the app a moment after the leases of the stopped instances have ended.
        func hostsAfterLease() -> [String] {
            run(seconds: 90)
            test.wait(2 * TimeSpan.second)
            return test.hosts()
        }
    }

    @Test func `two instances that two others replace go when their leases end`() {
        let fleet = Fleet(["old1", "old2"])
        fleet.age("old1", "old2")
        for host in ["new1", "new2"] { fleet.start(host) }
        #expect(fleet.hostsAfterLease() == ["new1", "new2"])
        #expect(!fleet.test.isSelfPreserving)
    }

    @Test func `an update to status 1 makes no instance a successor`() {
        let fleet = Fleet(["old1", "old2", "other1", "other2"])
        fleet.age("old1", "old2")
        _ = fleet.test.set(["other1", "other2"].map { .init(key: key($0), status: .up) })
        #expect(fleet.hostsAfterLease().count == 4 && fleet.test.isSelfPreserving)
    }

    @Test func `three replaced of twelve need no budget`() {
        let fleet = Fleet((10..<22).map { "h\($0)" })
        fleet.age("h10", "h11", "h12")
        for host in ["h22", "h23", "h24"] { fleet.start(host) }
        #expect(fleet.hostsAfterLease() == (13..<25).map { "h\($0)" })
    }

    @Test func `a successor may start shortly before the last renewal`() {
        let fleet = Fleet(["old1", "old2"])
        fleet.test.wait(20 * TimeSpan.second)
        for host in ["new1", "new2"] { fleet.start(host) }
        fleet.test.wait(10 * TimeSpan.second)
        for host in ["old1", "old2"] { _ = fleet.test.renew(host) }
        fleet.age("old1", "old2")
        #expect(fleet.hostsAfterLease() == ["new1", "new2"])
    }

    @Test func `a successor that comes much later still counts`() {
        let fleet = Fleet(["old1", "old2"])
        fleet.age("old1", "old2")
        fleet.run(seconds: 600)
        #expect(fleet.test.hosts() == ["old1", "old2"])
        for host in ["new1", "new2"] { fleet.start(host) }
        fleet.run(seconds: 210)
        #expect(fleet.test.hosts() == ["new1", "new2"])
    }

    @Test func `one new instance replaces one`() {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.age("old1", "old2", "old3")
        fleet.start("new")
        fleet.run(seconds: 600)
        #expect(fleet.test.hosts().count == 3)
        #expect(fleet.test.isSelfPreserving)
    }

    @Test func `an instance of another app replaces those whose address it has`() {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.age("old1", "old2", "old3")
        fleet.start("new", app: "c.d", at: "old2")
        #expect(fleet.hostsAfterLease() == ["old1", "old3"])
    }

    @Test(arguments: ["another zone", "another app", "waiting", "never renews"])
    func `these new instances replace nothing`(kind: String) {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.age("old1", "old2", "old3")
        switch kind {
        case "another zone": fleet.start("new", zone: "sh002", at: "old1")
        case "another app": fleet.start("new", app: "c.d")
        case "waiting": fleet.start("new", status: .waiting)
        default:
            fleet.start("new")
            fleet.age("new")
        }
        fleet.run(seconds: 300)
        #expect(fleet.test.hosts().filter { $0 != "new" } == ["old1", "old2", "old3"])
    }

    @Test(arguments: [false, true])
    func `a renewal at another node replaces an instance unless it is reported late`(
        isLate: Bool
    ) throws {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.start("new")
        fleet.test.wait(61 * TimeSpan.second)
        var changes = Changes(isSameZone: true)
        let version = try #require(fleet.test.held("new")?.version)
        let age = isLate ? 50 * TimeSpan.second : TimeSpan.zero
        changes.renew(key("new"), version: version, age: age)
        fleet.test.hear(changes)
        let isNoted = fleet.test.notes.contains { if case .takenOver = $0 { true } else { false } }
        #expect(isNoted != isLate)
    }

    @Test func `a partition right after a common start is protected`() {
        let fleet = Fleet([])
        for host in ["a", "b", "c", "d", "e", "f"] { fleet.start(host) }
        fleet.run(seconds: 30)
        fleet.age("a", "b", "c")
        fleet.run(seconds: 600)
        #expect(fleet.test.hosts().count == 6)
    }

    /// far1 to far3 have been cut off for five minutes.
    private func partitioned() -> Fleet {
        let fleet = Fleet(["far1", "far2", "far3", "near1", "near2"])
        fleet.age("far1", "far2", "far3")
        fleet.run(seconds: 300)
        return fleet
    }

    @Test(arguments: [0, 30, 150])
    func `a deploy on this side of a partition replaces nobody on the other`(overlap: Int) {
        let fleet = partitioned()
        for (old, new) in [("near1", "new1"), ("near2", "new2")] {
            fleet.start(new)
            fleet.run(seconds: overlap)
            fleet.age(old)
            #expect(fleet.test.cancel(old)?.code == 0)
            fleet.run(seconds: 300)
        }
        #expect(fleet.test.hosts() == ["far1", "far2", "far3", "new1", "new2"])
    }

    @Test(arguments: [nil, "near1"])
    func `during a partition, successors replace those that have just died`(address: String?) {
        let fleet = partitioned()
        fleet.age("near1", "near2")
        fleet.start("new1", at: address)
        fleet.start("new2")
        #expect(fleet.hostsAfterLease() == ["far1", "far2", "far3", "new1", "new2"])
        fleet.run(seconds: 300)
        #expect(fleet.test.hosts().count == 5)
    }

    @Test(arguments: [false, true])
    func `under ACLs another app's address replaces nobody`(isolatesApps: Bool) {
        let fleet = Fleet(["a", "b", "c"], isolatesApps: isolatesApps)
        fleet.age("a", "b", "c")
        fleet.run(seconds: 120)
        fleet.start("new", app: "c.d", at: "a")
        #expect(fleet.hostsAfterLease().contains("a") == isolatesApps)
    }

    @Test func `the address of a gateway replaces nobody`() {
        let fleet = Fleet([])
        for host in ["a", "b", "c"] { fleet.start(host, behind: ["http://gateway"]) }
        fleet.run(seconds: 300)
        fleet.age("a", "b", "c")
        fleet.run(seconds: 120)
        fleet.start("new", app: "c.d", behind: ["http://gateway"])
        #expect(fleet.hostsAfterLease() == ["a", "b", "c"])
    }

    @Test func `a crash loop with new names on one address leaves the last`() {
        let fleet = Fleet(["other"])
        for host in ["a", "b", "c"] {
            fleet.start(host, at: "same")
            fleet.run(seconds: 30)
            fleet.age(host)
        }
        fleet.start("d", at: "same")
        #expect(fleet.hostsAfterLease() == ["d", "other"])
    }

    @Test func `a replaced instance that renews again is protected again`() {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.age("old1")
        fleet.start("new")
        fleet.run(seconds: 60)
        fleet.test.wait(TimeSpan.second)
        _ = fleet.test.renew("new")
        #expect(fleet.test.node.expectedCount == 3)
        _ = fleet.test.renew("old1")
        #expect(fleet.test.node.expectedCount == 4)
    }

    @Test func `instances added during a partition replace none that renews on the other side`() {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        var alive = ["far1": 1, "far2": 1, "far3": 1, "near": 0]
        func start(_ host: String, at node: Int) {
            alive[host] = node
            _ = nodes[node].register(host, addrs: ["http://\(host):80"])
        }
        func run(seconds: Int) {
            for _ in 0..<seconds / 30 {
                cluster.wait(30 * TimeSpan.second)
                for host in alive.keys.sorted() { _ = nodes[alive[host] ?? 0].renew(host) }
            }
        }
        cluster.wait(TimeSpan.second)
        for host in alive.keys.sorted() { start(host, at: alive[host] ?? 0) }
        run(seconds: 300)
        cluster.cut("d1", "d2")
        cluster.wait(TimeSpan.second)
        for host in ["new1", "new2"] { start(host, at: 0) }
        run(seconds: 300)
        #expect(nodes[0].hosts() == ["far1", "far2", "far3", "near", "new1", "new2"])
    }

    @Test func `nothing is kept of vacancies and departures that are over`() {
        let fleet = Fleet(["old1", "old2", "old3"])
        fleet.age("old1", "old2")
        _ = fleet.test.cancel("old2")
        fleet.run(seconds: 300)
        #expect(fleet.test.hosts() == ["old3"])
        #expect(fleet.test.node.successors.byteCount == 0)
    }
}
