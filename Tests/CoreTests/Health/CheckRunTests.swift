import Testing

@testable import DiscoveryCore

/// What one node makes of the results of checks.
@Suite struct CheckRunTests {
    private let rig = CheckRig()
    private let timedOut = CheckRun.Result.timedOut("does not answer")

    @Test func `a service leaves after so many failures in a row, and comes back after successes`()
    {
        rig.register("a", "/health?token=1 interval=1s failures=3 successes=2")
        rig.run(seconds: 1.5)
        var script = [503, 503, 200, 503, 503, 503, 200, 503, 200, 200]
        var seen: [Bool] = []
        rig.answer = { [rig] _, _ in
            seen.append(rig["d1"].listed == ["a"])
            if seen.count == 7 {
                #expect(rig.mark("a") == "critical: http://a/health answers 503, seen by d1")
            }
            return script.isEmpty ? nil : .status(script.removeFirst())
        }
        rig.run(seconds: 13)
        #expect(seen == [true, true, true, true, true, true, false, false, false, false, true])
        #expect(rig.mark("a") == nil)
    }

    @Test func `a new instance that has never passed leaves at its first failure`() {
        rig.results = ["a": .failed("refuses connections"), "b": timedOut]
        for host in ["a", "b"] { rig.register(host, "tcp failures=5") }
        rig.run(seconds: 0.3)
        #expect(rig["d1"].listed == ["b"])
    }

