import DiscoveryCore
import Testing

/// What responses and time-outs say about other nodes.
struct ReachabilityTests {
    private static let seeds = ["d1", "d2"]

    private func isReachable(_ address: String, from node: TestNode) -> Bool? {
        node.node.nodes.first { $0.address == address }.map { $0.status == 0 }
    }

    private func shutOuts(_ node: TestNode) -> Int {
        node.notes.count { if case .notAdmitted = $0 { true } else { false } }
    }

    /// All that the log tells about other nodes.
    private func news(_ node: TestNode) -> Int {
        node.notes.count {
            switch $0 {
            case .peerLost, .peerFound, .peerRecovered, .notAdmitted, .writeRefused: true
            default: false
            }
        }
    }

    @Test(arguments: [false, true])
    func `a node that is shut out says so once, waits for nobody and is let in at last`(
        _ fromTheStart: Bool
    ) {
        let cluster = TestCluster()
        if fromTheStart { cluster.notAdmitted = ["d1>d2"] }
        let first = cluster.start("d1", seeds: Self.seeds)
        let second = cluster.start("d2", seeds: Self.seeds)
        cluster.wait(5 * TimeSpan.second)
        cluster.notAdmitted = ["d1>d2"]
        cluster.wait(15 * TimeSpan.second)
        let before = news(first)
        let request = first.registering("h1")
        cluster.settle()
        #expect(first.take(request)?.code == 0, "at once")
        cluster.wait(TimeSpan.minute)
        #expect(shutOuts(first) == 1)
        #expect(news(first) == before, "no coming and going")
        #expect(isReachable("d2", from: first) == false)
        #expect(first.node.peerReports(at: first.now).first?.isReachable == false)

        cluster.notAdmitted = []
        cluster.wait(5 * TimeSpan.second)
        #expect(isReachable("d2", from: first) == true)
        #expect(second.hosts() == ["h1"])
        cluster.notAdmitted = ["d1>d2"]
        cluster.wait(15 * TimeSpan.second)
        #expect(shutOuts(first) == 2)
    }

    @Test(arguments: [false, true])
    func `a node that a seed refuses withholds its lists while it refills`(isLetIn: Bool) {
        let cluster = TestCluster()
        cluster.notAdmitted = ["d1>d2"]
        _ = cluster.start("d2", seeds: ["d2"])
        let refused = cluster.start("d1", seeds: Self.seeds)
        cluster.wait(20 * TimeSpan.second)
        #expect(refused.fetch()?.code == -500)
        if isLetIn { cluster.notAdmitted = [] }
        cluster.wait((isLetIn ? 10 : 20) * TimeSpan.second)
        #expect(refused.fetch()?.code == -404)
    }

    @Test func `an instance of a refused node makes no peer withhold its app`() {
        let cluster = TestCluster()
        cluster.notAdmitted = ["d1>d2"]
        let nodes = ["d2", "d1"].map { cluster.start($0, seeds: Self.seeds) }
        cluster.wait(5 * TimeSpan.second)
        _ = nodes[1].register("a")
        cluster.wait(25 * TimeSpan.second)
        #expect(nodes[0].hosts() == ["a"])
    }

    @Test func `a node that another seed admits serves its lists`() {
        let cluster = TestCluster()
        cluster.notAdmitted = ["d1>d3", "d2>d3"]
        _ = cluster.start("d3", seeds: ["d3"])
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2", "d3"]) }
        cluster.wait(20 * TimeSpan.second)
        #expect(nodes.map { $0.fetch()?.code } == [-404, -404])
    }

