import DiscoveryCore
import TestSupport
import Testing

/// Operators keep instances out of traffic, whatever their programs do.
struct DrainTests {
    @Test(arguments: ["everything", "records", "the drain"])
    func `a node that refuses a drain is not among those that were told`(refuses: String) {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        peer.answer = { exchange in
            guard refuses == "the drain" else {
                return refuses == "records" ? Recorder.refuseRecords(exchange) : .refused("no")
            }
            var reply = ChangesReply()
            reply.refused = [key("h1").drain]
            return .answered(.changes(reply))
        }
        let request = node.draining("h1", isForced: true)
        cluster.settle()
        let report = node.report(request)
        #expect(report?.told == ["d1"] && report?.untold == ["d2"])
    }

    @Test func `a node whose outbox overflows with a drain is not among those that were told`() {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"]) { $0.cluster.outboxMax = 10 }
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        // The next delivery stays under way, so later writes gather in the outbox.
        peer.answer = { _ in nil }
        _ = node.register("h2")
        cluster.settle()
        let request = node.draining("h1")
        for number in 3...13 { _ = node.register("h\(number)") }
        #expect(node.answers[request] == nil, "the registrations are dropped first")
        for number in 3...13 { _ = node.draining("h\(number)") }
        cluster.settle()
        let report = node.report(request)
        #expect(report?.told == ["d1"] && report?.untold == ["d2"])
    }

    @Test func `a message that comes after the end of its drain does not start it again`() throws {
        let cluster = TestCluster()
        let peer = cluster.record("d2")
        let node = cluster.start("d1", seeds: ["d2"])
        _ = node.register("h1")
        cluster.wait(TimeSpan.second)
        _ = node.draining("h1", for: 5 * TimeSpan.second, isForced: true)
        cluster.settle()
        let sent = try #require(peer.records.first { $0.key.isDrain })
        cluster.wait(40 * TimeSpan.second)
        node.hear([sent], isSameZone: true)
        #expect(node.node.drains(at: node.now).isEmpty)
    }

    @Test func `a drained instance stays out of traffic whatever its program does`() {
        let node = TestNode()
        _ = node.register("h1")
        _ = node.register("h2")
        #expect(node.drain("h1") != nil)
        #expect(node.up == ["h2"])
        _ = node.register("h1", release: "2")
        #expect(node.up == ["h2"])
        _ = node.renew("h1")
        _ = node.set([SetRequest.Change(key: key("h1"), status: .up)])
        _ = node.cancel("h1")
        _ = node.register("h1")
        #expect(node.up == ["h2"])
        // The instance is registered all the same, and shown as waiting.
        #expect(node.hosts() == ["h1", "h2"])
        #expect(node.renew("h1")?.instance?.status == .waiting)
    }

    @Test func `a drain ends by itself, and pollers are told at once`() throws {
        let node = TestNode()
        _ = node.register("h1")
        _ = node.register("h2")
        _ = node.drain("h1", for: TimeSpan.minute)
        let poll = node.poll([("a.b", node.latest())], hold: 30 * TimeSpan.second)
        node.wait(29 * TimeSpan.second)
        _ = (node.renew("h1"), node.renew("h2"))
        #expect(node.take(poll) == nil)
        node.wait(2 * TimeSpan.second)
        let last = node.poll([("a.b", node.latest())], hold: 30 * TimeSpan.second)
        node.wait(29 * TimeSpan.second + 10 * TimeSpan.millisecond)
        let answer = try #require(node.take(last))
        #expect(answer.view?.hosts == ["h1", "h2"])
        #expect(node.node.drainCount == 0)
    }

    @Test func `an operator ends a drain early`() {
        let node = TestNode()
        _ = node.register("h1")
        _ = node.register("h2")
        _ = node.drain("h1")
        #expect(node.undrain("h1") != nil)
        #expect(node.up == ["h1", "h2"])
        #expect(node.undrain("h1") == nil, "it is no longer drained")
    }

