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

    @Test func `renewals are due when the first of them is`() {
        var queue = RenewalQueue()
        #expect(queue.due == nil)
        queue.append(5, as: .heartbeat, within: 1_000, at: 10)
        queue.append(6, as: .heartbeat, within: 100, at: 20)
        queue.append(5, as: .heartbeat, within: 100, at: 30)
        #expect(queue.due == 120 && queue.count == 2)
        for slot in [5, 6] as [Slot] { queue.remove(slot) }
        #expect(queue.due == nil)
    }

    @Test func `slots that come and go keep the others in order while a peer is away`() {
        var queue = SlotQueue()
        for round in 0..<100_000 as Range<UInt32> {
            queue.append(Slot(round % 500), since: 0)
            if round % 500 >= 3 { queue.remove(Slot(round % 500)) }
        }
        #expect(queue.popAll().map(\.slot) == [0, 1, 2])
    }

    @Test func `queries keep their age when another peer takes them over`() {
        var (one, other) = (RenewalQueue(), RenewalQueue())
        one.append(1, as: .query, within: 0, at: 10)
        other.append(2, as: .query, within: 0, at: 5)
        other.append(1, as: .query, within: 0, at: 6)
        one.absorb(other)
        #expect(one.count == 2 && one.queriesSince == 5)
        #expect(one.popFirst(of: .query)?.slot == 2)
        #expect(one.queriesSince == 6)
    }

    @Test func `urgent writes go first, and outlast an overflow`() {
        var outbox = Outbox()
        outbox.append(key("h0"), as: .repair, since: 1)
        for name in ["h1", "h2", "h3"] { outbox.append(key(name), since: 2) }
        outbox.append(key("h2"), as: .withdrawal, since: 3)
        outbox.append(key("h1").drain, since: 4)
        #expect(keys(outbox) == [key("h1").drain, key("h2"), key("h1"), key("h3"), key("h0")])
        _ = outbox.dropWrites(keeping: 3)
        #expect(keys(outbox) == [key("h1").drain, key("h2")])
    }

    @Test func `each write leaves once, however often its priority changes`() {
        var (outbox, held, random) = (Outbox(), Set<InstanceKey>(), SplitMix64(seed: 1))
        for _ in 0..<20_000 {
            let name = key("h\(random.next() % 50)")
            outbox.append(name, as: random.next() % 2 == 0 ? .repair : .withdrawal, since: 0)
            held.insert(name)
            guard let (sent, _) = outbox.popWrite(of: .withdrawal) else { continue }
            #expect(held.remove(sent) != nil)
        }
        #expect(keys(outbox).count == held.count && Set(keys(outbox)) == held)
    }

    @Test func `a peer that takes the place of another one is sent what both were to get`() {
        var (one, other) = (Outbox(), Outbox())
        one.append(key("h1"), waiting: [1], since: 10)
        other.append(key("h2"), since: 5)
        other.append(key("h1"), waiting: [2], since: 5)
        one.absorb(other)
        #expect(keys(one) == [key("h1"), key("h2")])
        #expect(one.releaseWaiting() == [1, 2])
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
        let hanging = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.outboxMax = 20 }
        cluster.wait(TimeSpan.second)
        hanging.answer = { _ in nil }
        let requests = (0..<22).map { node.registering("h\($0)") }
        cluster.settle()
        #expect(node.take(requests[0]) == nil, "on its way")
        #expect(requests[1...].allSatisfy { node.take($0)?.code == 0 })
    }
}
