import DiscoveryCore
import TestSupport
import Testing

/// A node that starts learns from the others what they hold, call by call.
struct StartupSyncTests {
    /// What a starting node asks, and answers as they come.
    private final class Start {
        let node: TestNode
        var calls: [PeerCall] = []

        init(_ seeds: [String]) {
            node = TestNode { settings in
                settings.cluster.buckets = 16
                // One part goes with each question about entries.
                settings.cluster.entriesBytesMax = 1
                settings.cluster.configured = seeds.map { .init(address: $0, zone: "sh001") }
            }
            node.send { _, _ in .started }
            calls = node.takeCalls()
        }

        /// Answers the oldest call to this address.
        func answer(_ address: String, _ outcome: PeerReply.Outcome) {
            guard let index = calls.firstIndex(where: { $0.address == address }) else {
                Issue.record("nothing was asked of \(address)")
                return
            }
            let call = calls.remove(at: index)
            let id = NodeID(Array(address.utf8).reduce(0) { $0 << 8 | UInt64($1) })
            node.send { _, _ in .peerReplied(call.id, PeerReply(node: id, outcome: outcome)) }
            calls += node.takeCalls(answeringChecksAs: id)
        }

        func wait(_ duration: TimeSpan) {
            node.wait(duration)
            calls += node.takeCalls()
        }

        /// The parts that the node asks this address about.
        func parts(_ address: String) -> [[UInt16]] {
            calls.compactMap {
                guard $0.address == address, case .entries(let entries) = $0.exchange else {
                    return nil
                }
                return entries.buckets
            }
        }
    }

    private let everything = PeerReply.Outcome.answered(
        .digests([0, 5, 0, 0, 7] + Array(repeating: 0, count: 11), isComplete: true))

    private func told(_ hosts: String..., bucketCount: Int = 1) -> PeerReply.Outcome {
        told(hosts, bucketCount: bucketCount)
    }

    private func told(_ hosts: [String], bucketCount: Int = 1) -> PeerReply.Outcome {
        var differences = Differences()
        differences.records = hosts.map { record($0, version: 7) }
        differences.bucketCount = bucketCount
        return .answered(.entries(differences))
    }

    @Test func `a node without others is there at once`() {
        #expect(Start([]).node.takeJoined())
    }

    @Test(arguments: [1, 2, 5_000])
    func `a node copies from a later release that has further buckets`(further: Int) {
        let start = Start(["d2"])
        let digests: [UInt64] = [0, 5] + Array(repeating: 0, count: 14 + further)
        start.answer("d2", .answered(.digests(digests, isComplete: true)))
        #expect(start.parts("d2") == [[1]] && !start.node.takeJoined())
    }

    @Test func `all configured nodes are asked at once, and nothing is known yet`() {
        let start = Start(["d2", "d3"])
        #expect(start.calls.map(\.address) == ["d2", "d3"])
        #expect(start.calls.allSatisfy { $0.exchange == .compare(digest: 0, rules: [0, 0]) })
        #expect(!start.node.takeJoined())
    }

    @Test func `one node that tells everything is enough`() {
        let start = Start(["d2", "d3"])
        start.answer("d2", everything)
        #expect(start.parts("d2") == [[1]])
        start.answer("d2", told("h1"))
        #expect(start.parts("d2") == [[4]])
        #expect(!start.node.takeJoined())
        start.answer("d2", told("h2"))
        #expect(start.node.takeJoined(), "nobody waits for d3")
        #expect(start.node.hosts() == ["h1", "h2"])
    }

    @Test func `a large answer is merged in small steps, while the next one is on its way`() {
        let start = Start(["d2"])
        start.answer("d2", everything)
        start.answer("d2", told((0..<2_000).map { "h\($0)" }))
        #expect(start.parts("d2") == [[4]])
        #expect((1...600).contains(start.node.node.instanceCount))
        start.answer("d2", told("last"))
        #expect(!start.node.takeJoined(), "most of it is not merged yet")
        start.wait(0)
        #expect(start.parts("d2") == [[]] && !start.node.takeJoined(), "tombstones come last")
        start.answer("d2", told())
        #expect(start.node.takeJoined())
        #expect(start.node.node.instanceCount == 2_001)
    }

