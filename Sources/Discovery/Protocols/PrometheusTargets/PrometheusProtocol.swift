internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// Targets for the `http_sd_configs` of Prometheus.
package struct PrometheusProtocol: RegistryProtocol {
    package init(reading settings: inout some SettingsReader) {}

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        [
            HTTPRoute(
                "targets", [.get], "/prometheus/targets", .query, encoder: AnyEncoder(TargetQuery())
            ) {
                request, _, batch throws(Rejection) in
                let query = try TargetQuery(Parameters(queryOf: request), context.wire.limits)
                var read = Query(query.scope(in: &batch))
                if case .allCatalogs = read.scope { read.needsAllInstances = true }
                return .operation(.query(read), AnyEncoder(query))
            }
        ]
    }
}
