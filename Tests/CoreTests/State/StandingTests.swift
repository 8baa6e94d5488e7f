import TestSupport
import Testing

@testable import DiscoveryCore

/// Where failing open, splits and guards meet.
struct StandingTests {
    private let rig = CheckRig()
    private let split = OperatorRule.Subject.split(appKey("a.b"))
    private var node: TestNode { rig["d1"] }
    private let stable = (0..<10).map { "1-\($0)" }

    /// Each instance has a TTL check, and a machine of its own.
    private func deploy(_ hosts: [String], zone: String = "sh001") {
        for host in hosts {
            _ = node.register(
                host, zone: zone, addrs: ["http://\(host):80"], release: String(host.prefix(1)),
                metadata: [("discovery.lease", "1h"), ("discovery.check", "ttl=3s")])
        }
    }

    private func run(seconds: Double, renewing hosts: [String]) {
        rig.run(seconds: seconds) {
            for host in hosts {
                _ = node.renew(host, zone: node.held(host) == nil ? "x" : "sh001")
            }
        }
    }

    @Test(arguments: [false, true])
    func `instances that a rule keeps out do not stop an app from failing open`(evacuates: Bool) {
        let standby = (0..<4).map { "2-\($0)" }
        deploy(stable)
        deploy(standby, zone: evacuates ? "x" : "sh001")
        node.steer(evacuates ? .zone("x") : split, evacuates ? .forAnHour : .split(["2": 0]))
        run(seconds: 5, renewing: stable + standby)
        run(seconds: 25, renewing: ["1-0"] + standby)
        #expect(node.hostsInTraffic() == stable)
    }

    @Test func `a canary keeps its percentage while its app fails open`() {
        deploy(stable + ["2-0"])
        node.steer(split, .split(["2": 1]))
        run(seconds: 5, renewing: stable + ["2-0"])
        run(seconds: 15, renewing: ["2-0"])
        #expect(node.held("1-0")?.standing == .failingOpen && node.permille(of: "2") == 10)
    }

    @Test func `a standby that is the last healthy instance has its own weight`() {
        deploy(stable + ["2-0"])
        node.steer(split, .split(["2": 0]))
        run(seconds: 5, renewing: stable + ["2-0"])
        run(seconds: 15, renewing: ["2-0"])
        #expect(node.held("1-0")?.standing == .failingOpen && node.permille(of: "2") == 91)
    }

    @Test func `a split that empties zones counts their requests as load`() {
        for zone in ["x", "y", "z"] { node.deploy("1", count: 2, zone: zone) }
        node.deploy("2", count: 1, zone: "x")
        #expect(node.update(.split(["2": 100]))?.refusalText.contains("7.0 times") == true)
        // A whole new split is only warned of.
        let warnings = node.steer(split, .split(["2": 100]))?.trafficReport?.effect.split?.warnings
        #expect(warnings?.last?.contains("7.0 times") == true)
        #expect(node.node.report(at: node.now).traffic.overloaded == 1)
    }

    @Test func `a rollback that empties a zone only warns`() {
        node.deploy("1", count: 1, zone: "x")
        node.deploy("2", count: 4, zone: "y")
        let warnings = node.steer(split, .split(["2": 0]))?.trafficReport?.effect.split?.warnings
        #expect(warnings?.last?.contains("5.0 times") == true && node.hostsInTraffic() == ["1-0"])
    }

    @Test func `a drain of the last healthy instance warns`() {
        func warnings(draining host: String) -> [String]? {
            guard case .drained(let report)? = node.take(node.draining(host)) else { return nil }
            return report.warnings
        }
        node.deploy("1", count: 6)
        for round in 0..<20 {
            for host in stable.prefix(round < 10 ? 6 : 2) { _ = node.renew(host) }
            node.wait(10 * TimeSpan.second)
        }
        #expect(node.held("1-5")?.standing == .unknown)
        #expect(warnings(draining: "1-0") == [] && warnings(draining: "1-1")?.count == 1)
    }
}
