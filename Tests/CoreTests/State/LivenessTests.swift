import TestSupport
import Testing

@testable import DiscoveryCore

/// The table of liveness.
@Suite struct LivenessTests {
    private typealias Seen = Liveness.Observations

    @Test func `the first row that fits applies`() {
        let rows: [(Seen, Liveness)] = [
            (Seen(), .healthy),
            (Seen(probing: .answers, hasLeaseEnded: true), .healthy),
            (Seen(hasLeaseEnded: true), .unknown),
            (Seen(probing: .answers, isOutOfReach: true), .unknown),
            (Seen(probing: .answers, machine: .unreachable), .unknown),
            (Seen(probing: .answers, machine: .unreachable, isMachineOut: true), .unreachable),
            (Seen(probing: .timesOut, hasLeaseEnded: true, isOutOfReach: true), .unreachable),
            (Seen(probing: .timesOut, hasCrashed: true), .failing),
            (Seen(probing: .fails, isOutOfReach: true), .failing),
            (Seen(probing: .timesOut, machine: .failing, isMachineOut: true), .failing),
        ]
        for (seen, liveness) in rows { #expect(Liveness(seen) == liveness, "\(seen)") }
    }

    private func failOpen(heard: [Int64], lost: Int, percent: Int = 25) -> FailOpen {
        let members =
            heard.map { FailOpen.Member(weight: 10, heard: Instant($0)) }
            + (0..<lost).map { _ in FailOpen.Member(weight: 10, heard: nil) }
        return FailOpen(members, percent: percent)
    }

    private func candidate(isOut: Bool = false, isSettled: Bool = false) -> FailOpen.Candidate {
        .init(began: Instant(5), isOut: isOut, isSettled: isSettled)
    }

    @Test func `an app fails open below a quarter, and not at a quarter`() {
        #expect(!failOpen(heard: [9], lost: 3).lists(candidate()))
        #expect(failOpen(heard: [9], lost: 4).lists(candidate(isOut: true)))
        #expect(!failOpen(heard: [], lost: 4, percent: 0).lists(candidate()))
        #expect(failOpen(heard: [9, 9, 9], lost: 1, percent: 100).lists(candidate()))
    }

    @Test func `without newer heartbeats an app fails open, but relists no instance`() {
        let app = failOpen(heard: [9, 4, 4, 4], lost: 4)
        #expect(app.lists(candidate()) && !app.lists(candidate(isOut: true)))
    }

    @Test func `what went out long ago is the last resort`() {
        let old = candidate(isOut: true, isSettled: true)
        #expect(
            !failOpen(heard: [9], lost: 9).lists(old) && failOpen(heard: [], lost: 9).lists(old))
    }
}

