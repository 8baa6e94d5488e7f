import TestSupport
import Testing

@testable import DiscoveryCore

/// Machines lose their power or their network, in a cluster of two zones.
@Suite final class OutageTests {
    private let rig: CheckRig
    private let timeout = CheckRun.Result.timedOut("does not answer")
    private let probe = "/ interval=2s failures=1"
    private let hosts = (0..<10).map { "h\($0)" }
    /// The hosts that send heartbeats, with their zones, and the node that gets them.
    private var renewing: [String: String] = [:]
    private var heartbeatsGoTo = "d1"

    init() {
        rig = CheckRig(["sh001": ["d1", "d2"], "sh002": ["e1"]]) {
            ($0.lease, $0.overdueAfter) = (18 * TimeSpan.second, 12 * TimeSpan.second)
        }
        rig.allowsProbes = true
    }

    private func run(seconds: Double, eachSecond: () -> Void = {}) {
        rig.run(seconds: seconds) {
            for (host, zone) in renewing.sorted(by: <) {
                _ = rig[heartbeatsGoTo].renew(host, zone: zone)
            }
            eachSecond()
        }
    }

    private func startWithLeases() {
        for host in hosts {
            rig.register(host, lease: "")
            renewing[host] = "sh001"
        }
        run(seconds: 20)
    }

    private func switchOff(_ hosts: some Sequence<String>) {
        for host in hosts { (rig.results[host], renewing[host]) = (timeout, nil) }
    }

    private func allList(_ hosts: some Sequence<String>, app: String = "a.b") -> Bool {
        rig.nodes.allSatisfy { $0.hostsInTraffic(app) == Array(hosts) }
    }

    private func liveness(_ host: String, zone: String = "sh001") -> Set<Liveness?> {
        Set(rig.nodes.map { $0.node.held(key(host, zone: zone))?.liveness })
    }

    // MARK: Leases