    @Test func `an instance can be drained before it registers`() {
        let node = TestNode()
        _ = node.register("h2")
        #expect(node.drain("h1") == nil, "nobody knows its zone")
        #expect(node.drain("h1", zone: "sh001") != nil)
        _ = node.register("h1")
        #expect(node.up == ["h2"])
    }

    @Test func `the last instance that takes traffic is drained only by force`() {
        let node = TestNode()
        _ = node.register("h1")
        _ = node.register("h2", status: .waiting)
        #expect(node.drain("h1") == nil)
        #expect(node.drain("h1", isForced: true) != nil)
        #expect(node.up == [])
    }

    @Test func `a hostname in two zones needs the zone`() {
        let node = TestNode()
        _ = node.register("h1", zone: "sh001")
        _ = node.register("h1", zone: "sh002")
        #expect(node.drain("h1") == nil)
        #expect(node.drain("h1", zone: "sh002")?.key == key("h1", zone: "sh002"))
    }

    @Test func `the answer names the nodes that know, and those that do not`() throws {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2", "d3"])
        let second = cluster.start("d2", seeds: ["d1", "d2", "d3"])
        cluster.start("d3", seeds: ["d1", "d2", "d3"])
        cluster.wait(TimeSpan.second)
        _ = (first.registering("h1"), first.registering("h2"))
        cluster.cut("d1", "d3")
        cluster.wait(3 * TimeSpan.second)
        let request = first.draining("h1")
        cluster.settle()
        let report = try #require(first.report(request))
        #expect(report.told == ["d1", "d2"])
        #expect(report.untold == ["d3"])
        #expect(second.up == ["h2"])
    }

