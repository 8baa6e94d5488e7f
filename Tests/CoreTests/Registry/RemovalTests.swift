import DiscoveryCore
import TestSupport
import Testing

/// What keeps the dead dead, and the living alive, where nodes have got different heartbeats.
struct RemovalTests {
    private let seeds = ["d1", "d2", "d3"]

    private func evicted(_ node: TestNode) -> [String] {
        node.notes.compactMap { note in
            switch note {
            case .evicted(let key, _, _), .evictedElsewhere(let key, _): key.host
            default: nil
            }
        }
    }

    // MARK: What comes back

    @Test func `a registration is newer than what was evicted here, by whatever clock`() {
        let node = TestNode()
        let ahead = node.now.wall + 300 * TimeSpan.second
        node.hear([record("h1", version: RecordVersion(at: ahead))])
        node.wait(100 * TimeSpan.second)
        #expect(node.hosts() == [])
        #expect(node.register("h1")?.code == 0)
        // Another node, which was cut off, holds the old version still.
        let answer = node.hear([
            record("h1", version: RecordVersion(at: ahead), age: TimeSpan.minute)
        ]).newer
        #expect(answer.map(\.key) == [key("h1")], "what is here is newer")
        #expect(answer.allSatisfy { $0.version.time > ahead })
    }

    @Test func `an evicted instance comes back only if some node has got a heartbeat since`() {
        let node = TestNode()
        let version = node.now.version
        node.hear([record("h1", version: version)])
        node.wait(100 * TimeSpan.second)
        #expect(node.hosts() == [])
        for age in [20 * TimeSpan.minute, 70 * TimeSpan.second] {
            for version in [version - 1, version, version + 1] {
                node.hear([record("h1", version: version, age: age)])
                #expect(node.hosts() == [], "no heartbeat for \(age / TimeSpan.second) s")
            }
        }
        // A node whose clock was set back cannot tell when it got the last heartbeat.
        node.hear([record("h1", version: version, age: -TimeSpan.hour)])
        #expect(node.hosts() == [])
        node.hear([record("h1", version: version - 1, age: TimeSpan.second)])
        #expect(node.hosts() == ["h1"], "the client has renewed elsewhere")
    }

    @Test func `a node that has evicted an instance tells those that hold it`() {
        let node = TestNode { $0.cluster.buckets = 1 }
        for host in ["h1", "h2"] { node.hear([record(host, version: 7)]) }
        node.wait(89 * TimeSpan.second)
        _ = node.renew("h2")
        node.wait(5 * TimeSpan.second)
        let theirs = ["h1", "h2"].map { Entries.Entry(key: key($0), version: 7, digest: 1) }
        let reply = node.answer(.entries(Entries(buckets: [0], instances: theirs)))
        guard case .entries(let told)? = reply else {
            Issue.record("no answer")
            return
        }
        #expect(told.records.filter { $0.kind == .evicted }.map(\.key.host) == ["h1"])
        #expect(told.wanted == [])
    }

    @Test func `an eviction that others tell of ends a lease unless the client renewed here`() {
        let node = TestNode()
        let hosts = ["h1", "h2", "h3"]
        node.hear(hosts.map { record($0, version: 7) })
        node.wait(50 * TimeSpan.second)
        _ = node.renew("h1")
        node.wait(45 * TimeSpan.second)
        #expect(node.hosts() == hosts, "two of three are late: this node is cautious")
        let evictions = hosts.map { Record(key: key($0), version: 7, kind: .evicted) }
        #expect(node.hear(evictions).newer.map(\.key.host) == ["h1"])
        #expect(node.hosts() == ["h1"])
    }

    /// Defect: the node refused the instance and did not say why, so the other one told it for
    /// ever.
    @Test func `whoever brings back the dead in a newer version is told that they ran out`() {
        let node = TestNode()
        node.hear([record("h1", version: 7)])
        node.wait(100 * TimeSpan.second)
        let newer = record("h1", version: 8, age: 20 * TimeSpan.minute)
        let answer = node.hear([newer]).newer
        #expect(answer.map(\.kind) == [.evicted])
        #expect(answer.map(\.version) == [8])
        #expect(node.hosts() == [])
    }

    /// Defect: two nodes told each other without a pause, one that the instance was gone and the
    /// other one that it was there.
    @Test func `a late instance that another node has evicted is kept until its lease ends`() {
        let node = TestNode()
        node.hear([record("h1", version: 7, age: 75 * TimeSpan.second)])
        let eviction = Record(key: key("h1"), version: 7, kind: .evicted)
        #expect(node.hear([eviction]).newer == [])
        #expect(node.hosts() == ["h1"])
    }

    // MARK: Stops