    @Test(arguments: [false, true])
    func `half of an app leaves when its leases end, also if its node has gone`(nodeToo: Bool) {
        startWithLeases()
        switchOff(hosts[..<5])
        if nodeToo { rig.cluster.kill("d1") }
        heartbeatsGoTo = "d2"
        run(seconds: 16) { #expect(allList(hosts)) }
        run(seconds: 4)
        #expect(allList(hosts[5...]) && liveness("h0") == [.unreachable])
        #expect(rig["d2"].isSelfPreserving && rig["d2"].hosts().count == 10)
        #expect(rig["d2"].renew("h0")?.instance?.status == .up)
        run(seconds: 1)
        #expect(allList(["h0"] + hosts[5...]))
    }

    @Test func `instances whose ports accept are healthy without heartbeats, until they refuse`() {
        startWithLeases()
        renewing = [:]
        run(seconds: 60) { #expect(allList(hosts) && liveness("h0") == [.healthy]) }
        rig.results["h0"] = .failed("refuses connections")
        run(seconds: 4)
        #expect(allList(hosts[1...]) && !liveness("h0").contains(.healthy))
    }

    /// Defect: only a crash that followed a hang-up or a late heartbeat exempted the lease.
    @Test func `a refusal at an overdue instance is a crash, and starts no self-preservation`() {
        startWithLeases()
        for host in hosts[..<5] { renewing[host] = nil }
        run(seconds: 13)
        for host in hosts[..<5] { rig.results[host] = .failed("refuses connections") }
        run(seconds: 3)
        #expect(rig.nodes.allSatisfy { $0.held("h0")?.conditions.crash != nil })
        rig.results = ["h0": timeout]
        run(seconds: 12) { #expect(allList(hosts[5...])) }
        #expect(rig.nodes.allSatisfy { $0.hosts() == Array(hosts[5...]) && !$0.isSelfPreserving })
    }

    @Test(arguments: [false, true])
    func `a crash outlasts the change to a permanent instance and back`(isEdit: Bool) {
        for node in rig.nodes { node.send { _, _ in .probesAllowed { _ in .ifClientIs((0, 7)) } } }
        rig.register("h0", lease: "")
        run(seconds: 1)
        rig.results["h0"] = .failed("refuses connections")
        run(seconds: 16)
        for lease in [Declarations.permanent, "1h"] {
            if isEdit {
                _ = rig["d2"].edit(
                    "h0", addrs: ["http://h0:80"], metadata: [(Declarations.leaseKey, lease)])
            } else {
                rig["d2"].update("h0", Declarations.leaseKey, to: lease)
            }
            run(seconds: 5) { #expect(liveness("h0") == [.failing], "with the lease \(lease)") }
        }
        #expect(!rig["d2"].notes.contains { if case .recovered = $0 { true } else { false } })
    }

    @Test func `a heartbeat from before a refusal does not end it`() throws {
        startWithLeases()
        renewing["h0"] = nil
        run(seconds: 13)
        rig.results["h0"] = .failed("refuses connections")
        run(seconds: 3)
        var late = Changes(isSameZone: true)
        let version = try #require(rig["d2"].held("h0")?.version)
        late.renew(key("h0"), version: version, age: 4 * TimeSpan.second)
        rig["d2"].hear(late)
        #expect(rig["d2"].listed == Array(hosts[1...]))
        #expect(rig["d2"].renew("h0")?.instance?.status == .up)
    }

    @Test func `one node that reaches the ports keeps the instances in`() {
        startWithLeases()
        switchOff(hosts[..<5])
        rig.answer = { [timeout] node, _ in node == "d2" ? .connected : timeout }
        run(seconds: 60) { #expect(allList(hosts)) }
    }

    @Test func `an app that the nodes lose one by one fails open, and comes back without a gap`() {
        startWithLeases()
        for host in hosts { rig.results[host] = timeout }
        for host in hosts {
            renewing[host] = nil
            run(seconds: 0.6)
        }
        run(seconds: 60) { #expect(allList(hosts)) }
        #expect(rig.nodes.allSatisfy { $0.node.healthSummary.appsFailingOpen == 1 })
        rig.results = [:]
        for host in hosts {
            renewing[host] = "sh001"
            run(seconds: 1) { #expect(allList(hosts)) }
        }
        #expect(rig.nodes.allSatisfy { $0.node.healthSummary.appsFailingOpen == 0 })
    }

    @Test func `a port that never accepted says nothing`() {
        for host in hosts { rig.results[host] = timeout }
        startWithLeases()
        switchOff(hosts[..<5])
        run(seconds: 60) { #expect(allList(hosts)) }
        #expect(liveness("h0") == [.unknown])
    }

    @Test func `a new node lists what its peers do from its first moment`() {
        startWithLeases()
        switchOff(hosts[..<5])
        run(seconds: 25)
        rig.cluster.kill("d2")
        rig.start("d2")
        run(seconds: 30) { #expect(allList(hosts[5...]) && liveness("h0") == [.unreachable]) }
    }

    @Test func `a restart after a scale-down brings no dead instance back`() {
        startWithLeases()
        switchOff(hosts[..<7])
        run(seconds: 90)
        renewing["h7"] = nil
        _ = rig["d1"].cancel("h7")
        run(seconds: 10) { #expect(rig["d1"].listed == ["h8", "h9"]) }
    }

    @Test func `an app that loses its machines in two waves goes on failing open`() {
        startWithLeases()
        switchOff(hosts[..<6])
        run(seconds: 20)
        #expect(allList(hosts[6...]))
        switchOff(hosts[6..<9])
        run(seconds: 25)
        run(seconds: 90) { #expect(allList(hosts)) }
    }

    @Test func `a node that starts from a store without ports is told of them`() {
        startWithLeases()
        let rows = hosts.compactMap { host -> Transaction.Row? in
            guard
                var row = rig["d2"].node.records.record(of: key(host), at: rig["d2"].now.monotonic),
                var state = row.state
            else { return nil }
            state.openPort = nil
            row.kind = .instance(state)
            return Transaction.Row(key: row.key, record: row, heard: nil)
        }
        rig.cluster.kill("d2")
        rig.start("d2", stored: Transaction(time: rig.cluster.now.wall, rows: rows))
        run(seconds: 15)
        #expect(rig["d2"].node.registry.allSlots.filter(rig["d2"].node.openPorts.holds).count == 10)
    }

    @Test func `nodes count for no threshold, and are forgotten after a lease`() {
        for host in hosts[..<3] {
            rig.results[host] = timeout
            rig.register(host, lease: "")
            renewing[host] = "sh001"
        }
        run(seconds: 20)
        for node in ["d2", "e1"] { rig.cluster.kill(node) }
        renewing["h0"] = nil
        run(seconds: 20)
        #expect(rig["d1"].hosts() == ["h1", "h2"])
        #expect(rig["d1"].hosts(app: "infra.discovery") == ["d1"])
    }

    // MARK: Checks

    @Test func `a scale-down keeps no dead instance in, of its own app or of another`() {
        for host in hosts { rig.register(host, probe) }
        for host in ["s0", "s1", "s2"] { rig.register(host, probe, app: "shop") }
        run(seconds: 12)
        switchOff(hosts[..<7])
        run(seconds: 15)
        #expect(allList(hosts[7...]))
        switchOff(["s0"])
        run(seconds: 15)
        #expect(allList(["s1", "s2"], app: "shop") && rig["d1"].node.healthSummary.isInMassTimeout)
    }

    @Test func `an app goes on failing open after the others have gone out, also at a new node`() {
        for host in hosts { rig.register(host, probe) }
        for host in ["s0", "s1"] { rig.register(host, probe, app: "shop") }
        run(seconds: 12)
        switchOff(hosts[..<6] + ["s0", "s1"])
        run(seconds: 90) { #expect(allList(["s0", "s1"], app: "shop")) }
        rig.cluster.kill("d2")
        rig.start("d2")
        run(seconds: 60) { #expect(allList(["s0", "s1"], app: "shop") && allList(hosts[6...])) }
    }

    @Test func `the threshold 100 keeps all that time out together`() {
        let rig = CheckRig { $0.failOpenPercent = 100 }
        for host in hosts { rig.register(host, probe) }
        for host in hosts[..<6] { rig.results[host] = timeout }
        rig.run(seconds: 90) { #expect(rig["d1"].listed == hosts) }
    }

    @Test(arguments: [false, true])
    func `a time-out takes a permanent instance out, but no pod and not the last`(isPod: Bool) {
        for host in hosts[..<3] {
            rig.register(host, more: isPod ? [(Declarations.importerKey, "east")] : [])
        }
        run(seconds: 5)
        switchOff(["h0"])
        run(seconds: 40)
        #expect(allList(isPod ? hosts[..<3] : hosts[1..<3]))
        switchOff(["h1", "h2"])
        run(seconds: 60) { #expect(rig["d1"].listed.suffix(2) == ["h1", "h2"]) }
        #expect(liveness("h1") == [isPod ? .healthy : .unreachable])
    }

    @Test func `a node that has missed the open port of a permanent instance gets its time-out`() {
        for host in hosts[..<3] { rig.register(host) }
        run(seconds: 5)
        let table = rig["e1"].node.checks.table
        for index in table.entries.indices where table.entries[index] != nil {
            rig["e1"].node.checks.table.update(index) { ($0.latest, $0.accepted) = (nil, nil) }
        }
        switchOff(["h0"])
        run(seconds: 40)
        #expect(allList(hosts[1..<3]))
    }

    @Test func `instances that cannot be probed keep no dead one in`() {
        for host in hosts[1..<9] { rig.results[host] = timeout }
        for host in hosts[..<9] { rig.register(host) }
        run(seconds: 5)
        switchOff(["h0"])
        run(seconds: 40)
        #expect(allList(hosts[1..<9]))
        rig.results["h0"] = nil
        run(seconds: 6)
        #expect(allList(hosts[..<9]))
    }

    @Test func `failing instances whose machines go off make no app fail open`() {
        for host in hosts { rig.register(host) }
        run(seconds: 5)
        for host in hosts[..<8] { rig.results[host] = .failed("refuses connections") }
        run(seconds: 35)
        switchOff(hosts[..<8])
        run(seconds: 100)
        switchOff(["h8"])
        run(seconds: 45)
        #expect(allList(["h9"]))
    }

    @Test func `permanent instances that fail open are healthy soon after the partition`() {
        for host in hosts { rig.register(host) }
        run(seconds: 5)
        switchOff(hosts)
        run(seconds: 70)
        #expect(allList(hosts) && liveness("h0") == [.unreachable])
        rig.results = [:]
        run(seconds: 7)
        #expect(hosts.allSatisfy { liveness($0) == [.healthy] })
    }

    // MARK: Zones

    private func evacuateBesideOtherZone() {
        rig.register("near", probe)
        rig.register("far", probe, zone: "sh002", at: "e1")
        rig["d1"].steering(.zone("sh001"), .forAnHour)
        run(seconds: 5)
        #expect(allList(["far"]))
    }

    @Test func `an evacuation keeps no healthy instance out for those of a lost zone`() {
        evacuateBesideOtherZone()
        rig.cluster.kill("e1")
        run(seconds: 30) { #expect(allList(["far"])) }
        run(seconds: 15)
        #expect(allList(["near", "far"]) && liveness("far", zone: "sh002") == [.unknown])
        rig.cluster.kill("d2")
        rig.start("d2")
        run(seconds: 2)
        #expect(allList(["near", "far"]))
        rig.start("e1")
        run(seconds: 10)
        #expect(allList(["far"]))
    }

    @Test func `a peer that returns does not vouch for a zone that was lost meanwhile`() {
        evacuateBesideOtherZone()
        for node in ["d2", "e1"] { rig.cluster.kill(node) }
        run(seconds: 45)
        rig.start("d2")
        run(seconds: 40) { #expect(rig["d1"].hostsInTraffic() == ["near", "far"]) }
    }

    @Test func `a zone that a peer reaches is not lost`() {
        evacuateBesideOtherZone()
        rig.cluster.cut("d1", "e1")
        run(seconds: 90) { #expect(allList(["far"])) }
    }

    @Test(arguments: [false, true])
    func `an instance of a lost zone is healthy while another zone gets its heartbeats`(isTTL: Bool)
    {
        rig.register(
            "far", isTTL ? "ttl=5s" : probe, lease: isTTL ? "permanent" : "", zone: "sh002",
            at: "e1")
        renewing["far"] = "sh002"
        rig.cluster.kill("e1")
        run(seconds: 60) { #expect(liveness("far", zone: "sh002") == [.healthy]) }
        renewing = [:]
        run(seconds: 14)
        #expect(liveness("far", zone: "sh002") == [.unknown])
    }
}
