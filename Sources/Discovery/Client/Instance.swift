/// Whether an instance takes traffic.
public enum InstanceStatus: Int, Sendable, Codable {
    /// Consumers see the instance.
    case up = 1
    /// Registered, but not shown to consumers: warming up, or drained.
    case waiting = 2
}

/// One registered instance of an app.
public struct Instance: Sendable, Hashable {
    public let appID: String
    public let env: String
    public let zone: String
    public let hostname: String
    public let region: String
    public let version: String
    /// The addresses with their schemes, like `http://10.0.0.1:8080`.
    public let addresses: [String]
    public let metadata: [String: String]
    public let status: InstanceStatus
    /// The time of the last change, in nanoseconds since 1970: the registry's `latest_timestamp`.
    public let latestTimestamp: Int64

    public init(
        appID: String, env: String = "dev", zone: String = "local", hostname: String,
        region: String = "", version: String = "", addresses: [String],
        metadata: [String: String] = [:], status: InstanceStatus = .up, latestTimestamp: Int64 = 0
    ) {
        self.appID = appID
        self.env = env
        self.zone = zone
        self.hostname = hostname
        self.region = region
        self.version = version
        self.addresses = addresses
        self.metadata = metadata
        self.status = status
        self.latestTimestamp = latestTimestamp
    }
}

/// An instance that this program registers: its app, and the addresses where it is reached.
public struct Registration: Sendable {
    public var appID: String
    /// At least one address, each with its scheme, like `http://10.0.0.1:8080`.
    public var addresses: [String]
    public var version = ""
    /// Any keys and values. `weight`, 10 if it is not set, decides how many requests the instance
    /// gets. Consumers can choose by `cluster` or `color`: see `Picker.Options.require`.
    public var metadata: [String: String] = [:]
    public var status = InstanceStatus.up
    /// At most 8. bilibili nodes make none.
    public var checks: [HealthCheck] = []
    /// How long the instance lives without a renewal, from 5 s to an hour; nil for the node's
    /// lease. The client renews three times as often.
    public var lease: Duration?

    public init(
        appID: String, addresses: [String], version: String = "",
        metadata: [String: String] = [:], status: InstanceStatus = .up
    ) {
        self.appID = appID
        self.addresses = addresses
        self.version = version
        self.metadata = metadata
        self.status = status
    }

    public init(
        appID: String, addresses: [String], version: String = "",
        metadata: [String: String] = [:], status: InstanceStatus = .up, checks: [HealthCheck] = [],
        lease: Duration? = nil
    ) {
        self.init(
            appID: appID, addresses: addresses, version: version, metadata: metadata, status: status
        )
        self.checks = checks
        self.lease = lease
    }
}
