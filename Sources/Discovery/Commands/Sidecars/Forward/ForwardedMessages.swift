internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// All headers are passed on but those that are named here. So a header that a node or a client
/// learns to read needs no change.
enum ForwardedHeaders {
    /// With these a client could pose as a peer, as another address, or as this program.
    private static let posing: [StaticString] = [
        "Discovery-Node", "Discovery-Cluster", "Discovery-Settings", "X-Forwarded-For", "X-Real-IP",
        "Forwarded", NodeStatement.header, NodeStatement.ageHeader, NodeStatement.afterHeader,
        NodeStatement.deadlineHeader,
        NodeStatement.zoneHeader,
    ]
    private static let ofClient = posing + ["Host", "Expect", "Accept-Encoding"]

    static let ofRequest = Headers.Withheld(ofClient)
    /// The forwarder sends its own token in the place of the client's.
    static let ofRequestWithToken = Headers.Withheld(
        ofClient + ["Discovery-Token", "X-Consul-Token"])
    /// The loop writes these for the body that the client gets.
    static let ofReply = Headers.Withheld(posing + ["Content-Encoding", "Date"])
}

extension AgentRequest {
    /// `namesClient`: whether other machines reach the listener.
    init(_ request: borrowing Request, hasToken: Bool, namesClient: Bool) {
        var headers = request.allHeaders
        let (host, hops) = (
            headers["Host"] ?? "", headers[NodeStatement.header].flatMap { Int8($0) }
        )
        headers.remove(hasToken ? ForwardedHeaders.ofRequestWithToken : ForwardedHeaders.ofRequest)
        // A client on loopback is this machine, whose address the node sees anyway.
        if namesClient, IPAddress(request.remoteAddress)?.isLoopback == false {
            headers["X-Forwarded-For"] = request.remoteAddress
        }
        let target = request.withTarget { path, query in
            var bytes = path.copied
            if !query.isEmpty { bytes += [UInt8(ascii: "?")] + query.copied }
            // A call must have no control bytes.
            bytes.removeAll { $0 < 0x20 || $0 == 0x7F }
            return String(decoding: bytes, as: UTF8.self)
        }
        // The loop leaves out the body of a response to HEAD.
        let method = request.method == .head ? .get : request.method
        self.init(method, target, headers: headers, body: request.withBody { $0.copied })
        // In Consul's API a token in the query would win over this program's.
        if hasToken, api is ConsulForwarding, query["token"] != nil {
            self = setting("token", to: nil)
        }
        if let route { NativeForwarding.pass(request.preferences, to: route, in: &self.headers) }
        // Lists travel packed, also if the client gets them plain.
        if method == .get, request.acceptsGzip || (api as? EurekaForwarding)?.isDelta != true {
            self.headers["Accept-Encoding"] = "gzip"
        }
        (self.host, self.hops) = (host, Int(hops ?? 0))
    }
}

extension AgentResponse {
    init(_ reply: CallReply, in memory: MemoryBudget) {
        // The loop says itself whether the client's body depends on `Accept-Encoding`.
        let fields = reply.allHeaders.fields.filter { $0 != ("Vary", "Accept-Encoding") }
        self.init(
            status: reply.status > 599 ? 502 : reply.status, headers: Headers(fields),
            body: SharedBody(taking: reply.body, in: memory), isPacked: reply.isGzipped)
        statement = headers[NodeStatement.header].map(NodeStatement.init(text:))
        headers.remove(ForwardedHeaders.ofReply)
    }
}
