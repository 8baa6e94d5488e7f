import Testing

@testable import DiscoveryCore

/// Defect: the heartbeats of a clone with the same name kept a dead machine listed for ever.
@Suite struct ForeignHeartbeatTests {
    private let machine: UInt64 = 7
    private let clone: UInt64 = 8
    private let loopback: UInt64 = 1

    private func run(_ nodes: [TestNode], in cluster: TestCluster, port: Probe.Result) {
        for _ in 0..<20 {
            cluster.wait(50 * TimeSpan.millisecond)
            for node in nodes { node.answerProbes { _ in port } }
        }
    }

    /// The machine has registered `a`, and a probe has found its port open.
    private func nodeWithOpenPort() -> TestNode {
        let node = TestNode()
        node.allowProbes()
        var registration = Registration(key: key("a"), content: content(addrs: ["a"]), status: .up)
        registration.channel = Channel(id: 1, source: (0, machine))
        node.send { id, _ in .requested(id, .register(registration)) }
        node.run(TimeSpan.second) { _ in .open }
        return node
    }

    @Test(arguments: [0, 1], [false, true])
    func `a clone's heartbeat finds the crash, and then is not found`(at: Int, isLocal: Bool) {
        let cluster = TestCluster()
        let nodes = ["d1", "d2"].map { cluster.start($0, seeds: ["d1", "d2"]) }
        for node in nodes { node.allowProbes() }
        cluster.wait(15 * TimeSpan.second)
        var registration = Registration(key: key("a"), content: content(addrs: ["a"]), status: .up)
        registration.channel = Channel(id: 1, source: (0, isLocal ? loopback : machine))
        nodes[0].send { id, _ in .requested(id, .register(registration)) }
        var codes: [Int?] = []
        for port in [Probe.Result.open, .open, .refused(port: 80), .refused(port: 80)] {
            run(nodes, in: cluster, port: port)
            codes.append(nodes[at].renew("a", on: 2, from: clone)?.code)
            run(nodes, in: cluster, port: port)
        }
        #expect(codes == [0, 0, 0, isLocal ? 0 : -404])
        #expect(nodes[at].renew("a", on: 3, from: machine)?.code == 0)
    }

    @Test(arguments: [false, true])
    func `a clone is not found once the probes have timed out for a lease`(isAlive: Bool) {
        let node = nodeWithOpenPort()
        var codes: [Int?] = []
        for _ in 0..<4 {
            codes.append(node.renew("a", on: 2, from: clone)?.code)
            node.run(30 * TimeSpan.second) { _ in .unknown }
            if isAlive { node.renew("a", on: 1, from: machine) }
        }
        #expect(codes == [0, 0, 0, isAlive ? 0 : -404])
    }

    @Test func `one time-out lets no clone take the name a lease later`() {
        let node = nodeWithOpenPort()
        node.renew("a", on: 2, from: clone)
        node.run(TimeSpan.second) { _ in .unknown }
        for _ in 0..<4 {
            node.run(30 * TimeSpan.second) { _ in .open }
            _ = node.renew("a", sender: .otherZone)
        }
        #expect(node.renew("a", on: 2, from: clone)?.code == 0)
    }

    @Test(arguments: [CheckRun.Result.status(503), .timedOut("does not answer"), .status(200)])
    func `only the machine itself renews an instance whose check fails`(result: CheckRun.Result) {
        let rig = CheckRig()
        rig.register("a", "/ interval=1s", lease: "1h", from: machine)
        rig.results["a"] = result
        rig.run(seconds: 15)
        let codes = [clone, machine].map { rig["d1"].renew("a", on: 2, from: $0)?.code }
        #expect(codes == [result == .status(200) ? 0 : -404, 0])
    }

    @Test(arguments: [false, true])
    func `without the right, only the machine itself renews, or loopback if none is known`(
        isLocal: Bool
    ) {
        let rig = CheckRig()
        rig.register("a", "ttl=20s", from: isLocal ? loopback : machine)
        let codes = [clone, machine, loopback].map { source in
            let request = rig["d1"].send { id, batch in
                var renewal = Renewal(key: batch.store(key("a").packed))
                renewal.unauthorizedSource = (0, source)
                return .requested(id, .renew(renewal))
            }
            return rig["d1"].take(request)?.code
        }
        #expect(codes == (isLocal ? [-404, -404, 0] : [-404, 0, -404]))
    }

    @Test func `a heartbeat from anywhere mends an expired TTL`() {
        let rig = CheckRig()
        rig.register("a", "ttl=2s", from: machine)
        rig.run(seconds: 10)
        #expect(rig.lists("a") == [false] && rig["d1"].renew("a", on: 2, from: clone)?.code == 0)
    }
}
