internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// A request as it goes to a node, but without the token of `forward`.
struct AgentRequest: Sendable {
    typealias Pairs = [(name: String, value: String)]

    let method: Method
    /// Path and query, encoded.
    let target: String
    var headers: Headers
    let body: [UInt8]
    /// How the client calls this program.
    var host = ""
    /// How many sidecars the request has passed. Each counts in `NodeStatement.header`.
    var hops = 0
    /// Decoded.
    let path: String
    let encodedPath: Substring
    let api: any ForwardedProtocol
    /// Nil unless the path is one of the native API.
    let route: Route?

    /// The highest `polls.hold_seconds`.
    private static let holdMax = 38 * TimeSpan.second

    init(_ method: Method, _ target: String, headers: Headers = [:], body: [UInt8] = []) {
        (self.method, self.target, self.headers, self.body) = (method, target, headers, body)
        encodedPath = target[..<(target.utf8.firstIndex(of: UInt8(ascii: "?")) ?? target.endIndex)]
        path = String(decoding: PathText.cleaned(encodedPath.utf8.span), as: UTF8.self)
        let native = path.hasPrefix("/discovery/") ? NativeForwarding(path: path) : nil
        route = native?.route
        api =
            if let native {
                native
            } else if path.hasPrefix("/v1/") {
                ConsulForwarding()
            } else if path.hasPrefix("/eureka/") {
                EurekaForwarding(encodedPath: encodedPath)
            } else {
                OtherForwarding()
            }
    }

    var encodedQuery: Substring { Substring(target.utf8[encodedPath.endIndex...].dropFirst()) }
    /// Parsed at each use.
    var query: Pairs { QueryText.pairs(encodedQuery.utf8.span) }
    var isWrite: Bool { method != .get && path != OtherForwarding.envoyPath }
    /// Nil for a client on loopback.
    var client: String? { headers["X-Forwarded-For"] }

    /// An operator wants the present state, and has to learn that a write was not carried out.
    var isOfOperator: Bool {
        headers["User-Agent"] == CommandAgent.name && headers["Discovery-Sidecar"] == nil
    }

    var kind: RequestKind {
        let kind = api.kind(of: self)
        guard isOfOperator else { return kind }
        switch kind {
        case .write(var write):
            write.mayBeKept = false
            return .write(write)
        case .update: return kind
        default: return .other
        }
    }

    /// The client's own tokens, with the names of their headers in lower case.
    var tokens: [String: String] {
        var found: [String: String] = [:]
        for name: StaticString in ["authorization", "discovery-token", "x-consul-token"] {
            if let token = headers[name] { found["\(name)"] = token }
        }
        return found
    }

    func with(path: String) -> AgentRequest {
        AgentRequest(method, path + target[encodedPath.endIndex...], headers: headers, body: body)
    }

    /// With this parameter in the place of all of its name; nil removes them.
    func setting(_ name: String, to value: String?) -> AgentRequest {
        let pairs = query.filter { $0.name != name } + (value.map { [(name, $0)] } ?? [])
        let target = pairs.isEmpty ? "\(encodedPath)" : "\(encodedPath)?\(FormText.join(pairs))"
        return AgentRequest(method, target, headers: headers, body: body)
    }

    /// How long a node may hold a request whose client asks for this time.
    static func hold(milliseconds: Int64?) -> TimeSpan {
        guard let milliseconds, milliseconds > 0 else { return holdMax }
        return min(milliseconds, holdMax / TimeSpan.millisecond) * TimeSpan.millisecond
    }

    /// How long a node that responds to other requests may take, before the next node is asked.
    var timeout: TimeSpan { (route ?? (isWrite ? .register : .poll)).seconds * TimeSpan.second }
}

extension AgentRequest.Pairs {
    /// The first value that is not empty.
    subscript(name: String) -> String? { first { $0.name == name && !$0.value.isEmpty }?.value }
}
