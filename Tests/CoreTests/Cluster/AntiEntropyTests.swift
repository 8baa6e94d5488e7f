import DiscoveryCore
import TestSupport
import Testing

/// How two nodes find out in what they differ, and what it costs.
struct AntiEntropyTests {
    private let seeds = ["d1", "d2"]

    private func entries(_ sent: ArraySlice<TestCluster.Sent>) -> [Entries] {
        sent.compactMap { if case .entries(let entries) = $0.exchange { entries } else { nil } }
    }

    @Test func `what one node fetches from another zone reaches its whole zone at once`() {
        let cluster = TestCluster()
        let near = seeds.map { cluster.start($0, seeds: seeds, zones: ["sh002": ["e1"]]) }
        let far = cluster.start("e1", zone: "sh002", zones: ["sh001": seeds])
        cluster.firewalls = ["e1>d1", "e1>d2", "d2>e1"]
        cluster.wait(15 * TimeSpan.second)
        for host in ["h1", "h2", "h3"] {
            _ = far.register(host)
            for _ in 0..<120 where near[0].held(host) == nil {
                cluster.wait(100 * TimeSpan.millisecond)
            }
            cluster.wait(200 * TimeSpan.millisecond)
            #expect(near[1].held(host) != nil)
        }
    }

    // MARK: Costs

    private func keyCount(_ exchange: Exchange) -> Int {
        switch exchange {
        case .entries(let entries): entries.instances.count
        case .changes(let changes): changes.records.count + changes.renewals.count
        case .compare, .events, .eventSync, .consumers, .checkRequests, .zoneResults: 0
        }
    }

    private func keyCount(_ reply: ExchangeReply) -> Int {
        switch reply {
        case .entries(let told): told.wanted.count + told.records.count
        case .changes(let reply): reply.wanted.count + reply.newer.count
        case .same, .digests, .groups, .later, .events, .eventSync, .consumers, .checkResponses,
            .zoneResults:
            0
        }
    }

