import TestSupport
import Testing

@testable import DiscoveryCore

/// What nodes remember of their instances.
struct EventTests {
    private func kinds(_ report: EventReport?) -> [Event.Kind] { report?.events.map(\.kind) ?? [] }

    @Test func `each way to come and to go is remembered, with who asked`() throws {
        let node = TestNode()
        node.announce("d1")
        _ = node.register("h1", author: "10.0.0.9")
        _ = node.register("h1", addrs: ["http://2.2.2.2:80"])
        _ = node.register("h1", addrs: ["http://2.2.2.2:80"], release: "2")
        _ = node.renew("h1")
        _ = node.cancel("h1")
        _ = node.register("h2")
        let report = try #require(node.why("h1"))
        #expect(kinds(report) == [.registered, .moved, .changed, .cancelled])
        #expect(report.events[0].author.address == "10.0.0.9")
        #expect(report.events[0].origin == Array("d1".utf8))
        #expect(report.events[2].text == Array("version: 2".utf8))
        #expect(report.rows.isEmpty)
        #expect(node.why("h2")?.rows.map(\.instance.status) == [.up])
        #expect(kinds(node.why("")).count == 5)
    }

    @Test func `a lone deregistration does not keep the buffer of its turn`() throws {
        let node = TestNode()
        _ = node.register("h1")
        node.send { id, batch in
            batch.bytes.reserveCapacity(8_192)
            return .requested(id, .cancel(Cancellation(key: batch.store(key("h1").packed))))
        }
        let kept =
            node.node.removals.cancelledKeys + node.node.journal.events.events(from: 1).map(\.key)
        #expect(kept == [key("h1"), key("h1")])
        #expect(kept.allSatisfy { $0.packed.capacity < 100 })
    }

    @Test func `clients that are refused again and again displace no other event`() {
        let node = TestNode { $0.instanceBytesMax = 1 }
        _ = node.register("h1")
        for _ in 0..<100 { #expect(node.register("h2")?.code != 0) }
        #expect(kinds(node.why("h2")) == [.refused])
        #expect(node.node.journal.events.total == 2)
    }

    @Test func `an eviction says when and where the client renewed last`() throws {
        let node = TestNode()
        node.announce("d1")
        _ = node.register("h1")
        node.wait(30 * TimeSpan.second)
        _ = node.renew("h1")
        node.wait(91 * TimeSpan.second)
        let report = try #require(node.why("h1"))
        #expect(kinds(report) == [.registered, .evicted])
        let eviction = try #require(report.events.last)
        #expect(eviction.origin == Array("d1".utf8))
        #expect((90 * TimeSpan.second...91 * TimeSpan.second).contains(eviction.age))
    }

    @Test func `every node gives the same answer, and each event once`() throws {
        let cluster = TestCluster()
        let seeds = ["d1", "d2", "d3"]
        let nodes = seeds.map { cluster.start($0, seeds: seeds) }
        cluster.wait(TimeSpan.second)
        _ = nodes[0].registering("h1")
        cluster.settle()
        let cancellation = nodes[1].cancelling("h1")
        cluster.settle()
        #expect(nodes[1].take(cancellation) != nil)
        let answers = nodes.map { node in
            let question = node.asking("h1")
            cluster.settle()
            return node.events(question)
        }
        for answer in answers {
            #expect(kinds(answer) == [.registered, .cancelled])
            #expect(answer?.events.map(\.origin) == [Array("d1".utf8), Array("d2".utf8)])
            #expect(answer?.unheard == [])
        }
    }

    @Test func `a node that does not answer is named`() throws {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d1", "d2"])
        cluster.start("d2", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        _ = node.registering("h1")
        cluster.cut("d1", "d2")
        cluster.wait(TimeSpan.second)
        let question = node.asking("h1")
        cluster.wait(3 * TimeSpan.second)
        #expect(node.events(question)?.unheard == ["d2"])
    }

    /// Defect: another node could answer with any number of events, and each was looked for among
    /// all others.
    @Test func `a node that tells too many events is not listened to for long`() throws {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        other.answer = { exchange in
            guard case .events = exchange else { return Recorder.agree(exchange) }
            return .answered(
                .events(
                    (0..<100_000).map { number in
                        let time = Int64(number)
                        return Event(
                            kind: .changed, key: key("h1"), version: RecordVersion(time),
                            time: WallTime(time))
                    }))
        }
        let question = node.asking("h1")
        cluster.settle()
        let report = node.events(question)
        #expect(report?.events.count == 200 && report?.cutUntil != nil)
    }

    @Test func `a hostname has the rules that took it out, after their end and its own`() {
        let node = TestNode()
        node.fill(["sh001": 2, "sh002": 1])
        for subject in [OperatorRule.Subject.zone("sh002"), .machine("sh0011")] {
            node.steering(subject, OperatorRule(length: TimeSpan.second, reason: [0x78]))
            node.wait(2 * TimeSpan.second)
        }
        _ = node.cancel("sh0011")
        let evacuated: [Event.Kind] = [.registered, .ruleSet, .ruleExpired]
        #expect(kinds(node.why("sh0020")) == evacuated)
        #expect(kinds(node.why("sh0011")) == evacuated + [.cancelled])
        #expect(kinds(node.why("sh0010")) == [.registered])
        #expect(kinds(node.why("unknown")).isEmpty && node.why("sh0010")?.cutUntil == nil)
    }

    @Test func `a question keeps its place after a hang-up, while other nodes are asked`() {
        final class Place: Sendable {}
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        cluster.wait(5 * TimeSpan.second)
        weak var kept: Place?
        let question = nodes[0].send { id, batch in
            let place = Place()
            kept = place
            batch.places[id] = place
            return .requested(id, .why(EventQuery(app: appKey("a.b"))))
        }
        nodes[0].hangUp(question)
        #expect(kept != nil)
        cluster.settle()
        #expect(kept == nil)
    }

    @Test func `what a start brings is no event`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        for host in 0..<500 { _ = first.registering("h\(host)") }
        cluster.wait(TimeSpan.second)
        let second = cluster.start("d2", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        #expect(second.node.instanceCount >= 500)
        #expect(second.node.journal.events.total < 200)
    }

    @Test(.slow)
    func `a million events take no more memory than fifty thousand`() {
        var ring = EventRing()
        for number in 0..<1_000_000 {
            ring.append(
                Event(kind: .changed, key: key("h"), version: RecordVersion(Int64(number)), time: 0)
            )
        }
        #expect(ring.events(from: 0).count == Event.countMax)
        #expect(ring.events(from: 999_998).map(\.version) == [999_998, 999_999])
        #expect(ring.latest(2) { _ in true }.map(\.version) == [999_999, 999_998])
        let snapshot = ring
        ring.append(Event(kind: .changed, key: key("h"), version: -1, time: 0))
        #expect(snapshot.events(from: 0).map(\.version.rawValue) == Array(950_000..<1_000_000))
        #expect(snapshot.events(from: 1_000_000).isEmpty)
    }
}

extension TestNode {
    fileprivate func asking(_ host: String) -> RequestID {
        send { id, _ in
            .requested(id, .why(EventQuery(app: appKey("a.b"), hostname: Array(host.utf8))))
        }
    }

    fileprivate func events(_ request: RequestID) -> EventReport? {
        guard case .events(let report)? = take(request) else { return nil }
        return report
    }

    fileprivate func why(_ host: String) -> EventReport? { events(asking(host)) }
}
