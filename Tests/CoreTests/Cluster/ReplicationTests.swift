import DiscoveryCore
import TestSupport
import Testing

/// What other nodes are told of writes and renewals, and what becomes of their answers.
struct ReplicationTests {
    private let zone = ["p1", "p2"]
    private let otherZones = [["x1", "x2"], ["y1", "y2"]]

    // MARK: Who is told

    @Test func `a client's write reaches every node of the zone, and one of each other zone`() {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        for peer in zone.map({ cluster.recorder($0) }) {
            #expect(peer.hosts == ["h1"])
            #expect(peer.changes.allSatisfy { $0.isSameZone })
        }
        for zone in otherZones {
            let changes = zone.flatMap { cluster.recorder($0).changes }
            #expect(changes.flatMap(\.records).map(\.key) == [key("h1")])
            #expect(changes.allSatisfy { !$0.isSameZone })
        }
    }

    @Test func `what came from a node of the zone is told to nobody`() {
        let (cluster, node) = TestCluster.withRecorders()
        let version = node.now.version
        node.hear([record("h1", version: version)])
        var changes = Changes(isSameZone: true)
        changes.renew(key("h1"), version: version, age: 0)
        node.hear(changes)
        // As bilibili nodes tell it.
        #expect(node.register("h2", sender: .ownZone, version: version)?.code == 0)
        #expect(node.renew("h2", sender: .ownZone, version: version)?.code == 0)
        #expect(node.set([.init(key: key("h2"), status: .waiting)], sender: .ownZone)?.code == 0)
        #expect(node.cancel("h2", sender: .ownZone)?.code == 0)
        cluster.wait(TimeSpan.second)
        for address in zone + otherZones.joined() {
            #expect(cluster.recorder(address).changes.isEmpty)
        }
    }