    @Test func `while one node tells everything no other one is asked to`() {
        let start = Start(["d2", "d3"])
        start.answer("d2", everything)
        start.answer("d3", everything)
        #expect(start.parts("d2") == [[1]] && start.parts("d3") == [])
    }

    /// Where the first node stops telling: at the beginning, or in the middle.
    @Test(arguments: [false, true])
    func `where one node fails to tell what it holds, the next is asked`(inTheMiddle: Bool) {
        let start = Start(["d2", "d3"])
        start.answer("d2", everything)
        start.answer("d3", everything)
        if inTheMiddle { start.answer("d2", told("h1")) }
        start.answer("d2", .failed("timed out"))
        start.wait(TimeSpan.second)
        #expect(!start.node.takeJoined())
        start.answer("d3", everything)
        #expect(start.parts("d3") == [[1]])
        while !start.parts("d3").isEmpty { start.answer("d3", told("h1", "h2")) }
        #expect(start.node.takeJoined())
        #expect(start.node.hosts() == ["h1", "h2"])
    }

    /// Defect: the node took the part it had for everything, and opened its port.
    @Test(arguments: [PeerReply.Outcome.failed("reset"), .answered(.later)])
    func `one lost answer does not end a start`(outcome: PeerReply.Outcome) {
        let start = Start(["d2"])
        start.answer("d2", everything)
        start.answer("d2", told("h1"))
        start.answer("d2", outcome)
        start.wait(TimeSpan.second)
        #expect(!start.node.takeJoined())
        start.answer("d2", everything)
        while !start.parts("d2").isEmpty { start.answer("d2", told("h1", "h2")) }
        #expect(start.node.takeJoined())
        #expect(start.node.hosts() == ["h1", "h2"])
    }

    @Test(
        arguments: [.refused("HTTP 400"), .failed("reset")] as [PeerReply.Outcome])
    func `who cannot tell what it holds is asked once while another one is waited for`(
        outcome: PeerReply.Outcome
    ) {
        let start = Start(["d2", "d3"])
        start.answer("d2", outcome)
        start.wait(14 * TimeSpan.second)
        #expect(start.calls.map(\.address) == ["d3"])
        #expect(!start.node.takeJoined())
        start.wait(2 * TimeSpan.second)
        #expect(start.node.takeJoined(), "at the deadline")
    }

    @Test func `a node that none of the others can tell anything is there as soon as all say so`() {
        let start = Start(["d2", "d3"])
        start.answer("d2", .failed("refused"))
        #expect(!start.node.takeJoined())
        start.answer("d3", .refused("HTTP 400"))
        #expect(start.node.takeJoined())
    }

    /// Defect: a stranger's questions kept a node busy, and one that started learned nothing.
    @Test func `a node that has too much to do is asked again`() {
        let start = Start(["d2"])
        for _ in 0..<3 {
            start.answer("d2", .answered(.later))
            start.wait(TimeSpan.second)
            #expect(!start.node.takeJoined())
        }
        start.answer("d2", everything)
        while !start.parts("d2").isEmpty { start.answer("d2", told("h1")) }
        #expect(start.node.takeJoined() && start.node.hosts() == ["h1"])
    }

    /// Nodes that start together know nothing, and must not keep each other from saying so.
    @Test func `a node that does not know everything itself is not enough`() {
        let start = Start(["d2", "d3"])
        start.answer("d2", .answered(.same(isComplete: false)))
        #expect(!start.node.takeJoined())
        start.answer("d3", .answered(.same(isComplete: false)))
        #expect(start.node.takeJoined())
    }

    @Test func `an answer that brings nothing does not make the start endless`() {
        let start = Start(["d2"])
        start.answer("d2", everything)
        start.answer("d2", told(bucketCount: 0))
        #expect(start.parts("d2") == [[4]])
        start.answer("d2", told(bucketCount: 0))
        #expect(start.calls.isEmpty)
        #expect(start.node.takeJoined())
    }

