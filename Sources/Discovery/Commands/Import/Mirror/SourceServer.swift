internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import FoundationEssentials

/// The registry that a mirror reads. A mirror sends it nothing but GET requests.
struct SourceServer: Sendable {
    struct Response {
        let status: Int
        let body: [UInt8]
        let reply: CallReply

        /// Consul's leader gives 503 for its limit, but so does a proxy whose Consul is down.
        var isRateLimited: Bool {
            status == 429 || (status >= 500 && body.prefix(200).contains("rate limit".utf8))
        }
    }

    /// "Consul" or "Eureka".
    let kind: String
    let endpoint: ServerAddress
    var token: Secret?
    var login: (user: String, password: Secret)?
    /// A certificate for this name is as good as a certificate for the host.
    var serverName: String?
    var deadline = Deadline.none
    /// Worth the server's time only for large responses.
    var asksForGzip = false
    private let authorities: TrustedCAs?
    private let client: BlockingHTTPClient
    private let pace = RequestPace()

    /// Enough for some 200,000 instances in one response.
    private static let bytesMax = 1 << 28
    private static let valuesMax = 8_000_000

    init(_ kind: String, at endpoint: ServerAddress, trusting authorities: TrustedCAs?)
        throws(CommandFailure)
    {
        (self.kind, self.endpoint, self.authorities) = (kind, endpoint, authorities)
        client = try BlockingHTTPClient(for: [])
    }

    /// Repeats a request that the source's rate limit refuses, for up to `seconds`.
    func get(_ target: String, seconds: Int = 30) throws(CommandFailure) -> Response {
        let end = Clocks.now.monotonic + seconds * TimeSpan.second
        while true {
            let began = pace.awaitTurn()
            let response = try send(endpoint.path + target, seconds: seconds)
            guard response.isRateLimited, Clocks.now.monotonic < end else { return response }
            if pace.slowDown(forRequestOf: began) {
                CommandOutput.note("\(kind) limits the rate of requests, so the mirror slows down")
            }
        }
    }

    /// `target` begins with a slash, and includes the path of the URL. Throws if no response
    /// arrives, or if a node responds: the source's address may pass to the nodes at any time.
    func send(_ target: String, seconds: Int = 30) throws(CommandFailure) -> Response {
        var call = OutgoingCall(
            .get, target,
            at: CallAddress(endpoint, authorities, aliases: serverName.map { [$0] } ?? []),
            timeoutMilliseconds: try deadline.share(of: seconds), replyBytesMax: Self.bytesMax)
        call.headers = [("Accept", "application/json"), ("User-Agent", "discovery-mirror")]
        call.headers += try credentials()
        if asksForGzip { call.compress() }
        switch client.send(call) {
        case .failure(let cause): throw failure("\(cause)")
        case .success(let reply):
            if reply.header("Discovery-Source") != nil { throw nodeAsSource }
            guard let body = reply.decodedBody(bytesMax: Self.bytesMax) else {
                throw failure("the compressed response is broken or too large")
            }
            return Response(status: reply.status, body: body, reply: reply)
        }
    }

    /// Throws unless the response is JSON with the status 200. `part`: what to read of the body.
    func tree(of response: Response, part: [UInt8]? = nil) throws(CommandFailure) -> JSONTree {
        guard response.status == 200 else { throw failure(of: response) }
        let body = part ?? response.body
        do throws(Rejection) {
            try TextPlace.requireUTF8(body.span, "the response")
        } catch {
            throw failure("\(error.message); let the server send UTF-8")
        }
        do throws(Rejection) {
            return try JSONTree.read(body.span, "the response", valuesMax: Self.valuesMax)
        } catch {
            throw failure("\(error.message); check the URL")
        }
    }

    func failure(_ cause: String) -> CommandFailure {
        .inconclusive("\(kind) at \(endpoint): \(cause)")
    }

    func failure(of response: Response) -> CommandFailure {
        let advice =
            switch response.status {
            case 401: "; check the user and the password"
            case 403 where kind == "Eureka":
                "; check the credentials, or wait five minutes if Eureka has started without data"
            case 403: "; check the credentials"
            case 300..<400, 404: "; check the URL"
            default: ""
            }
        // Spring's error pages have the time in them, and the log would repeat each.
        let text = response.body.first == UInt8(ascii: "{") ? [] : response.body.prefix(200)
        let line = String(decoding: text, as: UTF8.self).prefix { !$0.isNewline }
        return failure("HTTP status \(response.status)\(line.isEmpty ? "" : ": \(line)")\(advice)")
    }

    /// A node would list the copies to the mirror, so a copy would never go.
    private var nodeAsSource: CommandFailure {
        .broken(
            "\(endpoint) is a Discovery node, and no \(kind) server, so the copies stay as they "
                + "are until --prune removes them")
    }

    /// Also finds a node that does not serve the source's protocol.
    func refuseIfNode() throws(CommandFailure) {
        let response = try send(Route.nodes.path)
        if response.status == 200, response.body.starts(with: #"{"code":"#.utf8) {
            throw nodeAsSource
        }
    }

    func credentials() throws(CommandFailure) -> [(name: String, value: String)] {
        var headers: [(name: String, value: String)] = []
        if let token { headers.append(("X-Consul-Token", try token.read())) }
        if let (user, password) = login {
            let pair = Data("\(user):\(try password.read())".utf8)
            headers.append(("Authorization", "Basic " + pair.base64EncodedString()))
        }
        return headers
    }
}
