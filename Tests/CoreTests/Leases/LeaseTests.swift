import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct LeaseTests {
    private func evicted(_ test: TestNode) -> [(host: String, age: TimeSpan)] {
        test.notes.compactMap {
            guard case .evicted(let key, let age, _) = $0 else { return nil }
            return (String(decoding: key.packed[key.hostname.range], as: UTF8.self), age)
        }
    }

    /// Lets time pass while these hosts go on renewing every 30 s.
    private func live(_ test: TestNode, _ hosts: [String], for duration: TimeSpan) {
        var left = duration
        while left > 0 {
            let step = min(left, 30 * TimeSpan.second)
            test.wait(step)
            for host in hosts { _ = test.renew(host) }
            left -= step
        }
    }

    @Test func `self-preservation begins as soon as a new node may evict`() {
        let node = TestNode()
        let hosts = (1...10).map { "h\($0)" }
        for host in hosts { _ = node.register(host, addrs: ["http://\(host):80"]) }
        for turn in 1...3 {
            node.wait(25 * TimeSpan.second)
            for host in turn == 1 ? hosts : Array(hosts.dropFirst(3)) { _ = node.renew(host) }
        }
        node.wait(14 * TimeSpan.second)
        #expect(!node.isSelfPreserving, "this node evicts nothing yet")
        node.wait(2 * TimeSpan.second)
        #expect(node.isSelfPreserving)
    }

    @Test func `an instance that stops renewing is gone within a second of its 90 s`() throws {
        let test = TestNode()
        let living = (0..<20).map { "live\($0)" }
        for host in living + ["dead"] { _ = test.register(host) }
        let id = test.poll([("a.b", test.fetch()?.view?.latest ?? 0)], hold: 30 * TimeSpan.second)
        live(test, living, for: 120 * TimeSpan.second)
        #expect(test.take(id)?.code == -304)
        let gone = evicted(test)
        #expect(gone.map(\.host) == ["dead"])
        let age = try #require(gone.first?.age)
        #expect(age >= 90 * TimeSpan.second && age < 91 * TimeSpan.second)
        #expect(test.hosts().count == 20)
    }

    /// Defect: while a zone was protected, every lease that ran out left an entry for ever.
    @Test func `instances that always renew too late do not fill the memory`() {
        let test = TestNode()
        for host in 0..<10 { _ = test.register("h\(host)") }
        for _ in 0..<50 {
            test.wait(100 * TimeSpan.second)
            #expect(test.isSelfPreserving)
            for host in 0..<10 { #expect(test.renew("h\(host)")?.code == 0) }
        }
        #expect((1...21).contains(test.node.leases.lapseCount))
    }

    @Test func `an eviction wakes who waits`() {
        let test = TestNode()
        let living = (0..<20).map { "live\($0)" }
        for host in living + ["dead"] { _ = test.register(host) }
        live(test, living, for: 75 * TimeSpan.second)
        let id = test.poll([("a.b", test.fetch()?.view?.latest ?? 0)])
        live(test, living, for: 20 * TimeSpan.second)
        #expect(test.take(id)?.view?.hosts.contains("dead") == false)
    }

    @Test func `an instance with an old heartbeat at another node is overdue again in time`() {
        let test = TestNode()
        _ = test.register("h1")
        test.wait(61 * TimeSpan.second)
        #expect(test.node.overdueCount == 1)
        var changes = Changes(isSameZone: true)
        changes.renew(
            key("h1"), version: test.held("h1")?.version ?? 0,
            age: 50 * TimeSpan.second)
        test.hear(changes)
        #expect(test.node.overdueCount == 0)
        test.wait(11 * TimeSpan.second)
        #expect(test.node.overdueCount == 1)
    }

    @Test func `a renewal at the last moment saves the instance`() {
        let test = TestNode()
        _ = test.register("h1")
        for _ in 0..<10 {
            test.wait(89 * TimeSpan.second + 900 * TimeSpan.millisecond)
            #expect(test.renew("h1")?.code == 0)
        }
        #expect(evicted(test).isEmpty)
    }

    @Test func `wall clock jumps neither shorten nor prolong a lease`() {
        let test = TestNode()
        let living = (0..<20).map { "live\($0)" }
        for host in living + ["dead"] { _ = test.register(host) }
        test.now.wall += 3 * TimeSpan.hour
        live(test, living, for: 60 * TimeSpan.second)
        #expect(evicted(test).isEmpty)
        test.now.wall -= 6 * TimeSpan.hour
        live(test, living, for: 60 * TimeSpan.second)
        #expect(evicted(test).map(\.host) == ["dead"])
    }

    /// Defect: a load test's abandoned instances kept a dead instance of production for an hour.
    @Test(arguments: [2, 59])
    func `another env's self-preservation and evictions delay no eviction`(minutes: Int) {
        let test = TestNode()
        for host in 0..<100 { _ = test.register("h\(host)", env: "load") }
        test.wait(minutes * TimeSpan.minute)
        for host in 0..<10 { _ = test.register("h\(host)") }
        for _ in 0..<3 {
            test.wait(30 * TimeSpan.second)
            for host in 1..<10 { _ = test.renew("h\(host)") }
        }
        test.wait(TimeSpan.second)
        #expect(test.hosts().count == 9 && test.hosts(env: "load").count > 50)
    }

    @Test func `when all heartbeats stop, evictions wait an hour, then run at 15 % a minute`() {
        let test = TestNode()
        for host in 0..<100 { _ = test.register("h\(host)") }
        test.wait(59 * TimeSpan.minute)
        #expect(evicted(test).isEmpty && test.isSelfPreserving)
        let entered = test.notes.filter { if case .protectionEntered = $0 { true } else { false } }
        #expect(entered.count == 2, "overall and sh001, once each")
        test.wait(62 * TimeSpan.second)
        #expect(evicted(test).count == 15)
        test.wait(30 * TimeSpan.minute)
        #expect(test.node.instanceCount == 0)
    }

    @Test func `at most 15 % go within any minute, but never none`() {
        let test = TestNode {
            $0.overduePercentMax = 100
        }
        for host in 0..<40 { _ = test.register("h\(host)") }
        test.wait(60 * TimeSpan.second)
        var times: [Instant] = []
        while test.node.instanceCount > 0 {
            let before = test.node.instanceCount
            test.wait(TimeSpan.second)
            for _ in 0..<before - test.node.instanceCount { times.append(test.now.monotonic) }
            if times.count > 40 { break }
        }
        for (index, time) in times.enumerated() {
            let within = times[index...].filter { $0 - time < 59 * TimeSpan.second }.count
            // The share is one of the instances that were there when that minute began.
            #expect(within <= max(1, (40 - index) * 15 / 100))
        }
        #expect(times.count == 40)
    }

    @Test func `a small registry is not locked by one death`() {
        let test = TestNode()
        for host in ["h1", "h2"] { _ = test.register(host) }
        live(test, ["h1"], for: 120 * TimeSpan.second)
        #expect(evicted(test).map(\.host) == ["h2"])
        #expect(!test.isSelfPreserving)
    }

    @Test func `a zone that is cut off is kept while another loses a dead instance`() {
        let test = TestNode()
        for host in 0..<50 { _ = test.register("a\(host)", zone: "sh001") }
        for host in 0..<5 { _ = test.register("b\(host)", zone: "sh002") }
        for _ in 0..<10 {
            test.wait(30 * TimeSpan.second)
            for host in 1..<50 { _ = test.renew("a\(host)", zone: "sh001") }
        }
        #expect(evicted(test).map(\.host) == ["a0"])
        #expect(test.hosts(zone: "sh002").count == 5 && test.isSelfPreserving)
        for host in 0..<5 { _ = test.renew("b\(host)", zone: "sh002") }
        for host in 1..<50 { _ = test.renew("a\(host)", zone: "sh001") }
        test.wait(2 * TimeSpan.second)
        #expect(!test.isSelfPreserving)
        let left = test.notes.filter { if case .protectionLeft = $0 { true } else { false } }
        #expect(!left.isEmpty)
    }

    @Test func `self-preservation ends when the overdue instances renew again`() {
        let test = TestNode()
        let hosts = (0..<20).map { "h\($0)" }
        for host in hosts { _ = test.register(host) }
        test.wait(10 * TimeSpan.minute)
        #expect(test.isSelfPreserving && test.node.overdueCount == 20)
        live(test, hosts, for: 90 * TimeSpan.second)
        #expect(!test.isSelfPreserving && test.node.overdueCount == 0)
        #expect(evicted(test).isEmpty)
    }

    @Test func `an evicted instance may come back by a peer that still gets its heartbeats`() {
        let test = TestNode()
        let hosts = (0..<20).map { "h\($0)" }
        let version = test.now.version
        for host in hosts + ["dead"] { _ = test.register(host, sender: .ownZone, version: version) }
        live(test, hosts, for: 120 * TimeSpan.second)
        #expect(!test.hosts().contains("dead"))
        #expect(test.register("dead", sender: .ownZone, version: version)?.code == 0)
        #expect(test.hosts().contains("dead"))
    }

    @Test func `a node's renewal of an old version does not keep the lease`() {
        let test = TestNode()
        let living = (0..<20).map { "live\($0)" }
        for host in living + ["h1"] { _ = test.register(host) }
        for _ in 0..<4 {
            test.wait(30 * TimeSpan.second)
            for host in living { _ = test.renew(host) }
            _ = test.renew("h1", sender: .ownZone, version: 1)
        }
        #expect(!test.hosts().contains("h1"))
    }

    @Test func `many evictions are spread over steps and zones, none is late`() {
        let test = TestNode {
            $0.evictionPercentMax = 100
            $0.overduePercentMax = 100
            $0.evictionsPerStepMax = 7
        }
        for host in 0..<300 { _ = test.register("h\(host)", zone: "z\(host % 40)") }
        test.wait(89 * TimeSpan.second)
        #expect(evicted(test).isEmpty)
        test.now.monotonic += 2 * TimeSpan.second
        test.now.wall += 2 * TimeSpan.second
        test.tick()
        #expect(evicted(test).count == 7)
        test.tick()
        #expect(evicted(test).count == 14)
        test.wait(0)
        #expect(evicted(test).count == 300)
        #expect(Set(evicted(test).map(\.host)).count == 300)
    }

    /// Defect: five instances that had never renewed kept a dead one in the lists.
    @Test func `a deployment that crashes in a loop protects no dead instance`() {
        let test = TestNode()
        let living = (0..<19).map { "live\($0)" }
        for host in living + ["dead"] { _ = test.register(host) }
        live(test, living + ["dead"], for: 30 * TimeSpan.second)
        for host in 0..<5 { _ = test.register("crashed\(host)") }
        live(test, living, for: 240 * TimeSpan.second)
        #expect(!test.hosts().contains("dead"))
        #expect(test.hosts().count == 19)
    }

    /// Defect: the first instance in the queue held up those behind it whose time had come.
    @Test func `the ceiling of self-preservation holds for every instance after a restart`() {
        let test = TestNode()
        for host in 0..<10 { _ = test.register("young\(host)") }
        // Another node tells what it holds, in the order of its parts.
        let minutes: [Int64] = [2, 55, 30, 50, 10, 40]
        test.hear(
            minutes.map {
                record("\($0)", version: test.now.version, age: $0 * TimeSpan.minute)
            })
        test.wait(59 * TimeSpan.minute)
        let gone = evicted(test)
        #expect(gone.map(\.host) == ["55", "50", "40", "30", "10", "2"])
        for (_, age) in gone {
            #expect((TimeSpan.hour..<TimeSpan.hour + TimeSpan.second).contains(age))
        }
    }

    /// Defect: each check walked all zones with an overdue instance, and clients choose their
    /// names.
    @Test func `beyond a thousand names of zones the rest counts as one`() {
        let test = TestNode()
        var batch = Batch()
        for number in 0..<1_500 {
            let name = key("h1", app: "a\(number)", zone: "z\(number)")
            let registration = Registration(key: name, content: content(), status: .up)
            batch.inputs.append(
                .requested(RequestID(UInt64(1 << 40 + number)), .register(registration)))
        }
        test.step(batch)
        test.wait(100 * TimeSpan.second)
        let zones = test.notes.compactMap { note -> String? in
            if case .protectionEntered(let scope, _, _, _) = note { scope.zone } else { nil }
        }
        #expect(zones == ["(other zones)"])
    }

    @Test func `one overdue instance is found among hundreds of zones`() {
        let test = TestNode()
        let zones = (0..<300).map { "z\($0)" }
        for (app, zone) in zones.enumerated() { _ = test.register("h", app: "\(app)", zone: zone) }
        for _ in 0..<4 {
            test.wait(30 * TimeSpan.second)
            for (app, zone) in zones.enumerated() where app != 123 {
                _ = test.renew("h", app: "\(app)", zone: zone)
            }
        }
        let gone = evicted(test)
        #expect(gone.count == 1)
        #expect(gone.allSatisfy { $0.age < 91 * TimeSpan.second })
        #expect(test.hosts(app: "123") == [])
    }
}
