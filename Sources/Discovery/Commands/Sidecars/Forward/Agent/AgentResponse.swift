internal import DiscoveryCore
internal import DiscoveryWire

/// A response as it goes to a client.
struct AgentResponse: Sendable {
    var status = 200
    var contentType = ""
    var headers: AgentRequest.Pairs = []
    /// Not compressed.
    var body: [UInt8] = []

    private static let codeStart = Array(#"{"code":"#.utf8)
    private static let startsOfWaiting = [
        #"{"code":-500,"message":"\#(Node.waiting)""#,
        #"{"code":0,"message":"0","ttl":1,"data":[{"addr":"","#,
    ].map { Array($0.utf8) }
    private static let json = "application/json; charset=utf-8"

    /// The native API's outcome, which is the first member of the body.
    var code: Int? {
        guard body.starts(with: Self.codeStart) else { return nil }
        let rest = body.dropFirst(Self.codeStart.count)
        let isNegative = rest.first == UInt8(ascii: "-")
        let digits = rest.dropFirst(isNegative ? 1 : 0).prefix(8).prefix { $0 &- 0x30 < 10 }
        return digits.reduce(0) { $0 * 10 + Int($1 - 0x30) } * (isNegative ? -1 : 1)
    }

    /// What a load balancer says that has no node behind it. A node may say 503 too. One that waits
    /// with an old store is as good as down: it refuses all, and lists itself without an address.
    var isOfGateway: Bool {
        (502...504).contains(status) || Self.startsOfWaiting.contains { body.starts(with: $0) }
    }
    /// Whether another node, or a later attempt, may succeed.
    var isUnable: Bool { isOfGateway || code == -500 || code == -503 }
    var isDenied: Bool { status == 401 || status == 403 || code == -403 }
    var isNotFound: Bool { status == 404 || code == -404 }
    var isSuccess: Bool { status / 100 == 2 && code ?? 0 == 0 }

    /// For the log.
    var summary: String {
        "HTTP \(status): \(String(decoding: body.prefix(400).trimmed, as: UTF8.self))"
    }

    /// `data`: JSON.
    static func native(_ code: Int, _ message: String? = nil, data: [UInt8]? = nil) -> Self {
        let message = JSONTree.text(message ?? "\(code)").json
        var body = Array(#"{"code":\#(code),"message":\#(message),"ttl":1"#.utf8)
        if let data { body += Array(#","data":"#.utf8) + data }
        return Self(
            contentType: json, headers: [("Kratos-Status-Code", "\(code)")], body: body + "}".utf8)
    }

    static func unavailable(_ cause: String, for request: AgentRequest) -> Self {
        // To a command, a code would be the registry's refusal.
        if request.isOfOperator {
            return Self(status: 503, contentType: "text/plain", body: Array(cause.utf8))
        }
        let native = native(-503, cause)
        return request.isNative ? native : Self(status: 503, contentType: json, body: native.body)
    }
}