/// Instances whose leases have ended, and that no node can probe.
struct UnknownInstanceTests {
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
                node.wait(TimeSpan.second)
                node.send { _, _ in .saved(isEmpty: false) }
            }
        }
    }

    /// Evacuates x, and lets y die.
    private func exempt() {
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 100)
        #expect(node.hostsInTraffic().contains("x0"))
    }

    @Test func `they stay listed, and wake no consumer`() {
        let latest = node.latest()
        renew("x", seconds: 100)
        #expect(node.hostsInTraffic().count == 21 && node.latest() == latest)
        #expect(node.node.healthSummary.liveness == [.healthy: 1, .unknown: 20])
    }

    @Test func `without a healthy instance the listed ones count`() {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        node.steer(.zone("x"), .forAnHour)
        renew(seconds: 200)
        #expect(node.shares(from: "x") == ["y": 100] && node.hostsInTraffic().count == 20)
        renew("x", seconds: 10)
        #expect(node.shares(from: "y") == ["x": 100])
    }

    private func pause(seconds: Int64) {
        node.now.wall += seconds * TimeSpan.second
        node.now.monotonic += seconds * TimeSpan.second
    }

    @Test func `a pause of the node ends no lease`() {
        node.steer(.zone("x"), .forAnHour)
        pause(seconds: 200)
        renew("x", seconds: 30)
        #expect(!node.hostsInTraffic().contains("x0"))
        renew("x", seconds: 10)
        #expect(node.hostsInTraffic().contains("x0"))
    }

    @Test(arguments: [40, 70, 200] as [Int64])
    func `an app stays exempt after a pause`(seconds: Int64) {
        exempt()
        pause(seconds: seconds)
        for _ in 0..<12 {
            renew("x", seconds: 10)
            #expect(node.hostsInTraffic().contains("x0"))
        }
    }

    private func restarted(after away: TimeSpan) -> TestNode {
        var rows: [InstanceKey: Transaction.Row] = [:]
        for row in node.saves.flatMap(\.rows) { rows[row.key] = row }
        let stored = Transaction(time: node.now.wall, rows: Array(rows.values))
        let next = TestNode(
            id: 2, at: Moment(wall: node.now.wall + away, monotonic: Instant(after: TimeSpan.day)))
        var batch = Batch()
        batch.inputs = [.restored(stored), .started]
        next.step(batch)
        return next
    }

    @Test(arguments: [1, 200] as [Int64])
    func `an app stays exempt after a restart, until another instance renews`(seconds: Int64) {
        exempt()
        let next = restarted(after: seconds * TimeSpan.second)
        #expect(next.hostsInTraffic().contains("x0"))
        next.wait(20 * TimeSpan.second)
        #expect(next.hostsInTraffic().contains("x0"))
        _ = next.renew("y0", zone: "y")
        #expect(!next.hostsInTraffic().contains("x0"))
    }

    @Test func `a lease that runs out while the node is down exempts no app`() {
        node.steer(.zone("x"), .forAnHour)
        renew("x", seconds: 70)
        let next = restarted(after: 200 * TimeSpan.second)
        _ = next.renew("x0", zone: "x")
        next.wait(20 * TimeSpan.second)
        #expect(next.hostsInTraffic().count == 20)
    }

    @Test func `a peer's heartbeat from before the end of the lease changes nothing`() throws {
        exempt()
        let held = try #require(node.node.held(key("y0", zone: "y")))
        var changes = Changes(isSameZone: true)
        changes.renew(held.key, version: held.version, age: 95 * TimeSpan.second)
        node.hear(changes)
        #expect(node.hostsInTraffic().contains("x0"))
        _ = node.renew("y0", zone: "y")
        #expect(!node.hostsInTraffic().contains("x0"))
    }

    @Test(arguments: [true, false])
    func `nothing spills over to a zone that has died`(isGivenFirst: Bool) {
        if isGivenFirst { node.steer(.spillOver(appKey("a.b")), .percent(50)) }
        renew("x", seconds: 100)
        let rule = (OperatorRule.Subject.spillOver(appKey("a.b")), OperatorRule.percent(50))
        let report = node.steer(rule.0, rule.1, isDryRun: true)?.trafficReport
        if !isGivenFirst { node.steer(rule.0, rule.1) }
        let planned = report?.effect.apps.first?.callers.map { $0.after.map(\.zone) }
        #expect(planned == [[Array("x".utf8)], [Array("x".utf8)]] && node.hosts().count == 21)
        #expect(node.shares(from: "x") == ["x": 100] && node.shares(from: "y") == ["x": 100])
        renew("x", "y", seconds: 10)
        #expect(node.shares(from: "x") == ["x": 19, "y": 81])
    }

    @Test(arguments: [true, false])
    func `a schedule gives no share to a zone that has died`(isFile: Bool) {
        let weights: [(String, OperatorRule)] = [
            ("x", .shares(["x": 1, "y": 1])), ("y", .shares(["y": 1])), ("z", .shares(["y": 1])),
        ]
        if isFile {
            node.schedule("a.b", weights.map { .init(caller: Array($0.utf8), shares: $1.shares) })
        } else {
            for (zone, rule) in weights { node.steer(.shares(from: zone), rule, isForced: true) }
        }
        renew("x", seconds: 100)
        for zone in ["x", "y", "z"] { #expect(node.shares(from: zone) == ["x": 100]) }
        renew("x", "y", seconds: 10)
        #expect(
            node.shares(from: "x") == ["x": 50, "y": 50] && node.shares(from: "z") == ["y": 100])
    }

    @Test func `they are an app's last resort when the healthy one has gone`() {
        node.steer(.spillOver(appKey("a.b")), .percent(50))
        renew("x", seconds: 100)
        _ = node.cancel("x0", zone: "x")
        #expect(node.shares(from: "x") == ["y": 100])
    }
}
