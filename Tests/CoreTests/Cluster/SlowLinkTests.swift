import TestSupport
import Testing

@testable import DiscoveryCore

/// d1 has the providers, and e1 is in another zone behind a slow link.
struct SlowLinkTests {
    private let cluster = TestCluster()
    private let near: TestNode
    private let far: TestNode

    init() {
        near = cluster.start("d1", zones: ["sh002": ["e1"]]) { $0.cluster.buckets = 256 }
        far = cluster.start("e1", zone: "sh002", zones: ["sh001": ["d1"]]) {
            $0.cluster.buckets = 256
        }
        // A node evicts nothing in its first lease.
        cluster.wait(100 * TimeSpan.second)
    }

    @discardableResult
    private func register(_ range: Range<Int>) -> [String] {
        for number in range { _ = near.register("h\(number)", addrs: ["http://h\(number):80"]) }
        return range.map { "h\($0)" }
    }

    private func run(seconds: Int, renewing hosts: [String]) {
        for second in 0..<seconds {
            for index in hosts.indices where index % 30 == second % 30 {
                _ = near.renew(hosts[index])
            }
            cluster.wait(TimeSpan.second)
        }
    }

    /// Each record or heartbeat of a message takes so long.
    private func slowDown(to each: TimeSpan) {
        cluster.transit = { _, call in
            guard case .changes(let changes) = call.exchange else { return TimeSpan.second / 4 }
            return TimeSpan.second / 4 + each * (changes.records.count + changes.renewals.count)
        }
    }

    private func batches(since start: Int) -> [Changes] {
        cluster.traffic[start...].compactMap {
            if case .changes(let changes) = $0.exchange, $0.from == "d1" { changes } else { nil }
        }
    }

    @Test func `a rule, a drain and a deregistration overtake another app's deployment`() {
        register(0..<3)
        cluster.wait(30 * TimeSpan.second)
        slowDown(to: 5 * TimeSpan.millisecond)
        for number in 3..<1_500 { _ = near.register("h\(number)", app: "other") }
        near.steering(.zone("sh009"), .forAnHour, isForced: true)
        _ = (near.draining("h0"), near.cancelling("h1"))
        cluster.wait(TimeSpan.second)
        #expect(far.node.trafficRules(at: far.now).entries.count == 1)
        #expect(far.held("h0")?.isDrained == true && far.held("h1") == nil)
        #expect(far.node.held(key("h1499", app: "other")) == nil)
    }

    @Test func `after a cut the batches grow, and each missed write crosses once`() {
        let hosts = register(0..<30)
        cluster.settle()
        cluster.cut("d1", "e1")
        register(30..<630)
        run(seconds: 30, renewing: hosts)
        let start = cluster.traffic.count
        slowDown(to: TimeSpan.millisecond)
        cluster.cuts = []
        cluster.wait(10 * TimeSpan.second)
        let sent = batches(since: start).filter { !$0.records.isEmpty }
        #expect(far.hosts().count == 630)
        #expect(sent[0].records.count < 20 && sent[3].records.count > 100)
        #expect(!sent[0].renewals.isEmpty, "heartbeats do not starve")
        #expect(sent.flatMap(\.records).count { !$0.key.isOfNode } == 600)
        #expect(far.node.peerReports(at: far.now)[0].statistics.repairs <= 1)
    }

    @Test func `heartbeats are gathered, and travel as digests`() {
        let hosts = register(0..<60)
        cluster.settle()
        let start = cluster.traffic.count
        run(seconds: 120, renewing: hosts)
        let sent = batches(since: start)
        #expect(sent.count <= 65 && sent.allSatisfy(\.records.isEmpty))
        #expect(sent.flatMap(\.renewals).allSatisfy { $0.digest != nil })
        #expect(far.node.overdueCount == 0)
    }

    @Test func `queued heartbeats cost no healthy instance its place, and a dead one leaves`() {
        let hosts = register(0..<600)
        run(seconds: 30, renewing: hosts)
        slowDown(to: 600 * TimeSpan.millisecond)
        for _ in 0..<20 {
            run(seconds: 30, renewing: Array(hosts.dropFirst()))
            #expect(hosts.dropFirst().allSatisfy { far.held($0)?.status == .up })
        }
        #expect(far.node.overdueCount > 100, "the link is too thin")
        #expect(far.held("h0") == nil)
    }

    @Test func `a link that only trickles keeps no dead instance healthy`() {
        let hosts = register(0..<300)
        run(seconds: 30, renewing: hosts)
        cluster.wait(3 * TimeSpan.second)
        slowDown(to: 2 * TimeSpan.second)
        run(seconds: 150, renewing: Array(hosts.dropLast()))
        #expect(near.held("h299") == nil)
        #expect(far.held("h299")?.liveness == .unknown)
        #expect(far.node.peerReports(at: far.now)[0].heartbeatLag > 10 * TimeSpan.second)
    }

