public import DiscoveryClient

#if Integrations
public import Logging
#endif

/// A registry for tests, in memory: it needs no port and no process, and follows the real rules.
///
/// ```swift
/// let registry = InMemoryRegistry()
/// try await registry.register("stock", at: "http://127.0.0.1:8080")
/// let client = try registry.makeClient()
/// // Run `client` as the program does, and test whatever uses it.
/// ```
public struct InMemoryRegistry: Sendable {
    private let node = InMemoryNode()

    public init() {}

    #if Integrations
    /// Creates a client of this registry. `change` may change any setting but `nodes`, `env` and
    /// `zone`.
    public func makeClient(
        hostname: String = "test", logger: Logger = Logger(label: "discovery.client"),
        _ change: (inout ClientConfiguration) -> Void = { _ in }
    ) throws -> RegistryClient {
        var configuration = ClientConfiguration(
            nodes: ["in-memory:1"], env: InMemoryNode.env, zone: InMemoryNode.zone,
            hostname: hostname)
        // A test has no consumers that need time to hear of the end.
        configuration.gracePeriod = .zero
        change(&configuration)
        return try RegistryClient(
            configuration, transport: node, random: SystemRandomNumberGenerator(), logger: logger)
    }
    #else
    /// Creates a client of this registry. `change` may change any setting but `nodes`, `env` and
    /// `zone`.
    public func makeClient(
        hostname: String = "test", _ change: (inout ClientConfiguration) -> Void = { _ in }
    ) throws -> RegistryClient {
        try makeClient(hostname: hostname, logger: .standardError, change)
    }

    func makeClient(
        hostname: String, logger: Logger, _ change: (inout ClientConfiguration) -> Void
    ) throws -> RegistryClient {
        var configuration = ClientConfiguration(
            nodes: ["in-memory:1"], env: InMemoryNode.env, zone: InMemoryNode.zone,
            hostname: hostname)
        configuration.gracePeriod = .zero
        change(&configuration)
        return try RegistryClient(
            configuration, transport: node, random: SystemRandomNumberGenerator(), logger: logger)
    }
    #endif

    /// Registers an instance of another program. The instance stays until `deregister`, however
    /// long the test takes.
    public func register(
        _ appID: String, at address: String, hostname: String = "host-1",
        metadata: [String: String] = [:]
    ) async throws {
        try await node.register(appID, address, hostname: hostname, metadata: metadata)
    }

    public func deregister(_ appID: String, hostname: String = "host-1") async throws {
        try await node.deregister(appID, hostname: hostname)
    }

    /// The instances that consumers see now.
    public func instances(of appID: String) async throws -> [Instance] {
        try await node.instances(of: appID)
    }

    /// Makes the registry reachable or unreachable. While it is unreachable every request fails,
    /// also those of `register`, `deregister` and `instances(of:)`.
    public func setReachable(_ isReachable: Bool) async { await node.setReachable(isReachable) }
}
