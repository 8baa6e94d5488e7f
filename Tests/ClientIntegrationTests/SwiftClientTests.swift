import DiscoveryClient
import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension ClientIntegrationTests {
    /// The Swift SDK against real nodes that come, go and cannot be reached.
    @Suite(.serialized) struct SwiftClientTests {
        private static let appID = "demo.app"

        private func makeClient(
            _ nodes: [String], host: String = "me",
            _ change: (inout ClientConfiguration) -> Void = { _ in }
        ) throws -> RegistryClient {
            var configuration = ClientConfiguration(
                nodes: nodes, env: NodeProcess.env, zone: NodeProcess.zone, hostname: host)
            configuration.renewInterval = .milliseconds(200)
            configuration.requestTimeout = .seconds(5)
            configuration.gracePeriod = .zero
            change(&configuration)
            return try RegistryClient(configuration)
        }

        private func running(
            _ clients: [RegistryClient], _ body: () async throws -> Void
        ) async throws {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for client in clients { group.addTask { await client.run() } }
                try await body()
                group.cancelAll()
            }
        }

        private func hosts(_ client: RegistryClient) async -> [String] {
            await client.snapshot(of: Self.appID)?.instances.map(\.hostname) ?? []
        }

        private func registration(_ port: Int = 80) -> Registration {
            Registration(appID: Self.appID, addresses: ["http://127.0.0.1:\(port)"])
        }

        @Test func `a program starts and stops behind forward while the node is frozen`()
            async throws
        {
            let node = try NodeProcess()
            let forwarder = try ForwarderProcess(to: ["127.0.0.1:\(node.port)"])
            let agent = ["127.0.0.1:\(forwarder.port)"]
            #expect(try node.register("other").code == 0)
            let old = try makeClient(agent, host: "old")
            let new = try makeClient(agent, host: "new") { $0.registrations = [registration()] }
            let pickers = [await old.picker(for: Self.appID), await new.picker(for: Self.appID)]
            try await running([old]) {
                #expect(try await eventuallyAsync { await hosts(old) == ["other"] })
                try await old.register(registration())
                try node.pause()
            }
            try await running([new]) {
                #expect(try await eventuallyAsync { await hosts(new).contains("other") })
                node.child.send(SIGCONT)
                let isSettled = try eventually { try node.hostnames() == ["new", "other"] }
                #expect(isSettled)
            }
            withExtendedLifetime((forwarder, pickers)) {}
        }

        @Test func `a picker follows a schedule and an evacuation`() async throws {
            let node = try NodeProcess()
            for (zone, port) in [("sh001", 1), ("sh002", 2)] {
                let fields = [("zone", zone), ("addrs", "http://10.0.0.1:\(port)")]
                #expect(try node.register(zone, fields).code == 0)
            }
            let consumer = try makeClient(["127.0.0.1:\(node.port)"])
            try await running([consumer]) {
                let picker = await consumer.picker(for: Self.appID)
                for (route, form, near) in [
                    ("schedule", "env=dev&appid=demo.app&callers=sh001&shares=sh001=3,sh002=1", 75),
                    ("evacuate", "zone=sh001&seconds=60&reason=power", 0),
                    ("evacuate", "zone=sh001&revoke=true", 75),
                ] {
                    let code = try node.post("/discovery/\(route)", form).code
                    #expect(code == 0)
                    let follows = try await eventuallyAsync {
                        let ports = (0..<100).compactMap { _ in picker.pick()?.port }
                        return ports.count == 100 && ports.count { $0 == 1 } == near
                    }
                    #expect(follows, "\(form)")
                }
            }
        }

        @Test func `a picker gives a canary its share while the others scale, and then none`()
            async throws
        {
            let node = try NodeProcess()
            func add(_ port: Int, version: String = "1") throws {
                let fields = [("version", version), ("addrs", "http://10.0.0.1:\(port)")]
                #expect(try node.register("h\(port)", fields).code == 0)
            }
            try add(1, version: "2")
            try add(2)
            let consumer = try makeClient(["127.0.0.1:\(node.port)"])
            try await running([consumer]) {
                let picker = await consumer.picker(for: Self.appID)
                for (port, percent) in [(3, 5), (4, 5), (5, 5), (6, 0)] {
                    let form = "env=dev&appid=demo.app&shares=2=\(percent)"
                    #expect(try node.post("/discovery/split", form).code == 0)
                    try add(port)
                    #expect(
                        try await eventuallyAsync {
                            (0..<10).contains { _ in picker.pick()?.url == "http://10.0.0.1:\(port)"
                            }
                        })
                    let ports = (0..<10_000).compactMap { _ in picker.pick()?.port }
                    let canary = ports.count { $0 == 1 }
                    #expect(ports.count == 10_000 && abs(canary - 100 * percent) <= 20 * percent)
                }
            }
        }

        @Test func `a provider is seen by a consumer, renewed, changed, and cancelled at the end`()
            async throws
        {
            let node = try NodeProcess()
            let address = "127.0.0.1:\(node.port)"
            let consumer = try makeClient([address], host: "c")
            try await running([consumer]) {
                let provider = try makeClient([address])
                try await running([provider]) {
                    let picker = await consumer.picker(for: Self.appID)
                    try await provider.register(registration())
                    #expect(
                        try await eventuallyAsync { picker.pick()?.url == "http://127.0.0.1:80" })
                    #expect(
                        try await eventuallyAsync {
                            try node.metric("discovery_writes_total", ["kind": "renew"]) > 2
                        })
                    try await provider.update(Self.appID, metadata: ["weight": "7"])
                    #expect(
                        try await eventuallyAsync {
                            await consumer.snapshot(of: Self.appID)?.instances.first?
                                .metadata["weight"] == "7"
                        })
                    // A consumer that is between two polls hears of the end at its next deadline.
                    #expect(try node.holds(2))
                }
                #expect(try node.hostnames() == [])
                #expect(try await eventuallyAsync { await hosts(consumer) == [] })
            }
        }

        @Test
        func `a registry that was killed gets its registrations back, and consumers keep them`()
            async throws
        {
            let group = try NodeGroup(["sh001"])
            let consumer = try makeClient([group.seats[0].address], host: "c")
            let provider = try makeClient([group.seats[0].address])
            try await running([consumer, provider]) {
                try await provider.register(registration())
                _ = await consumer.picker(for: Self.appID)
                #expect(try await eventuallyAsync { await hosts(consumer) == ["me"] })
                try group.kill(0)
                try await Task.sleep(for: .milliseconds(500))
                #expect(await hosts(consumer) == ["me"])
                let node = try group.start(0)
                #expect(
                    try await eventuallyAsync(within: 15) {
                        try node.metric("discovery_writes_total", ["kind": "register"]) == 1
                    })
                #expect(await hosts(consumer) == ["me"])
            }
        }

        @Test func `a consumer keeps an app that a restarted node lacks`() async throws {
            let (group, other) = (try NodeGroup(["sh001"]), [("appid", "other")])
            let registered = [try group[0].register("a"), try group[0].register("b", other)]
            #expect(try registered.map { try $0.code } == [0, 0])
            let consumer = try makeClient([group.seats[0].address])
            func others() async -> [String]? {
                await consumer.snapshot(of: "other")?.instances.map(\.hostname)
            }
            try await running([consumer]) {
                _ = (await consumer.picker(for: Self.appID), await consumer.picker(for: "other"))
                #expect(try await eventuallyAsync { await hosts(consumer) == ["a"] })
                #expect(try await eventuallyAsync { await others() == ["b"] })
                try group.kill(0)
                let node = try group.start(0)
                let codes = [try node.renew("a").code, try node.register("c", other).code]
                #expect(codes == [-404, 0])
                #expect(try await eventuallyAsync(within: 15) { await others() == ["c"] })
                #expect(await hosts(consumer) == ["a"])
            }
        }

        @Test func `a node that cannot be reached any more is left for another one`() async throws {
            let ports = try [ReservedPort(), ReservedPort()]
            let proxies = try ports.map { try TCPProxy(to: $0.number) }
            let group = try NodeGroup(["sh001", "sh001"], proxies: proxies, ports: ports)
            try group.waitUntilMet()
            let consumer = try makeClient([group.seats[0].address], host: "c") {
                $0.pollTimeout = .seconds(2)
                $0.requestTimeout = .seconds(1)
            }
            let provider = try makeClient([group.seats[0].address])
            try await running([consumer, provider]) {
                try await provider.register(registration())
                _ = await consumer.picker(for: Self.appID)
                #expect(try await eventuallyAsync { await hosts(consumer) == ["me"] })
                // Either of the two may be the one it polls by now.
                for lost in 0..<2 {
                    proxies[lost].set(.stalled)
                    #expect(try group[1 - lost].register("h\(lost)").code == 0)
                    #expect(
                        try await eventuallyAsync(within: 15) {
                            await hosts(consumer).contains("h\(lost)")
                        })
                    proxies[lost].set(.open)
                }
                #expect(try await eventuallyAsync { try group[0].hostnames().contains("me") })
            }
        }

        @Test func `the example program registers, follows and leaves`() async throws {
            let node = try NodeProcess()
            let program = try ChildProcess(
                try ChildProcess.discovery().replacing(/discovery$/, with: "client-example"), [],
                environment: [
                    "DISCOVERY_NODES": "127.0.0.1:\(node.port)", "DEPLOY_ENV": NodeProcess.env,
                    "ZONE": NodeProcess.zone, "HOSTNAME": "me",
                ])
            #expect(try await eventuallyAsync { try node.hostnames("shop") == ["me"] })
            #expect(try node.holds(1))
            #expect(try node.register("h", [("appid", "stock")]).code == 0)
            // The list of nodes, and that of stock.
            let polls = ["route": "polls", "code": "0"]
            #expect(
                try await eventuallyAsync {
                    try node.metric("discovery_requests_total", polls) >= 2
                })
            // The program polls again when it has read the answer.
            #expect(try node.holds(1))
            program.send(SIGTERM)
            #expect(program.waitForEnd(within: 10) == .exited(0))
            #expect(program.output.text.contains("1 of stock, next is http://"))
            #expect(try node.hostnames("shop") == [])
        }

        @Test func `an app that nobody has registered costs one poll at a time`() async throws {
            let node = try NodeProcess()
            let consumer = try makeClient(["127.0.0.1:\(node.port)"])
            try await running([consumer]) {
                let picker = await consumer.picker(for: Self.appID)
                #expect(
                    try await eventuallyAsync { try node.metric("discovery_pollers") == 1 })
                try await Task.sleep(for: .seconds(1))
                #expect(
                    try node.metric("discovery_requests_total", ["route": "polls"]) <= 4)
                #expect(picker.pick() == nil)
                #expect(try node.register("h").code == 0)
                #expect(try await eventuallyAsync { picker.pick() != nil })
            }
        }
    }
}