    @Test(.slow)
    func `one instance that differs among 5,000 costs one part, not 5,000`() {
        let cluster = TestCluster()
        // Some twenty instances in each part.
        let nodes = seeds.map { cluster.start($0, seeds: seeds) { $0.cluster.buckets = 256 } }
        cluster.wait(5 * TimeSpan.second)
        var batch = Batch()
        for host in 0..<5_000 {
            batch.inputs.append(
                .requested(
                    RequestID(UInt64(1_000_000 + host)),
                    .register(Registration(key: key("h\(host)"), content: content(), status: .up))))
        }
        nodes[0].step(batch)
        cluster.wait(15 * TimeSpan.second)
        #expect(nodes.map { $0.node.instanceCount } == [5_002, 5_002])

        let (sent, answered) = (cluster.traffic.count, cluster.replies.count)
        // As if told by a third node: d1 passes it on to nobody.
        nodes[0].hear([
            record("h7", version: nodes[0].now.version, content: content(version: "2"))
        ])
        cluster.wait(11 * TimeSpan.second)
        #expect(agree(nodes))
        for node in nodes { #expect(node.held("h7")?.content == content(version: "2")) }
        let told =
            cluster.traffic[sent...].reduce(0) { $0 + keyCount($1.exchange) }
            + cluster.replies[answered...].reduce(0) { $0 + keyCount($1) }
        #expect((1...40).contains(told), "\(told) keys")
        #expect(entries(cluster.traffic[sent...]).allSatisfy { $0.buckets.count == 1 })
    }

    @Test func `what is listed of a large difference fits into messages of bounded size`() {
        let cluster = TestCluster()
        let sizeMax = 400
        func change(_ settings: inout NodeSettings) {
            settings.cluster.buckets = 64
            settings.cluster.entriesBytesMax = sizeMax
            // So that a comparison has to find what the outbox gave up.
            settings.cluster.outboxMax = 40
        }
        let left = cluster.start("d1", seeds: ["d2"], change)
        let right = cluster.start("d2", seeds: ["d1"], change)
        cluster.wait(TimeSpan.second)
        cluster.cut("d1", "d2")
        cluster.wait(12 * TimeSpan.second)
        for host in 0..<120 { _ = (host % 2 == 0 ? left : right).register("h\(host)") }
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(left.hosts().count == 120)
        #expect(right.hosts().count == 120)
        let listed = entries(cluster.traffic[...])
        #expect(listed.count > 3)
        for entries in listed {
            let size = entries.instances.reduce(0) { $0 + $1.key.packed.count + 16 }
            // The last part may go beyond it: a few keys of some twenty bytes.
            #expect(size < sizeMax + 500)
        }
    }

    @Test func `what cannot be taken over is not asked for again and again`() {
        let cluster = TestCluster()
        func change(_ settings: inout NodeSettings) { settings.cluster.replyBytesMax = 400 }
        let full = cluster.start("d1", seeds: seeds) {
            change(&$0)
            $0.instanceBytesMax = 1
        }
        let other = cluster.start("d2", seeds: seeds, change)
        for host in 0..<60 { _ = other.register("h\(host)") }
        cluster.wait(TimeSpan.minute)
        #expect(full.node.instanceCount == 1, "itself")
        let asked = entries(cluster.traffic.filter { $0.from == "d1" }[...]).count
        #expect((1...100).contains(asked), "\(asked) times in a minute")
    }

    @Test func `a part that fills several answers is told to its end`() {
        let cluster = TestCluster()
        func change(_ settings: inout NodeSettings) {
            settings.cluster.buckets = 2
            settings.cluster.replyBytesMax = 1_000
        }
        let first = cluster.start("d1", seeds: seeds, change)
        for host in 0..<100 { _ = first.register("h\(host)") }
        let second = cluster.start("d2", seeds: seeds, change)
        #expect(second.hosts().count == 100)
    }

    @Test func `a part that is too large is left out, and said so`() {
        let cluster = TestCluster()
        func change(_ settings: inout NodeSettings) {
            // All keys fall together.
            settings.cluster.buckets = 1
            settings.cluster.bucketBytesMax = 400
        }
        let nodes = seeds.map { cluster.start($0, seeds: seeds, change) }
        cluster.wait(TimeSpan.second)
        for host in 0..<50 { _ = nodes[0].register("h\(host)") }
        cluster.settle()
        nodes[0].hear([record("odd", version: 7)])
        cluster.wait(TimeSpan.minute)
        #expect(nodes[1].node.instanceCount == 52, "what is told needs no comparison")
        #expect(!nodes[1].hosts().contains("odd"))
        for node in nodes {
            let notes = node.notes.count { if case .bucketTooLarge = $0 { true } else { false } }
            #expect((1...2).contains(notes))
        }
    }

    // MARK: Answers

    @Test func `differences are told part by part until the answer is full`() {
        let node = TestNode {
            $0.cluster.buckets = 16
            $0.cluster.replyBytesMax = 1_000
        }
        for host in 0..<200 { _ = node.register("h\(host)") }
        guard case .entries(let told)? = node.answer(.entries(Entries(buckets: Array(0..<16))))
        else {
            Issue.record("no answer")
            return
        }
        #expect((1...2).contains(told.bucketCount))
        #expect((10..<30).contains(told.records.count))
    }

    @Test func `the newer of two versions is told, or asked for`() throws {
        let node = TestNode { $0.cluster.buckets = 1 }
        for host in ["same", "newer here", "newer there", "only here"] { _ = node.register(host) }
        _ = node.register("cancelled here")
        _ = node.cancel("cancelled here")
        func entry(_ host: String, _ difference: Int64) -> Entries.Entry {
            let held = node.held(host)
            return Entries.Entry(
                key: key(host),
                version: (held?.version ?? node.now.version).advanced(by: difference),
                digest: difference == 0 ? held?.digest ?? 5 : 5)
        }
        let theirs = [
            entry("same", 0), entry("newer here", -1), entry("newer there", 1),
            entry("only there", 0), entry("cancelled here", -1),
        ]
        let reply = node.answer(.entries(Entries(buckets: [0], instances: theirs)))
        guard case .entries(let told)? = reply else {
            Issue.record("no answer")
            return
        }
        #expect(Set(told.wanted) == [key("newer there"), key("only there")])
        #expect(
            Set(told.records.map(\.key.host)) == ["newer here", "only here", "cancelled here"])
        #expect(told.records.filter { $0.kind == .cancelled }.map(\.key.host) == ["cancelled here"])
    }

