package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryPlatform
internal import DiscoveryWire

package typealias HTTPHeader = (name: String, value: String)

/// A response that any number of connections can send.
package struct Response: Sendable {
    package let head: ResponseHead
    package let body: SharedBody

    package init(_ head: ResponseHead, _ body: SharedBody) {
        self.head = head
        self.body = body
    }

    package init(status: Int, text: String) {
        self.init(
            ResponseHead(
                status: status, contentType: text.isEmpty ? ResponseHead.empty : ResponseHead.text),
            SharedBody(Array(text.utf8)))
    }

    package static let gzipBytesMin = ReplyHead.gzipBytesMin

    package func gzipped(in memory: MemoryBudget) -> Response {
        Response(ResponseHead(gzipped: head), body.gzipped(in: memory))
    }
}

/// The label `code` in metrics.
@usableFromInline
package enum ResponseCode: Hashable, Sendable, CustomStringConvertible {
    /// 0 for a success. Otherwise the HTTP status negated, or the code of the bilibili API.
    case outcome(Int)
    /// The HTTP status for a request that has no route.
    case routing(Int)

    @usableFromInline package var description: String {
        switch self {
        case .outcome(let code): "\(code)"
        case .routing(let status): "http-\(status)"
        }
    }
}

package final class ResponseHead: Sendable {
    package let http: ReplyHead
    package let code: ResponseCode
    /// For a `BlockingQuery`.
    package let version: ListVersion?
    /// For the `NodeStatement`.
    package let lists: [NodeStatement.List]
    private let isGzipped: Bool

    /// `code`: only if the status does not tell the outcome. `headers`: see `ReplyHead`. A control
    /// character in a value becomes `?`, so a client's text cannot break the head.
    package init(
        status: Int, contentType: String, headers: [HTTPHeader] = [], code: ResponseCode? = nil,
        version: ListVersion? = nil, lists: [NodeStatement.List] = []
    ) {
        (self.version, self.lists, isGzipped) = (version, lists, false)
        http = ReplyHead(
            status: status, reason: Self.reasons[status] ?? "", contentType: contentType,
            headers: headers.map { ($0.name, Message.shown($0.value)) })
        self.code = code ?? .outcome(status < 300 ? 0 : -status)
    }

    fileprivate init(gzipped plain: ResponseHead) {
        (http, code) = (ReplyHead(gzipped: plain.http), plain.code)
        (version, lists, isGzipped) = (plain.version, plain.lists, true)
    }

    package init(_ head: ResponseHead, lists: [NodeStatement.List]) {
        (http, code, version, isGzipped) = (head.http, head.code, head.version, head.isGzipped)
        self.lists = lists
    }

    /// Another head for the same body, which may be compressed.
    package func replaced(by other: ResponseHead) -> ResponseHead {
        isGzipped ? ResponseHead(gzipped: other) : other
    }

    package static let json = "application/json; charset=utf-8"
    /// For a response without a body, which has no `Content-Type`.
    package static let empty = ""
    package static let text = "text/plain; charset=utf-8"

    private static let reasons = [
        200: "OK", 201: "Created", 204: "No Content", 304: "Not Modified", 400: "Bad Request",
        403: "Forbidden",
        404: "Not Found", 405: "Method Not Allowed", 409: "Conflict", 429: "Too Many Requests",
        500: "Internal Server Error", 501: "Not Implemented", 503: "Service Unavailable",
    ]
}

extension Outcome {
    /// The status that HTTP itself has for the outcome.
    package var httpStatus: Int {
        switch self {
        case .done: 204
        case .renewed, .apps, .catalog, .everything, .nodes, .drained, .drains, .events,
            .inspection, .exchanged, .steered, .rules, .feed, .consumers, .status, .examined:
            200
        case .unchanged: 304
        case .refused(.invalid, _): 400
        case .refused(.forbidden, _): 403
        case .notFound, .senderIsNewer: 404
        case .senderIsOlder: 409
        case .refused(.notReady, _), .refused(.overloaded, _), .refused(.stopping, _): 503
        }
    }
}

/// Responds with the HTTP status of the outcome, and the error message if there is one. Other
/// encoders leave to it the outcomes for which their protocol has no form.
package struct StatusEncoder: ResponseEncoder {
    package init() {}

    package func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .refused(_, let message) = outcome else {
            return ResponseHead(status: outcome.httpStatus, contentType: ResponseHead.empty)
        }
        body.bytes += "\(message)\n".utf8
        return ResponseHead(status: outcome.httpStatus, contentType: ResponseHead.text)
    }
}