    /// The end of the joining may be in the effects of any step, not only in those of the clock.
    @Test func `a schedule that comes as the joining ends may be what ends it`() {
        let start = Start(["d2"])
        start.node.now.wall += TimeSpan.minute
        start.node.now.monotonic += TimeSpan.minute
        start.node.send { _, _ in .scheduled([]) }
        #expect(start.node.takeJoined())
    }

    // MARK: Telling everything

    private func isComplete(_ node: TestNode) -> Bool? {
        switch node.answer(.compare(digest: 0)) {
        case .same(let isComplete), .digests(_, let isComplete): isComplete
        default: nil
        }
    }

    /// By then every living instance has renewed somewhere.
    @Test func `a node that learned from nobody knows everything after 35 s`() {
        let start = Start(["d2"])
        start.answer("d2", .failed("refused"))
        #expect(isComplete(start.node) == false)
        start.wait(35 * TimeSpan.second - 1)
        #expect(isComplete(start.node) == false)
        start.wait(1)
        #expect(isComplete(start.node) == true)
    }

    @Test func `a node that was told everything can tell it at once`() {
        let start = Start(["d2"])
        start.answer("d2", .answered(.same(isComplete: true)))
        #expect(isComplete(start.node) == true)
    }

    /// Defect: it told a starting node that what it held from before the stop was everything.
    @Test func `a node that was stopped does not know everything for 35 s`() {
        let start = Start(["d2"])
        start.answer("d2", .answered(.same(isComplete: true)))
        start.node.announce("d1")
        start.node.now.monotonic += 10 * TimeSpan.minute
        start.node.tick()
        start.wait(35 * TimeSpan.second - 1)
        #expect(isComplete(start.node) == false)
        start.wait(1)
        #expect(isComplete(start.node) == true)
    }

    /// Defect: parts that were left out counted as compared.
    @Test func `a node that could not compare everything does not say that it knows everything`() {
        let node = TestNode {
            $0.cluster.buckets = 1
            $0.cluster.bucketBytesMax = 100
            $0.cluster.configured = [.init(address: "d2", zone: "sh001")]
        }
        for host in 0..<20 { _ = node.register("h\(host)") }
        node.send { _, _ in .started }
        let id = node.takeCalls()[0].id
        let sums = PeerReply(node: NodeID(2), outcome: .answered(.digests([5], isComplete: true)))
        node.send { _, _ in .peerReplied(id, sums) }
        _ = node.takeCalls(answeringChecksAs: NodeID(2))
        #expect(node.takeJoined())
        #expect(isComplete(node) == false)
    }

    // MARK: In a cluster

    @Test func `a node that starts takes over what the others hold`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2"])
        #expect(first.register("h1")?.code == 0)
        #expect(first.register("h2", status: .waiting)?.code == 0)
        #expect(first.cancel("h2")?.code == 0)
        cluster.wait(10 * TimeSpan.second)
        let second = cluster.start("d2", seeds: ["d1", "d2"])
        #expect(second.hosts() == ["h1"])
        #expect(agree([first, second]))
        let told = second.notes.compactMap { note -> [Int]? in
            guard case .joined(let nodes, let of, let instances) = note else { return nil }
            return [nodes, of, instances]
        }
        #expect(told == [[1, 2, 2]], "h1 and the first node")
    }

    @Test func `nodes that all start together tell each other nothing that ends a protection`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2"]
        func protect(_ settings: inout NodeSettings) {
            settings.startupProtection = 60 * TimeSpan.second
        }
        let nodes = seeds.map { cluster.start($0, seeds: seeds, protect) }
        cluster.wait(50 * TimeSpan.second)
        for node in nodes { #expect(node.isProtectedAtStart) }
        _ = nodes[0].register("h1")
        cluster.wait(45 * TimeSpan.second)
        _ = nodes[0].renew("h1")
        let third = cluster.start("d3", seeds: seeds, protect)
        #expect(!third.isProtectedAtStart)
        #expect(third.hosts() == ["h1"])
    }
}
