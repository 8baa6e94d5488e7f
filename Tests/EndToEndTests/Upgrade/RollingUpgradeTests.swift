import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

/// The program of the previous release. `make test-upgrade` runs these tests with it.
let released = ProcessInfo.processInfo.environment["DISCOVERY_RELEASED"]

/// Three real nodes go from a release to this one and back, one by one, under load.
@Suite(.serialized, .onOwnThread, .enabled(if: released != nil)) struct RollingUpgradeTests {
    private let folder: TemporaryFolder
    private let living = (0..<30).map { "living\($0)" }

    init() throws { folder = try TemporaryFolder() }

    func startGroup(_ zones: [String], more: String = "") throws -> NodeGroup {
        let seats = try zones.indices.map { index in
            let port = try ReservedPort()
            return NodeGroup.Seat(
                name: "node\(index)", zone: zones[index], port: port, address: port.address)
        }
        let group = try NodeGroup(seats, starts: false) { [folder] seat in
            // The run outlasts several leases, so renewals that a peer misses end in an eviction.
            NodeGroup.settings(
                of: seat, among: seats, NodeGroup.allowed + "\ncompare_seconds = 1",
                "[registry]\nlease_seconds = 9\n"
                    + "[store]\nfolder = \"\(folder.path(of: seat.name))\"\n"
                    + more
            )
        }
        for index in seats.indices { try group.start(index, program: released) }
        if seats.count > 1 { try group.waitUntilMet() }
        return group
    }

    @Test(arguments: [["sh001", "sh001", "sh001"], ["sh001", "sh001", "sh002"]])
    func `no list is ever short, and no record is lost or garbled`(zones: [String]) throws {
        let group = try startGroup(zones, more: NodeProcess.foreignProtocols)
        var standing = try StandingRecords()
        let drained = (0..<21).map { "drained\($0)" }
        for host in living + drained { #expect(try group[0].register(host).code == 0) }
        for node in group.nodes { #expect(try eventually { try node.upHosts.count == 51 }) }
        let workload = Workload(
            ports: group.seats.map(\.port.number), living: living, renewing: drained)
        defer { workload.end() }
        var written = 0

        /// Writes each kind of record at every node, and expects all nodes to know of all so far.
        func write() throws {
            for node in group.nodes {
                let (host, cancelled) = (drained[written], "cancelled\(written)")
                written += 1
                #expect(try node.register(cancelled).code == 0)
                try expect(group) { try $0.upHosts.contains(cancelled) }
                #expect(try node.cancel(cancelled).code == 0 && node.drain(host))
                let up = Set(living + drained[written...])
                try expect(group) { try Set($0.upHosts) == up && $0.drainedHosts.count == written }
                workload.expectGone(host)
                workload.expectGone(cancelled)
                try standing.add(at: node)
                try standing.expect(at: group.nodes)
            }
        }

        func restart(_ index: Int, program: String?) throws {
            // One node of the release leaves a log that has not been checkpointed.
            try group[index].waitUntilSaved()
            let isKilled = index == 1 && program == nil
            #expect(try group[index].stop(isKilled ? SIGKILL : SIGTERM) != .none)
            let port = group.seats[index].port.number
            let lists = workload.lists(from: port)
            let node = try group.start(index, program: program)
            #expect(eventually { workload.lists(from: port) > lists })
            #expect(!node.child.errors.text.contains("store has a problem"))
            // The operator's machine is upgraded last, and goes back last.
            let check = ["upgrade-check", "--count", "3", "--server", node.clientAddress]
            let command = program == nil ? released : nil
            #expect(
                try eventually(within: 20) {
                    try FinishedCommand(check, program: command).code == 0
                })
            try standing.expect(at: group.nodes)
            try write()
            try expectRest(group)
        }

        try write()
        for index in 0..<3 { try restart(index, program: nil) }
        for index in 0..<3 { try restart(index, program: released) }
        #expect(workload.faults == [])
        #expect(workload.renewals > 1_000)
    }

    @Test func `a cluster from init goes there and back`() throws {
        let cluster = try ReleasedCluster("2.0.0")
        for machine in ReleasedCluster.machines { try cluster.start(machine, program: released) }
        try cluster.checkReplication(of: "shop.first")
        for (round, program) in [nil, released].enumerated() {
            for (index, machine) in ReleasedCluster.machines.enumerated() {
                try cluster.start(machine, program: program)
                try cluster.checkReplication(of: "shop.app\(round)\(index)")
                #expect(try cluster.run("fetch shop.first", at: machine).output.contains(machine))
            }
        }
    }

    @Test(arguments: [true, false])
    func `forward of either release bridges a change of its node`(isReleased: Bool) throws {
        let group = try startGroup(["sh001"])
        let forwarder = try ForwarderProcess(
            to: [group.seats[0].address], flags: ["--state", folder.path(of: "state")],
            program: isReleased ? released : nil)
        let client = try HTTPClient(port: forwarder.port)
        for host in ["a", "b", "c"] { #expect(try group[0].register(host).code == 0) }
        for (host, program) in [("a", nil), ("b", released)] {
            let (fetch, hosts) = (NodeProcess.fetch("demo.app"), try group[0].hostnames())
            #expect(try client.exchange(HTTPRequest.get(fetch)).code == 0)
            #expect(try group[0].stop() == .exited(0))
            #expect(try client.exchange(HTTPRequest.get(fetch)).json["data"].hostnames == hosts)
            let cancel = HTTPRequest.post("/discovery/cancel", Form.key(host))
            #expect(try client.exchange(cancel).code == 0)
            try group.start(0, program: program)
            try expect(group) { try $0.hostnames() == hosts.filter { $0 != host } }
        }
        withExtendedLifetime(forwarder) {}
    }

    @Test func `the release shows critical and permanent instances`() throws {
        let (group, port) = (try startGroup(["sh001", "sh001"]), try ReservedPort())
        #expect(try group[0].stop() == .exited(0))
        let (new, old) = (try group.start(0), try group[1])
        let metadata = #"{"discovery.lease":"permanent","discovery.check":"tcp interval=1s"}"#
        #expect(
            try new.register("db", [("addrs", "tcp://\(port.address)"), ("metadata", metadata)])
                .code == 0)
        #expect(try old.register("leased").code == 0)
        #expect(try eventually { try old.mark().hasSuffix("refuses connections") })
        #expect(try eventually(within: 30) { try old.hostnames() == ["db"] })
        #expect(try old.upHosts == [] && old.metric("discovery_evicted_total") == 1)
        let database = try ForwarderProcess(to: [group.seats[0].address], listen: port.address)
        #expect(try eventually { try old.upHosts == ["db"] && old.mark() == "" })
        withExtendedLifetime(database) {}
    }

    @Test func `an operator action that either release takes holds at both`() throws {
        let group = try startGroup(["sh001", "sh001"], more: NodeProcess.foreignProtocols)
        let service = #"{"Name":"web","Port":1,"Checks":[{"TTL":"1h"},{"TTL":"1h","CheckID":"b"}]}"#
        func isUp(_ node: NodeProcess) throws -> Bool {
            try node.get("/discovery/fetch?env=dev&appid=web&status=1").text.contains("web@")
        }
        func beat(at node: NodeProcess) throws {
            for check in ["service:web:1", "b"] { try node.agent("check/pass/\(check)") }
        }
        try group[0].agent("service/register", service)
        try beat(at: group[0])
        try group[0].agent("service/maintenance/web?enable=true")
        #expect(try group[0].stop() == .exited(0))
        let (new, old) = (try group.start(0), try group[1])
        try group.waitUntilMet()
        let override = "/eureka/apps/WEB/web@127.0.0.1/status?value=DOWN"
        for (giver, other) in [(new, old), (old, new)] {
            #expect(
                try !isUp(giver) && giver.agent("service/maintenance/web?enable=0").status == 200)
            try expect(group, isUp)
            #expect(try giver.send("PUT", override).status == 200)
            try expect(group) { try !isUp($0) }
            #expect(try other.send("DELETE", override).status == 200)
            try expect(group, isUp)
            try giver.agent("service/maintenance/web?enable=true")
            try expect(group) { try !isUp($0) }
            try other.agent("service/register", service)
            try other.agent("check/warn/b")
            try beat(at: other)
            try expect(group) {
                try $0.get("/v1/health/checks/web").text.contains("_service_maint")
            }
        }
        try new.agent("service/deregister/web")
        try expect(group) { try $0.hostnames("web") == [] }
    }

    @Test func `both releases make a check with a secret, and show its state`() throws {
        let group = try startGroup(
            ["sh001", "sh001"],
            more: NodeProcess.foreignProtocols + NodeProcess.allowsLoopback
                + "unsafe_methods = true\n")
        #expect(try group[0].stop() == .exited(0))
        func count(at node: NodeProcess) throws -> Int {
            try node.get("/v1/health/service/web?passing").json.list.count
        }
        let new = try group.start(0)
        try group.waitUntilMet()
        let (service, plain) = (try CheckedService(), try CheckedService())
        let checks = """
            [{"HTTP":"\(service.url)","Method":"POST","Body":"hush","Interval":"1s"},
            {"HTTP":"\(plain.url)/a b","Interval":"1s"},{"TTL":"1h","Status":"passing"}]
            """
        try new.agent("service/register", #"{"Name":"web","Port":1,"Checks":\#(checks)}"#)
        try expect(group) { try count(at: $0) == 1 }
        service.answer(status: 503)
        try expect(group) { try count(at: $0) == 0 }
        // Alone, each release has only the store that the other one has written.
        #expect(try group[0].stop() == .exited(0) && group[1].stop() == .exited(0))
        for program in [released, nil] {
            let asked = service.requests.count
            let node = try group.start(0, program: program)
            #expect(eventually(within: 30) { service.requests.count > asked })
            #expect(try node.metric("discovery_checks") == 3 && count(at: node) == 0)
            #expect(node.stop() == .exited(0))
        }
        service.answer(status: 200)
        _ = (try group.start(0), try group.start(1, program: released))
        try expect(group) { try count(at: $0) == 1 }
        #expect(plain.requests.allSatisfy { $0.hasPrefix("GET /a%20b HTTP/1.1") })
        #expect(service.requests.allSatisfy { $0.hasPrefix("POST ") && $0.hasSuffix("hush") })
    }

    @Test func `both releases make checks of gRPC`() throws {
        let group = try startGroup(["sh001", "sh001", "sh001"], more: NodeProcess.allowsLoopback)
        #expect(try group[0].stop() == .exited(0))
        let (new, service) = (try group.start(0), try CheckedService())
        try group.waitUntilMet()
        service.answer(serving: 1)
        let check = "grpc://127.0.0.1:\(service.port) interval=1s failures=1"
        let hosts = (0..<6).map { "host\($0)" }
        let fields = { (host: String) in
            let metadata = #"{"discovery.lease":"permanent","discovery.check":"\#(check)"}"#
            return [("addrs", "grpc://\(host):1"), ("metadata", metadata)]
        }
        for host in hosts { #expect(try new.register(host, fields(host)).code == 0) }
        for (serving, up) in [(1, hosts), (2, []), (1, hosts)] as [(UInt8, [String])] {
            service.answer(serving: serving)
            try expect(group) { try $0.upHosts == up }
        }
        #expect(service.requests.allSatisfy { $0.hasPrefix("PRI * HTTP/2.0") })
    }

    @Test func `each release opens the default folder that the other one has left`() throws {
        let port = try ReservedPort()
        let runs = [
            (released, "127.0.0.1"), (nil, "0.0.0.0"), (released, "0.0.0.0"), (nil, "127.0.0.1"),
        ]
        for (index, (program, host)) in runs.enumerated() {
            let node = try NodeProcess(
                "[store]\n",
                flags: ["--listen", "\(host):\(port.number)", "--advertise", port.address],
                program: program, launcher: ["/usr/bin/env", "STATE_DIRECTORY=\(folder.path)"])
            #expect(try node.hostnames() == Array(living.prefix(index)))
            #expect(try !node.get("/discovery/status").text.contains("store_lost"))
            #expect(try node.register(living[index]).code == 0)
            try node.waitUntilSaved()
            #expect(node.stop(SIGKILL) != .none)
        }
    }

    /// Without peers, only the store can bring anything back.
    @Test func `a single node goes there and back, and keeps what both releases took`() throws {
        let group = try startGroup(["sh001"], more: NodeProcess.foreignProtocols)
        var standing = try StandingRecords()
        for host in ["a", "b", "c", "d", "e"] { #expect(try group[0].register(host).code == 0) }
        #expect(try group[0].drain("a") && group[0].cancel("b").code == 0)
        try standing.add(at: group[0])
        #expect(try group[0].stop() == .exited(0))
        let new = try group.start(0)
        #expect(try new.upHosts == ["c", "d", "e"])
        try standing.expect(at: [new])
        try standing.add(at: new)
        #expect(try new.drain("c") && new.cancel("d").code == 0)
        let why = "/discovery/why?env=dev&appid=demo.app"
        let events = try new.get(why).text
        #expect(new.stop() == .exited(0))
        let old = try group.start(0, program: released)
        #expect(try old.upHosts == ["e"] && old.drainedHosts == ["a", "c"])
        try standing.expect(at: [old])
        #expect(try old.metric("discovery_tombstones") >= 2 && old.get(why).text == events)
    }

    private func expect(
        _ group: NodeGroup, sourceLocation: SourceLocation = #_sourceLocation,
        _ condition: (NodeProcess) throws -> Bool
    ) throws {
        let holds = try eventually { try group.nodes.allSatisfy(condition) }
        try #require(holds, sourceLocation: sourceLocation)
    }

    /// Expects three rounds of anti-entropy that find nothing. A round with a difference would send
    /// 32 KB of digests.
    private func expectRest(_ group: NodeGroup) throws {
        func total(_ name: String) throws -> [Int] { try group.nodes.map { try $0.metric(name) } }
        func waitForRounds(_ count: Int) throws {
            let start = try total("discovery_peer_comparisons_total")
            let hasCompared = try eventually(within: 30) {
                try zip(start, total("discovery_peer_comparisons_total")).allSatisfy {
                    $1 >= $0 + count * 2
                }
            }
            #expect(hasCompared)
        }
        func repairs() throws -> [Int] {
            try total("discovery_peer_repairs_total") + total("discovery_peer_refused_total")
        }
        func received() throws -> [Int] {
            try group.nodes.map {
                try $0.metric("discovery_call_bytes_total", ["direction": "received"])
            }
        }
        try waitForRounds(1)
        let (before, bytes) = (try repairs(), try received())
        try waitForRounds(3)
        #expect(try repairs() == before && total("discovery_peer_divergent") == [0, 0, 0])
        #expect(try zip(bytes, received()).allSatisfy { $1 - $0 < 32_768 })
    }
}
