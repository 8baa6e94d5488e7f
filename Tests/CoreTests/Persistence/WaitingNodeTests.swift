import TestSupport
import Testing

@testable import DiscoveryCore

/// Nodes that ask their seeds before they load an old store.
@Suite struct WaitingNodeTests {
    private let cluster = TestCluster()

    private var old: Transaction { cluster.store(days: 35, [cluster.instance("gone")]) }

    @discardableResult
    private func start(
        _ address: String, _ stored: Transaction?, seeds: [String] = ["d1", "d2", "d3"],
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) -> TestNode {
        let node = cluster.start(address, seeds: seeds, stored: stored) {
            ($0.hasStore, $0.clusterName) = (true, "prod")
            change(&$0)
        }
        cluster.wait(20 * TimeSpan.second)
        return node
    }

    @Test func `a waiting node serves no list, takes no write, and leaves its store as it is`() {
        let node = start("d3", old)
        #expect(node.verdicts.isEmpty && node.saves.isEmpty)
        #expect(node.fetch()?.code == -500 && node.register("new")?.code == -500)
        #expect(node.node.facts(at: node.now).awaitedSeeds == ["d1", "d2"])
    }

    @Test func `a running peer does not count a waiting node as reachable`() {
        start("d3", old)
        let empty = start("d1", nil)
        #expect(empty.node.peerReports(at: empty.now).allSatisfy { !$0.isReachable })
    }

    @Test func `a store behind a closed firewall is judged when the firewall opens`() {
        let first = start("d1", cluster.store(days: 0, [cluster.tombstone("gone", days: 34)]))
        cluster.cut("d1", "d3")
        let late = start("d3", old)
        cluster.cuts = []
        cluster.wait(5 * TimeSpan.second)
        #expect(late.verdicts == [.outdated] && !late.isJoining && first.hosts().isEmpty)
    }

    @Test func `an empty seed does not end the wait for the others`() {
        start("d1", nil)
        cluster.wait(5 * TimeSpan.minute)
        let late = start("d3", old)
        #expect(late.verdicts.isEmpty && late.node.facts(at: late.now).awaitedSeeds == ["d2"])
    }

    @Test func `an empty seed gains no say by a restart`() throws {
        let saved = try #require(start("d1", nil).saves.last)
        cluster.kill("d1")
        start("d1", saved)
        #expect(start("d3", old).verdicts.isEmpty)
    }

    @Test func `a new cluster vouches once most of its seeds have met`() {
        for address in ["d1", "d2"] { start(address, nil) }
        cluster.kill("d2")
        #expect(start("d3", old).verdicts == [.load])
    }

    @Test func `a reload without the dead seeds ends the wait`() {
        let node = start("d3", old)
        var settings = node.node.settings
        settings.cluster.configured = []
        node.send { [settings] _, _ in .reconfigured(settings) }
        cluster.settle()
        #expect(node.hosts() == ["gone"])
    }

    @Test func `a clock that was wrong at boot ends the wait when it is corrected`() {
        let node = cluster.start(
            "d3", seeds: ["d1"], skew: -400 * TimeSpan.day, stored: cluster.store(days: 0, []))
        cluster.wait(TimeSpan.minute)
        #expect(node.verdicts.isEmpty)
        node.now.wall = cluster.now.wall
        cluster.wait(TimeSpan.second)
        #expect(node.verdicts == [.load])
    }

    @Test func `a starting node does not take the time from a waiting one`() {
        let (seeds, slow) = (["d1", "d2"], -400 * TimeSpan.day)
        cluster.start("d2", seeds: seeds + ["d3"], skew: slow, stored: old)
        let node = start("d1", cluster.store(days: 0, []), seeds: seeds)
        #expect(!node.notes.contains { if case .clockCorrected = $0 { true } else { false } })
    }

    @Test func `the time of the wait does not count as time in service`() {
        let node = start("d3", old, seeds: ["d1"]) { $0.startupProtection = TimeSpan.minute }
        cluster.wait(10 * TimeSpan.minute)
        start("d1", nil, seeds: [])
        #expect(node.verdicts == [.load] && !node.node.facts(at: node.now).holdsAll)
        #expect(node.isProtectedAtStart)
    }

    @Test(arguments: [["d1", "d2", "d3"], ["d3", "d2", "d1"], ["d2", "d3", "d1"]])
    func `a whole cluster returns after 40 days in any order`(order: [String]) {
        let key = OperatorRule.Subject.split(appKey("a.b")).key
        func rule(_ rule: OperatorRule, days: Int) -> Transaction.Row {
            let time = cluster.ago(days: days)
            let record = Record(key: key, version: RecordVersion(at: time), kind: .rule(rule))
            return Transaction.Row(key: key, record: record, heard: time)
        }
        let stores = [
            "d1": [cluster.tombstone("gone", days: 40), rule(.end, days: 40)],
            "d2": [cluster.instance("gone"), rule(.split(["2": 0]), days: 41)],
            "d3": [cluster.instance("only-copy")],
        ].mapValues { cluster.store(days: 40, $0) }
        let nodes = order.map { start($0, stores[$0]) }
        for node in nodes {
            #expect(node.verdicts == [.load] && node.hosts() == ["only-copy"])
            #expect(node.splitInForce == nil)
        }
    }

    @Test func `a tombstone that has not aged is stored with the store's new time`() throws {
        let rows = (0..<3_000).map { cluster.tombstone("gone\($0)", days: 41) }
        let node = start("d1", cluster.store(days: 40, rows), seeds: [])
        let first = try #require(node.saves.first)
        #expect(first.rows.count == rows.count)
        #expect(first.rows.allSatisfy { $0.heard == first.time - TimeSpan.day })
    }

    @Test func `a new node has all tombstones before it listens, and asks for them once`() {
        let rows = (0..<300).map { cluster.tombstone("gone\($0)", days: 1 + $0 % 7) }
        start("d1", cluster.store(days: 0, rows)) { $0.cluster.replyBytesMax = 1_000 }
        let new = cluster.start("d2", seeds: ["d1"])
        #expect(!new.isJoining && new.node.tombstoneCount == 300)
        cluster.wait(TimeSpan.minute)
        let requests = cluster.traffic.count { sent in
            guard sent.from == "d2", case .entries(let entries) = sent.exchange else {
                return false
            }
            return entries.tombstonesAfter != nil
        }
        #expect(requests == 7 + 1)
    }

    @Test func `a node with a store copies the tombstones of its absence`() {
        let rows = [cluster.tombstone("before", days: 3), cluster.tombstone("since", days: 1)]
        start("d1", cluster.store(days: 0, rows))
        let returned = start("d2", cluster.store(days: 2, []))
        #expect(returned.node.removals.cancelledKeys == [key("since")])
    }

    @Test func `a file that is read late is refused wherever a start would refuse or wait`() {
        let node = start("d3", nil)
        let foreign = cluster.store(days: 0, [], of: "staging")
        for stored in [old, foreign, cluster.store(days: 2, [])] {
            node.send { _, _ in .storeFound(stored) }
        }
        #expect(node.verdicts == [.outdated, .foreign("staging"), .load])
    }
}
