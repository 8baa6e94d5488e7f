import Testing

@testable import DiscoveryCore

/// What a registration can give its checks besides a target.
@Suite struct CheckStartTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "d3"]])

    init() { rig.initial = "" }

    @Test func `an instance that starts critical is up at no node until it has passed`() {
        rig.register("a", "/ initial=critical")
        #expect(rig.states("a") == [.critical, .critical, .critical])
        rig.run(seconds: 1)
        #expect(rig.states("a") == [.passing, .passing, .passing])
        rig.register("a", "/ initial=critical", at: "d2")
        #expect(rig.states("a") == [.passing, .passing, .passing])
        rig.register("a", "/ initial=critical", "tcp initial=passing")
        #expect(rig.states("a") == [.passing, .passing, .passing])
        rig.register("a", "/ initial=critical", "http://b/ initial=critical")
        #expect(rig.states("a") == [.critical, .critical, .critical])
        rig.results["b"] = .status(500)
        rig.run(seconds: 1)
        #expect(rig.mark("a")?.contains("http://b/ answers 500") == true)
    }

    /// Defect: both took traffic although their checks had never passed.
    @Test func `a permanent instance and a program under run start critical`() {
        rig.register("permanent", "/")
        rig.register("program", "/", lease: "1h", more: [(Declarations.runKey, "1")])
        rig.register("stated", "/ initial=passing")
        rig.register("leased", "/", lease: "1h")
        rig.register("ttl", "ttl=1h")
        #expect(rig["d2"].listed.sorted() == ["leased", "stated", "ttl"])
    }

    @Test func `a check that cannot be made lets no permanent instance in`() {
        rig.results["a"] = .skipped("its address is not in checks.allow")
        rig.register("a", "tcp")
        rig.run(seconds: 30)
        #expect(rig.lists("a") == [false, false, false])
    }

    @Test func `an instance that is listed stays so when it registers with the default`() {
        rig.results["a"] = .skipped("its address is not in checks.allow")
        rig.register("a", "tcp initial=passing")
        rig.run(seconds: 30)
        rig.register("a", "tcp")
        rig.run(seconds: 30) { #expect(rig.lists("a") == [true, true, true]) }
    }

    @Test(arguments: ["d1", "d2", "d3"])
    func `the next program under a name owes nothing to the last one`(at node: String) {
        rig.register("a", "/", lease: "1h", more: [(Declarations.runKey, "1")])
        rig.run(seconds: 15)
        rig.results["a"] = .status(503)
        rig.register("a", "/", lease: "1h", at: node, more: [(Declarations.runKey, "2")])
        rig.run(seconds: 20) { #expect(rig.lists("a") == [false, false, false]) }
        rig.results["a"] = nil
        rig.run(seconds: 1.5)
        #expect(rig.lists("a") == [true, true, true])
    }

    @Test(arguments: ["permanent", "1h"])
    func `a new instance is checked each second until it passes, for a minute`(lease: String) {
        for host in ["slow", "never"] {
            rig.results[host] = .status(503)
            rig.register(host, "/", lease: lease)
        }
        rig.run(seconds: 41)
        rig.results["slow"] = nil
        rig.run(seconds: 1.5)
        #expect(rig.lists("slow") == [true, true, true])
        rig.run(seconds: 20)
        rig.runs = []
        rig.run(seconds: 30)
        #expect((6...8).contains(rig.runs.count))
    }

    @Test func `a new process has the whole time before its removal`() {
        rig.results["a"] = .status(503)
        for _ in 0..<2 {
            rig.register("a", "/ interval=1s", more: [(Declarations.removeAfterKey, "10s")])
            rig.run(seconds: 7)
            #expect(rig.states("a") == [.critical, .critical, .critical])
        }
        rig.run(seconds: 6)
        #expect(rig.states("a") == [nil, nil, nil])
    }

    @Test func `headers reach the checking node, and outlast an update that keeps the check`()
        throws
    {
        let header = try #require(CheckHeader(check: 0, name: "Authorization", value: "secret"))
        var registration = Registration(
            key: key("a"),
            content: content(metadata: [("discovery.check", "http://a/ interval=1s")]),
            status: .up)
        (registration.channel, registration.checkHeaders) = (
            Channel(id: 1, source: (0, 7)), [header]
        )
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        func sent(after name: String, _ value: String) -> [CheckHeader]? {
            let entry = InstanceContent.Entry(key: Array(name.utf8), value: Array(value.utf8))
            rig.cluster.settle()
            _ = rig["d2"].set([.init(key: key("a"), metadata: .merged([entry]))])
            var last: CheckRun?
            rig.answer = { _, run in
                last = run
                return .status(200)
            }
            rig.run(seconds: 3)
            return last?.headers
        }
        #expect(sent(after: "discovery.check.2", "ttl=1h") == [header])
        #expect(sent(after: "discovery.check", "http://b/ interval=1s") == [])
    }

    @Test func `a registration's kept headers do not follow localhost to another source`() throws {
        let header = try #require(CheckHeader(check: 0, name: "Key", value: "secret"))
        let held = [(7, [header]), (7, []), (8, [])].map {
            (source: UInt64, headers: [CheckHeader]) in
            var registration = Registration(
                key: key("a"),
                content: content(metadata: [("discovery.check", "http://localhost/")]), status: .up)
            registration.channel = Channel(id: 1, source: (0, source))
            (registration.checkHeaders, registration.keptChecks) = (
                headers, headers.isEmpty ? [(0, 0)] : []
            )
            rig["d1"].send { id, _ in .requested(id, .register(registration)) }
            return rig["d1"].node.checks.table[0].headers
        }
        #expect(held == [[header], [header], []])
    }

    @Test(arguments: [
        ("", "x"), ("a b", "x"), ("a:", "x"), ("A", "x\r\nB: y"), ("content-length", "1"),
    ])
    func `a header cannot break the request`(name: String, value: String) {
        #expect(CheckHeader(check: 0, name: name, value: value) == nil)
    }

    @Test func `an update revives a TTL only if it counts as a heartbeat`() {
        rig.register("a", "ttl=2s")
        rig.run(seconds: 6)
        for renews in [false, true] {
            var setting = SetRequest(changes: [.init(key: key("a"), status: .up)])
            setting.check = renews ? 0 : nil
            rig["d2"].send { id, _ in .requested(id, .set(setting)) }
            rig.run(seconds: 1.5)
            #expect(Set(rig.states("a")) == [renews ? .passing : .critical])
        }
    }
}
