import DiscoveryCore
import Testing

/// The members of the cluster: the configured nodes, and those that have announced themselves.
struct MembersTests {
    private func makeNode(nodesMax: Int) -> TestNode {
        let node = TestNode { $0.cluster.nodesMax = nodesMax }
        node.send { _, _ in .started }
        return node
    }

    private func join(_ host: String) -> Registration {
        Registration(
            key: key(host, app: "infra.discovery"),
            content: content(addrs: ["http://\(host):7171"]),
            status: .up)
    }

    private func configure(_ node: TestNode, _ addresses: [String], zone: String = "sh001") {
        var settings = node.node.settings
        settings.zone = zone
        settings.cluster.configured = addresses.map { .init(address: $0, zone: zone) }
        node.send { _, _ in .reconfigured(settings) }
    }

    @Test func `a node that is no longer configured stays only if it is announced`() {
        let node = makeNode(nodesMax: 1)
        node.send { id, _ in .requested(id, .register(join("p1"))) }
        configure(node, ["p1:7171", "p2:7171"])
        #expect(node.targets == ["p1:7171", "p2:7171"])
        configure(node, [])
        #expect(node.targets == ["p1:7171"])
        configure(node, ["p3:7171"], zone: "after-a-restart")
        #expect(node.targets == ["p1:7171"])
    }

    @Test func `a start waits for the nodes that are configured now`() {
        let node = TestNode { $0.cluster.configured = [.init(address: "wrong", zone: "sh001")] }
        node.send { _, _ in .started }
        configure(node, ["right"])
        #expect(node.takeCalls().map(\.address) == ["wrong", "right"])
        #expect(!node.takeJoined())
        configure(node, [])
        #expect(node.takeJoined())
    }

    @Test func `who has left makes room for who comes, in the same step too`() {
        let node = makeNode(nodesMax: 1)
        node.send { id, _ in .requested(id, .register(join("p1"))) }
        #expect(node.targets == ["p1:7171"])
        let gone = key("p1", app: "infra.discovery").packed
        node.send { id, batch in
            batch.inputs.append(
                .requested(RequestID(900), .cancel(Cancellation(key: append(gone, to: &batch)))))
            return .requested(id, .register(join("p2")))
        }
        #expect(node.targets == ["p2:7171"])
        #expect(node.node.membersRefused == 0)
    }

    @Test func `of too many announced nodes some are taken in, and the others counted`() {
        let node = makeNode(nodesMax: 100)
        var batch = Batch()
        for host in 0..<1_100 as Range<UInt64> {
            batch.inputs.append(.requested(RequestID(1_000 + host), .register(join("p\(host)"))))
        }
        node.step(batch)
        #expect(node.node.membersRefused == 1_000)
        #expect(node.targets.count == 100)
    }

    /// Defect: three hundred registrations kept a real node out of the cluster.
    @Test func `nodes that never answer make room for those that do`() {
        let node = makeNode(nodesMax: 10)
        var batch = Batch()
        for host in 0..<30 as Range<UInt64> {
            batch.inputs.append(
                .requested(RequestID(1_000 + host), .register(join("false\(host)"))))
        }
        for host in 0..<4 as Range<UInt64> {
            batch.inputs.append(.requested(RequestID(2_000 + host), .register(join("real\(host)"))))
        }
        node.step(batch)
        for _ in 0..<60 {
            for call in node.takeCalls() {
                let isReal = call.address.hasPrefix("real")
                let outcome: PeerReply.Outcome =
                    isReal ? Recorder.agree(call.exchange) ?? .failed("") : .failed("refused")
                let number = call.address.utf8.reduce(0) { $0 &* 31 &+ UInt64($1) }
                let reply = PeerReply(node: isReal ? NodeID(number) : nil, outcome: outcome)
                node.send { _, _ in .peerReplied(call.id, reply) }
            }
            node.wait(TimeSpan.second)
        }
        #expect(node.targets.count { $0.hasPrefix("real") } == 4)
    }

    /// Defect: a thousand registrations in the first zone kept all new nodes out of the cluster.
    @Test func `a node is found behind thousands of instances that are none`() {
        let node = makeNode(nodesMax: 256)
        var batch = Batch()
        for host in 0..<3_000 as Range<UInt64> {
            batch.inputs.append(
                .requested(RequestID(1_000 + host), .register(join("false\(host)"))))
        }
        batch.inputs.append(.requested(RequestID(9_000), .register(join("real"))))
        node.step(batch)
        for _ in 0..<300 where !node.node.nodes.contains(where: { $0.address == "real:7171" }) {
            for call in node.takeCalls() {
                node.send { _, _ in .peerReplied(call.id, PeerReply(outcome: .failed("refused"))) }
            }
            node.wait(TimeSpan.second)
        }
        #expect(node.node.nodes.contains { $0.address == "real:7171" })
    }

    @Test func `an instance without an address is no member`() {
        let node = makeNode(nodesMax: 10)
        for addrs in [[], ["grpc://p1:1"], ["http://"], ["http:///x"]] {
            _ = node.register("p1", app: "infra.discovery", addrs: addrs)
            #expect(node.targets == [])
        }
        _ = node.register("p1", app: "infra.discovery", addrs: ["grpc://p1:1", "http://p1:2/x?y"])
        #expect(node.targets == ["p1:2"])
    }

    @Test func `a node that starts again takes what is left of it for no other node`() {
        let cluster = TestCluster()
        cluster.start("d1", seeds: ["d2"])
        cluster.start("d2", seeds: ["d1"])
        cluster.wait(5 * TimeSpan.second)
        cluster.kill("d1")
        cluster.wait(5 * TimeSpan.second)
        let again = cluster.start("d1", seeds: ["d2"])
        cluster.wait(5 * TimeSpan.second)
        #expect(again.node.nodes.map(\.address) == ["d1", "d2"])
        let lost = again.notes.count { if case .peerLost = $0 { true } else { false } }
        #expect(lost == 0)
        #expect(again.hosts(app: "infra.discovery") == ["d1", "d2"])
    }
}
