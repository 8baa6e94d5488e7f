internal import DiscoveryEureka
internal import DiscoveryHTTP
internal import DiscoveryWire

/// Names a remembered list by the plainest request that reads it. All that may change the list is
/// part of the key, also an unknown parameter and the client's token.
struct ListKey: Hashable, Sendable {
    let target: String
    /// With names in lower case.
    let headers: [String: String]

    private static let irrelevant: Set = [
        "hostname", "latest_timestamp", "cursor", "index", "wait", "stale", "consistent", "cached",
        "near", "regions",
    ]
    private static let eurekaApps = "/eureka/apps"

    init(target: String, headers: [String: String]) {
        (self.target, self.headers) = (target, headers)
    }

    init(_ request: AgentRequest) { self.init(String(request.encodedPath), request.query, request) }

    /// One app of a poll. The Go SDK gets schedules in another shape.
    init(app: String, polledBy request: AgentRequest) {
        let query = request.query.filter { $0.name != "appid" } + [("appid", app)]
        let dialect = request.route == .polls ? "blademaster" : nil
        self.init(Route.polls.path, query, request, dialect: dialect)
    }

    /// APISIX gets weights as numbers.
    init(eureka names: [String], _ request: AgentRequest) {
        self.init(
            "/eureka/" + names.joined(separator: "/"), request.query, request,
            dialect: "lua-resty-http",
            accept: EurekaSubject.contentType(for: request.header("accept") ?? ""))
    }

    /// `dialect`: the beginning of a user agent that gets other responses.
    private init(
        _ path: String, _ query: AgentRequest.Pairs, _ request: AgentRequest,
        dialect: String? = nil, accept: String? = nil
    ) {
        let pairs = query.filter { !Self.irrelevant.contains($0.name) }.sorted { $0.name < $1.name }
        var headers = request.credentials
        headers["accept"] = accept
        if let dialect, request.header("user-agent")?.hasPrefix(dialect) == true {
            headers["user-agent"] = dialect
        }
        self.init(
            target: pairs.isEmpty ? path : "\(path)?\(FormText.join(pairs))", headers: headers)
    }

    var isPolled: Bool { target.hasPrefix(Route.polls.path + "?") }
    var isEurekaApps: Bool { target == Self.eurekaApps || target.hasPrefix(Self.eurekaApps + "?") }
    var byteCount: Int { headers.values.reduce(target.utf8.count) { $0 + $1.utf8.count } }

    /// Whether only `polls` gives the list in its client's form.
    var needsPolls: Bool { isPolled && headers["user-agent"] != nil }

    /// Reads the list again. With the old `version`, a node that has started empty refuses. Unless
    /// the list `isOutdated`, Eureka's delta or `poll` first tell whether it has changed. `polls`
    /// would say nothing about an app that the node does not have.
    func refresh(after version: Int64, isOutdated: Bool) -> AgentRequest {
        var (target, headers) = (target, headers)
        if isEurekaApps, !isOutdated {
            target = Self.eurekaApps + "/delta" + target.dropFirst(Self.eurekaApps.count)
        } else if isPolled {
            let route = needsPolls && isOutdated ? Route.polls : .poll
            target = route.path + target.drop { $0 != "?" } + "&latest_timestamp=\(version)"
            headers[AgentRequest.holdHeader] = "1"
        } else if target.hasPrefix("/v1/"), version > 0 {
            target += (target.contains("?") ? "&" : "?") + "index=\(version)&wait=1ms"
        }
        // Nodes count no consumer with this user agent.
        headers["user-agent"] = (headers["user-agent"].map { $0 + " " } ?? "") + CommandAgent.name
        headers["accept-encoding"] = "gzip"
        return AgentRequest(.get, target, headers: headers.map { ($0, $1) })
    }
}