    @Test func `a flood of comparisons is answered in steps, with renewals in between`() {
        let node = TestNode { $0.cluster.buckets = 1 }
        let large = String(repeating: "x", count: 50_000)
        for host in 0..<20 { _ = node.register("h\(host)", metadata: [("a", large)]) }
        var batch = Batch()
        for id in 0..<50 as Range<UInt64> {
            batch.inputs.append(
                .requested(RequestID(1_000 + id), .exchange(.entries(Entries(buckets: [0])))))
        }
        node.step(batch)
        #expect((1...2).contains(node.answers.count))
        #expect(node.node.nextDeadline == .min)
        #expect(node.renew("h0")?.code == 0)
        node.wait(0)
        #expect(node.answers.count == 50)
    }

    @Test func `a node that is slow to tell what differs is not lost for it`() {
        let cluster = TestCluster()
        let slow = cluster.record("d2")
        slow.answer = { exchange in
            switch exchange {
            case .changes, .events, .eventSync, .consumers, .checkRequests, .zoneResults:
                Recorder.agree(exchange)
            case .compare: .answered(.digests(Array(repeating: 7, count: 16), isComplete: true))
            case .entries: nil
            }
        }
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(3 * TimeSpan.minute)
        #expect(!node.notes.contains { if case .peerLost = $0 { true } else { false } })
        #expect(node.targets == ["d2"])
        #expect(slow.entriesCount > 3, "the node is asked all the same")
    }

    // MARK: What is reported

    private func statistics(_ node: TestNode) -> PeerStatistics? {
        node.node.peerReports(at: node.now).first?.statistics
    }

    /// A node that differs in everything, and tells these differences.
    private func answer(_ differences: Differences) -> (Exchange) -> PeerReply.Outcome? {
        return { exchange in
            switch exchange {
            case .changes, .events, .eventSync, .consumers, .checkRequests, .zoneResults:
                return Recorder.agree(exchange)
            case .compare:
                return .answered(.digests(Array(repeating: 7, count: 16), isComplete: true))
            case .entries(let entries):
                var differences = entries.buckets.isEmpty ? Differences() : differences
                differences.bucketCount = entries.buckets.count
                return .answered(.entries(differences))
            }
        }
    }

    /// Defect: after a node had joined bilibili nodes, `discovery_peer_divergent` showed all
    /// instances for minutes.
    @Test func `what a node has learned from a bilibili node does not count as a difference`() {
        let cluster = TestCluster()
        var differences = Differences()
        differences.records = (0..<50).map { record("h\($0)", version: 7) }
        cluster.record("d2", isBilibili: true).answer = answer(differences)
        let node = cluster.start("d1", seeds: ["d2"])
        #expect(node.hosts().count == 50)
        #expect(statistics(node)?.repairs == 50)
        #expect(statistics(node)?.divergent == 0)
    }

    @Test func `what differed from a node that is gone is not told for ever`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        var differences = Differences()
        differences.wanted = [key("h1")]
        other.answer = answer(differences)
        let node = cluster.start("d1", seeds: ["d2"])
        #expect(statistics(node)?.divergent == 1)
        other.answer = { _ in .failed("reset") }
        _ = node.register("h2")
        cluster.wait(TimeSpan.second)
        #expect(statistics(node)?.divergent == 0)
    }

    @Test func `records of another node that break the limits are counted and told of`() {
        let cluster = TestCluster()
        var differences = Differences()
        differences.skipped = 3
        cluster.record("d2").answer = answer(differences)
        let node = cluster.start("d1", seeds: ["d2"])
        let told = node.notes.compactMap { note -> Int? in
            if case .recordsSkipped("d2", let count) = note { count } else { nil }
        }
        #expect(told == [3])
        #expect(statistics(node)?.skipped == 3)
    }
}
