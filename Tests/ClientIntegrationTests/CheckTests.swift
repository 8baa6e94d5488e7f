import DiscoveryClient
import TestSupport
import Testing

@testable import ProcessSupport

extension ClientIntegrationTests {
    /// The checks and the lease of a registration.
    @Suite(.serialized) struct CheckTests {
        @Test func `the library declares checks and a lease, and renews as often as they need`()
            async throws
        {
            let (node, service) = (
                try NodeProcess(NodeProcess.allowsLoopback), try CheckedService()
            )
            var configuration = ClientConfiguration(
                nodes: ["127.0.0.1:\(node.port)"], env: NodeProcess.env, zone: NodeProcess.zone,
                hostname: "a")
            configuration.gracePeriod = .zero
            configuration.registrations = [
                Registration(
                    appID: "demo.app", addresses: [service.url],
                    checks: [
                        .http("/up", interval: .seconds(1)), .tcp(), .ttl(.milliseconds(2_500)),
                    ],
                    lease: .seconds(20))
            ]
            let client = try RegistryClient(configuration)
            let running = Task { await client.run() }
            defer { running.cancel() }
            #expect(try await eventuallyAsync { try node.metric("discovery_checks") == 3 })
            #expect(
                try node.get(NodeProcess.fetch("demo.app")).text.contains(
                    #""discovery.lease":"20s""#))
            var renewals: Set<Substring> = []
            #expect(
                try await eventuallyAsync {
                    let text = try node.get(NodeProcess.fetch("demo.app")).text
                    renewals.formUnion(text.matches(of: /"renew_timestamp":[0-9]+/).map(\.output))
                    return renewals.count >= 3
                })
            service.answer(status: 503)
            #expect(try await eventuallyAsync { try node.mark().contains("/up answers 503") })
        }
    }
}
