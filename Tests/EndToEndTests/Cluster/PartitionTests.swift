import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests {
    /// Nodes whose ways to each other are disturbed.
    @Suite(.serialized) struct PartitionTests {
        /// One node in each zone, each reached through a proxy only.
        private func start(
            _ zones: [String], cluster: String = NodeGroup.allowed
        ) throws -> (NodeGroup, [TCPProxy]) {
            let ports = try zones.map { _ in try ReservedPort() }
            let proxies = try ports.map { try TCPProxy(to: $0.number) }
            let group = try NodeGroup(zones, cluster: cluster, proxies: proxies, ports: ports)
            try group.waitUntilMet()
            return (group, proxies)
        }

        @Test func `the writes on both sides of a partition are in both zones when it ends`() throws
        {
            let (group, proxies) = try start(["sh001", "sh002"])
            for host in ["a", "b"] { #expect(try group[0].register(host).code == 0) }
            #expect(try eventually { try group[1].hostnames() == ["a", "b"] })
            for proxy in proxies { proxy.set(.broken) }
            #expect(try group[0].cancel("a").code == 0)
            #expect(try group[0].register("left").code == 0)
            #expect(try group[1].register("right", [("zone", "sh002")]).code == 0)
            for (node, other) in [(0, 1), (1, 0)] {
                #expect(
                    try eventually(within: 14) {
                        try group[node].peerMetric("up", group.seats[other]) == 0
                    })
            }
            #expect(try group[0].hostnames() == ["b", "left"])
            #expect(try group[1].hostnames() == ["a", "b", "right"])
            for proxy in proxies { proxy.set(.open) }
            let areInSync = try eventually(within: 20) {
                try group.nodes.allSatisfy { try $0.hostnames() == ["b", "left", "right"] }
                    && Set(group.nodes.map { try $0.contentMark() }).count == 1
            }
            let found = try group.nodes.map { try $0.hostnames() }
            #expect(areInSync, "\(found)")
        }

        @Test
        func `what a node is missing, and what is done about it, is counted for each other one`()
            throws
        {
            let settings = NodeGroup.allowed + "\ncompare_seconds = 1"
            let (group, proxies) = try start(["sh001", "sh001"], cluster: settings)
            let (seats, writer, reader) = try (group.seats, group[0], group[1])
            #expect(try writer.register("first").code == 0)
            let (compared, repaired) = try (
                reader.peerMetric("comparisons_total", seats[0]),
                reader.peerMetric("repairs_total", seats[0])
            )
            // What the writer sends does not arrive; what the reader asks is answered.
            proxies[1].set(.stalled)
            let count = 20
            for host in 1...count { #expect(try writer.register("host\(100 + host)").code == 0) }
            #expect(try eventually { try reader.hostnames().count == 1 + count })
            #expect(try reader.peerMetric("repairs_total", seats[0]) >= repaired + count)
            #expect(try reader.peerMetric("comparisons_total", seats[0]) > compared)
            #expect(try reader.peerMetric("divergent", seats[0]) == 0)

            #expect(try eventually { try writer.peerMetric("up", seats[1]) == 0 })
            #expect(try writer.peerMetric("retries_total", seats[1]) > 0)
            #expect(try writer.peerMetric("calls_failed_total", seats[1]) > 0)
            #expect(try writer.peerMetric("queue", seats[1], "write") == count)
            #expect(try writer.peerMetric("lag_milliseconds", seats[1]) > 0)
            proxies[1].set(.open)
            #expect(try eventually { try writer.peerMetric("queue", seats[1], "write") == 0 })
            #expect(try writer.peerMetric("up", seats[1]) == 1)
            #expect(try writer.peerMetric("lag_milliseconds", seats[1]) == 0)
        }

        /// With 400 addresses the message is larger than a request to the other node may be.
        @Test(arguments: [2, 400])
        func `what another node does not take is counted, and holds nothing else up`(
            _ count: Int
        ) throws {
            let seats = try NodeGroup(["sh001", "sh001"], starts: false).seats
            let group = try NodeGroup(seats) { seat in
                let limits =
                    seat.name == "node1"
                    ? "[registry]\naddrs_max = 1024\n[limits]\nbody_bytes_max = 1048576"
                    : "[registry]\naddrs_max = 1"
                return NodeGroup.settings(
                    of: seat, among: seats, NodeGroup.allowed + "\ncompare_seconds = 1", limits)
            }
            try group.waitUntilMet()
            let (lenient, strict) = (try group[0], try group[1])
            let failed = try lenient.peerMetric("calls_failed_total", seats[1])
            let path = String(repeating: "x", count: 1_000)
            let addrs = (0..<count).map { ("addrs", "http://10.0.0.1:\($0)/\(path)") }
            #expect(try lenient.register("a", addrs).code == 0)
            #expect(try lenient.register("b").code == 0)
            #expect(try eventually { try strict.hostnames() == ["b"] })
            #expect(try eventually { try lenient.peerMetric("refused_total", seats[1]) > 0 })
            let refusal = "another node refuses an instance"
            #expect(eventually { lenient.child.errors.text.contains(refusal) })
            #expect(try lenient.peerMetric("calls_failed_total", seats[1]) == failed)

            #expect(try eventually { try strict.peerMetric("skipped", seats[0]) == 1 })
            #expect(try strict.peerMetric("divergent", seats[0]) == 1)
            let skip = "some instances of another node are not copied to this node"
            #expect(eventually { strict.child.errors.text.contains(skip) })
            #expect(try lenient.cancel("a").code == 0)
            #expect(try eventually { try strict.peerMetric("skipped", seats[0]) == 0 })
            #expect(try eventually { try strict.peerMetric("divergent", seats[0]) == 0 })
        }
    }
}
