// The names under which parts of this library were released before.

@available(*, deprecated, renamed: "RegistryClient")
public typealias DiscoveryClient = RegistryClient

extension RegistryClient {
    @available(*, deprecated, renamed: "deregister(_:)")
    public func cancel(_ appID: String) async throws { try await deregister(appID) }

    @available(*, deprecated, renamed: "update(_:status:metadata:)")
    public func set(
        _ appID: String, status: InstanceStatus? = nil, metadata: [String: String]? = nil
    ) async throws {
        try await update(appID, status: status, metadata: metadata)
    }
}

extension ClientConfiguration {
    @available(*, deprecated, renamed: "gracePeriod")
    public var drainTime: Duration {
        get { gracePeriod }
        set { gracePeriod = newValue }
    }
}

extension Picker.Options {
    @available(*, deprecated, renamed: "filter")
    public var isWanted: @Sendable (Instance) -> Bool {
        get { filter }
        set { filter = newValue }
    }
}

// The type alias `DiscoveryClient` hides the module of the same name, so the compiler looks for
// `DiscoveryClient.Instance` in `RegistryClient`. Each top-level type of 1.0.0 is found there.
@_documentation(visibility: internal)
extension RegistryClient {
    public typealias ClientConfiguration = DiscoveryClient::ClientConfiguration
    public typealias DiscoveryError = DiscoveryClient::DiscoveryError
    public typealias Endpoint = DiscoveryClient::Endpoint
    public typealias Instance = DiscoveryClient::Instance
    public typealias InstanceStatus = DiscoveryClient::InstanceStatus
    public typealias Picker = DiscoveryClient::Picker
    public typealias Registration = DiscoveryClient::Registration
    public typealias RegistryClient = DiscoveryClient::RegistryClient
    public typealias Snapshot = DiscoveryClient::Snapshot
}
