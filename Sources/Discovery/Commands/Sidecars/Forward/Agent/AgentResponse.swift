internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A response as it goes to a client.
struct AgentResponse: Sendable {
    enum Source {
        /// A node that states so, or whose native envelope shows it.
        case node
        /// Another success, or an error from an address that had a bilibili node at the last probe.
        case probablyNode
        /// A proxy, a node that waits with an old store, or a node of another cluster.
        case notOurNode
    }

    static let json = "application/json; charset=utf-8"
    static let bytesMax = 1 << 28

    var status = 200
    var headers: Headers = [:]
    var body = SharedBody("")
    /// Whether the body is gzip.
    var isPacked = false
    var statement: NodeStatement?
    /// The outcome in the native API.
    var code: ResultCode?
    var source = Source.notOurNode

    /// Empty if the gzip is broken.
    var plainBytes: [UInt8] {
        isPacked ? CallReply.gunzip(body.bytes, bytesMax: Self.bytesMax) ?? [] : body.bytes
    }

    /// Whether another node, or a later attempt, may succeed.
    var isUnable: Bool { status >= 502 || code == .notReady || code == .unavailable }
    /// Whether every node would respond in the same way.
    var isFinal: Bool { code?.isFinal != false }
    var isDenied: Bool { status == 401 || status == 403 || code == .forbidden }
    var isNotFound: Bool { status == 404 || code == .notFound }
    var isSuccess: Bool { status / 100 == 2 && code ?? .success == .success }

    /// For the log, which is no place for a proxy's page.
    var summary: String {
        if headers["Content-Type"]?.hasPrefix("text/html") == true { return "HTTP \(status)" }
        return "HTTP \(status): \(String(decoding: plainBytes.prefix(400).trimmed, as: UTF8.self))"
    }

    mutating func replaceBody(by bytes: [UInt8]) {
        (body, isPacked) = (SharedBody(taking: bytes, in: nil), false)
    }

    mutating func show(age: TimeSpan) { headers["Age"] = "\(max(0, age / TimeSpan.second))" }

    static func unavailable(_ cause: String, for request: AgentRequest) -> Self {
        // To a command, a code would be the registry's refusal.
        if request.isOfOperator {
            return Self(
                status: 503, headers: ["Content-Type": "text/plain"], body: SharedBody(cause))
        }
        var response = native(.unavailable, cause)
        if request.route == nil { response.status = 503 }
        return response
    }
}

extension SharedBody {
    convenience init(_ text: String) { self.init(Array(text.utf8)) }
}
