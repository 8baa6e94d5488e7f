import TestSupport
import Testing

@testable import DiscoveryCore

struct WarmUpTests {
    private let node = TestNode()
    private let subject = OperatorRule.Subject.warmUp(appKey("a.b"))

    /// Gives the app three old instances, and a warm-up of 30 s.
    private func start() {
        node.deploy("1", count: 3)
        node.steer(subject, .warmUp(30))
    }

    /// The weights that the host has in turn, within 45 s.
    private func weights(of host: String) -> [Int64] {
        var seen: [Int64] = []
        for _ in 0..<45 {
            if let weight = node.held(host)?.weight, weight != seen.last { seen.append(weight) }
            node.wait(TimeSpan.second)
        }
        return seen
    }

    @Test func `a new instance takes three steps, and then the app rests`() {
        start()
        #expect(node.held("1-0")?.weight == 1_000)
        _ = node.register("new")
        #expect(weights(of: "new") == [125, 250, 500, 1_000])
        #expect(node.node.reviews.nextDue == nil)
    }

    @Test func `an env's warm-up holds for apps without their own, and ends at once`() {
        node.deploy("1", count: 3)
        node.steer(.envWarmUp(Array("dev".utf8)), .warmUp(60))
        _ = node.register("new")
        #expect(node.held("new")?.weight == 125)
        node.steer(subject, .warmUp(0))
        #expect(node.held("new")?.weight == 10)
        node.steer(subject, .end)
        #expect(node.held("new")?.weight == 125)
        node.steer(.envWarmUp(Array("dev".utf8)), .end)
        #expect(node.fetch()?.view?.isShaped == false)
    }

    @Test func `a longer window slows down no instance that is warm`() {
        start()
        _ = node.register("new")
        node.wait(45 * TimeSpan.second)
        node.steer(subject, .warmUp(3_600))
        #expect(node.held("new")?.weight == 1_000)
    }

    @Test(.slow)
    func `a deploy of 1,000 instances wakes a consumer once more for each tick`() {
        node.deploy("1", count: 1_000)
        node.steer(subject, .warmUp(30))
        var (latest, wakeUps) = (node.latest(), 0)
        func count() { if exchange(&latest, with: node.latest()) != latest { wakeUps += 1 } }
        for number in 0..<1_000 {
            _ = node.register("new\(number)")
            latest = node.latest()
            node.wait(20 * TimeSpan.millisecond)
            count()
        }
        for _ in 0..<900 {
            node.wait(50 * TimeSpan.millisecond)
            count()
        }
        // The deploy takes two ticks, and its last instance at most four more.
        #expect((3...6).contains(wakeUps) && node.held("new999")?.weight == 1_000)
    }

    @Test func `a registration warms up only if it shows a new process`() {
        start()
        _ = node.register("1-0", metadata: [("colour", "red")])
        #expect(node.held("1-0")?.weight == 1_000)
        node.wait(TimeSpan.second)
        _ = node.register("1-0", release: "2")
        _ = node.register("1-1", addrs: ["http://2.2.2.2:80"])
        #expect(["1-0", "1-1"].allSatisfy { node.held($0)?.weight ?? 1_000 < 1_000 })
    }

    @Test func `an instance warms up after waiting, but not after a traffic rule kept it out`() {
        node.deploy("1", count: 3)
        node.deploy("2", count: 1, zone: "x")
        _ = node.register("slow", status: .waiting)
        node.steer(subject, .warmUp(30))
        node.steer(.zone("sh001"), .forAnHour)
        node.steer(.zone("sh001"), .end)
        _ = node.register("slow")
        #expect(node.held("1-0")?.weight == 1_000 && node.held("slow")?.weight == 125)
    }

    @Test func `a provider that registers again after an empty start does not warm up`() {
        start()
        #expect(node.renew("lost")?.code == -404)
        _ = node.register("lost")
        #expect(node.held("lost")?.weight == 1_000)
    }

    @Test func `a start far ahead of the clock counts as warm`() {
        start()
        var ahead = record("ahead", version: RecordVersion(at: node.now.wall))
        var state = ahead.state
        state?.servingSince = node.now.wall + 2 * TimeSpan.minute
        ahead.kind = state.map { .instance($0) } ?? ahead.kind
        _ = node.hear([ahead])
        #expect(node.held("ahead")?.weight == 1_000)
    }

    @Test func `a later start with the same content wakes the consumers`() {
        start()
        let poll = node.poll([("a.b", node.latest())])
        var later = record("1-0", version: RecordVersion(at: node.now.wall + TimeSpan.second))
        var state = later.state
        state?.servingSince = node.now.wall
        later.kind = state.map { .instance($0) } ?? later.kind
        _ = node.hear([later])
        #expect(node.take(poll)?.view?.instances.map(\.weight) == [125, 1_000, 1_000])
    }

