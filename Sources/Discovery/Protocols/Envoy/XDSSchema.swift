internal import DiscoveryWire

/// The few fields of Envoy's API, version 3, that a node reads or writes.
enum XDS {
    enum Kind: String, CaseIterable {
        case listener = "config.listener.v3.Listener"
        case cluster = "config.cluster.v3.Cluster"
        case endpoints = "config.endpoint.v3.ClusterLoadAssignment"

        var typeURL: String { XDS.typePrefix + rawValue }
    }

    static let typePrefix = "type.googleapis.com/envoy."

    enum Request: UInt8, ProtobufField {
        case version = 1, node, names, typeURL, nonce, errorDetail
    }
    enum Response: UInt8, ProtobufField { case version = 1, resources, typeURL = 4, nonce }
    enum Status: UInt8, ProtobufField { case message = 2 }
    enum Node: UInt8, ProtobufField { case id = 1, metadata = 3, locality, userAgent = 6 }
    enum Locality: UInt8, ProtobufField { case region = 1, zone, subZone }

    enum Packed: UInt8, ProtobufField { case typeURL = 1, value }
    /// A `Struct`, or the `Metadata` that holds some.
    enum Map: UInt8, ProtobufField { case entries = 1 }
    enum MapEntry: UInt8, ProtobufField { case key = 1, value }
    enum Value: UInt8, ProtobufField { case text = 3 }
    enum Wrapper: UInt8, ProtobufField { case value = 1 }

    enum Listener: UInt8, ProtobufField { case name = 1, apiListener = 19 }
    enum ConnectionManager: UInt8, ProtobufField { case routes = 4, filters }
    enum Filter: UInt8, ProtobufField { case name = 1, config = 4 }
    enum Routes: UInt8, ProtobufField { case name = 1, hosts }
    enum VirtualHost: UInt8, ProtobufField { case name = 1, domains, routes }
    enum Route: UInt8, ProtobufField { case match = 1, action }
    enum RouteMatch: UInt8, ProtobufField { case prefix = 1 }
    enum RouteAction: UInt8, ProtobufField { case cluster = 1 }

    enum Cluster: UInt8, ProtobufField { case name = 1, type, eds, circuitBreakers = 10 }
    enum CircuitBreakers: UInt8, ProtobufField { case thresholds = 1 }
    enum Thresholds: UInt8, ProtobufField, CaseIterable {
        case connections = 2, pendingRequests, requests
    }
    enum EDSConfig: UInt8, ProtobufField { case source = 1 }
    enum ConfigSource: UInt8, ProtobufField { case ads = 3, apiVersion = 6 }

    enum Assignment: UInt8, ProtobufField { case cluster = 1, localities }
    enum Group: UInt8, ProtobufField { case locality = 1, members, weight, priority = 5 }
    enum Member: UInt8, ProtobufField { case endpoint = 1, health, metadata, weight }
    enum Endpoint: UInt8, ProtobufField { case address = 1, hostname = 3 }
    enum Address: UInt8, ProtobufField { case socket = 1 }
    enum SocketAddress: UInt8, ProtobufField { case host = 2, port }
}

/// Writes resources as fields of a `DiscoveryResponse`. The order of fields is free, so the shared
/// bytes of resources can follow a stream's own version and nonce.
extension [UInt8] {
    mutating func append(resource kind: XDS.Kind, _ write: (inout [UInt8]) -> Void) {
        append(XDS.Response.resources, packing: kind.rawValue, write)
    }

    private mutating func append(
        _ field: some ProtobufField, packing type: String, _ write: (inout [UInt8]) -> Void
    ) {
        append(field) {
            $0.append(XDS.Packed.typeURL, bytes: (XDS.typePrefix + type).utf8)
            $0.append(XDS.Packed.value, write)
        }
    }

    /// A listener that sends all calls to the cluster of the same name.
    mutating func append(listener name: [UInt8]) {
        let manager = "extensions.filters.network.http_connection_manager.v3.HttpConnectionManager"
        let router = "extensions.filters.http.router.v3.Router"
        var route: [UInt8] = []
        route.append(XDS.Route.match) { $0.append(XDS.RouteMatch.prefix) { _ in } }
        route.append(XDS.Route.action) { $0.append(XDS.RouteAction.cluster, bytes: name) }
        var config: [UInt8] = []
        config.append(XDS.ConnectionManager.routes) {
            $0.append(XDS.Routes.name, bytes: name)
            $0.append(XDS.Routes.hosts) {
                $0.append(XDS.VirtualHost.name, bytes: name)
                $0.append(XDS.VirtualHost.domains, bytes: "*".utf8)
                $0.append(XDS.VirtualHost.routes, bytes: route)
            }
        }
        config.append(XDS.ConnectionManager.filters) {
            $0.append(XDS.Filter.name, bytes: "router".utf8)
            $0.append(XDS.Filter.config, packing: router) { _ in }
        }
        append(resource: .listener) {
            $0.append(XDS.Listener.name, bytes: name)
            $0.append(XDS.Listener.apiListener) {
                $0.append(XDS.Wrapper.value, packing: manager) { $0 += config }
            }
        }
    }

    /// A cluster whose endpoints come on the same stream. Its bytes must depend on the name alone:
    /// after a change Envoy waits for the endpoints again, without asking for them.
    mutating func append(cluster name: [UInt8]) {
        let (eds, version3): (UInt64, UInt64) = (3, 2)
        append(resource: .cluster) {
            $0.append(XDS.Cluster.name, bytes: name)
            $0.append(XDS.Cluster.type, varint: eds)
            $0.append(XDS.Cluster.eds) {
                $0.append(XDS.EDSConfig.source) {
                    $0.append(XDS.ConfigSource.ads) { _ in }
                    $0.append(XDS.ConfigSource.apiVersion, varint: version3)
                }
            }
            // Without these, a client drops every call to an app beyond 1,024 at a time.
            $0.append(XDS.Cluster.circuitBreakers) {
                $0.append(XDS.CircuitBreakers.thresholds) { out in
                    for limit in XDS.Thresholds.allCases {
                        out.append(limit) {
                            $0.append(XDS.Wrapper.value, varint: UInt64(Int32.max))
                        }
                    }
                }
            }
        }
    }
}
