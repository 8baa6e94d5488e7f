internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire

/// A request as it goes to a node, but without the token of `forward`.
struct AgentRequest: Sendable {
    typealias Pairs = [(name: String, value: String)]

    let method: Method
    /// Path and query, encoded.
    let target: String
    var headers: Pairs
    let body: [UInt8]
    /// How the client calls this program.
    var host = ""
    /// Decoded.
    let path: String
    let query: Pairs
    let isNative: Bool
    let route: Route?

    static let holdHeader = "x1-bmspy-timeout"
    /// The highest `polls.hold_seconds`.
    static let holdMax = 38 * TimeSpan.second
    private static let envoyPath = "/v3/discovery:endpoints"

    init(_ method: Method, _ target: String, headers: Pairs = [], body: [UInt8] = []) {
        (self.method, self.target, self.headers, self.body) = (method, target, headers, body)
        let bytes = Array(target.utf8)
        let mark = bytes.firstIndex(of: UInt8(ascii: "?")) ?? bytes.count
        path = String(decoding: PathText.cleaned(bytes.span.extracting(..<mark)), as: UTF8.self)
        query = QueryText.pairs(bytes.span.extracting(min(mark + 1, bytes.count)...))
        (isNative, route) = (path.hasPrefix("/discovery/"), Self.routes[path])
    }

    var encodedPath: Substring { target.prefix { $0 != "?" } }
    var isWrite: Bool { method != .get && path != Self.envoyPath }

    private static let routes = Dictionary(Route.allCases.map { ($0.path, $0) }) { $1 }

    /// `name` is in lower case.
    func header(_ name: String) -> String? {
        headers.first { $0.name.utf8.count == name.utf8.count && $0.name.lowercased() == name }?
            .value
    }

    func parameter(_ name: String) -> String? {
        query.first { $0.name == name && !$0.value.isEmpty }?.value
    }

    /// The headers by which a node tells who is asking.
    var credentials: [String: String] {
        var found: [String: String] = [:]
        for name in ["authorization", "discovery-token", "x-consul-token", "x-forwarded-for"] {
            found[name] = header(name)
        }
        return found
    }

    /// An operator wants the present state, and has to learn that a write was not carried out.
    var isOfOperator: Bool {
        header("user-agent") == CommandAgent.name && header(CommandAgent.sidecarHeader) == nil
    }

    // MARK: Times

    /// The index of a blocking query; otherwise 0. Clients begin with 0 or 1.
    var consulIndex: Int64 {
        guard path.hasPrefix("/v1/"), let index = parameter("index").flatMap({ Int64($0) }) else {
            return 0
        }
        return index > 1 ? index : 0
    }

    /// How long a node may hold the request; nil if it has to respond at once.
    var hold: TimeSpan? {
        let milliseconds: Int64?
        if let route, [.poll, .polls, .events].contains(route) {
            milliseconds = header(Self.holdHeader).flatMap { Int64($0) }
        } else if path == Self.envoyPath {
            // A node responds after three quarters of Envoy's time.
            let given = header("x-envoy-expected-rq-timeout-ms").flatMap { Int64($0) }
            milliseconds = (given ?? 1_000) / 4 * 3
        } else if method == .get, consulIndex > 0 || parameter("hash") != nil {
            milliseconds = parameter("wait").flatMap(GoDuration.nanoseconds).map { $0 / 1_000_000 }
        } else {
            return nil
        }
        guard let milliseconds, milliseconds > 0 else { return Self.holdMax }
        return min(milliseconds, Self.holdMax / TimeSpan.millisecond) * TimeSpan.millisecond
    }

    /// The same poll or blocking query, which a node holds for `time` at most.
    func held(for time: TimeSpan) -> AgentRequest {
        let milliseconds = max(1, time / TimeSpan.millisecond)
        var request = self
        if isNative {
            request.headers.removeAll { $0.name.lowercased() == Self.holdHeader }
            request.headers.append((Self.holdHeader, "\(milliseconds)"))
            return request
        }
        let pairs = query.filter { $0.name != "wait" } + [("wait", "\(milliseconds)ms")]
        return AgentRequest(method, "\(encodedPath)?\(FormText.join(pairs))", headers: headers)
    }

    /// How long a node that responds to other requests may take, before the next node is asked.
    var timeout: TimeSpan {
        (route ?? (isNative || isWrite ? .register : .poll)).seconds * TimeSpan.second
    }
}
