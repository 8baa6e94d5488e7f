internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The routes below `/v1/` that are served.
struct ConsulRoutes {
    let context: ProtocolContext
    let rule: ConsulIDRule
    let encoders = EncoderPool()

    static let errors = AnyEncoder(StatusEncoder())

    var all: [HTTPRoute] { lists + cluster + agentReads + agentWrites + catalogWrites }

    private var lists: [HTTPRoute] {
        let paths: [(ConsulList.Kind, String)] = [
            (.health, "health/service/{name...}"), (.checks, "health/checks/{name...}"),
            (.catalog, "catalog/service/{name...}"), (.state, "health/state/{state}"),
            (.services, "catalog/services"), (.nodes, "catalog/nodes"), (.keys, "kv/{key...}"),
            (.nodeChecks, "health/node/{name...}"), (.nodeMap, "catalog/node/{name...}"),
            (.nodeList, "catalog/node-services/{name...}"), (.health, "health/connect/{name...}"),
            (.catalog, "catalog/connect/{name...}"),
        ]
        return paths.map { kind, path in
            let isForConnect = path.contains("/connect/")
            var route = HTTPRoute(
                "consul/\(Self.name(of: path))", [.get], "/v1/\(path)", .query, encoder: Self.errors
            ) { request, path, batch throws(Rejection) in
                try ConsulRead(
                    kind, path, ConsulCaller(request, context), isForConnect: isForConnect
                ).decoded(&batch, encoders)
            }
            route.showsCaller = [.nodeChecks, .nodeMap, .nodeList].contains(kind)
            return route
        }
    }

    private var cluster: [HTTPRoute] {
        ConsulCluster.Part.allCases.map { part in
            route(part.rawValue, .nodes) { agent, _, _ throws(Rejection) in
                try ConsulCluster.decode(part, agent.caller)
            }
        }
    }

    private var agentReads: [HTTPRoute] {
        [
            route("agent/services") { agent, _, _ throws(Rejection) in try agent.listServices() },
            route("agent/checks") { agent, _, _ throws(Rejection) in try agent.listChecks() },
            route("agent/service/{id...}") { agent, path, _ throws(Rejection) in
                try agent.read(service: path.text("id") ?? "")
            },
            route("agent/health/service/id/{id...}") { agent, path, request throws(Rejection) in
                try agent.health(ofService: try path.id, isText: request.wantsText)
            },
            route("agent/health/service/name/{name...}") { agent, path, request throws(Rejection) in
                try agent.health(ofName: try path.name("name"), isText: request.wantsText)
            },
        ]
    }

    private var agentWrites: [HTTPRoute] {
        let reports: [(String, Health.State)] = [
            ("pass", .passing), ("warn", .warning), ("fail", .critical),
        ]
        return reports.map { word, state in
            route("agent/check/\(word)/{id...}", .renew) { agent, path, _ throws(Rejection) in
                try agent.report(state, of: try path.id, output: nil)
            }
        } + [
            write("agent/check/update/{id...}", .renew, .update) {
                agent, path, body throws(Rejection) in
                try agent.update(check: try path.id, body)
            },
            write("agent/check/register", .register, .check) { agent, _, body throws(Rejection) in
                try agent.register(check: body)
            },
            route("agent/check/deregister/{id...}", .register) { agent, path, _ throws(Rejection) in
                try agent.deregister(check: try path.id)
            },
            write("agent/service/register", .register, .service) {
                agent, _, body throws(Rejection) in
                try agent.register(body)
            },
            route("agent/service/deregister/{id...}", .cancel) { agent, path, _ throws(Rejection) in
                try agent.deregister(service: try path.id)
            },
            route("agent/service/maintenance/{id...}", .set) { agent, path, _ throws(Rejection) in
                try agent.setMaintenance(of: try path.id)
            },
            route("agent/maintenance", .register) { agent, _, _ throws(Rejection) in
                try agent.setMachineMaintenance()
            },
        ]
    }

