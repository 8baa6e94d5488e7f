import TestSupport
import Testing

@testable import DiscoveryCore

/// The app `a.b` is released in the zone of d1 and d2, while another app fills the link to e1 and
/// e2. The operator acts at d1.
struct ActionFollowerTests {
    enum Action: CaseIterable { case split, drain, update }

    private let cluster = TestCluster()
    private let near: [TestNode]
    private let far: [TestNode]
    private let split = OperatorRule.Subject.split(appKey("a.b"))

    init() {
        let (here, there) = (["d1", "d2"], ["e1", "e2"])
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

    /// How many records of instances of `a.b` d1 sends to the other zone in the next seconds.
    private func sentCount(within seconds: Int, of action: () -> Void) -> Int {
        let start = cluster.traffic.count
        action()
        cluster.wait(seconds * TimeSpan.second)
        return cluster.traffic[start...].reduce(0) { count, sent in
            guard sent.from == "d1", sent.to.first == "e",
                case .changes(let changes) = sent.exchange
            else { return count }
            return count + changes.records.count { $0.state != nil && $0.key.app == split.app }
        }
    }

    @Test(arguments: Action.allCases, [0, 1])
    func `the new instances follow an action ahead of the backlog, whichever node has taken them`(
        action: Action, origin: Int
    ) {
        release(at: near[origin])
        cluster.wait(5 * TimeSpan.second)
        take(action)
        cluster.wait(5 * TimeSpan.second)
        #expect(far.allSatisfy { $0.hostsInTraffic() == (0..<10).map { "2-\($0)" } })
        #expect(far[0].node.instanceCount < 2_000, "the backlog has not crossed yet")
    }

    @Test func `a rollback does not wait for the deployment that it stops`() {
        near[0].steering(split, .end)
        for number in 0..<2_000 { _ = near[0].register("2-\(number)", release: "2") }
        cluster.wait(3 * TimeSpan.second)
        #expect(far[0].hostsInTraffic().count > 10)
        let rollback = near[0].steering(split, .split(["2": 0]), isForced: true)
        cluster.wait(1_500 * TimeSpan.millisecond)
        #expect(far.allSatisfy { $0.hostsInTraffic().count == 10 })
        #expect(near[0].take(rollback)?.trafficReport?.untold == [])
    }

    @Test func `an instance follows once, and only an action that leaves it in traffic`() {
        near[1].deploy("2", count: 7)
        cluster.wait(5 * TimeSpan.second)
        #expect(sentCount(within: 3) { _ = near[0].draining("1-0") } == 0)
        #expect(sentCount(within: 3) { take(.split) } == 7)
        #expect(sentCount(within: 3) { take(.split) } == 0)
    }

    @Test func `an action brings a bounded number of instances, however many actions follow`() {
        near[1].flood(1_000) { key("h\($0)") }
        cluster.wait(100 * TimeSpan.millisecond)
        let count = sentCount(within: 25) {
            for host in 0..<5 { _ = near[0].draining("1-\(host)") }
        }
        #expect(count == NewestInstances.countMax)
    }

    @Test func `a zone is not sent its own instances, nor one that has gone`() {
        _ = far[0].register("far", zone: "sh002")
        for host in ["gone", "kept"] { _ = near[1].register(host) }
        cluster.settle()
        _ = near[1].cancelling("gone")
        cluster.wait(5 * TimeSpan.second)
        #expect(sentCount(within: 3) { _ = near[0].draining("1-0") } == 1)
    }
}
