import Testing

@testable import DiscoveryCore

/// The check of a machine, and the next machine with its address.
@Suite struct MachineCheckTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "d3"]])
    private let record = key("watchdog", app: "discovery.machines")

    private func metadata(id: String) -> [(String, String)] {
        [(ExternalIDs.idsKey, id), (ExternalIDs.hostsKey, "10.0.0.1")]
    }

    private func registerWatchdog(_ status: InstanceStatus = .up, in other: CheckRig? = nil) {
        let rig = other ?? rig
        let declared = [
            (Declarations.leaseKey, Declarations.permanent), (Declarations.checkKey, "ttl=20s"),
        ]
        let content = content(addrs: ["10.0.0.1"], metadata: metadata(id: "watchdog") + declared)
        var registration = Registration(key: record, content: content, status: status)
        registration.keepsExpiredTTL = true
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        rig.run(seconds: 1)
    }

    private func register(_ host: String, ttl: String = "24h") {
        rig.register(host, "ttl=\(ttl)", more: metadata(id: host))
    }

    private var holdsRecord: [Bool] { rig.nodes.map { $0.node.held(record) != nil } }

    @Test(arguments: ["old", "new"])
    func `a check that has timed out yields to the next machine after one more TTL`(heir: String) {
        registerWatchdog()
        register("old", ttl: "10s")
        rig.run(seconds: 60)
        register(heir)
        rig.run(seconds: 19)
        #expect(rig.lists(heir) == [false, false, false])
        rig.run(seconds: 15)
        #expect(rig.lists(heir) == [true, true, true])
        #expect(holdsRecord == [false, false, false])
    }

    @Test func `a check that has timed out stays while an older service lives, or none does`() {
        registerWatchdog()
        register("old", ttl: "200s")
        rig.run(seconds: 60)
        register("new", ttl: "100s")
        for _ in 0..<2 {
            rig.run(seconds: 99)
            #expect(holdsRecord == [true, true, true])
            #expect(rig.lists("new") == [false, false, false])
        }
    }

    @Test func `after a restart, a service that came while the check got heartbeats is no heir`() {
        registerWatchdog()
        for round in 0..<10 {
            if round == 9 { register("own") }
            rig.run(seconds: 10)
            registerWatchdog()
        }
        var rows: [Transaction.Row] = []
        let stopped = rig["d1"].now
        rig["d1"].node.snapshot(at: stopped).forEachRow { rows.append($0) }
        let alone = CheckRig()
        alone.cluster.wait(stopped.wall - alone["d1"].now.wall)
        alone.start("d1")
        alone["d1"].send { _, _ in .restored(Transaction(time: stopped.wall, rows: rows)) }
        alone.run(seconds: 120)
        #expect(alone["d1"].node.held(record) != nil)
        #expect(alone.lists("own") == [false])
    }

    @Test(arguments: ["d1", "d2", "d3"])
    func `a node that was cut off takes no service of a dead machine for an heir`(alone: String) {
        registerProbe()
        let others = ["d1", "d2", "d3"].filter { $0 != alone }
        rig.split([alone], others)
        rig.answer = { node, _ in node == alone ? .timedOut("does not answer") : .status(200) }
        rig.run(seconds: 60)
        rig.register("own", "ttl=24h", at: others[0], more: metadata(id: "own"))
        rig.run(seconds: 10)
        rig.answer = { _, _ in .timedOut("does not answer") }
        rig.run(seconds: 40)
        rig.cluster.cuts = []
        rig.run(seconds: 60)
        #expect(holdsRecord == [true, true, true] && rig.lists("own") == [false, false, false])
    }

    private func registerProbe() {
        let declared = [
            (Declarations.leaseKey, Declarations.permanent),
            (Declarations.checkKey, "http://10.0.0.1/health interval=2s"),
        ]
        let content = content(addrs: ["10.0.0.1"], metadata: metadata(id: "watchdog") + declared)
        var registration = Registration(key: record, content: content, status: .up)
        registration.channel = Channel(id: 1, source: (0, 7))
        rig["d1"].send { id, _ in .requested(id, .register(registration)) }
        rig.run(seconds: 10)
    }

    @Test func `a probe stays if no node reaches any machine, although a service registers`() {
        for number in 2...12 { rig.register("h\(number)", "http://10.0.0.\(number)/ interval=2s") }
        registerProbe()
        rig.answer = { _, _ in .timedOut("does not answer") }
        rig.run(seconds: 60)
        register("own")
        rig.run(seconds: 60)
        #expect(holdsRecord == [true, true, true] && rig.lists("own") == [true, true, true])
    }

    @Test func `a TTL that is kept in a mass time-out yields to the next machine`() {
        for number in 2...12 { rig.register("h\(number)", "http://10.0.0.\(number)/ interval=2s") }
        registerWatchdog()
        rig.answer = { _, _ in .timedOut("does not answer") }
        rig.run(seconds: 60)
        #expect(rig.nodes.allSatisfy { $0.node.held(record)?.health == .warning })
        register("new")
        rig.run(seconds: 35)
        #expect(holdsRecord == [false, false, false])
    }

    @Test func `a node of another zone that has missed heartbeats removes no check`() throws {
        let rig = CheckRig(["sh001": ["d1"], "sh002": ["e1"]])
        registerWatchdog(in: rig)
        // A node passes no heartbeat on that it has from a peer of its zone.
        var heartbeat = Changes(isSameZone: true)
        let version = try #require(rig["d1"].node.held(record)).version
        heartbeat.renew(record, version: version, age: .zero)
        rig.run(seconds: 25) { rig["d1"].hear(heartbeat) }
        rig.register("own", "ttl=24h", more: metadata(id: "own"))
        rig.run(seconds: 5) { rig["d1"].hear(heartbeat) }
        rig.run(seconds: 90)
        #expect(rig.nodes.allSatisfy { $0.node.held(record) != nil })
        #expect(rig.lists("own") == [false, false])
    }

    @Test func `a heartbeat that seems older than its check makes no service an heir`() {
        register("own")
        rig.run(seconds: 5)
        registerWatchdog()
        rig.run(seconds: 5)
        let alone = CheckRig()
        alone.cluster.wait(rig.cluster.now.wall - alone.cluster.now.wall)
        var records = [key("own"), record].compactMap {
            rig["d1"].node.records.record(of: $0, at: rig.cluster.now.monotonic)
        }
        records[1].age = TimeSpan.minute
        alone["d1"].hear(records)
        alone.run(seconds: 60)
        #expect(alone["d1"].node.held(record) != nil && alone.lists("own") == [false])
    }

    @Test func `a check that has failed stays`() {
        registerWatchdog(.waiting)
        rig.run(seconds: 60)
        register("new")
        rig.run(seconds: 60)
        #expect(holdsRecord == [true, true, true])
    }

    @Test func `a service that another machine registers at the address removes no check`() {
        registerWatchdog()
        rig.run(seconds: 60)
        let ids = [(ExternalIDs.idsKey, "new"), (ExternalIDs.hostsKey, "10.0.0.1\n10.0.0.2")]
        rig.register("new", "ttl=24h", more: ids)
        rig.run(seconds: 60)
        #expect(holdsRecord == [true, true, true])
    }

    @Test func `a check that the next machine registers too gets a whole TTL`() {
        registerWatchdog()
        rig.run(seconds: 60)
        register("new")
        rig.run(seconds: 18)
        registerWatchdog()
        rig.run(seconds: 18)
        #expect(holdsRecord == [true, true, true])
    }

    @Test(arguments: ["d1", "d2"])
    func `no side of a partition removes a check that has timed out`(alone: String) {
        registerWatchdog()
        rig.split([alone], ["d1", "d2", "d3"].filter { $0 != alone })
        rig.run(seconds: 60)
        register("new")
        rig.run(seconds: 120)
        #expect(holdsRecord == [true, true, true])
        rig.cluster.cuts = []
        rig.run(seconds: 45)
        #expect(rig.lists("new") == [true, true, true])
    }
}
