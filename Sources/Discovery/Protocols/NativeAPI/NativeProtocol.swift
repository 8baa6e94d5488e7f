internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
package import DiscoveryWire

/// The API of bilibili/discovery, with this project's additions and the replication protocol. Its
/// bytes are read and written in `Wire`, because peers, commands and the library use them too.
package struct NativeProtocol: RegistryProtocol {
    /// How `fetch` and `fetchs` write `instances`. bilibili nodes write a map of zones, but stock
    /// brpc reads only an array. A client of one kind breaks on the form of the other.
    private enum ShapeSetting: String, CaseIterable { case map, array }

    /// Stored events have this name, and so have the lists of consumers.
    package static let name = "bilibili"
    package static let routingErrorHeaders = [NativeHeads.trace]

    package let shape: InstancesShape

    package init(reading settings: inout some SettingsReader) {
        let setting = settings.choice("compat.instances_shape", default: ShapeSetting.map)
        shape = setting == .array ? .array : .byZone
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        let decoder = NativeDecoder(context, shape: shape)
        let routes = Route.allCases.map { route in
            var served =
                switch route {
                case .status: StatusQuery.route(at: route.path, in: context)
                case .search: SearchQuery.route(in: context)
                case .imported: ImportedQuery.route
                case .drains: DrainsQuery.route
                default: decoder.route(route, at: route.path)
                }
            served.native = route
            return served
        }
        return routes + [OpenAPIFile.route(at: "/discovery/openapi.json", in: context)]
    }
}