    @Test func `nodes that were cut off agree on drains once they are back`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2"]
        let (first, second) = (
            cluster.start("d1", seeds: seeds), cluster.start("d2", seeds: seeds)
        )
        cluster.wait(TimeSpan.second)
        for host in ["h1", "h2", "h3"] { _ = first.registering(host) }
        cluster.settle()
        _ = first.draining("h1")
        cluster.settle()
        cluster.cut("d1", "d2")
        cluster.wait(3 * TimeSpan.second)
        _ = first.undraining("h1")
        _ = second.draining("h2")
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(first.up == ["h1", "h3"])
        #expect(second.up == ["h1", "h3"])
        #expect(agree([first, second]))
        #expect(first.held("h1")?.version == second.held("h1")?.version)
    }

    @Test func `a long drain does not come back after a shorter one has replaced it`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2"]
        let (first, second) = (
            cluster.start("d1", seeds: seeds), cluster.start("d2", seeds: seeds)
        )
        cluster.wait(TimeSpan.second)
        for host in ["h1", "h2"] { _ = first.registering(host) }
        _ = first.draining("h1", for: 6 * TimeSpan.hour)
        cluster.settle()
        #expect(second.up == ["h2"])
        cluster.cut("d1", "d2")
        _ = first.draining("h1", for: 10 * TimeSpan.second)
        cluster.wait(15 * TimeSpan.second)
        #expect(first.up == ["h1", "h2"])
        cluster.cuts = []
        cluster.wait(20 * TimeSpan.second)
        #expect(first.up == ["h1", "h2"])
        #expect(second.up == ["h1", "h2"])
        #expect(agree([first, second]))
    }

    @Test func `the version of a drained instance does not climb from node to node`() {
        let node = TestNode()
        for host in ["h1", "h2"] { _ = node.register(host) }
        _ = node.drain("h1")
        // A program has registered at a bilibili node. Another node has raised the version, and
        // tells it.
        let version = node.now.version + TimeSpan.second
        node.hear([record("h1", version: version)])
        #expect(node.held("h1")?.version == version)
        #expect(node.up == ["h2"])
    }

    @Test func `a node that starts learns of the drains from the others`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        for host in ["h1", "h2"] { _ = first.registering(host) }
        cluster.wait(TimeSpan.second)
        _ = first.draining("h1")
        cluster.wait(TimeSpan.second)
        let second = cluster.start("d2", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        #expect(second.up == ["h2"])
        #expect(agree([first, second]))
    }

    @Test(arguments: [5, 60])
    func `a late node logs a drain or a rule as in force only while it lasts`(seconds: Int64) {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d1", "d2"])
        let cutOff = cluster.start("d2", seeds: ["d1", "d2"])
        cluster.wait(TimeSpan.second)
        cluster.cut("d1", "d2")
        let length = seconds * TimeSpan.second
        _ = first.draining("h1", for: length, isForced: true)
        _ = first.steering(.zone("x"), OperatorRule(length: length), isForced: true)
        cluster.wait(6 * TimeSpan.second)
        cluster.cuts = []
        let started = cluster.start("d3", seeds: ["d1"])
        cluster.wait(20 * TimeSpan.second)
        let counts = [cutOff, started].map { node in
            node.notes.count { if case .ruleChanged = $0 { true } else { false } }
        }
        #expect(seconds == 5 ? counts == [0, 0] : !counts.contains(0), "\(counts)")
    }

    @Test func `a bilibili node is told that a drained instance is waiting, and later up`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(TimeSpan.second)
        for host in ["h1", "h2"] { _ = node.registering(host) }
        cluster.wait(TimeSpan.second)
        bilibili.forget()
        _ = node.draining("h1")
        cluster.settle()
        let told = bilibili.records.filter { $0.key == key("h1") }
        #expect(told.map { $0.state?.statusForBilibili } == [.waiting])
        // The bilibili node tells of it in turn, which changes nothing.
        if let told = told.first {
            let echo = record("h1", version: told.version, status: .waiting)
            node.hear([echo])
            #expect(node.held("h1")?.ownStatus == .up)
        }
        // The program registers at the bilibili node, which knows no drains.
        bilibili.forget()
        let version = node.now.version + TimeSpan.second
        _ = node.register("h1", sender: .ownZone, version: version)
        cluster.settle()
        #expect(node.up == ["h2"])
        #expect(bilibili.records.map { $0.state?.statusForBilibili } == [.waiting])
        #expect(bilibili.records.allSatisfy { $0.version > version })
        bilibili.forget()
        _ = node.undraining("h1")
        cluster.settle()
        #expect(
            bilibili.records.filter { !$0.key.isDrain }.map { $0.state?.statusForBilibili } == [.up]
        )
    }

    /// What a bilibili node gives back of h1 after its drain for an hour, and when that began.
    private func heldByBilibili() throws -> (record: Record, begin: WallTime) {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(TimeSpan.second)
        for host in ["h1", "h2"] { _ = node.registering(host) }
        let begin = node.now.wall
        _ = node.draining("h1")
        cluster.settle()
        var record = try #require(bilibili.records.last { $0.key == key("h1") })
        let told = try #require(record.state)
        record.kind = .instance(
            Record.State(
                content: told.contentForBilibili, status: told.statusForBilibili,
                registered: told.registered, upSince: told.upSince))
        return (record, begin)
    }

    @Test(arguments: [false, true])
    func `a bilibili node returns a drain to a node without a store`(isEndedEarly: Bool) throws {
        let (held, begin) = try heldByBilibili()
        let node = TestNode()
        node.now.wall = begin + TimeSpan.hour - 10 * TimeSpan.second
        _ = node.register("h2")
        node.hear([held])
        #expect(node.up == ["h2"] && node.held("h1")?.ownStatus == .up)
        if isEndedEarly {
            #expect(node.undrain("h1") != nil)
        } else {
            node.now.monotonic += 11 * TimeSpan.second
            node.tick()
        }
        #expect(node.up == ["h1", "h2"] && node.held("h1")?.shown == node.held("h2")?.shown)
    }

    @Test func `a drain that has ended meanwhile is taken from the bilibili node`() throws {
        let (held, begin) = try heldByBilibili()
        let node = TestNode()
        node.now.wall = begin + 2 * TimeSpan.hour
        node.hear([held])
        #expect(node.up == ["h1"] && node.held("h1")?.version == held.version + 1)
    }

    @Test(arguments: [false, true])
    func `a bilibili node's update gives the client's status only if the instance is known`(
        isKnown: Bool
    ) throws {
        var (held, begin) = try heldByBilibili()
        let node = TestNode()
        if isKnown { node.hear([record("h1", version: held.version - 1)]) }
        (held.version, begin) = (held.version + TimeSpan.second, begin + TimeSpan.second)
        node.now.wall = begin
        node.hear([held])
        #expect(node.held("h1")?.ownStatus == (isKnown ? .waiting : .up))
        #expect((node.undrain("h1") == nil) == isKnown)
    }

    @Test func `a node that was stopped does not end a drain early`() {
        let node = TestNode()
        for host in ["h1", "h2"] { _ = node.register(host) }
        node.tick()
        node.now.monotonic += 10 * TimeSpan.minute
        node.tick()
        let drain = OperatorRule.drain(length: 5 * TimeSpan.minute, reason: [], author: [])
        node.hear([
            Record(key: key("h1").drain, version: node.now.version, kind: .rule(drain))
        ])
        #expect(node.up == ["h2"])
    }

    @Test func `a bilibili node's echo of a drain does not mask the client's status`() {
        let node = TestNode()
        for host in ["h1", "h2"] { _ = node.register(host) }
        _ = node.drain("h1")
        guard let version = node.held("h1")?.version else { return }
        // The node learns the instance anew, first from a bilibili node, and then from one that
        // knows it.
        node.hear([record("h1", version: version + 1, status: .waiting)])
        #expect(node.held("h1")?.ownStatus == .waiting)
        node.hear([record("h1", version: version + 1)])
        #expect(node.held("h1")?.ownStatus == .up)
        node.hear([record("h1", version: version + 1, status: .waiting)])
        #expect(node.held("h1")?.ownStatus == .up)
    }

    @Test func `bilibili nodes never get an empty list because of a drain`() {
        let cluster = TestCluster()
        let bilibili = cluster.record("g1", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "g1"])
        cluster.wait(TimeSpan.second)
        _ = node.registering("h1")
        cluster.settle()
        func told(_ change: () -> RequestID) -> [InstanceStatus?] {
            bilibili.forget()
            _ = change()
            cluster.settle()
            return bilibili.records.filter { $0.key == key("h1") }.map {
                $0.state?.statusForBilibili
            }
        }
        #expect(told { node.draining("h1", isForced: true) } == [.up])
        #expect(told { node.registering("h2") } == [.waiting])
        #expect(told { node.registering("h3") } == [])
        #expect(told { node.cancelling("h2") } == [])
        #expect(told { node.cancelling("h3") } == [.up])
        _ = told { node.registering("h2") }
        // The drain is made longer.
        _ = told { node.draining("h1") }
        #expect(told { node.cancelling("h2") } == [.up])
    }
}

extension TestNode {
    /// The hosts that consumers see.
    fileprivate var up: [String] {
        guard let view = fetch()?.view else { return [] }
        return view.hosts
    }

    /// Nil if the request was refused.
    fileprivate func report(_ request: RequestID) -> DrainReport? {
        guard case .drained(let report)? = take(request) else { return nil }
        return report
    }

    fileprivate func drain(
        _ host: String, zone: String = "", for length: TimeSpan = TimeSpan.hour,
        isForced: Bool = false
    ) -> DrainReport? {
        report(draining(host, zone: zone, for: length, isForced: isForced))
    }

    fileprivate func undrain(_ host: String) -> DrainReport? { report(undraining(host)) }

    @Test func `the end of a drain is an event although its instance is away`() {
        let node = TestNode()
        _ = node.register("h1")
        _ = node.draining("h1", for: TimeSpan.second, isForced: true)
        _ = node.cancel("h1")
        node.wait(2 * TimeSpan.minute)
        let kinds = node.node.snapshot(at: node.now).events.map(\.kind)
        #expect(kinds == [.registered, .drained, .cancelled, .drainEnded])
    }
}
