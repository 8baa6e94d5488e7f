import DiscoveryCore
import TestSupport
import Testing

/// What was missed is made up for, whoever missed it.
struct RepairTests {
    private static let seeds = ["d1", "d2"]

    /// d1 and d2 in sh001, e1 and e2 in sh002, all seeds of all.
    private func makeCluster() -> (TestCluster, [TestNode]) {
        let cluster = TestCluster()
        let others = ["e1", "e2"]
        var nodes: [TestNode] = []
        for address in Self.seeds {
            nodes.append(cluster.start(address, seeds: Self.seeds, zones: ["sh002": others]))
        }
        for address in others {
            nodes.append(
                cluster.start(
                    address, zone: "sh002", seeds: others, zones: ["sh001": Self.seeds]))
        }
        cluster.wait(5 * TimeSpan.second)
        return (cluster, nodes)
    }

    private func evicted(_ node: TestNode) -> [String] {
        node.notes.compactMap { note in
            switch note {
            case .evicted(let key, _, _), .evictedElsewhere(let key, _): key.host
            default: nil
            }
        }
    }

    @Test func `a write is on every node of every zone at once`() {
        let (cluster, nodes) = makeCluster()
        _ = nodes[0].register("h1")
        cluster.settle()
        for node in nodes { #expect(node.hosts() == ["h1"]) }
        _ = nodes[3].cancel("h1")
        cluster.settle()
        for node in nodes { #expect(node.hosts() == []) }
    }

    // MARK: Partitions

    @Test func `two zones agree within twenty seconds of the end of a partition, both ways`() {
        let (cluster, nodes) = makeCluster()
        _ = nodes[0].register("old")
        cluster.settle()
        for left in ["d1", "d2"] { for right in ["e1", "e2"] { cluster.cut(left, right) } }
        cluster.wait(30 * TimeSpan.second)
        _ = nodes[0].register("left")
        _ = nodes[2].register("right")
        _ = nodes[1].cancel("old")
        cluster.wait(10 * TimeSpan.second)
        #expect(nodes[2].hosts() == ["old", "right"])
        #expect(nodes[0].hosts() == ["left"])
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        for node in nodes { #expect(node.hosts() == ["left", "right"]) }
        #expect(agree(nodes))
    }

    @Test func `both sides of a one-way partition end up with everything`() {
        let (cluster, nodes) = makeCluster()
        cluster.cuts = ["d1>d2"]
        cluster.wait(5 * TimeSpan.second)
        _ = nodes[0].register("first")
        _ = nodes[1].register("second")
        cluster.wait(20 * TimeSpan.second)
        #expect(nodes[0].hosts() == ["first", "second"])
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        for node in nodes { #expect(node.hosts() == ["first", "second"]) }
    }

    @Test func `a change that came while a node was away wakes its pollers when it is back`() {
        let (cluster, nodes) = makeCluster()
        _ = nodes[0].register("h1")
        cluster.wait(TimeSpan.second)
        for other in ["d1", "e1", "e2"] { cluster.cut("d2", other) }
        cluster.wait(5 * TimeSpan.second)
        let poll = nodes[1].poll([("a.b", nodes[1].latest())])
        _ = nodes[0].register("h2")
        cluster.wait(3 * TimeSpan.second)
        #expect(nodes[1].take(poll) == nil)
        cluster.cuts = []
        cluster.wait(10 * TimeSpan.second)
        #expect(nodes[1].take(poll)?.view?.hosts == ["h1", "h2"])
    }

    // MARK: Starts

    @Test func `a node that lost its memory is filled, and does not empty the others`() {
        let (cluster, nodes) = makeCluster()
        for host in 0..<50 { _ = nodes[0].register("h\(host)") }
        cluster.wait(TimeSpan.second)
        cluster.kill("d2")
        cluster.wait(5 * TimeSpan.second)
        let again = cluster.start("d2", seeds: Self.seeds, zones: ["sh002": ["e1", "e2"]])
        #expect(again.hosts().count == 50)
        cluster.wait(20 * TimeSpan.second)
        #expect(nodes[0].hosts().count == 50)
        #expect(nodes[3].hosts().count == 50)
        #expect(agree([again, nodes[0]]))
    }

    @Test func `who has seen a change that was lost is told of the next one`() {
        let cluster = TestCluster()
        let nodes = Self.seeds.map { cluster.start($0, seeds: Self.seeds) }
        cluster.wait(5 * TimeSpan.second)
        nodes[0].now.wall += TimeSpan.hour
        _ = nodes[0].register("h1")
        cluster.wait(15 * TimeSpan.second)
        cluster.cut("d1", "d2")
        _ = nodes[1].register("lost")
        let told = nodes[1].latest()
        cluster.kill("d2")
        cluster.cuts = []
        cluster.wait(TimeSpan.second)
        let again = cluster.start("d2", seeds: Self.seeds)
        #expect(again.hosts() == ["h1"])
        // The clock of the node is behind too: both changes move the same timestamp on.
        _ = again.register("h2")
        let poll = again.poll([("a.b", told)])
        cluster.wait(31 * TimeSpan.second)
        #expect(again.take(poll)?.view?.hosts == ["h1", "h2"])
    }

    /// The clock that the node starts again with.
    @Test(arguments: [0, -TimeSpan.hour])
    func `a client of a node that started again is told what it has missed`(skew: TimeSpan) {
        let cluster = TestCluster()
        let nodes = Self.seeds.map { cluster.start($0, seeds: Self.seeds) }
        for host in ["h1", "h2"] { _ = nodes[0].register(host) }
        cluster.wait(40 * TimeSpan.second)
        let told = nodes[0].latest()
        cluster.kill("d1")
        _ = nodes[1].cancel("h2")
        cluster.wait(TimeSpan.second)
        let again = cluster.start("d1", seeds: Self.seeds, skew: skew)
        let poll = again.poll([("a.b", told)])
        cluster.wait(30 * TimeSpan.second + 20 * TimeSpan.millisecond)
        #expect(again.take(poll)?.view?.hosts == ["h1"])
    }

    @Test func `a client of a node that started again is not told at once what it knows`() {
        let (cluster, nodes) = makeCluster()
        _ = nodes[0].register("h1")
        cluster.wait(TimeSpan.second)
        let told = nodes[0].latest()
        _ = nodes[0].register("h1")
        cluster.wait(TimeSpan.second)
        #expect(nodes[0].latest() == told, "nothing has changed")
        cluster.kill("d2")
        cluster.wait(TimeSpan.second)
        let again = cluster.start("d2", seeds: Self.seeds, zones: ["sh002": ["e1", "e2"]])
        let poll = again.poll([("a.b", told)])
        cluster.wait(29 * TimeSpan.second)
        #expect(again.take(poll) == nil)
    }

    // MARK: Leases

    @Test func `renewals missed while a node was lost do not end leases there`() {
        let (cluster, nodes) = makeCluster()
        for host in 0..<20 { _ = nodes[0].register("h\(host)") }
        for host in 20..<40 { _ = nodes[1].register("h\(host)") }
        cluster.wait(TimeSpan.second)
        cluster.cut("d1", "d2")
        for _ in 0..<3 {
            for host in 0..<20 { #expect(nodes[0].renew("h\(host)")?.code == 0) }
            for host in 20..<40 { #expect(nodes[1].renew("h\(host)")?.code == 0) }
            cluster.wait(25 * TimeSpan.second)
        }
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        for node in nodes[...1] {
            #expect(node.hosts().count == 40)
            #expect(evicted(node) == [])
        }
    }

    @Test func `renewals missed by a node that was never reached before do not end leases there`() {
        let cluster = TestCluster()
        let nodes = Self.seeds.map { cluster.start($0, seeds: Self.seeds) }
        let others = (0..<20).map { "other\($0)" }
        for host in others { _ = nodes[1].register(host) }
        _ = nodes[0].register("h1")
        cluster.cut("d2", "d3")
        let third = cluster.start("d3", seeds: ["d1"])
        cluster.wait(15 * TimeSpan.second)
        cluster.kill("d1")
        cluster.wait(50 * TimeSpan.second)
        for host in others { _ = nodes[1].renew(host) }
        // No node that d2 can ask about late instances has got this heartbeat.
        #expect(third.renew("h1")?.code == 0)
        cluster.wait(10 * TimeSpan.second)
        cluster.cuts = []
        cluster.wait(25 * TimeSpan.second)
        #expect(nodes[1].hosts().contains("h1"))
        #expect(evicted(nodes[1]) == ["d1"])
    }

    @Test func `a version that wins by its clock is not evicted while the client renews elsewhere`()
    {
        let cluster = TestCluster()
        let nodes = Self.seeds.map { cluster.start($0, seeds: Self.seeds) }
        cluster.wait(5 * TimeSpan.second)
        nodes[1].now.wall += TimeSpan.hour
        cluster.cut("d1", "d2")
        _ = nodes[1].register("h1")
        cluster.wait(60 * TimeSpan.second)
        _ = nodes[0].register("h1", release: "2")
        cluster.wait(20 * TimeSpan.second)
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        for node in nodes {
            #expect(node.held("h1")?.content == content(version: "1"))
            #expect(evicted(node) == [])
        }
    }

    @Test func `a lease taken over ends with the next comparison after it ends where it came from`()
    {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1"])
        _ = first.register("h1")
        cluster.wait(80 * TimeSpan.second)
        let second = cluster.start("d2", seeds: ["d1"])
        #expect(second.hosts() == ["h1"])
        cluster.wait(11 * TimeSpan.second)
        #expect(first.hosts() == [])
        cluster.wait(10 * TimeSpan.second)
        #expect(second.hosts() == [])
    }

    // MARK: Clocks

    @Test func `clocks minutes apart do not undo a later write`() {
        let cluster = TestCluster()
        let nodes = Self.seeds.map { cluster.start($0, seeds: Self.seeds) }
        cluster.wait(5 * TimeSpan.second)
        nodes[0].now.wall += 7 * TimeSpan.minute
        _ = nodes[0].register("h1", release: "1")
        cluster.settle()
        _ = nodes[1].register("h1", release: "2")
        cluster.settle()
        for node in nodes { #expect(node.held("h1")?.content == content(version: "2")) }
        _ = nodes[1].cancel("h1")
        cluster.settle()
        _ = nodes[1].register("h1", release: "3")
        cluster.wait(20 * TimeSpan.second)
        for node in nodes { #expect(node.hosts() == ["h1"]) }
        #expect(agree(nodes))
    }

    /// Defect: what the node wrote meanwhile had versions that all others refused, for days.
    @Test(arguments: [false, true], [false, true])
    func `a clock that was once days ahead keeps no instance from other nodes`(
        isCutOff: Bool, writesLater: Bool
    ) {
        let cluster = TestCluster()
        let seeds = ["d1", "d2", "d3"]
        if isCutOff { for other in seeds[1...] { cluster.cut("d1", other) } }
        let nodes = seeds.map { cluster.start($0, seeds: seeds) }
        cluster.wait(5 * TimeSpan.second)
        nodes[0].now.wall += 3 * TimeSpan.day
        _ = nodes[0].register("h1", release: "1")
        cluster.wait(5 * TimeSpan.second)
        nodes[0].now.wall -= 3 * TimeSpan.day
        cluster.wait(5 * TimeSpan.second)
        if writesLater { _ = nodes[0].register("h1", release: "2") }
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        let told = content(version: writesLater ? "2" : "1")
        for node in nodes { #expect(node.held("h1")?.content == told) }
        #expect(nodes.allSatisfy { $0.latest() < cluster.now.wall.nanoseconds })
        // No later write is beaten by one from the future.
        _ = nodes[2].register("h1", release: "3")
        cluster.settle()
        for node in nodes { #expect(node.held("h1")?.content == content(version: "3")) }
    }
}