    @Test func `all nodes take the same steps, also one that starts in between`() {
        let cluster = TestCluster()
        let one = cluster.start("d1", seeds: ["d2"])
        var other = cluster.start("d2", seeds: ["d1"])
        one.deploy("1", count: 4)
        cluster.wait(3 * TimeSpan.second)
        one.steering(subject, .warmUp(30))
        cluster.wait(TimeSpan.second)
        _ = other.register("1-0", release: "2")
        var seen: Set<Int64?> = []
        for second in 0..<45 {
            cluster.wait(TimeSpan.second)
            if second == 15 {
                cluster.kill("d2")
                other = cluster.start("d2", seeds: ["d1"])
            }
            #expect(one.held("1-0")?.weight == other.held("1-0")?.weight && agree([one, other]))
            seen.insert(one.held("1-0")?.weight)
        }
        #expect(seen == [125, 250, 500, 1_000])
    }

    @Test(arguments: [(503, true), (429, false)])
    func `a pass starts a warm-up at all nodes only after a failure`(status: Int, warms: Bool) {
        let rig = CheckRig(["sh001": ["d1", "d2", "d3"]])
        for host in ["a", "b", "c"] { rig.register(host, "/ interval=1s") }
        rig.run(seconds: 3)
        rig["d1"].steering(subject, .warmUp(30))
        rig.results["a"] = .status(status)
        rig.run(seconds: 5)
        rig.results["a"] = nil
        rig.run(seconds: 3)
        #expect(rig.states("a") == [.passing, .passing, .passing])
        #expect(rig.nodes.allSatisfy { $0.held("a")?.weight == (warms ? 125 : 1_000) })
        #expect(Set(rig.nodes.map { $0.held("a")?.servingSince }).count == 1)
    }

    @Test func `a clock that was ahead neither prevents a warm-up nor begins one later`() {
        node.now = Moment(wall: node.now.wall + TimeSpan.hour, monotonic: node.now.monotonic)
        start()
        _ = node.register("early")
        node.now = Moment(wall: node.now.wall - TimeSpan.hour, monotonic: node.now.monotonic)
        _ = node.register("new")
        #expect(weights(of: "new") == [125, 250, 500, 1_000])
        #expect(node.held("early")?.servingSince == WallTime.epoch + TimeSpan.second)
    }

    @Test(arguments: [false, true])
    func `a longer warm-up takes over the one that is under way`(wasOfEnv: Bool) {
        node.deploy("1", count: 3)
        node.steer(wasOfEnv ? .envWarmUp(Array("dev".utf8)) : subject, .warmUp(180))
        _ = node.register("new")
        node.steer(subject, .warmUp(600))
        #expect(node.held("new")?.weight == 125 && node.held("1-0")?.weight == 1_000)
    }

    @Test func `a process that restarts in place warms up, and a client that repeats itself not`() {
        start()
        _ = node.register("1-0", metadata: [("discovery.eureka.dirty", "2")])
        #expect(weights(of: "1-0") == [125, 250, 500, 1_000])
        _ = node.register("1-0", metadata: [("discovery.eureka.dirty", "3")])
        #expect(node.held("1-0")?.weight == 1_000)
    }

    @Test func `a script that repeats a permanent instance starts no warm-up`() {
        _ = node.register("database", metadata: [("discovery.lease", "permanent")])
        start()
        _ = node.register("database", metadata: [("discovery.lease", "permanent")])
        #expect(node.held("database")?.weight == 1_000)
    }

    @Test(arguments: ["split", "drain", "evacuation"])
    func `an instance that starts out of traffic warms up with its first request`(rule: String) {
        start()
        let (split, machine) = (
            OperatorRule.Subject.split(appKey("a.b")),
            OperatorRule.Subject.machine("cold", in: "sh001")
        )
        switch rule {
        case "split": node.steer(split, .split(["2": 0]))
        case "drain": _ = node.draining("cold", zone: "sh001")
        default: node.steer(machine, .forAnHour, isForced: true)
        }
        _ = node.register("cold", release: "2")
        node.wait(TimeSpan.minute)
        #expect(!node.hostsInTraffic().contains("cold"))
        switch rule {
        case "split": node.steer(split, .end)
        case "drain": _ = node.undraining("cold")
        default: node.steer(machine, .end)
        }
        #expect(weights(of: "cold") == [125, 250, 500, 1_000])
    }

    @Test func `a new version in the metadata is a new process`() {
        _ = node.register("a", release: "", metadata: [("version", "1")])
        start()
        _ = node.register("a", release: "", metadata: [("version", "2")])
        #expect(node.held("a")?.weight == 125)
    }
}
