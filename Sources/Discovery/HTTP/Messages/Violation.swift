/// A fault in a connection's bytes, or in their timing.
///
/// Each case is answered with `status` and one sentence, then the connection is closed, and each is
/// counted on its own in `LoopStatistics.rejections`.
package enum Violation: UInt8, Error, CaseIterable, Sendable {
    case unknownMethod
    case malformedMethod
    case malformedTarget
    case unsupportedVersion
    case malformedLineEnd
    case malformedFieldName
    case foldedField
    case malformedFieldValue
    case headTooLarge
    case missingHost
    case repeatedHost
    case malformedContentLength
    case repeatedContentLength
    case unsupportedTransferEncoding
    case lengthAndTransferEncoding
    case transferEncodingBeforeHTTP11
    case unsupportedExpectation
    case bodyNotAllowed
    case bodyTooLarge
    case malformedChunkSize
    case malformedChunkEnd
    case tooManyChunks
    case headNotInTime
    case bodyNotInTime

    /// The status line after the version.
    var status: String {
        switch self {
        // As for CONNECT or TRACE. Like every violation, it closes the connection. A 404, or the
        // 405 of a route, keeps the connection open.
        case .unknownMethod: "405 Method Not Allowed"
        case .bodyTooLarge: "413 Content Too Large"
        default: "400 Bad Request"
        }
    }

    /// One sentence for the person who reads the answer; a limit is spelled out with its value.
    func sentence(_ limits: HTTPLimits) -> String {
        switch self {
        case .unknownMethod: "this server does not know the method"
        case .malformedMethod: "the method has characters that are not allowed"
        case .malformedTarget: "the request target must be a path or an http URL, without spaces"
        case .unsupportedVersion: "the version must be HTTP/1.1 or HTTP/1.0"
        case .malformedLineEnd: "a line must end with CR LF"
        case .malformedFieldName: "a header name is not valid, or no colon directly follows it"
        case .foldedField: "a header must not be continued on the next line"
        case .malformedFieldValue: "a header value must not contain control bytes"
        case .headTooLarge: "the headers have more than \(limits.headBytesMax) bytes"
        case .missingHost: "HTTP/1.1 needs a Host header"
        case .repeatedHost: "there must be only one Host header"
        case .malformedContentLength: "Content-Length must be 1 to 18 digits"
        case .repeatedContentLength: "there must be only one Content-Length header"
        case .unsupportedTransferEncoding: "Transfer-Encoding must be chunked and nothing else"
        case .lengthAndTransferEncoding:
            "a message must not have both Content-Length and Transfer-Encoding"
        case .transferEncodingBeforeHTTP11: "Transfer-Encoding needs HTTP/1.1"
        case .unsupportedExpectation: "Expect must be 100-continue and nothing else"
        case .bodyNotAllowed: "this method must not carry a body"
        case .bodyTooLarge: "the request body has more than \(limits.bodyBytesMax) bytes"
        case .malformedChunkSize: "a chunk size must be 1 to 8 hexadecimal digits and nothing else"
        case .malformedChunkEnd: "a chunk must end with CR LF"
        case .tooManyChunks: "a request may have at most \(Chunks.countMax) chunks"
        case .headNotInTime: "all request headers must arrive within \(limits.headSecondsMax) s"
        case .bodyNotInTime: "the whole request body must arrive within \(limits.bodySecondsMax) s"
        }
    }

    /// The whole answer, ready for the socket.
    func answer(_ limits: HTTPLimits) -> [UInt8] {
        let text = "\(status): \(sentence(limits))"
        // A 405 has to name what would be allowed (RFC 9110, 15.5.6).
        let allow = self == .unknownMethod ? "Allow: GET, HEAD, POST\r\n" : ""
        let head =
            "HTTP/1.1 \(status)\r\n\(allow)Content-Type: text/plain; charset=utf-8\r\n"
            + "Connection: close\r\nContent-Length: \(text.utf8.count)\r\n\r\n"
        return Array(head.utf8) + Array(text.utf8)
    }

    /// Whether the message is too large or too slow. All other violations are mistakes of form.
    var isLimit: Bool {
        switch self {
        case .headTooLarge, .bodyTooLarge, .tooManyChunks, .headNotInTime, .bodyNotInTime: true
        default: false
        }
    }
}
