import TestSupport
import Testing

@testable import DiscoveryCore

/// An instance of sh001 has failed over to a node of sh002, which responds but cannot call.
struct WithheldHeartbeatTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"], "sh002": ["e1", "e2"]])

    private static let declarations: [(checks: [String], lease: String)] = [
        (["ttl=10s"], "permanent"), (["ttl=10s"], "5m"), (["ttl=10s", "ttl=2m"], "permanent"),
        ([], "9s"),
    ]

    private func heartbeat(at node: String, check: UInt8?) {
        rig[node].send { id, batch in
            var renewal = Renewal(key: append(key("a").packed, to: &batch), sender: .client)
            renewal.check = check
            return .requested(id, .renew(renewal))
        }
    }

    @Test(.slow, arguments: declarations, ["e1", "e2"])
    func `the instance stays listed until its heartbeats stop`(
        _ declared: (checks: [String], lease: String), node: String
    ) {
        rig.run(seconds: 90)
        let metadata = declared.checks.enumerated().map { ("discovery.check.\($0)", $1) }
        rig.register("a", lease: declared.lease, more: metadata)
        var second = 0
        func renew() {
            second += 1
            guard second % 3 == 0 else { return }
            heartbeat(at: node, check: declared.checks.count > 1 ? 0 : nil)
            if declared.checks.count > 1, second % 30 == 0 { heartbeat(at: node, check: 1) }
        }
        rig.cluster.firewalls = Set(rig.cluster.order.map { "\(node)>\($0)" })
        rig.run(seconds: 30, eachSecond: renew)
        rig.run(seconds: 150) {
            renew()
            #expect(rig.lists("a") == [true, true, true, true])
        }
        rig.run(seconds: 20)
        #expect(!rig["d1"].listed.contains("a") && !rig["d2"].listed.contains("a"))
    }
}
