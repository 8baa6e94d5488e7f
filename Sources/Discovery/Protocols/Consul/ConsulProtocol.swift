internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
package import DiscoveryShared
internal import DiscoveryWire

/// Consul's HTTP API for services. A data centre is a zone, a namespace an env, a service an app.
package struct ConsulProtocol: RegistryProtocol {
    private let settings: ProtocolSwitch
    private let rule: ConsulIDRule

    package var listen: Endpoint? { settings.listen }

    package init(reading settings: inout some SettingsReader) {
        self.settings = ProtocolSwitch("consul", reading: &settings)
        rule = ConsulIDRule(
            reach: settings.choice("consul.id_reach", default: .guarded),
            addresses: settings.choice("consul.addresses", default: .unknown))
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        guard settings.isEnabled else { return [] }
        let lists: [(ConsulList.Kind, String)] = [
            (.health, "health/service/{name...}"), (.checks, "health/checks/{name...}"),
            (.catalog, "catalog/service/{name...}"), (.state, "health/state/{state}"),
            (.services, "catalog/services"), (.nodes, "catalog/nodes"), (.keys, "kv/{key...}"),
        ]
        let routes =
            lists.map { list($0, at: $1, context) } + writes(context) + agentReads(context)
            + ConsulCluster.allCases.map(cluster) + [agent(context.node), unsupported]
        return routes.map { route in
            var route = route
            (route.token, route.refusesUnknownToken) = (Self.token, true)
            return route
        }
    }

    private static let errors = AnyEncoder(StatusEncoder())
    private static let written = AnyEncoder(ConsulWriteEncoder())

    /// The route's name in metrics is its path without the parameter.
    private func route(
        _ path: String, _ kind: Operation.Kind = .query,
        decode: @escaping (borrowing Request, Parameters, inout Batch) throws(Rejection) -> Decoded
    ) -> HTTPRoute {
        let name = path.split(separator: "/").filter { !$0.hasPrefix("{") }.joined(separator: "/")
        let isWrite = kind != .query && kind != .nodes
        var route = HTTPRoute(
            "consul/\(name)", [isWrite ? .put : .get], "/v1/\(path)", kind,
            encoder: isWrite ? Self.written : Self.errors, decode: decode)
        route.logsRefusals = isWrite
        return route
    }

    private func writes(_ context: ProtocolContext) -> [HTTPRoute] {
        func write(
            _ path: String, _ kind: Operation.Kind,
            _ decode:
                @escaping (ConsulAgent, _ id: String, borrowing Request) throws(Rejection) ->
                Decoded
        ) -> HTTPRoute {
            let hasID = !path.hasSuffix("/register")
            return route("agent/\(path)\(hasID ? "/{id...}" : "")", kind) {
                request, path, _ throws(Rejection) in
                if hasID, path.text("id") == nil { throw Rejection("Missing ID") }
                return try decode(
                    ConsulAgent(request, rule, context), path.text("id") ?? "", request)
            }
        }
        let reports: [(String, Health.State)] = [
            ("pass", .passing), ("warn", .warning), ("fail", .critical),
        ]
        return reports.map { word, state in
            write("check/\(word)", .renew) { agent, id, _ throws(Rejection) in
                try agent.report(state, of: id, output: nil)
            }
        } + [
            write("check/update", .renew) { agent, id, request throws(Rejection) in
                try agent.update(check: id, request.consulBody)
            },
            write("check/register", .register) { agent, _, request throws(Rejection) in
                try agent.register(check: request.consulBody)
            },
            write("check/deregister", .register) { agent, id, _ throws(Rejection) in
                try agent.deregister(check: id)
            },
            write("service/register", .register) { agent, _, request throws(Rejection) in
                try agent.register(request.consulBody)
            },
            write("service/deregister", .cancel) { agent, id, _ throws(Rejection) in
                try agent.deregister(service: id)
            },
            write("service/maintenance", .set) { agent, id, _ throws(Rejection) in
                try agent.setMaintenance(of: id)
            },
        ]
    }

    private func agentReads(_ context: ProtocolContext) -> [HTTPRoute] {
        [
            route("agent/services") { request, _, _ throws(Rejection) in
                try ConsulAgent(request, rule, context).list(AgentList.services)
            },
            route("agent/checks") { request, _, _ throws(Rejection) in
                try ConsulAgent(request, rule, context).list(AgentList.checks)
            },
            route("agent/service/{id...}") { request, path, _ throws(Rejection) in
                try ConsulAgent(request, rule, context).read(service: path.text("id") ?? "")
            },
        ]
    }

    private func list(_ kind: ConsulList.Kind, at path: String, _ context: ProtocolContext)
        -> HTTPRoute
    {
        route(path) { request, path, _ throws(Rejection) in
            try ConsulRead(kind, path, Parameters(queryOf: request), context.node).decoded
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

extension Request {
    /// The body is JSON whatever its content type says.
    fileprivate var consulBody: ConsulObject {
        get throws(Rejection) {
            try withBody { body throws(Rejection) in try ConsulObject(body: body) }
        }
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
