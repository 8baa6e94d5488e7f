import TestSupport
import Testing

@testable import DiscoveryCore

/// What waits for one peer, and what is done if it becomes too much.
struct OutboxTests {
    private func keys(_ outbox: Outbox) -> [InstanceKey] {
        var outbox = outbox
        var keys: [InstanceKey] = []
        while let (key, _) = outbox.popWrite() { keys.append(key) }
        return keys
    }

    private func slots(_ outbox: Outbox) -> [Slot] {
        var outbox = outbox
        var slots: [Slot] = []
        while let slot = outbox.popRenewal() { slots.append(slot) }
        return slots
    }

    @Test func `an instance that is written again keeps its place, and all who wait for it`() {
        var outbox = Outbox()
        outbox.append(key("h1"), waiting: [1], since: 10)
        outbox.append(key("h2"), since: 20)
        outbox.append(key("h1"), waiting: [2], since: 30)
        #expect(keys(outbox) == [key("h1"), key("h2")])
        #expect(outbox.lag(at: 50) == 40)
        #expect(outbox.releaseWaiting() == [1, 2])
        #expect(outbox.releaseWaiting() == [] && outbox.writeCount == 2)
        #expect(outbox.dropWrites() == [] && outbox.isEmpty)
    }

    @Test func `writes are due at once, renewals once enough of them or of time has gathered`() {
        var outbox = Outbox()
        func due() -> Instant? { outbox.due(countMax: 3, renewalDelay: 100) }
        #expect(due() == nil)
        outbox.renew(5, at: 10)
        outbox.renew(6, at: 20)
        outbox.renew(5, at: 30)
        #expect(due() == 110)
        outbox.renew(7, at: 30)
        #expect(due() == .min)
        outbox.forgetRenewal(7)
        #expect(due() == 110)
        outbox.append(key("h1"), since: 40)
        #expect(due() == .min)
    }

    @Test func `slots that come and go do not pile up while a peer is away`() {
        var outbox = Outbox()
        for round in 0..<100_000 as Range<UInt32> {
            outbox.renew(Slot(round % 500), at: 0)
            if round % 500 >= 3 { outbox.forgetRenewal(Slot(round % 500)) }
        }
        #expect(outbox.renewalCount == 3)
        #expect(slots(outbox).sorted() == [0, 1, 2])
    }

    @Test func `a peer that takes the place of another one is told what both were to hear`() {
        var (one, other) = (Outbox(), Outbox())
        one.append(key("h1"), waiting: [1], since: 10)
        one.renew(1, at: 10)
        other.append(key("h2"), since: 5)
        other.append(key("h1"), waiting: [2], since: 5)
        other.renew(2, at: 5)
        other.renew(1, at: 5)
        one.absorb(other)
        #expect(keys(one) == [key("h1"), key("h2")])
        #expect(one.releaseWaiting() == [1, 2])
        #expect(slots(one) == [1, 2])
    }

    // MARK: Overflows

    private func overflows(_ node: TestNode) -> Int? {
        node.node.peerReports(at: node.now).first?.statistics.overflows
    }

    @Test func `more writes than an outbox holds are left to a comparison, and arrive`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2"]) { $0.cluster.outboxMax = 10 }
        let second = cluster.start("d2", seeds: ["d1", "d2"])
        cluster.wait(5 * TimeSpan.second)
        cluster.cut("d1", "d2")
        cluster.wait(3 * TimeSpan.second)
        for host in 0..<100 { _ = first.register("h\(host)") }
        #expect((overflows(first) ?? 0) > 0)
        cluster.cuts = []
        cluster.wait(40 * TimeSpan.second)
        #expect(second.hosts().count == 100)
    }

    @Test func `what is passed on is bounded like what clients write`() {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.outboxMax = 10 }
        cluster.start("d2")
        cluster.wait(5 * TimeSpan.second)
        cluster.kill("d2")
        cluster.wait(15 * TimeSpan.second)
        node.hear(
            (0..<100).map { record("h\($0)", version: node.now.version) }, isSameZone: false)
        #expect(overflows(node) == 1)
        #expect(node.node.peerReports(at: node.now).first?.writesQueued == 0)
    }

    @Test func `a write that makes an outbox overflow waits for nobody`() {
        let cluster = TestCluster()
        let silent = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.outboxMax = 20 }
        cluster.wait(TimeSpan.second)
        silent.answer = { _ in nil }
        let requests = (0..<22).map { node.registering("h\($0)") }
        cluster.settle()
        #expect(node.take(requests[0]) == nil, "on its way")
        #expect(requests[1...].allSatisfy { node.take($0)?.code == 0 })
    }
}
