/// Status and headers of a reply. One head serves any number of replies.
package final class ReplyHead: Sendable {
    /// 200...599. With 204 and 304 neither a body nor its type and length are sent.
    package let status: Int
    /// Whether the connection is closed after the reply. The reply then says so.
    package let closes: Bool
    let reason: String
    let fields: [(name: String, value: String)]
    /// Status and fields as they are sent, up to the value of the Date header.
    let text: [UInt8]
    let hasBody: Bool

    /// A smaller body fits into a few packets, and is never compressed.
    package static let gzipBytesMin = 16 * 1024
    private let isGzipped: Bool
    private static let dateName = "Date: "

    /// The engine adds Date, Content-Length, Connection and `Vary: Accept-Encoding` to `headers`.
    /// An empty `contentType` is left out. A control byte in a text is a programming error and
    /// traps.
    package init(
        status: Int, reason: String, contentType: String,
        headers: [(name: String, value: String)] = [], closes: Bool = false
    ) {
        precondition((200...599).contains(status), "a final status is needed, got \(status)")
        (self.status, self.reason) = (status, reason)
        (self.closes, isGzipped) = (closes, false)
        hasBody = status != 204 && status != 304
        let type = hasBody && !contentType.isEmpty ? [("Content-Type", contentType)] : []
        fields = type + headers
        var lines = headLines("HTTP/1.1 \(status) \(reason)", fields)
        lines.append(Self.dateName.utf8.span)
        text = lines
    }

    /// The same head for a body of `SharedBody.gzipped`.
    package convenience init(gzipped plain: ReplyHead) {
        self.init(plain, adding: ("Content-Encoding", "gzip"))
    }

    package convenience init(_ head: ReplyHead, status: Int, reason: String) {
        self.init(
            status: status, reason: reason, contentType: "", headers: head.fields,
            closes: head.closes)
    }

    package init(_ head: ReplyHead, adding field: Headers.Field) {
        (status, closes, hasBody) = (head.status, head.closes, head.hasBody)
        (reason, fields) = (head.reason, head.fields + [field])
        isGzipped = head.isGzipped || field.name == "Content-Encoding"
        var lines = Array(head.text.prefix(head.countOfLines))
        lines.append(headLines(field.name + ": " + field.value, []).span)
        lines.append(Self.dateName.utf8.span)
        text = lines
    }

    /// How many bytes of `text` are whole lines.
    var countOfLines: Int { text.count - Self.dateName.utf8.count }

    package var headers: Headers { Headers(fields) }

    /// Whether a reply with a body of this length has a Vary header. A cache must know of the other
    /// variant, whichever it gets (RFC 9110 12.5.5).
    func varies(length: Int) -> Bool { hasBody && (isGzipped || length >= Self.gzipBytesMin) }
}

/// How a request wants to be answered.
struct ReplyOptions: Equatable {
    var method = Method.get
    var isHTTP10 = false
    var closes = false

    func sendsBody(of head: ReplyHead) -> Bool { head.hasBody && method != .head }
}

extension MessageHead {
    var replyOptions: ReplyOptions {
        ReplyOptions(method: method, isHTTP10: !isHTTP11, closes: !keepsOpen)
    }
}
