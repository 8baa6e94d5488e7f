import TestSupport
import Testing

@testable import DiscoveryCore

/// The app `a.b` is released in the zone of d1 and d2, while another app fills the link to e1 and
/// e2. The operator acts at d1.
struct ActionGateTests {
    enum Action: CaseIterable { case split, drain, update }

    private let cluster = TestCluster()
    private let near: [TestNode]
    private let far: [TestNode]
    private let split = OperatorRule.Subject.split(appKey("a.b"))

    init() {
        let (here, there) = (["d1", "d2"], ["e1", "e2"])
        cluster.current = Set(here + there)
        func narrow(_ settings: inout NodeSettings) { settings.cluster.batchBytesMax = 2_048 }
        near = here.map { [cluster] in
            cluster.start($0, seeds: here, zones: ["sh002": there], narrow)
        }
        far = there.map { [cluster] in
            cluster.start($0, zone: "sh002", seeds: there, zones: ["sh001": here], narrow)
        }
        cluster.wait(30 * TimeSpan.second)
        near[0].deploy("1", count: 10)
        near[0].steering(split, .split(["2": 0]), isForced: true)
        cluster.wait(30 * TimeSpan.second)
        cluster.transit = { from, call in
            guard from.first != call.address.first else { return .zero }
            // Anti-entropy would carry the backlog at no cost.
            if case .entries = call.exchange { return nil }
            guard case .changes(let changes) = call.exchange else { return TimeSpan.second / 4 }
            return TimeSpan.second / 4 + 50 * TimeSpan.millisecond * changes.records.count
        }
    }

    /// The new instances are spread over a backlog of many seconds.
    private func release(at node: TestNode) {
        for number in 0..<10 {
            node.flood(200, from: 200 * number) { key("h\($0)", app: "other") }
            _ = node.register("2-\(number)", release: "2")
            cluster.settle()
        }
    }

    private func take(_ action: Action) {
        near[0].steering(split, action == .split ? .split(["2": 100]) : .end, isForced: true)
        for host in (0..<10).map({ "1-\($0)" }) {
            if action == .drain { _ = near[0].draining(host) }
            if action == .update { _ = near[0].set([.init(key: key(host), status: .waiting)]) }
        }
    }

    /// Waits until the far zone lists only the new instances, and returns its shortest list.
    private func shortestList(within seconds: Int) -> Int {
        var shortest = Int.max
        for _ in 0..<seconds * 10 {
            cluster.wait(100 * TimeSpan.millisecond)
            for node in far { shortest = min(shortest, node.hostsInTraffic().count) }
        }
        #expect(far.allSatisfy { $0.hostsInTraffic() == (0..<10).map { "2-\($0)" } })
        return shortest
    }

    @Test(arguments: Action.allCases, [0, 1])
    func `an action waits for its app's registrations, and not for the backlog`(
        action: Action, origin: Int
    ) {
        release(at: near[origin])
        cluster.wait(5 * TimeSpan.second)
        take(action)
        #expect(shortestList(within: 8) == 10)
        #expect(far[0].node.instanceCount < 2_000, "the backlog has not crossed yet")
    }

    /// d2 has the action and the registrations, and none of them is in its outbox.
    @Test(arguments: Action.allCases)
    func `a repair brings no action before its app's registrations`(action: Action) {
        release(at: near[0])
        cluster.wait(3 * TimeSpan.second)
        take(action)
        cluster.settle()
        func actionCount(for zone: String?) -> Int? {
            let registry = near[1].node.registry
            let keys = (0..<10).flatMap { [key("1-\($0)"), key("1-\($0)").drain] } + [split.key]
            let entries = Entries(buckets: Set(keys.map(registry.bucket)).sorted(), zone: zone)
            guard case .entries(let found)? = near[1].answer(.entries(entries), in: .v2) else {
                return nil
            }
            return found.records.count { registry.isAction($0.key) }
        }
        #expect(actionCount(for: nil) == (action == .split ? 1 : 10), "a copy lacks nothing")
        #expect(actionCount(for: "sh002") == 0)
        cluster.kill("d1")
        #expect(shortestList(within: 4) == 10)
    }

    @Test func `a heartbeat at another node brings no update early`() {
        release(at: near[0])
        cluster.wait(3 * TimeSpan.second)
        take(.update)
        cluster.settle()
        let slow = cluster.transit
        cluster.transit = { $0 == "d1" && $1.address.first == "e" ? nil : slow($0, $1) }
        for number in 0..<10 { _ = near[1].renew("1-\(number)") }
        #expect(shortestList(within: 15) == 10)
    }

    @Test func `a response to another zone's heartbeat brings no update early`() throws {
        release(at: near[0])
        let old = try #require(near[0].held("1-0"))
        take(.update)
        for isSameZone in [true, false] {
            var changes = Changes(isSameZone: isSameZone)
            changes.renew(old.key, version: old.version, silence: .zero)
            #expect(near[0].hear(changes).newer.count == (isSameZone ? 1 : 0))
        }
    }

    @Test func `a drain waits for the updates that put other instances into traffic`() {
        let new = (0..<100).map { key("2-\($0)") }
        near[0].steering(split, .end)
        near[0].flood(100) { new[$0] }
        _ = near[0].set(new.map { .init(key: $0, status: .waiting) })
        cluster.wait(25 * TimeSpan.second)
        _ = near[0].set(new.map { .init(key: $0, status: .up) })
        _ = near[0].draining("1-0")
        for _ in 0..<200 where far[0].held("1-0")?.isDrained != true {
            cluster.wait(100 * TimeSpan.millisecond)
        }
        #expect(far[0].hostsInTraffic().count == 109 && far[0].held("1-0")?.isDrained == true)
    }