    @Test(arguments: [
        CheckRun.Result.status(429), .inconclusive("answers 304"), .skipped("no file is left"),
    ])
    func `a warning is shown, and takes nobody out`(result: CheckRun.Result) {
        rig.results["a"] = result
        rig.register("a", "/ interval=1s")
        let before = rig["d1"].latest()
        rig.run(seconds: 3)
        #expect(
            rig["d1"].listed == ["a"] && rig.mark("a")?.hasPrefix("warning: http://a/ ") == true)
        #expect(rig["d1"].latest() > before && rig["d1"].node.healthSummary.warning == 1)
    }

    @Test func `a check that cannot be made lets no failing instance in`() {
        rig.results["a"] = .status(503)
        rig.register("a", "/ interval=1s")
        rig.run(seconds: 0.5)
        rig.results["a"] = .skipped("no file is left")
        rig.run(seconds: 20) { #expect(rig.states("a") == [.critical]) }
        rig.results = [:]
        rig.run(seconds: 2)
        #expect(rig.states("a") == [.passing])
    }

    @Test func `localhost is another host for each source`() {
        rig.results["localhost"] = timedOut
        for index in 2...21 {
            rig.register("h\(index)", "http://localhost/ interval=1s", from: UInt64(index))
        }
        rig.run(seconds: 0.2)
        #expect(rig.runs.count == 20)
        rig.run(seconds: 4)
        #expect(rig["d1"].listed.count == 20 && rig["d1"].node.healthSummary.isInMassTimeout)
    }

    @Test func `the worst check decides`() {
        rig.register("a", "tcp://x:1 interval=1s", "tcp://y:1 interval=1s")
        for (failing, state) in [
            (["x", "y"], Health.State.critical), (["y"], .critical), ([], .passing),
        ] {
            rig.results = Dictionary(uniqueKeysWithValues: failing.map { ($0, .failed("fails")) })
            rig.run(seconds: 3)
            #expect(rig.states("a") == [state])
        }
    }

    @Test func `a TTL runs out without renewals, and the next one ends that`() {
        rig.register("a", "ttl=3s")
        rig.run(seconds: 10) { _ = rig["d1"].renew("a") }
        rig.run(seconds: 1.9)
        #expect(rig.states("a") == [.passing])
        rig.run(seconds: 0.3)
        #expect(rig.mark("a") == "critical: ttl of 3s has run out, seen by d1")
        _ = rig["d1"].renew("a")
        rig.run(seconds: 0.6)
        #expect(rig.states("a") == [.passing])
    }

    @Test func `a registration keeps the state of the same checks, and other checks begin anew`() {
        rig.results["a"] = .status(500)
        rig.register("a", "/ interval=1h")
        rig.run(seconds: 1)
        rig.register("a", "/ interval=1h", more: [("weight", "5")])
        #expect(rig.states("a") == [.critical])
        rig.results = [:]
        rig.run(seconds: 0.3)
        #expect(rig.states("a") == [.passing], "a registration is followed by a run")
        rig.results["a"] = .status(500)
        rig.register("a", "/other")
        rig.run(seconds: 1)
        #expect(rig.states("a") == [.critical])
        rig.register("a")
        #expect(rig.states("a") == [.passing] && rig["d1"].node.healthSummary.ownChecks == 0)
    }

    @Test func `a result for an instance that has gone does not hit the one in its place`() throws {
        rig.register("a", "/")
        rig.cluster.wait(100 * TimeSpan.millisecond)
        let late = try #require(rig["d1"].checks.last)
        _ = rig["d1"].cancel("a")
        rig.register("b", "/")
        rig["d1"].send { _, _ in .checked(late.id, .status(500)) }
        #expect(rig.states("b") == [.passing])
    }

    @Test func `a malformed or forbidden check is refused, and changes nothing`() {
        rig.register("a", "/")
        let version = rig["d1"].held("a")?.version
        for text in ["/ interval=0", "http://forbidden/"] {
            #expect(rig.register("a", text)?.code == -400)
            let entry = InstanceContent.Entry(
                key: Array("discovery.check".utf8), value: Array(text.utf8))
            #expect(rig["d1"].set([.init(key: key("a"), metadata: .merged([entry]))])?.code == -400)
        }
        #expect(rig["d1"].held("a")?.version == version)
    }

    @Test func `a permanent instance is removed once its check has failed for remove_after`() {
        rig.results["a"] = .status(500)
        rig.register("a", "/ interval=1s", more: [("discovery.remove_after", "20s")])
        rig.register("b", "http://a/ interval=1s")
        rig.run(seconds: 19)
        #expect(rig["d1"].hosts() == ["a", "b"])
        rig.run(seconds: 3)
        #expect(rig["d1"].hosts() == ["b"])
    }

    // MARK: Mass time-outs

    private func timeOut(_ count: Int, of total: Int, _ check: String = "/ interval=2s failures=1")
    {
        for index in 0..<total {
            rig.register("h\(index)", check)
            rig.run(seconds: 0.2)
        }
        for index in 0..<count { rig.results["h\(index)"] = timedOut }
        rig.run(seconds: 8)
    }

    @Test(arguments: [(2, 2, 0), (5, 10, 5), (6, 10, 4), (8, 10, 10), (10, 10, 10)])
    func `a time-out takes instances out unless their app fails open`(
        count: Int, of: Int, left: Int
    ) {
        timeOut(count, of: of)
        #expect(rig["d1"].listed.count == left)
        #expect(rig["d1"].node.healthSummary.isInMassTimeout == (count > 5))
    }

    @Test func `a refusal counts in a mass time-out, and a time-out once most machines respond`() {
        timeOut(9, of: 10)
        rig.results["h9"] = .failed("refuses connections")
        rig.run(seconds: 3)
        #expect(rig.states("h9") == [.critical] && rig.states("h0") == [.warning])
        rig.results = ["h0": timedOut]
        rig.run(seconds: 6)
        #expect(rig["d1"].listed.count == 9 && rig.states("h0") == [.critical])
    }

    @Test func `time-outs of one machine with most of the instances are no mass time-out`() {
        rig.results["big"] = timedOut
        for index in 1...9 { rig.register("h\(index)", "tcp://big:\(index) interval=1s") }
        rig.register("other", "/ interval=1s")
        rig.run(seconds: 4)
        #expect(rig["d1"].listed == ["other"])
    }

    @Test func `an app fails open when the TTLs of all five machines expire`() {
        timeOut(0, of: 5, "ttl=3s")
        #expect(rig["d1"].listed.count == 5 && rig["d1"].node.healthSummary.warning == 5)
    }

    @Test func `the expired TTLs of one machine count as one machine for a mass time-out`() {
        for index in 0..<4 { rig.register("dead\(index)", "ttl=3s", address: "http://m:8\(index)") }
        for index in 0..<3 { rig.register("h\(index)", "ttl=3s") }
        rig.run(seconds: 6) { for index in 0..<3 { _ = rig["d1"].renew("h\(index)") } }
        #expect(rig["d1"].listed == ["h0", "h1", "h2"])
    }

    @Test func `one caller with many dead addresses keeps no dead instance of others in`() {
        for index in 0..<20 { rig.register("many\(index)", "ttl=3s", from: 1) }
        for index in 0..<3 { rig.register("h\(index)", "ttl=3s", from: 2 + UInt64(index)) }
        rig.run(seconds: 16) { for index in 0..<2 { _ = rig["d1"].renew("h\(index)") } }
        #expect(rig["d1"].listed.filter { $0.hasPrefix("h") } == ["h0", "h1"])
    }

    @Test func `the clients of a dead proxy stay listed, although another caller responds`() {
        for index in 0..<20 { rig.register("many\(index)", "ttl=3s", from: 1) }
        rig.register("probed", "/ interval=1s", from: 2)
        rig.run(seconds: 20) { #expect(rig["d1"].listed.count == 21) }
    }

    @Test func `a dead instance goes out as soon as the grace after a mass time-out is over`() {
        for index in 0..<5 { rig.register("h\(index)", "/ interval=1s failures=1") }
        rig.register("dead", "ttl=3s")
        rig.answer = { [timedOut] _, _ in timedOut }
        rig.run(seconds: 40)
        rig.answer = nil
        rig.run(seconds: 7)
        #expect(rig.states("dead") == [.critical])
    }

    @Test func `a mass time-out alone lists nothing that never passed, failed or died before`() {
        rig.results = ["new": timedOut, "sick": .status(503), "dead": timedOut]
        for host in ["sick", "dead"] { rig.register(host, "/ interval=2s failures=1") }
        rig.register("new", "/ interval=2s initial=critical")
        rig.run(seconds: 10)
        rig.results["sick"] = timedOut
        timeOut(4, of: 4)
        #expect(rig["d1"].node.healthSummary.isInMassTimeout)
        #expect(rig["d1"].listed == ["h0", "h1", "h2", "h3"])
    }

    @Test(arguments: ["/ interval=10s timeout=1s failures=1", "ttl=9s"])
    func `machines that time out one by one all stay listed, without a gap`(check: String) {
        let hosts = (0..<10).map { "h\($0)" }
        for host in hosts {
            rig.register(host, check)
            rig.run(seconds: 0.3)
        }
        rig.answer = { [timedOut] _, _ in timedOut }
        for _ in 0..<300 {
            rig.run(seconds: 0.1)
            #expect(rig["d1"].listed == hosts)
        }
        #expect(rig["d1"].node.healthSummary.isInMassTimeout)
    }

    @Test func `an instance that went out just before a mass time-out stays out`() {
        timeOut(1, of: 6, "/ interval=6s failures=1")
        rig.answer = { [timedOut] _, _ in timedOut }
        rig.run(seconds: 20) { #expect(!rig["d1"].listed.contains("h0")) }
        #expect(rig["d1"].listed.count == 5)
    }

    @Test func `the end of a mass time-out takes no instance out before its next run`() {
        for index in 0..<5 {
            rig.register("h\(index)", "/ interval=\(index < 3 ? 2 : 30)s failures=1")
        }
        rig.answer = { [timedOut] _, _ in timedOut }
        rig.run(seconds: 40)
        rig.answer = nil
        rig.run(seconds: 10) { #expect(rig["d1"].listed.count == 5) }
        #expect(rig["d1"].node.healthSummary.warning == 0)
    }

    // MARK: Bounds

    @Test func `runs under way are bounded, and hanging checks leave sockets to the others`() {
        let rig = CheckRig { $0.checkSocketsMax = 8 }
        for index in 0..<40 { rig.register("h\(index)", "tcp://slow:\(index + 1) interval=1s") }
        rig.results["slow"] = timedOut
        rig.run(seconds: 3)
        rig.register("quick", "/ interval=1s")
        (rig.answer, rig.runs) = ({ $1.check.host == "slow" ? nil : .connected }, [])
        rig.run(seconds: 10)
        #expect(rig.runs.count { $0.host == "slow" } == 4)
        #expect(rig.runs.count { $0.host == "quick" } >= 10)
    }

    @Test func `a target gets 40 runs a second, however many instances name it`() {
        for index in 0..<200 { rig.register("h\(index)", "http://one/\(index) interval=1s") }
        rig.run(seconds: 5)
        #expect((100...200).contains(rig.runs.count))
    }
}
