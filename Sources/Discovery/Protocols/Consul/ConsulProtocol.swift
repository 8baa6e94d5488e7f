internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// The reads of Consul's HTTP API. A data centre is a zone, a namespace an env, a service an app.
package struct ConsulProtocol: RegistryProtocol {
    private let isEnabled: Bool

    package init(reading settings: inout some SettingsReader) {
        isEnabled = settings.boolean("consul.enabled", default: false)
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        guard isEnabled else { return [] }
        let lists: [(ConsulList.Kind, String)] = [
            (.health, "health/service/{name...}"), (.checks, "health/checks/{name...}"),
            (.catalog, "catalog/service/{name...}"), (.state, "health/state/{state}"),
            (.services, "catalog/services"), (.nodes, "catalog/nodes"), (.keys, "kv/{key...}"),
        ]
        let routes =
            lists.map { list($0, at: $1, context) } + ConsulCluster.allCases.map(cluster)
            + [agent(context.node), unsupported]
        return routes.map { route in
            var route = route
            route.token = Self.token
            return route
        }
    }

    private static let errors = AnyEncoder(StatusEncoder())

    /// The route's name in metrics is its path without the parameter.
    private func route(
        _ path: String, _ kind: Operation.Kind = .query,
        decode: @escaping (borrowing Request, Parameters, inout Batch) throws(Rejection) -> Decoded
    ) -> HTTPRoute {
        let name = path.split(separator: "/").filter { !$0.hasPrefix("{") }.joined(separator: "/")
        return HTTPRoute(
            "consul/\(name)", [.get], "/v1/\(path)", kind, encoder: Self.errors, decode: decode)
    }

    private func list(_ kind: ConsulList.Kind, at path: String, _ context: ProtocolContext)
        -> HTTPRoute
    {
        route(path) { request, path, batch throws(Rejection) in
            let read = try ConsulRead(kind, path, Parameters(queryOf: request), context.node)
            return .operation(.query(read.query(in: &batch)), AnyEncoder(read.list))
        }
    }

    private func cluster(_ part: ConsulCluster) -> HTTPRoute {
        let encoder = AnyEncoder(part)
        return route(part.rawValue, .nodes) { _, _, _ in
            .operation(.nodes(ofAllZones: part == .datacenters), encoder)
        }
    }

    private func agent(_ node: NodeSettings) -> HTTPRoute {
        let members: [(String, JSONTree)] = [
            ("Datacenter", .text(node.zone)), ("NodeName", .text(node.hostname)),
            ("Server", .boolean(true)),
        ]
        let config = JSONTree.object(members.map(JSONTree.Member.init)).json
        let response = Response(
            ResponseHead(status: 200, contentType: ConsulList.contentType),
            SharedBody(Array(#"{"Config":\#(config),"Meta":{}}"#.utf8)))
        return route("agent/self") { _, _, _ in .response(response) }
    }

    /// 501, because Spring logs only errors of the server.
    private var unsupported: HTTPRoute {
        let areas = ["agent", "catalog", "kv", "session", "acl", "connect", "query", "event"]
        return HTTPRoute(
            "consul/unsupported", [.get, .put, .post, .delete], "/v1/{rest...}", .query,
            encoder: Self.errors
        ) { request, path, _ in
            let first = path.text("rest")?.prefix { $0 != "/" }
            let area = areas.first { $0[...] == first }.map { "\($0)/" } ?? ""
            let message = "\(request.method.rawValue.uppercased()) /v1/\(area)... of Consul's API"
            let body = "not supported: this registry serves only Consul's reads of services\n"
            return .unsupported(
                message,
                Response(
                    ResponseHead(status: 501, contentType: ResponseHead.text),
                    SharedBody(Array(body.utf8))))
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

/// What Consul says of its servers. Every node is its own leader, because each answers alone.
private enum ConsulCluster: String, CaseIterable, ResponseEncoder {
    case leader = "status/leader"
    case peers = "status/peers"
    case datacenters = "catalog/datacenters"

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .nodes(let nodes) = outcome, let own = nodes.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        switch self {
        case .leader: body.append(json: own.address)
        case .peers: body.append(json: nodes.map(\.address))
        case .datacenters:
            body.append(json: [own.zone] + Set(nodes.map(\.zone)).subtracting([own.zone]).sorted())
        }
        return ResponseHead(status: 200, contentType: ConsulList.contentType)
    }
}
