import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite struct LatencyMetricTests {
        @Test func `requests that outlast their turn are timed, and held polls are not`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            let node = try group[0]
            let held = try node.hold()
            #expect(try node.holds(1))
            #expect(try node.register("h1").code == 0 && held.reply().code == 0)
            for path in ["/discovery/fetch/all", "/prometheus/targets"] {
                #expect(try node.get(path).status == 200)
            }
            func timed() throws -> [String] {
                try node.metrics().samples.filter {
                    $0.name == "discovery_request_seconds_count" && $0.value > 0
                }.compactMap { $0.labels["route"] }
            }
            let routes: Set = ["register", "fetch/all", "targets"]
            #expect(try eventually { try routes.isSubset(of: timed()) })
            #expect(try !timed().contains("polls"))
        }
    }
}
