internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryPlatform
package import DiscoveryProtocolKit

/// Consul's HTTP API for services. A data centre is a zone, a namespace an env, a service an app.
package struct ConsulProtocol: RegistryProtocol {
    private let settings: ProtocolSwitch
    private let rule: ConsulIDRule

    package var listen: ServerAddress? { settings.listen }

    package var addressesOverlap: Bool { rule.addresses == .overlapping }

    package init(reading settings: inout some SettingsReader) {
        self.settings = ProtocolSwitch("consul", reading: &settings)
        rule = ConsulIDRule(
            reach: settings.choice("consul.id_reach", default: .guarded),
            addresses: settings.choice("consul.addresses", default: .unknown))
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        guard settings.isEnabled else { return [] }
        let routes = ConsulRoutes(context: context, rule: rule).all + [unsupported]
        return routes.map { route in
            var route = route
            (route.token, route.refusesUnknownToken) = (Self.token, true)
            return route
        }
    }

    /// 501, because Spring logs only errors of the server.
    private var unsupported: HTTPRoute {
        let areas = ["agent", "catalog", "kv", "session", "acl", "connect", "query", "event"]
        return HTTPRoute(
            "consul/unsupported", [.get, .put, .post, .delete], "/v1/{rest...}", .query,
            encoder: ConsulRoutes.errors
        ) { request, path, _ in
            let first = path.text("rest")?.prefix { $0 != "/" }
            let area = areas.first { $0[...] == first }.map { "\($0)/" } ?? ""
            let message = "\(request.method.rawValue.uppercased()) /v1/\(area)... of Consul's API"
            let body =
                "not supported: this registry serves only Consul's services and their checks\n"
            return .unsupported(message, Response(status: 501, text: body))
        }
    }

    /// Older versions of Spring put the token into the query.
    private static func token(of request: borrowing Request) -> [UInt8]? {
        let header = request.withHeader("X-Consul-Token") { value -> [UInt8] in
            if let value { value.copied } else { [] }
        }
        if !header.isEmpty { return header }
        return Parameters(queryOf: request).text("token").map { Array($0.utf8) }
    }
}