    @Test func `a batch that arrives after another call has failed shows that the link is slow`() {
        var (delays, comparisons) = ([40 * TimeSpan.second], 0)
        cluster.transit = { from, call in
            guard from == "d1" else { return .zero }
            if case .changes(let changes) = call.exchange {
                let isPing = changes.records.isEmpty && changes.renewals.isEmpty
                return isPing ? .zero : delays.popLast() ?? 600 * TimeSpan.second
            }
            comparisons += 1
            return comparisons == 1 ? nil : .zero
        }
        register(0..<1)
        cluster.wait(39 * TimeSpan.second)
        #expect(!near.node.cluster.peers[0].link.makesProgress(at: near.now.monotonic))
        cluster.wait(2 * TimeSpan.second)
        #expect(near.node.cluster.peers[0].link.makesProgress(at: near.now.monotonic))
    }

    @Test func `writes on their way make no comparison fetch all digests`() {
        slowDown(to: .zero)
        let start = cluster.replies.count
        for number in 0..<150 {
            register(number..<number + 1)
            cluster.wait(200 * TimeSpan.millisecond)
        }
        let sizes = cluster.replies[start...].compactMap { reply -> Int? in
            if case .digests(let all, _) = reply { return all.count }
            if case .groups(let groups, _) = reply { return groups.digests.count }
            return nil
        }
        #expect(!sizes.isEmpty && sizes.allSatisfy { $0 <= 128 }, "\(sizes)")
    }

    @Test func `instances that are overdue at both nodes are not asked about again`() {
        run(seconds: 30, renewing: register(0..<100))
        run(seconds: 100, renewing: [])
        let start = cluster.traffic.count
        run(seconds: 60, renewing: [])
        #expect(near.node.leases.overdue.count == 100)
        #expect(batches(since: start).flatMap(\.renewals).count <= 3, "those of the node itself")
    }

    @Test func `a thin link keeps no dead instance of another zone, and a cut evicts none`() {
        let hosts = register(0..<150)
        run(seconds: 30, renewing: hosts)
        slowDown(to: 2 * TimeSpan.second)
        run(seconds: 120, renewing: hosts)
        let local = key("local", zone: "sh002")
        _ = (far.register("local", zone: "sh002"), far.renew("local", zone: "sh002"))
        run(seconds: 92, renewing: hosts)
        #expect(far.node.overdueCount > 50, "the link is too thin")
        #expect(far.node.held(local) == nil)
        cluster.cut("d1", "e1")
        run(seconds: 200, renewing: hosts)
        #expect(hosts.allSatisfy { far.held($0) != nil })
    }

    @Test func `the end of a partition lets no newcomer replace a healthy instance`() {
        let old = register(0..<150)
        run(seconds: 30, renewing: old)
        let all = register(150..<180) + old
        cluster.settle()
        cluster.cut("d1", "e1")
        run(seconds: 120, renewing: all)
        slowDown(to: 50 * TimeSpan.millisecond)
        cluster.cuts = []
        run(seconds: 60, renewing: all)
        #expect(far.node.statistics.evictions <= 1, "only the instance of d1 itself")
    }

    @Test(arguments: [false, true])
    func `a new node is protected while its sync at the start makes progress`(stalls: Bool) {
        let hosts = register(0..<300)
        cluster.kill("e1")
        cluster.transit = { from, call in
            if case .entries = call.exchange { return 5 * TimeSpan.second }
            return from == "e2" ? TimeSpan.zero : nil
        }
        let new = cluster.start("e2", zone: "sh002", zones: ["sh001": ["d1"]]) {
            ($0.startupProtection, $0.cluster.buckets) = (TimeSpan.minute, 256)
            $0.cluster.entriesBytesMax = 16
        }
        run(seconds: 90, renewing: hosts)
        #expect(!new.isJoining && new.isProtectedAtStart && new.node.isTransferring)
        if stalls { cluster.cut("d1", "e2") }
        run(seconds: 60, renewing: hosts)
        #expect(!new.isProtectedAtStart && !new.node.isTransferring)
        #expect((new.hosts().count == 300) != stalls)
    }

    @Test func `after a wrong clock, the later rule wins against several earlier ones`() {
        func steer(_ node: TestNode, _ percent: Int64) {
            node.steering(.spillOver(appKey("a.b")), .percent(percent), isForced: true)
            cluster.wait(TimeSpan.second)
        }
        register(0..<1)
        near.now = Moment(wall: near.now.wall + TimeSpan.hour, monotonic: near.now.monotonic)
        steer(near, 60)
        near.now = far.now
        cluster.cut("d1", "e1")
        for (node, percent) in [(near, 70), (near, 80), (far, 90)] { steer(node, Int64(percent)) }
        cluster.cuts = []
        cluster.wait(5 * TimeSpan.second)
        for node in [near, far] {
            #expect(node.node.trafficRules(at: node.now).entries.map(\.rule.percent) == [90])
        }
    }
}
