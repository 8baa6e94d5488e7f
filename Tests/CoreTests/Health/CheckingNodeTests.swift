import Testing

@testable import DiscoveryCore

/// Which node makes a check, and how the others learn of its results.
@Suite struct CheckingNodeTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "d3"], "sh002": ["e1"]])
    private let hosts = (0..<30).map { "h\($0)" }

    private func checkingNodes() -> [String: Set<String>] {
        Dictionary(grouping: rig.runs, by: \.host).mapValues { Set($0.map(\.node)) }
    }

    @Test func `each check has one checking node in its zone, and passing results are not sent`() {
        for host in hosts { rig.register(host, "/ interval=2s", at: "e1") }
        rig.register("far", "/ interval=2s", zone: "nodeless")
        let before = rig.cluster.traffic.count
        rig.run(seconds: 25)
        #expect(checkingNodes().count == 31 && checkingNodes().values.allSatisfy { $0.count == 1 })
        #expect(Set(hosts.flatMap { checkingNodes()[$0] ?? [] }) == ["d1", "d2", "d3"])
        for sent in rig.cluster.traffic[before...] {
            if case .changes(let changes) = sent.exchange { #expect(changes.records.isEmpty) }
        }
    }

    @Test func `a change of state reaches all nodes once, and leaves the version alone`() {
        rig.register("a", "/ interval=1s")
        let version = rig["d1"].held("a")?.version
        rig.results["a"] = .status(503)
        rig.run(seconds: 3)
        #expect(rig.states("a") == Array(repeating: .critical, count: 4) && agree(rig.nodes))
        #expect(rig.nodes.allSatisfy { $0.held("a")?.version == version })
        let before = rig.cluster.traffic.count
        rig.run(seconds: 25)
        for sent in rig.cluster.traffic[before...] {
            if case .changes(let changes) = sent.exchange { #expect(changes.records.isEmpty) }
        }
    }

    @Test func `a stuttering node masks no failure, and earns its checks back`() {
        for host in hosts { rig.register(host, "/ interval=10s") }
        rig.run(seconds: 11)
        for host in hosts.prefix(15) { rig.results[host] = .status(503) }
        for period in 0..<10 {
            if period == 7 { rig.runs = [] }
            rig.cluster.stop("d3")
            rig.run(seconds: 3.6)
            rig.cluster.resume("d3")
            rig.run(seconds: 0.9)
        }
        for node in ["d1", "d2", "e1"] { #expect(Set(rig[node].listed) == Set(hosts.suffix(15))) }
        #expect(checkingNodes().values.count { $0 != ["d3"] } == 30)
        rig.run(seconds: 40)
        rig.runs = []
        rig.run(seconds: 11)
        #expect(Set(checkingNodes().values) == [["d1"], ["d2"], ["d3"]])
    }

    /// A stopped process closes no connection, like a machine that loses its power.
    @Test func `within 10 s another node checks what a dead one did, and nothing else moves`() {
        for host in hosts { rig.register(host, "/ interval=1h") }
        rig.run(seconds: 7)
        let orphans = checkingNodes().filter { $0.value == ["d2"] }.keys
        rig.cluster.kill("d2")
        rig.cluster.record("d2").answer = { _ in nil }
        rig.runs = []
        rig.run(seconds: 10)
        #expect(!orphans.isEmpty && rig.runs.map(\.host).sorted() == orphans.sorted())
    }

    @Test func `a new checking node keeps a critical state until it sees a success`() throws {
        rig.results["a"] = .status(503)
        rig.register("a", "/ interval=1s")
        rig.run(seconds: 12)
        rig.cluster.kill(try #require(rig.runs.last).node)
        rig.run(seconds: 12) { #expect(rig.states("a").allSatisfy { $0 == .critical }) }
        rig.results = [:]
        rig.run(seconds: 2)
        #expect(rig.states("a") == [.passing, .passing, .passing])
    }

    @Test func `a loopback source counts only at the node that took the registration`() {
        var sources: [String: Set<Int>] = [:]
        rig.answer = { node, run in
            sources[node, default: []].insert(run.source.count)
            return .connected
        }
        for host in hosts {
            rig.register(host, "tcp interval=1s", at: "e1", from: 0xFFFF_7F00_0001)
        }
        rig.run(seconds: 2)
        #expect(sources == ["e1": [16]])
        rig.cluster.kill("e1")
        rig.run(seconds: 8)
        #expect(sources == ["e1": [16], "d1": [0], "d2": [0], "d3": [0]])
    }

    @Test func `a loopback address is not called from another machine`() {
        let rig = CheckRig(["sh001": ["m1:1", "m2:1"]])
        rig.register("a", "tcp://127.0.0.1:80 interval=1s", at: "m1:1", from: 0xFFFF_7F00_0001)
        rig.cluster.cut("m1:1", "m2:1")
        rig.run(seconds: 15)
        #expect(Set(rig.runs.map(\.node)) == ["m1:1"] && rig.states("a") == [.passing, .warning])
    }

    @Test func `nobody takes over for a zone that is cut off`() {
        rig.register("a", "/ interval=1s", zone: "sh002")
        rig.answer = { node, _ in node == "e1" ? .status(200) : .timedOut("does not answer") }
        for node in ["d1", "d2", "d3"] { rig.cluster.cut(node, "e1") }
        rig.run(seconds: 30)
        #expect(checkingNodes() == ["a": ["e1"]])
        #expect(rig.states("a", zone: "sh002").allSatisfy { $0 == .passing })
    }

    @Test(arguments: [200, 503])
    func `anti-entropy brings a state that was lost`(status: Int) {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        rig.results["a"] = .status(status == 200 ? 503 : 200)
        rig.register("a", "/ interval=1s")
        rig.run(seconds: 2)
        rig.cluster.cut("d1", "e1")
        rig.results["a"] = .status(status)
        rig.run(seconds: 4)
        for peer in rig["d1"].node.cluster.peers.indices {
            rig["d1"].node.cluster.peers[peer].outbox = Outbox()
        }
        #expect(rig.states("a")[0] != rig.states("a")[1])
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(rig.states("a") == Array(repeating: status == 200 ? .passing : .critical, count: 2))
    }

    /// Defect: sending them all again overflowed the outbox in every round, with all other writes.
    @Test func `more lost states than an outbox holds are brought too`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]]) { $0.cluster.outboxMax = 8 }
        for host in hosts { rig.register(host, "/ interval=1s") }
        rig.cluster.cut("d1", "e1")
        rig.answer = { _, _ in .status(503) }
        rig.run(seconds: 4)
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(rig["e1"].listed == [] && rig["e1"].hosts().count == 30)
    }

    @Test func `a starting node learns the state and the source with the instance`() {
        rig.results["a"] = .status(503)
        rig.register("a", "/")
        rig.run(seconds: 1)
        rig.cluster.kill("e1")
        rig.start("e1")
        #expect(rig["e1"].held("a")?.isCritical == true)
        #expect(rig["e1"].node.checks.table[0].source.bytes == Array(repeating: 0, count: 15) + [7])
    }
}