    @Test func `an action that is repeated takes no more room`() {
        var gate = ActionGate()
        gate.note(key("new"), countMax: 100, at: Instant(0))
        for number in 0..<200 {
            _ = gate.hold(.init(key: key("old"), waiting: [UInt64(number)]), countMax: 100)
        }
        #expect(gate.count == 2)
        #expect(gate.settle([key("new")]).actions.map(\.waiting.count) == [1, 199])
    }

    @Test func `the second step of a release does not travel in the place of the first`() {
        near[0].steering(.split(appKey("a.b")), .split(["2": 1]), isForced: true)
        cluster.wait(2 * TimeSpan.second)
        for (one, other) in [("d1", "e1"), ("d1", "e2"), ("d2", "e1"), ("d2", "e2")] {
            cluster.cut(one, other)
        }
        cluster.wait(10 * TimeSpan.second)
        near[0].steering(split, .split(["2": 0]), isForced: true)
        release(at: near[1])
        cluster.wait(20 * TimeSpan.second)
        take(.split)
        cluster.cuts = []
        #expect(shortestList(within: 15) == 10)
    }

    @Test func `a new relay takes over what is held`() {
        release(at: near[0])
        cluster.wait(TimeSpan.second)
        take(.drain)
        let relay = near[0].node.peerReports(at: near[0].now).first {
            $0.isTarget && $0.zone == "sh002"
        }
        cluster.cut("d1", relay?.address ?? "")
        #expect(shortestList(within: 20) == 10)
    }

    @Test func `the operator hears whether the other zone has a held action`() {
        _ = near[0].register("2-0", release: "2")
        let quick = near[0].steering(split, .split(["2": 10]), isForced: true)
        cluster.wait(1_500 * TimeSpan.millisecond)
        #expect(near[0].take(quick)?.trafficReport?.told.sorted() == ["d1", "d2", "e1", "e2"])
        near[0].flood(500) { key("h\($0)") }
        let slow = near[0].steering(split, .split(["2": 20]), isForced: true)
        cluster.wait(2 * TimeSpan.second)
        #expect(near[0].take(slow)?.trafficReport?.untold.sorted() == ["e1", "e2"])
    }

    @Test func `a deregistration, an undo and a failed TTL check pass a held update`() {
        near[0].flood(500) { key("h\($0)") }
        for host in ["1-0", "1-1"] { _ = near[0].set([.init(key: key(host), status: .waiting)]) }
        _ = near[0].cancelling("1-0")
        _ = near[0].register("1-1", release: "3")
        _ = near[0].set([.init(key: key("1-1"), status: .up)])
        var failure = SetRequest(changes: [.init(key: key("1-2"), status: .waiting)])
        failure.check = 0
        near[0].send { id, _ in .requested(id, .set(failure)) }
        cluster.wait(2 * TimeSpan.second)
        #expect(far[0].held("1-0") == nil && far[0].held("h499") == nil)
        #expect(far[0].held("1-1")?.version == near[0].held("1-1")?.version)
        #expect(far[0].held("1-2")?.status == .waiting)
    }

    @Test func `an instance that keeps changing holds no action up`() {
        _ = near[0].register("2-0", release: "2")
        _ = near[0].draining("1-0")
        for _ in 0..<20 {
            _ = near[0].set([.init(key: key("2-0"), status: .up)])
            cluster.wait(100 * TimeSpan.millisecond)
        }
        #expect(far.allSatisfy { $0.held("1-0")?.isDrained == true })
    }

    @Test func `a large app's prerequisites leave room for those of another app`() {
        var gate = ActionGate()
        let (large, small) = ((0..<20_000).map { key("h\($0)", app: "large") }, key("h"))
        for name in large + [small] { gate.note(name, countMax: 100_000, at: Instant(0)) }
        let queued = [large[0], small].compactMap {
            gate.hold(.init(key: $0.drain, waiting: []), countMax: 100_000)?.prerequisites.count
        }
        #expect(queued == [512, 1])
        #expect(gate.settle([small]).actions.map(\.key) == [small.drain])
        #expect(gate.settle(large.dropLast()).actions.isEmpty)
        #expect(gate.settle(large.suffix(1)).actions.map(\.key) == [large[0].drain])
        #expect(gate.count == 0)
    }

    @Test func `registrations that have arrived are forgotten, and not sent again`() {
        near[1].deploy("2", count: 10)
        cluster.wait(70 * TimeSpan.second)
        let start = cluster.traffic.count
        take(.split)
        cluster.wait(TimeSpan.second)
        let sent = cluster.traffic[start...].flatMap { sent -> [Record] in
            if case .changes(let changes) = sent.exchange { changes.records } else { [] }
        }
        #expect(!sent.isEmpty && sent.allSatisfy { $0.key.isTrafficRule || $0.key.isOfNode })
    }

    @Test func `a gate is bounded while its zone is down`() {
        var gate = ActionGate()
        for number in 0..<1_000 {
            let name = key("h\(number)", app: "app\(number % 7)")
            gate.note(name, countMax: 100, at: Instant(0))
            _ = gate.hold(.init(key: name.drain, waiting: []), countMax: 100)
        }
        #expect(gate.actionCount == 100 && gate.count <= 200)
    }
}
