import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct AppCensusTests {
    private let node = TestNode()

    private func states(_ app: String = "a.b") -> [String: Int]? {
        node.node.appCensus(at: node.now.monotonic).apps.first { $0.app == appKey(app) }.map {
            figures in
            let named = InstanceState.allCases.map { ($0.name, figures.states[$0]) }
            return Dictionary(uniqueKeysWithValues: named.filter { $0.1 > 0 })
        }
    }

    @Test func `each instance counts under the cause that keeps it out`() {
        node.fill(["sh001": 2, "sh002": 3])
        _ = node.register("w", status: .waiting)
        node.steer(.zone("sh002"), .forAnHour)
        #expect(states() == ["serving": 2, "evacuated": 3, "waiting": 1])
    }

    @Test func `instances that self-preservation keeps are not serving`() {
        node.fill(["sh001": 40])
        node.wait(5 * TimeSpan.minute)
        #expect(node.isSelfPreserving && states() == ["unknown": 40])
    }

    @Test func `an app that loses its last instance stays for a day, and a read creates none`() {
        _ = node.poll([("a.b", 0)])
        #expect(states() == nil)
        for _ in 0..<2 {
            _ = node.register("h1")
            #expect(states() == ["serving": 1] && node.node.emptiedApps.count == 0)
            _ = node.cancel("h1")
            #expect(states() == [:])
        }
        node.now.monotonic += TimeSpan.day
        #expect(states() == nil)
    }

    @Test func `invented apps stay within the limit, and displace no other prefix`() {
        var (apps, now) = (EmptiedApps(), node.now.monotonic)
        let own = (0..<50).map { appKey("shop.\($0)") }
        for app in own { apps.insert(app, at: now) }
        for number in 0..<30_000 {
            now += TimeSpan.millisecond
            apps.insert(appKey("shoe.\(number)"), at: now)
        }
        #expect(apps.count <= 12_500 && own.allSatisfy { apps.contains($0, at: now) })
    }

    @Test func `a failure comes before an operator's action, and that before the client's status`()
    {
        var conditions = Conditions()
        conditions.isDrained = true
        let drained = Availability(.waiting, conditions)
        #expect(InstanceState(drained, .healthy) == .drained)
        #expect(InstanceState(drained, .unknown) == .drained)
        #expect(InstanceState(drained, .unreachable) == .unreachable)
        #expect(InstanceState(Availability(.up, Conditions()), .unreachable) == .unreachable)
    }

    @Test func `names that part at every byte still fill the room`() {
        let names = (1...200).map { [UInt8](repeating: 0x61, count: $0) }
        #expect(Set(PrefixQuota.choose(from: names, room: 100)).count == 100)
    }
}
