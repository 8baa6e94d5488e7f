import Testing

@testable import DiscoveryCore

/// What nodes make of time-outs, in a whole network and in a broken one.
@Suite struct TimeoutTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "d3"], "sh002": ["e1"]]) {
        $0.protectionCeiling = 2 * TimeSpan.minute
    }
    private let timedOut = CheckRun.Result.timedOut("does not answer")
    private let probe = "/ interval=2s failures=1"
    private let removal = [(Declarations.removeAfterKey, "10s")]
    private let everywhere = [true, true, true, true]
    private let nowhere = [false, false, false, false]

    init() { rig.run(seconds: 5) }

    /// Only these nodes get an answer.
    private func reach(from nodes: String...) {
        rig.answer = { [timedOut] node, _ in nodes.contains(node) ? .status(200) : timedOut }
    }

    private var checkRequestCount: Int {
        rig.cluster.traffic.count { if case .checkRequests = $0.exchange { true } else { false } }
    }

    @Test func `a healthy cluster makes no indirect checks, and runs each check once`() {
        rig.register("a", probe, "ttl=3s")
        rig.run(seconds: 20) { _ = rig["d2"].renew("a") }
        #expect(checkRequestCount == 0 && Set(rig.runs.map(\.node)).count == 1)
        #expect((10...11).contains(rig.runs.count))
    }

    @Test func `an instance that times out at all nodes is out everywhere, with one event`() {
        rig.register("a", probe)
        rig.run(seconds: 1)
        reach()
        rig.run(seconds: 3)
        #expect(rig.lists("a") == nowhere && agree(rig.nodes))
        #expect(Set(rig.cluster.order.map { rig.mark("a", at: $0) }).count == 1)
        let events = rig.nodes.flatMap { $0.node.journal.events.events(from: 0) }
        #expect(events.count { $0.kind == .critical } == 1)
    }

    @Test func `indirect checks stop once the instance responds`() {
        rig.register("a", probe)
        reach()
        rig.run(seconds: 30)
        rig.answer = nil
        rig.run(seconds: 2.5)
        #expect(rig.lists("a") == everywhere)
        rig.run(seconds: 20)
        let before = checkRequestCount
        rig.runs = []
        rig.run(seconds: 20)
        #expect(checkRequestCount == before && Set(rig.runs.map(\.node)).count == 1)
    }

    @Test(arguments: ["d1", "d2", "d3"])
    func `one node that reaches an instance keeps it in, and reports its failure`(node: String) {
        rig.register("a", probe)
        reach(from: node)
        rig.run(seconds: 20) { #expect(rig.lists("a") == everywhere) }
        rig.answer = { [timedOut] asking, _ in asking == node ? .status(503) : timedOut }
        rig.run(seconds: 3)
        #expect(rig.lists("a") == nowhere && rig.mark("a")?.contains("503") == true)
    }

    @Test func `heartbeats at one end of a cut link count at the other`() {
        let hosts = (0..<12).map { "h\($0)" }
        for host in hosts { rig.register(host, "ttl=3s") }
        rig.cluster.cut("d1", "d2")
        rig.run(seconds: 30) {
            for host in hosts { _ = rig["d1"].renew(host) }
            #expect(rig.nodes.allSatisfy { $0.listed.count == 12 })
        }
    }

    @Test(arguments: [0.0, 0.7, 1.4])
    func `a time-out stays on its side of a partition, and ends with the partition`(delay: Double) {
        rig.register("a", probe, more: removal)
        rig.run(seconds: 1)
        rig.split(["d3"], ["d1", "d2", "e1"])
        reach(from: "d1", "d2")
        rig.run(seconds: 40 + delay)
        #expect(rig.lists("a") == [true, true, false, true] && rig["d3"].hosts() == [])
        (rig.cluster.cuts, rig.answer) = ([], nil)
        for _ in 0..<40 {
            rig.run(seconds: 0.1)
            #expect(rig.lists("a").count { $0 } >= 3)
        }
        #expect(rig.lists("a") == everywhere)
    }

    @Test func `a node that first reaches the side with the time-out waits for the other side`() {
        rig.register("a", probe)
        rig.split(["d3"], ["d1", "d2", "e1"])
        rig.split(["e1"], ["d1", "d2"])
        reach(from: "d1", "d2")
        rig.run(seconds: 20)
        rig.cluster.cuts.subtract(["e1>d3", "d3>e1"])
        rig.run(seconds: 3) { #expect(rig.lists("a")[3]) }
        rig.cluster.cuts = []
        rig.run(seconds: 10) { #expect(rig.lists("a")[3]) }
    }

    @Test(arguments: [200, 503])
    func `an outdated result from the other side of a partition moves no traffic`(status: Int) {
        rig.results["a"] = .status(status)
        rig.register("a", "/ interval=10s failures=1")
        rig.run(seconds: 1)
        rig.split(["d3"], ["d1", "d2", "e1"])
        rig.answer = { node, _ in .status(node == "d3" ? 703 - status : status) }
        rig.run(seconds: 25)
        let isUp = status == 200
        #expect(rig.lists("a") == [isUp, isUp, !isUp, isUp])
        (rig.cluster.cuts, rig.answer) = ([], nil)
        for _ in 0..<100 {
            rig.run(seconds: 0.1)
            #expect(rig.lists("a").count { $0 == isUp } >= 3)
        }
        #expect(rig.lists("a") == (isUp ? everywhere : nowhere))
    }

    @Test func `a node that cannot reach the instance's zone goes by the results of its peers`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1", "e2"]])
        rig.register("a", probe)
        rig.cluster.cut("d1", "e2")
        rig.run(seconds: 15)
        rig.results["a"] = timedOut
        rig.run(seconds: 5)
        #expect(rig.lists("a") == [false, false, false])
        rig.results = [:]
        rig.run(seconds: 5)
        #expect(rig.lists("a") == [true, true, true])
    }

    @Test func `a node that cannot be called makes the checks itself`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        let hosts = (0..<10).map { "h\($0)" }
        for host in hosts { rig.register(host, probe) }
        rig.cluster.firewalls = ["d1>d2"]
        rig.run(seconds: 10)
        rig.answer = { _, _ in .status(503) }
        rig.run(seconds: 3)
        #expect(rig["d2"].listed == [] && rig["d1"].listed == [])
    }

    @Test func `a zone that cannot be called fetches failures and time-outs`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        for host in ["a", "b", "c"] { rig.register(host, probe) }
        rig.cluster.firewalls = ["d1>e1"]
        rig.run(seconds: 10)
        rig.results = ["a": .status(503), "b": timedOut]
        rig.run(seconds: 15)
        #expect(rig["e1"].listed == ["c"])
        rig.results = [:]
        rig.run(seconds: 25)
        #expect(rig["e1"].listed == ["a", "b", "c"])
    }

    @Test func `a pass from before a pause brings no dead instance back`() {
        let hosts = (0..<9).map { "h\($0)" }
        for host in hosts { rig.register(host, "http://m/\(host) interval=2s failures=1") }
        rig.run(seconds: 3)
        rig.cluster.stop("d2")
        let held = exchange(&rig["d2"].checks, with: [])
        rig.results["m"] = timedOut
        rig.run(seconds: 25)
        #expect(rig["d1"].listed == [])
        rig.cluster.resume("d2")
        // Its runs are under way, and have no result yet.
        rig["d2"].checks += held
        rig.answer = { [timedOut] node, _ in node == "d2" ? nil : timedOut }
        rig.run(seconds: 8) { #expect(rig["d1"].listed == []) }
    }

    @Test func `a returning node does not fail open on instances that its peers know to be dead`() {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        for index in 0..<5 { rig.register("h\(index)", probe) }
        rig.cluster.cut("d1", "e1")
        rig.results = ["h0": timedOut, "h1": timedOut]
        rig.run(seconds: 80)
        rig.results["h2"] = timedOut
        rig.run(seconds: 5)
        rig.cluster.cuts = []
        rig.run(seconds: 12)
        #expect(rig.nodes.map(\.listed) == [["h3", "h4"], ["h3", "h4"]])
    }

    // MARK: Unlisting and removal

    @Test(arguments: ["/ interval=2s failures=1", "ttl=2s"])
    func `time-outs for remove_after unlist an instance until it responds`(check: String) {
        rig.register("a", check, more: removal)
        reach()
        rig.run(seconds: 9)
        #expect(rig.nodes.allSatisfy { $0.hosts() == ["a"] } && rig.lists("a") == nowhere)
        rig.run(seconds: 5)
        #expect(rig.nodes.allSatisfy { $0.hosts() == [] && $0.node.healthSummary.unlisted == 1 })
        rig.run(seconds: 60)
        rig.answer = nil
        rig.run(seconds: 3) { #expect(rig["d1"].renew("a")?.code == 0) }
        #expect(rig.lists("a") == everywhere)
        #expect(rig.nodes.allSatisfy { $0.node.healthSummary.suspected == 0 })
    }

    @Test func `only the checking node checks an unlisted instance at full pace`() {
        rig.register("a", probe, more: removal)
        reach()
        rig.run(seconds: 20)
        rig.runs = []
        rig.run(seconds: 40)
        #expect(Set(rig.runs.map(\.node)).count == 1 && rig.runs.count >= 20)
    }

    @Test func `only a zone's majority removes an unreachable instance, after the ceiling`() {
        rig.register("a", probe, more: removal)
        rig.split(["d3"], ["d1", "d2", "e1"])
        reach()
        rig.run(seconds: 115)
        #expect(rig.states("a") == [.critical, .critical, .critical, .critical])
        rig.run(seconds: 40)
        #expect(rig.states("a") == [nil, nil, .critical, nil])
    }

    @Test func `a node that has forgotten its peers behind a partition is no majority`() {
        let rig = CheckRig { $0.protectionCeiling = 2 * TimeSpan.minute }
        for address in ["d2", "d3"] {
            rig.cluster.start(address, seeds: ["d1"])
        }
        rig.register("a", probe, more: removal)
        rig.run(seconds: 5)
        rig.split(["d1"], ["d2", "d3"])
        rig.results["a"] = timedOut
        rig.run(seconds: 400)
        #expect(rig["d1"].node.cluster.peers.allSatisfy { $0.state == .thisNode })
        #expect(rig["d1"].held("a")?.isUnlisted == true)
    }

    @Test func `a seed that is taken out of the settings counts for no majority`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]]) { $0.protectionCeiling = 2 * TimeSpan.minute }
        rig.register("a", probe, more: removal)
        rig.run(seconds: 5)
        rig.cluster.kill("d2")
        rig.results["a"] = timedOut
        rig.run(seconds: 200)
        #expect(rig["d1"].held("a")?.isUnlisted == true)
        var settings = rig["d1"].node.settings
        settings.cluster.configured.removeLast()
        rig["d1"].send { _, _ in .reconfigured(settings) }
        rig.run(seconds: 135)
        #expect(rig["d1"].held("a") == nil)
    }

    @Test func `a node that starts is sent the heartbeats that its store lacks`() {
        rig.register("a", "ttl=60s")
        rig.run(seconds: 5)
        rig.cluster.kill("d2")
        let before = rig.cluster.traffic.count
        rig.start("d2")
        rig.run(seconds: 2)
        let renewed = rig.cluster.traffic[before...].flatMap { sent -> [InstanceKey] in
            guard sent.to == "d2", case .changes(let changes) = sent.exchange else { return [] }
            return changes.renewals.map(changes.key)
        }
        #expect(renewed.contains(key("a")))
    }

    @Test func `a time-out between two failures starts the time before the removal anew`() {
        rig.results["a"] = .status(503)
        rig.register("a", probe, more: removal)
        rig.run(seconds: 5)
        rig.results["a"] = timedOut
        rig.run(seconds: 20)
        rig.results["a"] = .status(503)
        rig.run(seconds: 6)
        #expect(rig["d1"].hosts() == ["a"])
        rig.run(seconds: 8)
        #expect(rig.states("a") == [nil, nil, nil, nil])
    }

    @Test func `a removal on one side does not end a later registration on the other`() {
        rig.results["old"] = .failed("refuses connections")
        rig.register("a", probe, more: removal, address: "http://old:80")
        rig.split(["d3"], ["d1", "d2", "e1"])
        rig.run(seconds: 1)
        rig.register("a", probe, more: removal, address: "http://new:80")
        rig.run(seconds: 25)
        #expect(rig["d3"].held("a") == nil)
        rig.cluster.cuts = []
        rig.run(seconds: 5)
        #expect(rig.lists("a") == everywhere)
    }

    @Test func `an unlisted instance is removed when a new instance takes its address`() {
        for host in ["a", "b"] { rig.register(host, "ttl=2s", more: removal) }
        rig.run(seconds: 15)
        rig.register("c", "tcp", address: "grpc://a:80")
        #expect(rig.states("a") == [nil, nil, nil, nil] && rig["d1"].held("b")?.isUnlisted == true)
    }

    @Test(arguments: ["http://127.0.0.1:80", "http://gateway:80"])
    func `a replica with the same text as its address is no successor`(address: String) {
        rig.register("a", "http://a/ interval=2s failures=1", more: removal, address: address)
        rig.register("b", from: 8, address: address)
        rig.results["a"] = timedOut
        rig.run(seconds: 15)
        rig.register("c", from: 9, address: address)
        #expect(rig["d1"].held("a")?.isUnlisted == true)
    }

    @Test func `another app on another machine cannot remove an unlisted instance`() {
        rig.register("a", "ttl=2s", more: removal)
        rig.run(seconds: 15)
        var registration = Registration(
            key: key("x", app: "other"), content: content(addrs: ["http://a:80"]), status: .up)
        registration.channel = Channel(id: 2, source: (0, 8))
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        #expect(rig["d1"].held("a")?.isUnlisted == true)
    }

    @Test func `a starting node does not list an instance that its peers know to be unreachable`() {
        rig.register("a", probe)
        reach()
        rig.run(seconds: 5)
        rig.cluster.kill("d2")
        rig.start("d2")
        rig.run(seconds: 15) { #expect(rig.lists("a") == nowhere) }
    }
}

/// Crash detection for permanent instances without checks.
@Suite struct PermanentPortTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"]])
    private let refused = CheckRun.Result.failed("refuses connections")

    private func allowProbes() { for node in rig.nodes { node.allowProbes() } }

    @Test func `a port that was open and refuses is failing until it accepts, whoever checks it`()
        throws
    {
        allowProbes()
        rig.register("a")
        rig.run(seconds: 20)
        #expect(rig.runs.count == 1)
        rig.cluster.kill(try #require(rig.runs.last).node)
        rig.results["a"] = refused
        rig.run(seconds: 31)
        #expect(rig.states("a") == [.critical])
        rig.results = [:]
        rig.run(seconds: 31)
        #expect(rig.states("a") == [.passing])
    }

    @Test func `a port that was never open counts for nothing`() {
        allowProbes()
        rig.results = ["closed": refused, "lost": .timedOut("does not answer")]
        for host in ["closed", "lost"] { rig.register(host) }
        rig.run(seconds: 100) { #expect(rig["d1"].listed == ["closed", "lost"]) }
    }

    @Test func `without crash detection no port is probed`() {
        rig.register("a")
        rig.run(seconds: 40)
        #expect(rig.runs.isEmpty && rig.states("a") == [.passing, .passing])
    }
}
