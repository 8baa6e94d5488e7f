import TestSupport
import Testing

@testable import DiscoveryCore

/// Clients whose answer waits until other nodes have their write.
struct AckTrackerTests {
    private func requests(_ numbers: UInt64...) -> [RequestID] { numbers.map { RequestID($0) } }

    @Test func `a client is answered with the last acknowledgement that is missing`() {
        var waiting = AckTracker()
        let one = waiting.wait(1, for: 2, until: 100)
        let other = waiting.wait(2, for: 1, until: 100)
        #expect(waiting.arrived([one]).map(\.request) == [])
        #expect(waiting.arrived([other, one]).map(\.request) == requests(2, 1))
        #expect(waiting.count == 0)
        #expect(waiting.arrived([one, other]).map(\.request) == [], "nobody is answered twice")
    }

    @Test func `one peer may acknowledge several writes of a client at once`() {
        var waiting = AckTracker()
        let number = waiting.wait(1, for: 3, until: 100)
        #expect(waiting.arrived([number, number]).map(\.request) == [])
        #expect(waiting.arrived([number]).map(\.request) == requests(1))
    }

    @Test func `a client that has waited long enough is let go, once`() {
        var waiting = AckTracker()
        let first = waiting.wait(1, for: 1, until: 100)
        _ = waiting.wait(2, for: 1, until: 110)
        #expect(waiting.nextDue == 100)
        #expect(waiting.expire(until: 99, at: 99).map(\.request) == [])
        #expect(waiting.expire(until: 100, at: 100).map(\.request) == requests(1))
        #expect(waiting.arrived([first]).map(\.request) == [])
        #expect(waiting.nextDue == 110)
        #expect(waiting.expire(until: .max, at: .max).map(\.request) == requests(2))
        #expect(waiting.count == 0 && waiting.nextDue == nil)
    }

    @Test func `who was answered before the deadline does not come up at it`() {
        var waiting = AckTracker()
        let number = waiting.wait(1, for: 1, until: 100)
        _ = waiting.wait(2, for: 1, until: 100)
        _ = waiting.arrived([number])
        #expect(waiting.expire(until: 100, at: 100).map(\.request) == requests(2))
    }

    // MARK: In a cluster

    @Test func `a write waits for the reachable nodes of the zone, for 100 ms at most`() {
        let (cluster, node) = TestCluster.withRecorders()
        let slow = cluster.recorder("p1")
        // Nobody waits for other zones.
        for address in ["p1", "x1", "x2", "y1", "y2"] {
            cluster.recorder(address).answer = { _ in nil }
        }
        let first = node.registering("h1")
        cluster.wait(99 * TimeSpan.millisecond)
        #expect(node.take(first) == nil)
        cluster.wait(TimeSpan.millisecond)
        #expect(node.take(first)?.code == 0)
        #expect(node.node.statistics.acknowledgementsMissed == 1)
        // The node has not answered for two seconds: it is given up, and nobody waits for it.
        cluster.wait(2 * TimeSpan.second)
        let second = node.registering("h2")
        cluster.settle()
        #expect(node.take(second)?.code == 0)
        slow.answer = Recorder.agree
        slow.forget()
        cluster.wait(4 * TimeSpan.second)
        #expect(slow.hosts == ["h1", "h2"])
    }

    @Test func `a write is answered as soon as all have it`() {
        let (cluster, node) = TestCluster.withRecorders()
        let request = node.registering("h1")
        #expect(node.take(request) == nil)
        cluster.settle()
        #expect(node.take(request)?.code == 0)
        #expect(node.node.waitingWrites == 0)
    }

    @Test func `an update and a deregistration wait like a registration`() {
        let (cluster, node) = TestCluster.withRecorders()
        for host in ["h1", "h2"] { _ = node.register(host) }
        cluster.wait(TimeSpan.second)
        cluster.recorder("p1").answer = { _ in nil }
        let changes = ["h1", "h2"].map { SetRequest.Change(key: key($0), status: .waiting) }
        let set = node.send { id, _ in .requested(id, .set(SetRequest(changes: changes))) }
        let cancel = node.send { id, batch in
            .requested(id, .cancel(Cancellation(key: append(key("h1").packed, to: &batch))))
        }
        cluster.wait(99 * TimeSpan.millisecond)
        for request in [set, cancel] { #expect(node.take(request) == nil) }
        cluster.wait(TimeSpan.millisecond)
        for request in [set, cancel] { #expect(node.take(request)?.code == 0) }
    }

    @Test func `a write that waits for a node that leaves is answered all the same`() {
        let cluster = TestCluster()
        let node = cluster.start("d1")
        let peer = cluster.record("p1:7171")
        _ = node.register("p1", app: "infra.discovery", addrs: ["http://p1:7171"])
        cluster.wait(TimeSpan.second)
        #expect(node.targets == ["p1:7171"])
        peer.answer = { _ in nil }
        let write = node.registering("h1")
        cluster.settle()
        #expect(node.take(write) == nil)
        _ = node.cancel("p1", app: "infra.discovery")
        #expect(node.targets == [])
        #expect(node.take(write)?.code == 0)
    }

    @Test func `before it stops a node answers all who wait`() {
        let (cluster, node) = TestCluster.withRecorders()
        cluster.recorder("p1").answer = { _ in nil }
        let write = node.registering("h1")
        cluster.settle()
        node.send { _, _ in .stopping }
        #expect(node.take(write)?.code == 0)
    }

    @Test func `a write is not reported as stored once the store has been emptied`() {
        var acks = AckTracker()
        let number = acks.add(
            .init(request: RequestID(1), missing: 1, storage: .awaited), peersWait: 10, at: 0)
        _ = acks.update([number]) { $0.storage = .reached }
        acks.noteStoreEmptied()
        #expect(acks.expire(until: 10, at: 10).map(\.storage) == [.failed])
    }
}

extension AckTracker {
    fileprivate mutating func wait(_ request: UInt64, for missing: Int, until time: TimeSpan)
        -> UInt64
    {
        let write = Write(request: RequestID(request), missing: missing, storage: .needless)
        return add(write, peersWait: time, at: 0)
    }

    fileprivate mutating func arrived(_ numbers: [UInt64]) -> [Write] {
        update(numbers) { $0.missing -= 1 }
    }
}