    private var catalogWrites: [HTTPRoute] {
        [
            write("catalog/register", .register, .catalog) { agent, _, body throws(Rejection) in
                try ConsulCatalog(body, agent.caller).register()
            },
            write("catalog/deregister", .cancel, .catalog) { agent, _, body throws(Rejection) in
                try ConsulCatalog(body, agent.caller).deregister()
            },
        ]
    }

    /// The body is JSON whatever its content type says.
    private func write(
        _ path: String, _ kind: Operation.Kind, _ keys: ConsulKeys,
        decode: @escaping (ConsulAgent, Parameters, ConsulObject) throws(Rejection) -> Decoded
    ) -> HTTPRoute {
        route(path, kind) { agent, parameters, request throws(Rejection) in
            let tree = try request.withBody { body throws(Rejection) in try ConsulObject.tree(body)
            }
            let warning = keys.warning(about: tree)
            do throws(Rejection) {
                let decoded = try decode(agent, parameters, try ConsulObject(tree, at: ""))
                return warning.map { .logging("\(Self.name(of: path)): \($0)", decoded) } ?? decoded
            } catch {
                var rejection = error
                if let warning { rejection.message += "; " + warning }
                throw rejection
            }
        }
    }

    /// The name in metrics is the path without its parameter.
    private static func name(of path: String) -> String {
        path.split(separator: "/").filter { !$0.hasPrefix("{") }.joined(separator: "/")
    }

    private func route(
        _ path: String, _ kind: Operation.Kind = .query,
        decode: @escaping (ConsulAgent, Parameters, borrowing Request) throws(Rejection) -> Decoded
    ) -> HTTPRoute {
        let isWrite = kind != .query && kind != .nodes
        let writer = ConsulWriteEncoder(
            success: path.hasPrefix("catalog/") ? "true" : "", isRegister: kind == .register)
        var route = HTTPRoute(
            "consul/\(Self.name(of: path))", [isWrite ? .put : .get], "/v1/\(path)", kind,
            encoder: isWrite ? AnyEncoder(writer) : Self.errors
        ) { request, parameters, _ throws(Rejection) in
            let agent = ConsulAgent(caller: ConsulCaller(request, context), rule: rule)
            do throws(Rejection) {
                return try decode(agent, parameters, request)
            } catch {
                guard kind == .register else { throw error }
                return try .ifMalformed(error)
            }
        }
        (route.logsRefusals, route.showsCaller) = (isWrite, path.hasPrefix("agent/"))
        return route
    }
}

/// Consul answers a write with 200.
private struct ConsulWriteEncoder: ResponseEncoder {
    let success: String
    /// A registration that Consul would take too is refused with 500: Spring logs no 4xx, and would
    /// run unregistered without a word. Malformed ones have had their 400 before.
    let isRegister: Bool

    private static let done = ResponseHead(status: 200, contentType: ResponseHead.empty)

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch outcome {
        // The instance has gone since its lookup. The next heartbeat says so.
        case .done, .renewed, .notFound:
            if success.isEmpty { return Self.done }
            body.bytes += success.utf8
            return ResponseHead(status: 200, contentType: ConsulList.contentType)
        case .refused(.invalid, let message) where isRegister:
            body.bytes += "\(message)\n".utf8
            return ResponseHead(status: 500, contentType: ResponseHead.text)
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }
}

extension Decoded {
    /// Refuses a malformed write with 400, and throws any other rejection again.
    static func ifMalformed(_ rejection: Rejection) throws(Rejection) -> Decoded {
        guard rejection.refusal == .invalid, !rejection.isUnsupported else { throw rejection }
        return .logging(
            "a write refused: \(rejection.message)", .text(400, rejection.message + "\n"))
    }
}

extension Parameters {
    fileprivate var id: String {
        get throws(Rejection) {
            guard let id = text("id") else { throw Rejection("Missing ID") }
            return id
        }
    }
}

extension Request {
    fileprivate var wantsText: Bool {
        if Parameters(queryOf: self).text("format") == "text" { return true }
        return withHeader("Accept") { value in
            guard let value else { return false }
            return value.copied.starts(with: "text/plain".utf8)
        }
    }
}
