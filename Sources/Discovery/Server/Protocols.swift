internal import DiscoveryBilibili
internal import DiscoveryConsul
internal import DiscoveryDashboard
internal import DiscoveryEnvoy
internal import DiscoveryPrometheus
package import DiscoveryProtocolKit

/// The protocols of a node, with their settings.
package struct Protocols: Equatable, Sendable {
    package static let builtIn: [any RegistryProtocol.Type] = [
        BilibiliProtocol.self,
        ConsulProtocol.self,
        DashboardProtocol.self,
        EnvoyProtocol.self,
        PrometheusProtocol.self,
    ]

    /// A trial node has the protocols on that an existing configuration has off.
    static let trial = ["consul", "envoy"].map {
        SettingEntry(
            origin: SettingReader.builtIn, spelling: "\($0).enabled", table: $0, key: "enabled",
            value: .boolean(true))
    }

    private(set) var all: [any RegistryProtocol] = []
    /// The keys of their settings. All of them take effect at a reload.
    private(set) var keys: Set<String> = []

    init() {}

    init(_ types: [any RegistryProtocol.Type], reading reader: inout SettingReader) {
        let others = reader.knownKeys.count
        all = types.map { $0.init(reading: &reader) }
        keys = Set(reader.knownKeys[others...])
    }

    package static func == (one: Protocols, other: Protocols) -> Bool {
        one.all.elementsEqual(other.all) { $0.isEqual(to: $1) }
    }

    /// For one loop.
    func routers(in context: ProtocolContext, counts: RequestCounts) -> (Router, Router) {
        func router(_ listener: ListenerRole) -> Router {
            let served = all.filter { type(of: $0).listener == listener }
            return Router(
                served.flatMap { $0.routes(in: context) },
                errorHeaders: served.flatMap { type(of: $0).routingErrorHeaders },
                row: counts.row)
        }
        return (router(.clients), router(.admin))
    }
}

extension SettingReader: SettingsReader {}