    @Test func `a bilibili node that was unreachable is pinged before it is compared`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["g1"])
        cluster.wait(5 * TimeSpan.second)
        cluster.cut("d1", "g1")
        cluster.wait(15 * TimeSpan.second)
        #expect(isReachable("g1", from: node) == false)
        bilibili.forget()
        cluster.cuts = []
        cluster.wait(3 * TimeSpan.second)
        #expect(
            bilibili.exchanges.prefix(1).allSatisfy {
                if case .changes = $0 { true } else { false }
            })
        #expect(isReachable("g1", from: node) == true && bilibili.comparisons > 0)
    }

    @Test func `a node that was shut out and is replaced by a bilibili node is found`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: Self.seeds)
        cluster.start("d2", seeds: Self.seeds)
        cluster.notAdmitted = ["d1>d2"]
        cluster.wait(15 * TimeSpan.second)
        #expect(shutOuts(first) == 1)
        cluster.kill("d2")
        let other = cluster.record("d2", isBilibili: true)
        cluster.wait(10 * TimeSpan.second)
        #expect(isReachable("d2", from: first) == true)
        _ = first.register("h1")
        cluster.settle()
        #expect(other.hosts.contains("h1"))
        #expect(first.node.peerReports(at: first.now).map(\.kind) == [.bilibili])
    }

    @Test func `an address where a node found itself may lead to another one later`() {
        let cluster = TestCluster()
        cluster.aliases = ["balancer": "d1"]
        let first = cluster.start("d1", seeds: ["balancer"])
        cluster.wait(TimeSpan.minute)
        #expect(first.targets == [])
        cluster.start("d2")
        cluster.aliases = ["balancer": "d2"]
        cluster.wait(20 * TimeSpan.second)
        #expect(first.targets == ["d2"], "where the node says that it is, once it has")
    }

    @Test func `connections that end again and again do not put a comparison off`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d2"])
        let other = cluster.record("d2")
        cluster.wait(5 * TimeSpan.second)
        other.forget()
        for _ in 0..<400 {
            first.hangUp(peer: "d2")
            cluster.wait(TimeSpan.second)
        }
        #expect(other.comparisons >= 35)
    }

    @Test func `a node whose connection ends is looked after at once`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: Self.seeds)
        cluster.start("d2", seeds: Self.seeds)
        cluster.wait(20 * TimeSpan.second)
        cluster.kill("d2")
        #expect(isReachable("d2", from: first) == true)
        first.hangUp(peer: "d2")
        cluster.settle()
        #expect(isReachable("d2", from: first) == false)
    }

    @Test func `a node that starts again is found as soon as it says so`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2", "d3"]
        let first = cluster.start("d1", seeds: seeds)
        cluster.start("d2", seeds: seeds)
        cluster.start("d3", seeds: seeds)
        cluster.wait(5 * TimeSpan.second)
        cluster.kill("d3")
        // Long enough for the pauses between two attempts to be at their longest.
        cluster.wait(30 * TimeSpan.second)
        #expect(isReachable("d3", from: first) == false)
        cluster.start("d3", seeds: seeds)
        cluster.wait(150 * TimeSpan.millisecond)
        #expect(isReachable("d3", from: first) == true)
    }

    @Test func `a seed that is dead is asked less and less often, but for ever`() {
        let cluster = TestCluster()
        cluster.start("d1", seeds: ["d2"])
        func asked(since start: Instant) -> [Instant] {
            cluster.traffic.filter { $0.to == "d2" && $0.at >= start }.map(\.at)
        }
        let start = cluster.now.monotonic
        cluster.wait(TimeSpan.minute)
        // Before d1 was announced d2 might have been itself: it was asked twice at the start.
        let times = Array(asked(since: start).dropFirst())
        #expect((32...62).contains(times.count), "asked \(times.count) times in a minute")
        let pauses = zip(times, times.dropFirst()).map { $1 - $0 }
        let first = [TimeSpan.second / 2, TimeSpan.second, 2 * TimeSpan.second]
        for (index, pause) in pauses.enumerated() {
            let longest = index < first.count ? first[index] : 2 * TimeSpan.second
            #expect((longest / 2...longest).contains(pause), "pause \(index)")
        }
        cluster.wait(TimeSpan.hour)
        let late = asked(since: cluster.now.monotonic - TimeSpan.minute)
        #expect((30...61).contains(late.count), "asked \(late.count) times in the last minute")
    }

    @Test func `a node that shuts this one out is asked as rarely as one that is dead`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        other.answer = { _ in .notAdmitted("code -403") }
        cluster.start("d1", seeds: ["d2"])
        cluster.wait(10 * TimeSpan.second)
        other.forget()
        cluster.wait(TimeSpan.minute)
        #expect((30...61).contains(other.exchanges.count))
    }

    @Test func `a node that refuses everything is reported, and later gets what it missed`() throws
    {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        other.answer = { _ in .refused("version 3 only") }
        _ = node.register("h1")
        cluster.settle()
        #expect(node.node.peerReports(at: node.now).map(\.isRefusing) == [true], "at once")
        cluster.wait(30 * TimeSpan.second)
        let report = try #require(node.node.peerReports(at: node.now).first)
        #expect(report.isRefusing && !report.isReachable && report.writesQueued == 1)
        #expect(node.node.nodes.map(\.status) == [0, 1])
        let reasons = node.notes.compactMap {
            if case .notUnderstood(_, _, let reason) = $0 { reason } else { nil }
        }
        #expect(reasons == ["version 3 only"])

        other.forget()
        other.answer = Recorder.agree
        cluster.wait(4 * TimeSpan.second)
        #expect(other.hosts == ["h1"])
        #expect(node.node.peerReports(at: node.now).map(\.isRefusing) == [false])
    }

    @Test func `an answer to a message that was given up changes nothing`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        let reply = PeerReply(node: NodeID(99), outcome: .answered(.changes(ChangesReply())))
        for call in [0, 1, 1_000, .max] as [UInt64] {
            node.send { _, _ in .peerReplied(call, reply) }
        }
        #expect(node.targets == ["d2"])
        other.forget()
        _ = node.register("h1")
        cluster.settle()
        #expect(other.hosts == ["h1"])
    }
}
