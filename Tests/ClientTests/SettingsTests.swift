import Testing

@testable import DiscoveryClient

#if Integrations
import Logging
#endif

/// What a client is told before it begins.
@Suite struct SettingsTests {
    private func makeClient(
        _ change: (inout ClientConfiguration) -> Void
    ) throws -> RegistryClient {
        var configuration = ClientConfiguration(
            nodes: ["n1:1"], env: "dev", zone: "sh001", hostname: "me")
        change(&configuration)
        #if Integrations
        return try RegistryClient(
            configuration, transport: ScriptedTransport { _ in .held },
            random: SystemRandomNumberGenerator(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        #else
        return try RegistryClient(configuration)
        #endif
    }

    @Test func `a configuration says what it lacks`() throws {
        #expect(throws: DiscoveryError.misconfigured("set the environment variables ZONE")) {
            try ClientConfiguration(environment: ["DISCOVERY_NODES": "a:1,b:2", "DEPLOY_ENV": "e"])
        }
        let configuration = try ClientConfiguration(
            environment: [
                "DISCOVERY_NODES": "a:1, b:2", "DEPLOY_ENV": "e", "ZONE": "z", "HOSTNAME": "h",
            ])
        #expect(configuration.nodes == ["a:1", "b:2"] && configuration.region.isEmpty)
        #expect(configuration.hostname == "h")
        // systemd and shells set no HOSTNAME.
        let nameless = try ClientConfiguration(
            environment: ["DISCOVERY_NODES": "a:1", "DEPLOY_ENV": "e", "ZONE": "z"])
        #expect(!nameless.hostname.isEmpty)
    }

    @Test func `a setting that cannot be right is said at once`() throws {
        for node in [
            "http://a:1", "a", "a:0", ":1", "a:99999", "a b:1", "a?x:80", "a#x:80", "u@h:80",
            "[::1:80", "[]:80", "::1:80", "a:+80",
        ] {
            #expect(
                throws: DiscoveryError.misconfigured(
                    "nodes has \"\(node)\"; each node must be an address like 10.0.0.1:7171")
            ) { try makeClient { $0.nodes = [node] } }
        }
        #expect(
            throws: DiscoveryError.misconfigured(
                "nodes is empty; give the address of at least one registry node")
        ) { try makeClient { $0.nodes = [] } }
        #expect(throws: DiscoveryError.self) {
            try makeClient { $0.renewInterval = .zero }
        }
        #expect(throws: DiscoveryError.self) {
            try makeClient { $0.pollTimeout = .seconds(Int64.max) }
        }
        #expect(throws: DiscoveryError.misconfigured("zone is empty")) {
            try makeClient { $0.zone = "" }
        }
        _ = try makeClient { $0.nodes = ["[::1]:7171", "node-1.local:7171"] }
    }
}
