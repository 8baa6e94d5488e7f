import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension NodeProcess {
    func instances(_ liveness: String) throws -> Int {
        try metric("discovery_instances_by_liveness", ["liveness": liveness])
    }

    /// Registers h2 to h5, each on a machine of its own, with TTL checks that expire together.
    func registerMachinesWithoutHeartbeats() throws {
        for number in 2...5 {
            let address = "http://127.0.0.\(number):1"
            let reply = try register("h\(number)", at: address, check: "ttl=2s")
            guard try reply.code == 0 else { throw Failure("refused: \(reply.text)") }
        }
    }
}

extension SideBySideTests {
    /// What the commands, the metrics and the log say of liveness.
    @Suite(.serialized) struct LivenessTests {
        private func run(_ words: [String], _ node: NodeProcess) throws -> Command.Ended {
            try Command.run(words + ["--env", NodeProcess.env], node)
        }

        @Test func `an instance whose TTL has expired is unreachable, and leaves the lists`() throws
        {
            let node = try NodeProcess()
            #expect(try node.register("dead", at: "http://127.0.0.2:1", check: "ttl=1s").code == 0)
            #expect(try node.register("live", at: "http://127.0.0.3:1", check: "ttl=1h").code == 0)
            #expect(try eventually(within: 30) { try node.upHosts == ["live"] })
            #expect(try node.instances("unreachable") == 1 && node.instances("unknown") == 0)
            #expect(try node.metric("discovery_apps_failing_open") == 0)
            let fetched = try run(["fetch", "demo.app", "--status", "all"], node)
            try #require(fetched.lines.count == 3)
            #expect(fetched.lines[0].contains("CAUSE") && fetched.errors.isEmpty)
            #expect(fetched.lines[1].contains("  unreachable  "))
            #expect(fetched.lines[2].contains("  serving  "))
            let told = try run(["why", "demo.app", "dead"], node).output
            #expect(told.contains("dead is unreachable since") && !told.contains("fails open"))
        }

        @Test func `an app whose machines all time out fails open, until they are back`() throws {
            let node = try NodeProcess()
            try node.registerMachinesWithoutHeartbeats()
            #expect(try eventually(within: 30) { try node.instances("unreachable") == 4 })
            #expect(try node.upHosts.count == 4)
            #expect(try node.metric("discovery_apps_failing_open") == 1)
            #expect(try node.metric("discovery_checks_doubted") == 1)
            #expect(eventually { node.child.errors.text.contains("a mass time-out has begun") })
            #expect(eventually { node.child.errors.text.contains("an app fails open") })
            let fetched = try run(["fetch", "demo.app"], node)
            #expect(fetched.code == 0 && fetched.errors.hasPrefix("demo.app fails open"))
            #expect(fetched.lines.filter { $0.contains("  unreachable  ") }.count == 4)
            #expect(try run(["why", "demo.app"], node).output.contains("demo.app fails open"))
            #expect(try run(["apps"], node).output.contains(/demo.app +dev +0 +4\b/))
            #expect(
                try eventually(within: 30) {
                    for number in 2...5 { _ = try node.renew("h\(number)") }
                    return try node.metric("discovery_apps_failing_open") == 0
                })
            #expect(eventually { node.child.errors.text.contains("an app no longer fails open") })
        }

        @Test func `no app fails open if the percentage is 0`() throws {
            let node = try NodeProcess("[registry]\nfail_open_percent = 0\n")
            try node.registerMachinesWithoutHeartbeats()
            #expect(try eventually(within: 30) { try node.upHosts == [] })
            #expect(try node.instances("unreachable") == 4)
            #expect(try node.metric("discovery_apps_failing_open") == 0)
        }

        /// The node's own lease of 90 s keeps it from evicting anything during the test.
        @Test func `an instance that cannot be probed is unknown after its lease`() throws {
            let (node, closed) = (try NodeProcess(), try ReservedPort())
            let changes = [
                ("addrs", "http://\(closed.address)"), ("metadata", #"{"discovery.lease":"5s"}"#),
            ]
            #expect(try node.register("h1", changes).code == 0)
            let fetchs = "/discovery/fetchs?env=dev&appid=demo.app&status=1"
            let before = try node.get(fetchs).text
            #expect(try eventually(within: 30) { try node.instances("unknown") == 1 })
            #expect(try node.get(fetchs).text == before)
            let unhealthy = try node.get(fetchs + "&format=liveness").json["not_serving"]
            #expect(try unhealthy.list.count == 1 && unhealthy[0]["liveness"].string == "unknown")
            #expect(try run(["fetch", "demo.app"], node).output.contains("  unknown"))
            let told = try run(["why", "demo.app", "h1"], node).output
            #expect(told.contains("h1 is unknown, but stays listed"))
            #expect(try node.renew("h1").code == 0)
            #expect(try eventually { try node.instances("unknown") == 0 })
            withExtendedLifetime(closed) {}
        }
    }
}
