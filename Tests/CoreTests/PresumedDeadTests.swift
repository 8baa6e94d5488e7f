import DiscoveryCore
import Testing

/// Instances that only self-preservation keeps justify no evacuation, and get no spill-over.
struct PresumedDeadTests {
    private let node = TestNode { $0.hasStore = true }

    init() {
        node.send { _, _ in .started }
        node.fill(["x": 1, "y": 20])
        renew("x", "y", seconds: 100)
    }

    private func renew(_ zones: String..., seconds: Int) {
        for _ in 0..<seconds / 10 {
            for zone in zones {
                for number in 0..<(zone == "x" ? 1 : 20) {
                    _ = node.renew("\(zone)\(number)", zone: zone)
                }
            }
            for _ in 0..<10 {
                node.wait(Duration.second)
                node.send { _, _ in .saved(isEmpty: false) }
            }
        }
    }

    /// Evacuates x, and lets y die.
    private func spare() {
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 100)
        #expect(node.hostsInTraffic().contains("x0"))
    }

    @Test func `an evacuated instance that is heard again takes the place of the dead`() {
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 20)
        renew(seconds: 70)
        #expect(!node.hostsInTraffic().contains("x0"))
        renew("x", seconds: 40)
        #expect(node.hostsInTraffic().contains("x0"))
    }

    @Test(arguments: [80, 200])
    func `the first instance to renew after a healing puts no other out`(seconds: Int) {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        node.steer(.zone("x"), .forAnHour)
        renew(seconds: seconds)
        renew("x", seconds: 30)
        #expect(node.shares(from: "y") == ["y": 100] && node.hostsInTraffic().count == 20)
    }

    @Test(arguments: [80, 200])
    func `the first instance to register after a healing puts no other out`(seconds: Int) {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        node.steer(.zone("x"), .forAnHour)
        renew(seconds: seconds)
        _ = node.register("new", zone: "x")
        renew(seconds: 30)
        #expect(node.shares(from: "y") == ["y": 100] && node.hostsInTraffic().count == 20)
        renew(seconds: 10)
        #expect(node.hostsInTraffic().contains("new"))
    }

    @Test func `an instance that a peer tells of, long silent, puts no other out`() {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        renew(seconds: 200)
        var silent = record("late", zone: "x", version: node.now.wall - 150 * Duration.second)
        silent.silence = 150 * Duration.second
        _ = node.hear([silent])
        renew(seconds: 10)
        #expect(node.shares(from: "y") == ["y": 100])
    }

    @Test func `after a healing, instances with a long lease have their own time to renew`() {
        let node = TestNode()
        for zone in ["x", "y"] {
            _ = node.register(zone, zone: zone, metadata: [("discovery.lease", "300s")])
        }
        node.fill(["y": 20], app: "other")
        node.steer(.zone("x"), .forAnHour)
        for _ in 0..<2 {
            node.wait(5 * Duration.second)
            for number in 0..<20 { _ = node.renew("y\(number)", app: "other", zone: "y") }
            for zone in ["x", "y"] { _ = node.renew(zone, zone: zone) }
        }
        node.wait(400 * Duration.second)
        _ = node.renew("x", zone: "x")
        node.wait(100 * Duration.second)
        #expect(node.hostsInTraffic() == ["y"])
        node.wait(10 * Duration.second)
        #expect(node.hostsInTraffic() == ["x", "y"])
    }

    private func pause(seconds: Int64) {
        node.now.wall += seconds * Duration.second
        node.now.monotonic += seconds * Duration.second
    }

    @Test func `an evacuation just after a pause spares an app whose others had died before`() {
        renew("x", seconds: 100)
        pause(seconds: 40)
        renew("x", seconds: 10)
        node.steer(.zone("x"), .forAnHour)
        #expect(node.hostsInTraffic().contains("x0"))
    }

    @Test(arguments: [40, 70, 200] as [Int64])
    func `an app stays spared after a pause`(seconds: Int64) {
        spare()
        pause(seconds: seconds)
        for _ in 0..<12 {
            renew(seconds: 10)
            #expect(node.hostsInTraffic().contains("x0"))
        }
    }

    private func restarted(after away: Int64) -> TestNode {
        var rows: [InstanceKey: Transaction.Row] = [:]
        for row in node.saves.flatMap(\.rows) { rows[row.key] = row }
        let stored = Transaction(time: node.now.wall, rows: Array(rows.values))
        let next = TestNode(id: 2, at: Moment(wall: node.now.wall + away, monotonic: Duration.day))
        var batch = Batch()
        batch.inputs = [.restored(stored), .started]
        next.step(batch)
        return next
    }

    @Test(arguments: [1, 200] as [Int64])
    func `an app stays spared after a restart, until another instance renews`(seconds: Int64) {
        spare()
        let next = restarted(after: seconds * Duration.second)
        #expect(next.hostsInTraffic().contains("x0"))
        next.wait(20 * Duration.second)
        #expect(next.hostsInTraffic().contains("x0"))
        _ = next.renew("y0", zone: "y")
        #expect(!next.hostsInTraffic().contains("x0"))
    }

    @Test func `a lease that runs out while the node is away spares no app`() {
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 70)
        let next = restarted(after: 200 * Duration.second)
        _ = next.renew("x0", zone: "x")
        next.wait(20 * Duration.second)
        #expect(next.hostsInTraffic().count == 20)
    }

    @Test func `a peer's heartbeat from before the lapse changes nothing`() throws {
        spare()
        let held = try #require(node.node.held(key("y0", zone: "y")))
        var changes = Changes(isSameZone: true)
        changes.renew(held.key, version: held.version, silence: 95 * Duration.second)
        node.hear(changes)
        #expect(node.hostsInTraffic().contains("x0"))
        _ = node.renew("y0", zone: "y")
        #expect(!node.hostsInTraffic().contains("x0"))
    }

    @Test(arguments: [true, false])
    func `nothing spills over to a zone that has died`(isOrderedFirst: Bool) {
        if isOrderedFirst { node.steer(.spillOver(appKey("a.b")), .percent(50)) }
        renew("x", seconds: 100)
        let order = (TrafficOrder.Subject.spillOver(appKey("a.b")), TrafficOrder.percent(50))
        let report = node.steer(order.0, order.1, isDryRun: true)?.trafficReport
        if !isOrderedFirst { node.steer(order.0, order.1) }
        let planned = report?.effect.apps.first?.callers.map { $0.after.map(\.zone) }
        #expect(planned == [[Array("x".utf8)], [Array("x".utf8)]] && node.hosts().count == 21)
        #expect(node.shares(from: "x") == ["x": 100] && node.shares(from: "y") == ["x": 100])
        renew("x", "y", seconds: 10)
        #expect(node.shares(from: "x") == ["x": 19, "y": 81])
    }

    @Test func `the dead are an app's last resort when the living one has gone`() {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        renew("x", seconds: 100)
        _ = node.cancel("x0", zone: "x")
        #expect(node.shares(from: "x") == ["y": 100])
    }
}
