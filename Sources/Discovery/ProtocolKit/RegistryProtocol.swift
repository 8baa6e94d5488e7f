package import DiscoveryCore
package import DiscoveryPlatform
package import DiscoveryWire

/// An API of the registry: routes that decode requests into operations, and encoders for their
/// outcomes. The gateway does all that lies between. A value holds the protocol's settings.
package protocol RegistryProtocol: Equatable, Sendable {
    /// The protocol's name in events and consumers, and the label `route` of a `MessageProtocol`.
    /// By default it follows the type: `ConsulProtocol` is `consul`.
    static var name: String { get }

    /// By default the client ports.
    static var listener: ListenerRole { get }

    /// Headers of the gateway's own responses on that listener, 404 and 405. By default none.
    static var routingErrorHeaders: [HTTPHeader] { get }

    /// The names besides its own under which this metadata lists an instance of `app`. ACLs treat
    /// them as apps, whichever protocol writes the metadata. Only keys under `discovery.` may name
    /// one. By default none.
    static func aliases(in metadata: [InstanceContent.Entry], of app: AppKey) -> [String]

    /// A port that serves this protocol alone, from `SettingsReader.listener`. By default none.
    var listen: ServerAddress? { get }

    /// Called at the start and at each reload.
    init(reading settings: inout some SettingsReader)

    /// Called on each event loop, at the start and after each reload. Only that loop uses the
    /// routes, so their decoders may share state without a lock.
    func routes(in context: ProtocolContext) -> [HTTPRoute]

    /// The same for gRPC. By default none, and a port without any takes no HTTP/2.
    func streamRoutes(in context: ProtocolContext) -> [StreamRoute]
}

extension RegistryProtocol {
    package static var name: String { "\(Self.self)".lowercased().replacing("protocol", with: "") }
    package static var listener: ListenerRole { .clients }
    package static var routingErrorHeaders: [HTTPHeader] { [] }
    package var listen: ServerAddress? { nil }
    package func streamRoutes(in context: ProtocolContext) -> [StreamRoute] { [] }
    package static func aliases(in metadata: [InstanceContent.Entry], of app: AppKey) -> [String] {
        []
    }
}

package enum ListenerRole: Sendable {
    /// `httpServer.addr` and `tls.listen`.
    case clients
    /// `admin.listen`. Its callers are operators: neither ACLs nor rate limits apply to them.
    case admin
}

/// The node's configuration. A wrong value is reported to the operator, and the default returned.
package protocol SettingsReader {
    mutating func boolean(_ key: String, default standard: Bool) -> Bool

    mutating func integer(_ key: String, _ value: inout Int, in range: ClosedRange<Int>)

    /// A text without spaces or control characters.
    mutating func name(_ key: String, default standard: String) -> String

    mutating func choice<Choice: RawRepresentable & CaseIterable>(
        _ key: String, default standard: Choice
    ) -> Choice where Choice.RawValue == String

    /// An address to listen on; nil: none. Unlike other settings, it takes effect at a restart.
    mutating func listener(_ key: String) -> ServerAddress?

    /// Whether a switch that an earlier protocol has read is on.
    func isOn(_ key: String) -> Bool

    /// Reports a value that breaks a rule of the protocol. `allowed` completes "it must be".
    mutating func reject(_ key: String, found: String, allowed: String)
}

/// `enabled` and `listen` of a foreign protocol over HTTP.
package struct ProtocolSwitch: Equatable, Sendable {
    package let isEnabled: Bool
    package let listen: ServerAddress?

    package init(_ table: String, reading settings: inout some SettingsReader) {
        isEnabled = settings.boolean("\(table).enabled", default: false)
        listen = settings.listener("\(table).listen")
        guard let listen, !isEnabled else { return }
        settings.reject(
            "\(table).listen", found: "\"\(listen)\"",
            allowed: "\"\" while \(table).enabled is false")
    }
}

/// What all protocols know of their node.
package struct ProtocolContext: Sendable {
    package let id: NodeID
    /// As at the start.
    package let node: NodeSettings
    /// The limits of requests, and the longest wait, as of the last reload.
    package var wire: WireSettings
    /// The name or address at which other machines reach this one; nil if it has only loopback.
    package let host: String?
    package let versions = ListVersions()
    package var hosts = ResolvedHosts()
    package var cluster = ClusterIdentity()
    package var isStoreFailing: @Sendable () -> Bool = { false }
    /// Adds what the process knows to the facts of the node, and finds the problems.
    package var status: @Sendable (NodeFacts) -> NodeStatus = {
        NodeStatus($0, name: "", version: "")
    }
    /// The programs whose heartbeat a node has refused while it withholds lists. Micronaut
    /// registers again only if the list of services lacks its name, so each refusal lets one read
    /// through.
    package let refusedProviders = RecentRefusals<UInt64>()
    /// Whether an operator's action on the admin listener needs a token.
    package var needsOperatorToken: @Sendable () -> Bool = { false }

    package init(id: NodeID, node: NodeSettings, wire: WireSettings, host: String? = nil) {
        self.host = host
        self.id = id
        self.node = node
        self.wire = wire
    }

    /// The content of a registration. Throws if it breaks a limit, because peers would skip it.
    package func content(
        region: [UInt8] = [], version: [UInt8] = [], addrs: [[UInt8]],
        metadata: [InstanceContent.Entry] = []
    ) throws(Rejection) -> InstanceContent {
        // Later changes are updates, which need room below their limit.
        let sizeMax = node.metadataBytesMax / 5 * 4
        let content = HeldContent.make(
            region: region, version: version, addrs: addrs, metadata: metadata, wire.limits)
        let size =
            content?.metadataSize.bytes ?? metadata.reduce(0) { $0 + $1.key.count + $1.value.count }
        guard size <= sizeMax else {
            throw Rejection(
                "tags, metadata and checks may have \(sizeMax) bytes together, got \(size)")
        }
        guard let content else {
            throw Rejection(
                "the instance has no address, too many addresses, or too long or invalid texts")
        }
        return content
    }
}
