import DiscoveryCore
import TestSupport
import Testing

/// How a node makes itself known in `infra.discovery`, and stays there.
struct SelfRegistrationTests {
    private let infra = "infra.discovery"

    @Test func `a node that is announced takes its own place from whoever took it before`() {
        let test = TestNode()
        _ = test.register("localhost", app: infra, addrs: ["http://6.6.6.6:80"])
        test.announce("10.0.0.1:7171")
        test.tick()
        #expect(test.hosts(app: infra) == ["localhost"])
        #expect(test.node.instanceCount == 1)
        test.wait(TimeSpan.hour)
        #expect(test.hosts(app: infra) == ["localhost"])
    }

    @Test func `a node renews itself elsewhere every thirty seconds`() {
        let cluster = TestCluster()
        let other = cluster.record("d2")
        cluster.start("d1", seeds: ["d2"])
        cluster.wait(TimeSpan.second)
        other.forget()
        cluster.wait(300 * TimeSpan.second)
        #expect(other.renewed == Array(repeating: "d1", count: 10))
    }

    @Test func `leases shorter than thirty seconds do not end the nodes' own`() {
        let cluster = TestCluster()
        let short: (inout NodeSettings) -> Void = {
            $0.lease = 3 * TimeSpan.second
            $0.overduePercentMax = 100
            $0.evictionPercentMax = 100
        }
        let first = cluster.start("d1", seeds: ["d1", "d2"], short)
        cluster.start("d2", seeds: ["d1", "d2"], short)
        for _ in 0..<60 {
            cluster.wait(TimeSpan.second)
            #expect(first.hosts(app: infra) == ["d1", "d2"])
        }
    }

    @Test func `what others say about a node that is there is contradicted`() throws {
        let test = TestNode()
        test.announce("10.0.0.1:7171")
        let version = test.now.version + TimeSpan.hour
        let claims = [
            Record(key: key("localhost", app: infra), version: version, kind: .cancelled),
            Record(key: key("localhost", app: infra), version: version, kind: .evicted),
            record("localhost", app: infra, version: version, content: content(version: "9")),
        ]
        for claim in claims {
            let answer = try #require(test.hear([claim]).newer.first)
            #expect(answer.state?.content.unpacked.addrs == [Array("http://10.0.0.1:7171".utf8)])
            #expect(test.hosts(app: infra) == ["localhost"])
            test.wait(10 * TimeSpan.second)
        }
    }

    @Test func `two nodes of one name do not contradict each other without end`() {
        let cluster = TestCluster()
        let seeds = ["d1", "d2"]
        let nodes = seeds.map { cluster.start($0, seeds: seeds) { $0.hostname = "same" } }
        cluster.wait(TimeSpan.minute)
        for node in nodes {
            let notes = node.notes.count { if case .nameContested = $0 { true } else { false } }
            #expect((1...7).contains(notes), "\(notes) in a minute")
        }
        #expect(cluster.traffic.count < 200)
    }

    @Test func `a node that leaves is forgotten at once, a configured one only as an instance`() {
        let cluster = TestCluster()
        let first = cluster.start("d1", seeds: ["d3"])
        let leavers = ["d2", "d3"].map { cluster.start($0, seeds: ["d1"]) }
        cluster.wait(5 * TimeSpan.second)
        #expect(first.hosts(app: infra) == ["d1", "d2", "d3"])
        for node in leavers { node.send { _, _ in .stopping } }
        cluster.settle()
        #expect(first.hosts(app: infra) == ["d1"])
        #expect(first.node.nodes.map(\.address) == ["d1", "d3"])
    }
}
