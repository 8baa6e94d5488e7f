internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryDNS
internal import DiscoveryDashboard
internal import DiscoveryEnvoy
internal import DiscoveryEureka
internal import DiscoveryNativeAPI
internal import DiscoveryPlatform
internal import DiscoveryPrometheusTargets
package import DiscoveryProtocolKit

/// The protocols of a node, with their settings.
package struct Protocols: Equatable, Sendable {
    package static let builtIn: [any RegistryProtocol.Type] = [
        NativeProtocol.self,
        ConsulProtocol.self,
        DashboardProtocol.self,
        DNSProtocol.self,
        EnvoyProtocol.self,
        EurekaProtocol.self,
        PrometheusProtocol.self,
    ]

    /// A trial node has the protocols on that an existing configuration has off.
    static let trial = ["consul", "envoy", "eureka"].map {
        SettingEntry(
            origin: SettingReader.builtIn, spelling: "\($0).enabled", table: $0, key: "enabled",
            value: .boolean(true))
    }

    /// Also of the protocols that are off here, because they may be on at another node.
    static func aliases(in metadata: [InstanceContent.Entry], of app: AppKey) -> [String] {
        builtIn.flatMap { $0.aliases(in: metadata, of: app) }
    }

    private(set) var all: [any RegistryProtocol] = []
    /// The keys of their settings that take effect at a reload: all but the addresses.
    private(set) var keys: Set<String> = []

    init() {}

    init(_ types: [any RegistryProtocol.Type], reading reader: inout SettingReader) {
        let others = reader.knownKeys.count
        all = types.map { $0.init(reading: &reader) }
        keys = Set(reader.knownKeys[others...].filter { !$0.hasSuffix(".listen") })
    }

    package static func == (one: Protocols, other: Protocols) -> Bool {
        one.all.elementsEqual(other.all) { $0.isEqual(to: $1) }
    }

    /// `consul.addresses` describes the network, so it holds for the instances of all protocols.
    var addressesOverlap: Bool {
        all.contains { ($0 as? ConsulProtocol)?.addressesOverlap == true }
    }

    /// The ports of single protocols over HTTP. `index` is a position in `all`.
    var ownListeners: [(index: Int, endpoint: ServerAddress)] {
        all.enumerated().compactMap { index, served in
            served is any MessageProtocol ? nil : served.listen.map { (index, $0) }
        }
    }

    /// A node has at most one.
    var messageProtocol: (any MessageProtocol)? {
        all.lazy.compactMap { $0 as? any MessageProtocol }.first
    }

    /// For one loop: a router for each listener.
    func routers(for listeners: [Audience], in context: ProtocolContext, counts: RequestCounts)
        -> [Router]
    {
        let routes = all.map { Self.named($0.routes(in: context), \.protocolName, after: $0) }
        return listeners.map { audience in
            let served = served(to: audience)
            return Router(
                served.flatMap { routes[$0] },
                errorHeaders: served.flatMap { type(of: all[$0]).routingErrorHeaders },
                row: counts.row)
        }
    }

    /// For one loop: the gRPC methods of each listener.
    func streamRoutes(for listeners: [Audience], in context: ProtocolContext) -> [[StreamRoute]] {
        let routes = all.map { Self.named($0.streamRoutes(in: context), \.protocolName, after: $0) }
        return listeners.map { served(to: $0).flatMap { routes[$0] } }
    }

    private static func named<Route>(
        _ routes: [Route], _ name: WritableKeyPath<Route, String>, after owner: any RegistryProtocol
    ) -> [Route] {
        var routes = routes
        for index in routes.indices { routes[index][keyPath: name] = type(of: owner).name }
        return routes
    }

    private func served(to audience: Audience) -> [Int] {
        all.indices.filter {
            audience == .protocol($0) || audience == .role(type(of: all[$0]).listener)
        }
    }
}

/// Which protocols a listener serves.
enum Audience: Equatable, Sendable {
    case role(ListenerRole)
    /// A position in `Protocols.all`.
    case `protocol`(Int)
}

extension SettingReader: SettingsReader {
    mutating func listener(_ key: String) -> ServerAddress? { optionalEndpoint(key, default: nil) }

    func isOn(_ key: String) -> Bool {
        effective.contains(EffectiveSetting(key: key, value: "true"))
    }
}
