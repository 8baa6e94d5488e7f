public import DiscoveryClient
public import DiscoveryTesting

#if Integrations
public import AsyncHTTPClient
public import Logging
public import ServiceLifecycle
#endif

/// The list of released public declarations; see Tests/Released/README.md.
///
/// Nothing here runs. The tests do not compile if a declaration is gone, has another type, has lost
/// a setter, a default or a conformance, or is not public: inlinable code can use nothing else.
public enum ReleasedDeclarations {
    public static func read<Root, Value>(_: KeyPath<Root, Value>, _: Value.Type) {}
    public static func write<Root, Value>(_: WritableKeyPath<Root, Value>, _: Value.Type) {}
    public static func hashable(_: (some Hashable & Sendable).Type) {}
    public static func equatable(_: (some Equatable & Sendable).Type) {}

    #if !Integrations
    // The functions below use their parameters of these types only with the trait.
    public typealias HTTPClient = Void
    public typealias Logger = Void
    #endif

    @inlinable public static func configuration() throws {
        _ = ClientConfiguration(nodes: [""], env: "", zone: "", hostname: "") as any Sendable
        _ = ClientConfiguration(nodes: [""], env: "", zone: "")
        _ = ClientConfiguration(nodes: [""], env: "", zone: "", hostname: nil)
        _ = try ClientConfiguration(environment: ["": ""])
        write(\ClientConfiguration.nodes, [String].self)
        write(\ClientConfiguration.env, String.self)
        write(\ClientConfiguration.zone, String.self)
        write(\ClientConfiguration.region, String.self)
        write(\ClientConfiguration.hostname, String.self)
        write(\ClientConfiguration.renewInterval, Duration.self)
        write(\ClientConfiguration.pollTimeout, Duration.self)
        write(\ClientConfiguration.requestTimeout, Duration.self)
        write(\ClientConfiguration.switchInterval, Duration.self)
        write(\ClientConfiguration.gracePeriod, Duration.self)
        write(\ClientConfiguration.usesTLS, Bool.self)
        write(\ClientConfiguration.token, String.self)
        write(\ClientConfiguration.registrations, [Registration].self)
        write(\ClientConfiguration.leaveTimeout, Duration.self)
        write(\ClientConfiguration.forgetAfter, Duration.self)
        write(\ClientConfiguration.answerBytesMax, Int.self)
    }

    @inlinable public static func errors() {
        let _: [DiscoveryError] = [
            .misconfigured(""), .refused(code: 0, message: ""), .unreachable(["": ""]), .ended,
            .notRegistered(appID: ""),
        ]
        equatable(DiscoveryError.self)
        let _: any (Error & CustomStringConvertible).Type = DiscoveryError.self
        let _: any (Error & CustomStringConvertible).Type = Picker.NoInstance.self
    }

    @inlinable public static func client(
        _ configuration: ClientConfiguration, _ http: HTTPClient?, _ logger: Logger,
        _ registration: Registration
    ) async throws {
        #if Integrations
        _ = try RegistryClient(configuration) as any Service & Actor
        let client = try RegistryClient(configuration, httpClient: http, logger: logger)
        #else
        let client = try RegistryClient(configuration)
        let _: any Actor = client
        #endif
        let _: ClientConfiguration = client.configuration
        await client.run()
        try await client.register(registration)
        try await client.update("")
        try await client.update("", status: .up, metadata: ["": ""])
        try await client.deregister("")
        let _: Snapshot? = await client.snapshot(of: "")
        let _: Picker = await client.picker(for: "")
        let _: Picker = await client.picker(for: "", Picker.Options())
        let snapshots: RegistryClient.Snapshots = client.instances(of: "")
        let _: any AsyncSequence & Sendable = snapshots
        let _: RegistryClient.Snapshots.Element.Type = Snapshot.self
        var iterator: RegistryClient.Snapshots.AsyncIterator = snapshots.makeAsyncIterator()
        let _: Snapshot? = await iterator.next()
    }

    @inlinable public static func instances() {
        let _: [any Codable & Sendable] = [InstanceStatus.up, InstanceStatus.waiting]
        read(\InstanceStatus.rawValue, Int.self)
        hashable(Instance.self)
        read(\Instance.appID, String.self)
        read(\Instance.env, String.self)
        read(\Instance.zone, String.self)
        read(\Instance.hostname, String.self)
        read(\Instance.region, String.self)
        read(\Instance.version, String.self)
        read(\Instance.addresses, [String].self)
        read(\Instance.metadata, [String: String].self)
        read(\Instance.status, InstanceStatus.self)
        read(\Instance.latestTimestamp, Int64.self)
        _ = Registration(appID: "", addresses: [""]) as any Sendable
        _ = Registration(appID: "", addresses: [""], version: "", metadata: ["": ""], status: .up)
        write(\Registration.appID, String.self)
        write(\Registration.addresses, [String].self)
        write(\Registration.version, String.self)
        write(\Registration.metadata, [String: String].self)
        write(\Registration.status, InstanceStatus.self)
    }