    /// Defect: a node that went on after a stop told the others again of what had run out there.
    @Test func `instances that ran out do not come back from a node that was stopped`() {
        let cluster = TestCluster()
        let nodes = seeds.map { cluster.start($0, seeds: seeds) }
        let living = (0..<20).map { "live\($0)" }
        for host in living { _ = nodes[0].register(host) }
        for host in ["dead1", "dead2"] { _ = nodes[1].register(host) }
        _ = nodes[2].register("cancelled")
        cluster.wait(20 * TimeSpan.second)
        cluster.stop("d3")
        // The last renewals wait in the socket of the stopped node.
        for host in ["dead1", "dead2"] { _ = nodes[1].renew(host) }
        _ = nodes[0].cancel("cancelled")
        for _ in 0..<6 {
            for host in living { _ = nodes[0].renew(host) }
            cluster.wait(25 * TimeSpan.second)
        }
        for node in nodes[..<2] { #expect(Set(node.hosts()) == Set(living)) }
        cluster.resume("d3")
        for _ in 0..<10 {
            for host in living { _ = nodes[0].renew(host) }
            for _ in 0..<25 {
                cluster.wait(TimeSpan.second)
                for node in nodes[..<2] { #expect(Set(node.hosts()) == Set(living)) }
            }
        }
        #expect(Set(nodes[2].hosts()) == Set(living))
        // The stopped node ran out too, and is back.
        for node in nodes {
            #expect(Set(evicted(node)).isSubset(of: ["dead1", "dead2", "d3"]))
            #expect(node.hosts(app: "infra.discovery") == seeds)
        }
    }

    /// A stop of ten minutes, and perhaps a short one right behind it. Defect: what had waited for
    /// the end of the first one counted as new, and brought the dead back.
    @Test(arguments: [false, true])
    func `what waited for the end of a stop is as old as the stop`(isStoppedAgain: Bool) {
        let node = TestNode()
        node.send { _, _ in .started }
        node.announce("d1")
        node.hear([record("h1", version: 7)])
        node.wait(100 * TimeSpan.second)
        #expect(node.hosts() == [])
        node.now.monotonic += 10 * TimeSpan.minute
        node.tick()
        if isStoppedAgain {
            // Something is due in a second: that it comes late shows the stop.
            _ = node.poll([("a.b", 0)], hold: TimeSpan.second)
            node.now.monotonic += 5 * TimeSpan.second
            node.tick()
        }
        node.hear([record("h1", version: 7)])
        #expect(node.hosts() == [])
        node.wait(TimeSpan.second)
        node.hear([record("h1", version: 7)])
        #expect(node.hosts() == ["h1"], "this has been said since")
    }

    /// One of twenty is too few for self-preservation, so only the stall can save the instance.
    @Test(arguments: [true, false])
    func `a lease that lapses during a stall evicts nobody`(isStalled: Bool) {
        let node = TestNode()
        node.send { _, _ in .started }
        node.announce("d1")
        for host in 0..<20 { _ = node.register("h\(host)") }
        // The last round leaves out h0.
        for first in [0, 0, 0, 0, 1] {
            node.wait(45 * TimeSpan.second)
            for host in first..<20 { _ = node.renew("h\(host)") }
        }
        if isStalled {
            node.now.monotonic += 50 * TimeSpan.second
            node.now.wall += 50 * TimeSpan.second
            node.tick()
        } else {
            node.wait(50 * TimeSpan.second)
        }
        #expect(evicted(node) == (isStalled ? [] : ["h0"]))
    }

    /// Defect: they counted as old, and the node evicted who renewed elsewhere.
    @Test func `answers to what a node asks after a stop are new`() {
        let cluster = TestCluster()
        let nodes = seeds.map { cluster.start($0, seeds: seeds) }
        _ = nodes[0].register("h1")
        cluster.wait(TimeSpan.second)
        cluster.stop("d3")
        for _ in 0..<5 {
            cluster.wait(30 * TimeSpan.second)
            _ = nodes[0].renew("h1")
        }
        cluster.resume("d3")
        cluster.wait(100 * TimeSpan.millisecond)
        #expect(nodes[2].node.overdueCount == 0)
    }

    // MARK: Who is asked

    /// Defect: nobody could be asked when the instance was late, and it was evicted though its
    /// client renewed at the other node.
    @Test func `a node that is found is asked about the instances that are late by then`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        other.answer = { _ in nil }
        let node = cluster.start("d1", seeds: ["d2"])
        _ = node.register("late")
        cluster.wait(70 * TimeSpan.second)
        _ = node.register("fresh")
        other.answer = Recorder.agree
        cluster.wait(10 * TimeSpan.second)
        #expect(other.renewed.contains("late"))
        #expect(!other.renewed.contains("fresh"), "that would cost as much as all instances")
    }

    /// Defect: only instances whose lease was not over were asked about. The others were evicted as
    /// soon as the protection ended, though they renewed at the node that was just found.
    @Test func `a node that is found is asked about what a protection keeps, too`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        other.answer = { _ in nil }
        let node = cluster.start("d1", seeds: ["d2"])
        for host in ["h1", "h2"] { _ = node.register(host) }
        cluster.wait(120 * TimeSpan.second)
        #expect(node.isSelfPreserving && node.hosts() == ["h1", "h2"])
        other.answer = Recorder.agree
        cluster.wait(10 * TimeSpan.second)
        #expect(Set(other.renewed).isSuperset(of: ["h1", "h2"]))
    }

    /// What d1's clients renew reaches d3, and d3 tells nobody what a node of its zone has told.
    @Test func `what lives beyond a broken way is asked for before it runs out`() {
        let cluster = TestCluster()
        let nodes = seeds.map { cluster.start($0, seeds: seeds) }
        cluster.wait(TimeSpan.second)
        for host in 0..<20 { _ = nodes[2].register("other\(host)") }
        _ = nodes[0].register("h1")
        cluster.wait(TimeSpan.second)
        cluster.cut("d1", "d2")
        for _ in 0..<20 {
            cluster.wait(30 * TimeSpan.second)
            #expect(nodes[0].renew("h1")?.code == 0)
            for host in 0..<20 { #expect(nodes[2].renew("other\(host)")?.code == 0) }
            #expect(nodes[1].hosts().contains("h1"))
        }
        #expect(evicted(nodes[1]) == [])
        // Asking brings nothing back that is dead.
        for _ in 0..<4 {
            cluster.wait(25 * TimeSpan.second)
            for host in 0..<20 { #expect(nodes[2].renew("other\(host)")?.code == 0) }
        }
        for node in nodes { #expect(!node.hosts().contains("h1")) }
    }
}
