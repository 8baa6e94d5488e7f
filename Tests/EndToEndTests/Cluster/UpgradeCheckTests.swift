import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct UpgradeCheckTests {
        private func check(_ node: NodeProcess) throws -> (code: Int32, text: String) {
            let ended = try Command.run(["upgrade-check"], node)
            return (ended.code, ended.output + ended.errors)
        }

        @Test func `the next node may be restarted when all reach each other`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            let good = try check(group[0])
            #expect(good.code == 0 && good.text.contains("all 3 nodes are healthy"))
            try group.kill(1)
            let bad = try check(group[0])
            #expect(bad.code == 1)
            // The command says so itself until a peer has noticed.
            let causes = ["does not answer", "is unreachable"].filter {
                bad.text.contains("\(group.seats[1].address)) \($0)")
            }
            #expect(causes.count == 1, "\(bad.text)")
        }

        @Test(arguments: ["sh001", "sh002"])
        func `a node that refuses every exchange shows everywhere`(zone: String) throws {
            let port = try ReservedPort()
            let peer = try BilibiliPeer(headers: ["Discovery-Node: 1 00c0ffee00c0ffee"])
            peer.answer { $0.route == "exchange" ? #"{"code":-400,"message":"only 3"}"# : nil }
            let seats = [
                NodeGroup.Seat(name: "node1", zone: "sh001", port: port, address: port.address),
                NodeGroup.Seat(name: "node2", zone: zone, port: port, address: peer.address),
            ]
            let node = try NodeGroup(seats, starts: false) {
                NodeGroup.settings(of: $0, among: seats)
            }
            .start(0)
            #expect(try eventually { try node.peerMetric("refusing", seats[1]) == 1 })
            #expect(try node.peerMetric("up", seats[1]) == 0)
            #expect(eventually { node.child.errors.text.contains("refuses every message") })
            #expect(eventually { node.child.errors.text.contains("only 3") })
            let bad = try check(node)
            #expect(bad.code == 1)
            #expect(bad.text.contains("\(peer.address) refuses every message"))
        }

        @Test func `a single node may not be restarted without an outage`() throws {
            let alone = try check(try NodeProcess())
            #expect(alone.code == 1 && alone.text.contains("there is only one node"))
        }

        @Test(arguments: [true, false])
        func `an ACL does not hide whether a node serves reads`(isProtected: Bool) throws {
            let guarded = try GuardedNode(
                rights: "[others]\nread = [\"prod/*\"]\n", more: "enableprotect = \(isProtected)")
            let text = try check(guarded.node).text
            #expect(text.contains("there is only one node") && !text.contains("does not answer"))
            #expect(text.contains("enableprotect") == isProtected, "\(text)")
        }

        /// Defect: whoever went on with the next node had no node left that answered reads.
        @Test func `a node that refuses reads holds up the next restart`() throws {
            let young = try check(try NodeProcess("enableprotect = true\n"))
            #expect(young.code == 1 && young.text.contains("withholds all lists"))
        }
    }
}
