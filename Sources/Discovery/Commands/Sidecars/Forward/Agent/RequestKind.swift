internal import DiscoveryHTTP
internal import DiscoveryWire

/// What the agent can do for a request that no node takes.
enum RequestKind {
    /// A read whose response is remembered as a whole.
    case list(ListKey)
    /// A native long poll, whose lists are remembered one by one.
    case poll(Poll)
    /// Eureka's changes. They only tell whether the list of all apps is up to date.
    case delta(of: ListKey)
    case heartbeat
    case write(ServiceWrite)
    /// Nothing.
    case other

    init(_ request: AgentRequest) {
        if request.method == .get {
            self = request.isOfOperator ? .other : Self.read(request)
        } else if Self.isHeartbeat(request) {
            self = request.isOfOperator ? .other : .heartbeat
        } else {
            self = ServiceWrite(request).map(Self.write) ?? .other
        }
    }

    /// The lists that the request asks for.
    var keys: [ListKey] {
        switch self {
        case .list(let key), .delta(let key): [key]
        case .poll(let poll): poll.apps.compactMap(\.key)
        case .heartbeat, .write, .other: []
        }
    }

    /// The other routes of `agent/` show the machine's own writes, which may be newer.
    private static let consulLists = ["health/", "catalog/", "kv/", "status/", "agent/self"].map {
        "/v1/" + $0
    }

    private static func read(_ request: AgentRequest) -> RequestKind {
        switch request.route {
        case .poll, .polls: return Poll(request).map(Self.poll) ?? .other
        case .fetch, .fetchs, .balance, .nodes: return .list(ListKey(request))
        default: break
        }
        if consulLists.contains(where: request.path.hasPrefix) { return .list(ListKey(request)) }
        guard let names = request.eurekaPath, let first = names.first else { return .other }
        if names == ["apps", "delta"] { return .delta(of: ListKey(eureka: ["apps"], request)) }
        guard names == ["apps"] || names.count == 2 && ["apps", "vips", "svips"].contains(first)
        else { return .other }
        return .list(ListKey(eureka: names, request))
    }

    /// A report of a failure is no heartbeat, because nothing would repeat it.
    private static func isHeartbeat(_ request: AgentRequest) -> Bool {
        if request.method == .post { return request.route == .renew }
        guard request.method == .put else { return false }
        if let names = request.eurekaPath { return names.count == 3 && names[0] == "apps" }
        return request.path.hasPrefix("/v1/agent/check/pass/")
            || request.path.hasPrefix("/v1/agent/check/update/")
                && request.body.firstRange(of: #""passing""#.utf8) != nil
    }
}

extension AgentRequest {
    /// The encoded names below `/eureka/` or `/eureka/v2/`; nil for another API.
    var eurekaPath: [String]? {
        guard path.hasPrefix("/eureka/") else { return nil }
        let names = encodedPath.split(separator: "/").dropFirst().map(String.init)
        return names.first == "v2" ? Array(names.dropFirst()) : names
    }
}