    @Test func `what came from another zone is told in this one, and does not go back`() {
        let (cluster, node) = TestCluster.withRecorders()
        let version = node.now.version
        node.hear([record("h1", zone: "sh002", version: version)], isSameZone: false)
        let code = node.register("h2", zone: "sh002", sender: .otherZone, version: version)?.code
        #expect(code == 0)
        cluster.wait(TimeSpan.second)
        for peer in zone { #expect(cluster.recorder(peer).hosts == ["h1", "h2"]) }
        for other in otherZones.joined() { #expect(cluster.recorder(other).changes.isEmpty) }
    }

    @Test func `the zone of an instance does not decide, but that a client wrote it`() {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.register("h1", zone: "sh002")
        cluster.wait(TimeSpan.second)
        #expect(node.renew("h1", zone: "sh002")?.code == 0)
        cluster.wait(3 * TimeSpan.second)
        let there = ["x1", "x2"].map { cluster.recorder($0) }
        #expect(there.flatMap(\.hosts) == ["h1"])
        #expect(there.flatMap(\.renewed) == ["h1"])
    }

    // MARK: What is told

    @Test func `an update and a deregistration are sent as the resulting record`() throws {
        let (cluster, node) = TestCluster.withRecorders()
        let peer = cluster.recorder("p1")
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        _ = node.set([SetRequest.Change(key: key("h1"), status: .waiting)])
        cluster.wait(TimeSpan.second)
        let set = try #require(peer.records.last)
        #expect(set.state?.status == .waiting && set.state?.content == content())
        #expect(set.version == node.held("h1")?.version)
        _ = node.cancel("h1")
        cluster.wait(TimeSpan.second)
        let cancel = try #require(peer.records.last)
        #expect(cancel.kind == .cancelled && cancel.version > set.version)
        #expect(peer.records.count == 3)
    }

    @Test func `an instance that renews often is told once, and no client waits for it`() {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        for peer in zone { cluster.recorder(peer).answer = { _ in nil } }
        for _ in 0..<100 { #expect(node.renew("h1")?.code == 0) }
        cluster.wait(TimeSpan.second)
        for peer in zone { #expect(cluster.recorder(peer).renewed == ["h1"]) }
    }

    @Test func `of a hundred writes that a node missed it is told the newest, once`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d2"])
        let second = cluster.start("d2", seeds: ["d1"])
        cluster.wait(5 * TimeSpan.second)
        cluster.cut("d1", "d2")
        cluster.wait(12 * TimeSpan.second)
        for version in 1...100 { _ = first.register("h1", release: "\(version)") }
        #expect(first.node.peerReports(at: first.now).map(\.writesQueued) == [1])
        let before = cluster.traffic.count
        cluster.cuts = []
        cluster.wait(5 * TimeSpan.second)
        #expect(second.fetch()?.view?.instances.map(\.content) == [content(version: "100")])
        let told = cluster.traffic[before...].flatMap { sent in
            guard case .changes(let changes) = sent.exchange else { return [Record]() }
            return changes.records.filter { $0.key == key("h1") }
        }
        #expect(told.count == 1)
    }

    @Test func `a node that missed a write is told what has won since`() throws {
        let (cluster, node) = TestCluster.withRecorders()
        let peer = cluster.recorder("p1")
        _ = node.register("h1", release: "1")
        cluster.wait(TimeSpan.second)
        peer.answer = { _ in .failed("reset") }
        _ = node.set([SetRequest.Change(key: key("h1"), status: .waiting)])
        cluster.settle()
        // Another node has written the same version, and its content wins.
        let version = try #require(node.held("h1")?.version)
        node.hear(
            (1...9).map { record("h1", version: version, content: content(version: "\($0)")) })
        let winner = try #require(node.held("h1"))
        #expect(winner.status == .up, "the test needs another winner")
        peer.forget()
        peer.answer = Recorder.agree
        cluster.wait(5 * TimeSpan.second)
        #expect(peer.records.map(\.state?.content) == [winner.content])
        #expect(peer.records.map(\.state?.status) == [.up])
    }

    /// What fits into one message, and how many writes are in each: the first leaves at once.
    @Test(arguments: [(1_024, [1, 999]), (400, [1, 400, 400, 199])])
    func `writes that come while a message is under way go with the next one`(
        countMax: Int, counts: [Int]
    ) {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"]) {
            $0.cluster.batchCountMax = countMax
            // So that the count alone ends a message: 64 KiB hold some 700 of these writes.
            $0.cluster.batchBytesMax = 1 << 20
        }
        cluster.wait(TimeSpan.second)
        peer.forget()
        peer.answer = { _ in nil }
        for host in 0..<1_000 {
            _ = node.register("h\(host)")
            cluster.settle()
        }
        #expect(peer.changes.count == 1)
        peer.answer = Recorder.agree
        cluster.answerLate("d2")
        #expect(peer.changes.map(\.records.count) == counts)
        #expect(Set(peer.records.map(\.key)).count == 1_000)
    }

    /// Defect: it went to the end of the queue each time, as long as there were others.
    @Test func `a large write is not overtaken again and again`() {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        peer.forget()
        var answers = 0
        peer.answer = { exchange in
            if answers == 0 { return nil }
            answers -= 1
            return Recorder.agree(exchange)
        }
        func registerSmall(_ round: Int) {
            for host in 0..<100 { _ = node.register("small\(round)-\(host)") }
        }
        registerSmall(0)
        cluster.settle()
        registerSmall(1)
        _ = node.register("large", metadata: [("a", String(repeating: "a", count: 60_000))])
        for round in 2..<4 {
            registerSmall(round)
            answers = 1
            cluster.answerLate("d2")
        }
        #expect(peer.changes.count == 3)
        #expect(peer.changes[1].records.contains { $0.key.host == "large" })
    }

    /// Defect: a client that wrote a thousand large instances delayed everybody else's writes.
    @Test(arguments: [(50, 50_000), (1_000, 2_000)])
    func `small writes do not wait for large ones`(count: Int, byteCount: Int) {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        peer.forget()
        peer.answer = { _ in nil }
        let large = String(repeating: "a", count: byteCount)
        for host in 0..<count {
            _ = node.register("large\(host)", metadata: [("a", large)])
        }
        _ = node.register("small")
        peer.answer = Recorder.agree
        cluster.answerLate("d2")
        cluster.wait(TimeSpan.second)
        let place = peer.changes.firstIndex { $0.records.contains { $0.key.host == "small" } }
        #expect((place ?? .max) <= 1, "behind the message that was under way")
        #expect(Set(peer.records.map(\.key)).count == count + 1)
    }

    // MARK: Answers

    @Test func `a node that lacks what it is to renew is told the instance`() {
        let (cluster, node) = TestCluster.withRecorders()
        let peer = cluster.recorder("p1")
        _ = node.register("h1", metadata: [("a", "b")])
        cluster.wait(TimeSpan.second)
        peer.forget()
        peer.answer = { exchange in
            guard case .changes(let changes) = exchange else { return Recorder.agree(exchange) }
            var reply = ChangesReply()
            reply.wanted = changes.renewals.indices.map { UInt32($0) }
            return .answered(.changes(reply))
        }
        #expect(node.renew("h1")?.code == 0)
        cluster.wait(TimeSpan.second)
        #expect(peer.records.map(\.state?.content) == [content(metadata: [("a", "b")])])
    }

    @Test func `what another node holds newer is taken over, and wakes who waits`() throws {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        let poll = node.poll([("a.b", node.latest())])
        let newer = record("h1", version: node.now.version, content: content(version: "2"))
        cluster.recorder("p1").answer = { exchange in
            guard case .changes = exchange else { return Recorder.agree(exchange) }
            var reply = ChangesReply()
            reply.newer = [newer]
            return .answered(.changes(reply))
        }
        #expect(node.renew("h1")?.code == 0)
        cluster.wait(TimeSpan.second)
        #expect(node.take(poll)?.view?.instances.first?.content == content(version: "2"))
        #expect(node.node.statistics.conflicts == 1)
    }

    /// Defect: a false node answered one renewal with 100,000 records, all merged in one step.
    @Test func `an answer names no more records than it was told of`() {
        let (cluster, node) = TestCluster.withRecorders()
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        let records = (2..<100).map { record("h\($0)", version: node.now.version) }
        cluster.recorder("p1").answer = { exchange in
            guard case .changes = exchange else { return Recorder.agree(exchange) }
            var reply = ChangesReply()
            reply.newer = records
            return .answered(.changes(reply))
        }
        #expect(node.renew("h1")?.code == 0)
        cluster.wait(300 * TimeSpan.millisecond)
        #expect((2..<10).contains(node.hosts().count))
    }

    private func refusals(_ node: TestNode) -> [InstanceKey] {
        node.notes.compactMap { if case .writeRefused(let key, _, _) = $0 { key } else { nil } }
    }

    @Test func `the one write that a node does not take is named, the others arrive`() {
        let (cluster, node) = TestCluster.withRecorders()
        let peer = cluster.recorder("p1")
        peer.answer = { exchange in
            guard case .changes(let changes) = exchange else { return Recorder.agree(exchange) }
            var reply = ChangesReply()
            reply.refused = changes.records.map(\.key).filter { $0 == key("bad") }
            return .answered(.changes(reply))
        }
        let hosts = ["h1", "bad", "h2", "h3"]
        for host in hosts { _ = node.register(host) }
        cluster.wait(5 * TimeSpan.second)
        #expect(peer.hosts == hosts, "each once")
        #expect(refusals(node) == [key("bad")])
        let report = node.node.peerReports(at: node.now).first { $0.address == "p1" }
        #expect(report?.statistics.refused == 1 && report?.writesQueued == 0)
        #expect(report?.isReachable == true)
    }

    @Test func `a message that is not taken is left to a comparison, and holds up no other`() {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        peer.forget()
        peer.answer = Recorder.refuseRecords
        _ = node.register("h1")
        cluster.settle()
        #expect(refusals(node) == [key("h1")])
        peer.answer = { exchange in
            switch exchange {
            case .compare:
                return .answered(.digests(Array(repeating: 7, count: 16), isComplete: true))
            case .entries(let entries):
                var differences = Differences()
                differences.wanted = entries.instances.map(\.key).filter { $0 == key("h1") }
                differences.bucketCount = entries.buckets.count
                return .answered(.entries(differences))
            default: return Recorder.agree(exchange)
            }
        }
        _ = node.register("h2")
        cluster.settle()
        #expect(peer.hosts == ["h1", "h2"])
        cluster.wait(11 * TimeSpan.second)
        #expect(peer.hosts.contains("h1") && peer.hosts.last == "h1")
        #expect(node.node.peerReports(at: node.now).first?.isReachable == true)
    }

    // MARK: Answers to others

    @Test func `an answer does not grow with how often a node tells the same`() {
        let node = TestNode { $0.cluster.replyBytesMax = 1_000 }
        _ = node.register("h1")
        let reply = node.hear(Array(repeating: record("h1", version: 1), count: 1_000))
        #expect((1..<50).contains(reply.newer.count))
    }

    /// Defect: these answers were whole records, of which a reply has room for some only.
    @Test func `a question about late instances is answered in full`() {
        let node = TestNode { $0.cluster.replyBytesMax = 5_000 }
        let large = [("a", String(repeating: "x", count: 2_000))]
        for host in 0..<100 { _ = node.register("h\(host)", metadata: large) }
        var changes = Changes(isSameZone: true)
        for host in 0..<100 {
            let version = node.held("h\(host)")?.version ?? 0
            let isOld = host % 2 == 0
            changes.renew(
                key("h\(host)"), version: isOld ? 1 : version, age: 61 * TimeSpan.second)
        }
        let reply = node.hear(changes)
        #expect((1..<10).contains(reply.newer.count))
        #expect(reply.heard.map(\.renewal) == Array(stride(from: 1, to: 100, by: 2)))
        #expect(reply.heard.allSatisfy { $0.age == 0 })
    }

    @Test func `a renewal that arrives late does not take renew_timestamp back`() throws {
        let node = TestNode()
        _ = node.register("h1")
        let version = try #require(node.held("h1")?.version)
        node.wait(10 * TimeSpan.second)
        _ = node.renew("h1")
        func renewed() -> WallTime? { node.fetch()?.view?.zones.first?.rows.first?.renewed }
        let before = renewed()
        var changes = Changes(isSameZone: true)
        changes.renew(key("h1"), version: version, age: 5 * TimeSpan.second)
        node.hear(changes)
        node.wait(2 * TimeSpan.second)
        #expect(renewed() == before)
    }

    /// A batch of 4 has no room for the renewals that follow its records.
    @Test(arguments: [4, 1_000])
    func `overdue instances that a full peer refuses are not sent without end`(batchCount: Int) {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.batchCountMax = batchCount }
        let (peer, bound) = (cluster.record("d2"), 500)
        peer.answer = { [unowned peer] exchange in
            guard case .changes(let changes) = exchange, peer.exchanges.count < bound else {
                return Recorder.agree(exchange)
            }
            var reply = ChangesReply()
            reply.refused = changes.records.map(\.key)
            reply.wanted = changes.renewals.indices.map(UInt32.init)
            return .answered(.changes(reply))
        }
        cluster.wait(5 * TimeSpan.second)
        for host in 0..<10 { _ = node.registering("h\(host)") }
        cluster.wait(80 * TimeSpan.second)
        #expect(peer.records.count >= 20 && peer.exchanges.count < bound)
    }

    @Test func `an overdue instance that a proxy refuses is not sent without end`() {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.batchCountMax = 32 }
        let peer = cluster.record("d2")
        peer.answer = { [unowned peer] exchange in
            guard case .changes(let changes) = exchange, !changes.renewals.isEmpty,
                changes.records.isEmpty
            else { return Recorder.refuseRecords(exchange) }
            var reply = ChangesReply()
            reply.wanted = peer.exchanges.count < 500 ? [0] : []
            return .answered(.changes(reply))
        }
        _ = node.registering("a")
        cluster.wait(80 * TimeSpan.second)
        #expect((2...4).contains(peer.hosts.count { $0 == "a" }))
    }
}
