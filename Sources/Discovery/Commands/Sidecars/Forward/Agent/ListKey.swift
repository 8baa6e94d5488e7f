internal import DiscoveryHTTP
internal import DiscoveryWire

/// Names a remembered list by the plainest request that reads it. All that may change the list is
/// part of the key, also the client's token.
struct ListKey: Hashable, Sendable {
    enum Audience: Hashable {
        case everybody
        /// One client; nil for those on loopback. See `NodeStatement.dependsOnCaller`.
        case client(String?)
    }

    let target: String
    /// With names in lower case.
    private var headers: [String: String]
    private(set) var audience: Audience

    /// `dialect`: the beginning of a user agent that gets other responses.
    init(
        _ path: some StringProtocol, _ query: AgentRequest.Pairs, of request: AgentRequest,
        dialect: String? = nil, accept: String? = nil, prefer: String? = nil
    ) {
        // Tags are a set. Other parameters keep their order, because the first value counts.
        let pairs = query.sorted { $0.name < $1.name || $0.name == "tag" && $0 < $1 }
        target = pairs.isEmpty ? String(path) : "\(path)?\(FormText.join(pairs))"
        (headers, audience) = (request.tokens, .client(request.client))
        (headers["accept"], headers["prefer"]) = (accept, prefer)
        if let dialect, request.headers["User-Agent"]?.hasPrefix(dialect) == true {
            headers["user-agent"] = dialect
        }
    }

    var forEverybody: ListKey { with(.everybody) }

    func with(_ audience: Audience) -> ListKey {
        var key = self
        key.audience = audience
        return key
    }

    var isEurekaApps: Bool { target.prefix { $0 != "?" } == EurekaForwarding.allApps }
    var byteCount: Int { headers.values.reduce(target.utf8.count) { $0 + $1.utf8.count } }

    var request: AgentRequest {
        var fields = Headers(headers.sorted(by: <).map { ($0, $1) })
        if case .client(let address) = audience { fields["x-forwarded-for"] = address }
        return AgentRequest(.get, target, headers: fields)
    }

    /// See `ForwardedProtocol.refresh`. Nodes count no consumer with this user agent.
    func refresh(after version: Int64, isOutdated: Bool) -> AgentRequest {
        var request = request
        request.headers["User-Agent"] =
            (headers["user-agent"].map { $0 + " " } ?? "") + CommandAgent.name
        request.headers["Accept-Encoding"] = "gzip"
        return request.api.refresh(request, after: version, isOutdated: isOutdated)
    }
}