    @inlinable public static func snapshots(_ snapshot: Snapshot) {
        equatable(Snapshot.self)
        read(\Snapshot.appID, String.self)
        read(\Snapshot.instances, [Instance].self)
        read(\Snapshot.latestTimestamp, Int64.self)
        let _: [Snapshot.Weighted] = snapshot.balanced(for: "")
        equatable(Snapshot.Weighted.self)
        read(\Snapshot.Weighted.instance, Instance.self)
        read(\Snapshot.Weighted.weight, Int.self)
    }

    @inlinable public static func picking(_ picker: Picker, _ endpoint: Endpoint) async throws {
        hashable(Endpoint.self)
        read(\Endpoint.scheme, String.self)
        read(\Endpoint.host, String.self)
        read(\Endpoint.port, Int.self)
        read(\Endpoint.instance, Instance.self)
        read(\Endpoint.url, String.self)
        let _: [Picker.Strategy] = [.roundRobin, .leastLoaded]
        hashable(Picker.Strategy.self)
        var options = Picker.Options(scheme: "", strategy: .leastLoaded)
        options.require("", "")
        let _: [any Sendable] = [options, picker]
        write(\Picker.Options.scheme, String?.self)
        write(\Picker.Options.strategy, Picker.Strategy.self)
        write(\Picker.Options.exclusion, Duration.self)
        read(\Picker.endpoints, [Endpoint].self)
        let _: Endpoint? = picker.pick()
        let _: Int = try await picker.call { $0.port }
        let _: Int = try await picker.call(isolation: nil) { $0.port }
        picker.exclude(endpoint)
    }

    @inlinable public static func waitingAndMaking(_ client: RegistryClient) async throws {
        let _: Picker = try await client.picker(for: "", within: .zero)
        let _: Picker = try await client.picker(for: "", Picker.Options(), within: .zero)
        let instance = Instance(appID: "", hostname: "", addresses: [""])
        _ = Instance(
            appID: "", env: "", zone: "", hostname: "", region: "", version: "", addresses: [""],
            metadata: ["": ""], status: .up, latestTimestamp: 0)
        _ = Snapshot(appID: "", instances: [instance])
        let _: Endpoint? = Endpoint("", of: instance)
        _ = Picker.Options(scheme: "", strategy: .roundRobin, filter: { _ in true })
        write(\Picker.Options.filter, (@Sendable (Instance) -> Bool).self)
        read(\Picker.appID, String.self)
        _ = Picker.NoInstance(appID: "")
        equatable(Picker.NoInstance.self)
        read(\Picker.NoInstance.appID, String.self)
    }

    @inlinable public static func namesQualifiedByTheModule() {
        let _: [Any.Type] = [
            DiscoveryClient.ClientConfiguration.self, DiscoveryClient.DiscoveryError.self,
            DiscoveryClient.Endpoint.self, DiscoveryClient.Instance.self,
            DiscoveryClient.InstanceStatus.self, DiscoveryClient.Picker.Options.self,
            DiscoveryClient.Registration.self, DiscoveryClient.RegistryClient.self,
            DiscoveryClient.Snapshot.self,
        ]
    }

    @inlinable public static func testing(_ logger: Logger) async throws {
        let registry = InMemoryRegistry()
        let _: any Sendable = registry
        let _: RegistryClient = try registry.makeClient()
        #if Integrations
        _ = try registry.makeClient(hostname: "", logger: logger) { $0.region = "" }
        #else
        _ = try registry.makeClient(hostname: "") { $0.region = "" }
        #endif
        try await registry.register("", at: "")
        try await registry.register("", at: "", hostname: "", metadata: ["": ""])
        try await registry.deregister("")
        try await registry.deregister("", hostname: "")
        let _: [Instance] = try await registry.instances(of: "")
        await registry.setReachable(true)
    }

    @inlinable public static func checks() {
        hashable(HealthCheck.self)
        let checks: [HealthCheck] = [
            .http(""),
            .http(
                "", interval: .zero, timeout: .zero, failures: 1, successes: 1,
                verifiesCertificate: false),
            .tcp(), .tcp(nil), .tcp("", interval: .zero, timeout: .zero, failures: 1, successes: 1),
            .ttl(.zero),
        ]
        _ = Registration(appID: "", addresses: [""], checks: checks)
        _ = Registration(appID: "", addresses: [""], lease: nil)
        _ = Registration(
            appID: "", addresses: [""], version: "", metadata: ["": ""], status: .up,
            checks: checks, lease: .zero)
        write(\Registration.checks, [HealthCheck].self)
        write(\Registration.lease, Duration?.self)
    }

    @inlinable public static func grpcChecks() {
        let _: [HealthCheck] = [
            .grpc(), .grpc(nil),
            .grpc(
                "", interval: .zero, timeout: .zero, failures: 1, successes: 1,
                verifiesCertificate: false),
        ]
    }

    #if !Integrations
    @inlinable public static func withoutTheTrait(
        _ configuration: ClientConfiguration, _ registry: InMemoryRegistry
    ) throws {
        _ = try RegistryClient(configuration)
        let _: RegistryClient = try registry.makeClient(hostname: "")
        let _: RegistryClient = try registry.makeClient { $0 = configuration }
    }
    #endif
}
