internal import CLibevent
internal import Glibc

/// Status and headers of a reply. One head serves any number of replies.
package final class ReplyHead: Sendable {
    /// 200...599. With 204 and 304 neither a body nor its type and length are sent.
    package let status: Int
    /// Whether the connection is closed after the reply. The reply then says so.
    package let closes: Bool
    /// The bytes from the status line up to the value of the Date header.
    fileprivate let text: [UInt8]
    fileprivate let hasBody: Bool

    /// A smaller body fits into a few packets, and is never compressed.
    package static let gzipBytesMin = 16 * 1024
    fileprivate let isGzipped: Bool

    /// `headers` must not contain Date, Content-Length, Vary or Connection: the writer adds them.
    /// An empty `contentType` is left out. A control byte in a text is a programming error and
    /// traps.
    package init(
        status: Int, reason: String, contentType: String,
        headers: [(name: String, value: String)] = [], closes: Bool = false
    ) {
        precondition((200...599).contains(status), "a final status is needed, got \(status)")
        self.status = status
        (self.closes, isGzipped) = (closes, false)
        hasBody = status != 204 && status != 304
        let type = hasBody && !contentType.isEmpty ? [("Content-Type", contentType)] : []
        let line = "HTTP/1.1 \(status) \(reason)"
        text = headLines(line, type + headers) + "Date: ".utf8
    }

    /// The same head for a body of `SharedBody.gzipped`.
    package init(gzipped plain: ReplyHead) {
        (status, closes, hasBody) = (plain.status, plain.closes, plain.hasBody)
        isGzipped = true
        let headers = "Content-Encoding: gzip\r\nDate: "
        text = Array(plain.text.dropLast("Date: ".utf8.count)) + headers.utf8
    }
}

/// How a request wants to be answered.
struct ReplyOptions: Equatable {
    var isHeadOnly = false
    var isHTTP10 = false
    var closes = false
}

extension MessageHead {
    var replyOptions: ReplyOptions {
        ReplyOptions(isHeadOnly: isHEAD, isHTTP10: !isHTTP11, closes: !keepsOpen)
    }
}

/// Puts head and body of a reply together, so that one `send` takes both. Adds the headers Date,
/// Content-Length, Vary and Connection. One for each loop; loop thread only.
struct ReplyWriter {
    private var bytes: [UInt8] = []
    /// The reply that `bytes` holds, if its body is shared. All polls that a change wakes get the
    /// same reply, so that reply is put together once, which saves a fortieth of a wake-up.
    private var last: (head: ReplyHead, body: SharedBody, options: ReplyOptions, count: Int)?
    /// Formatting it for each reply would add a sixth to the instructions of a renewal.
    private var date: [UInt8] = []
    private var dateSecond = UInt64.max
    /// Room for the Content-Length, Vary and Connection headers.
    private static let ownBytesMax = 104
    /// The rest of a larger shared body is sent from where it is.
    private static let copiedBytesMax = 128 * 1024

    mutating func send(_ head: ReplyHead, _ body: Span<UInt8>, to client: Connection) -> Socket.Sent
    {
        write(head, for: client, length: body.count, room: body.count) { $0.write(body) }
        return client.send(bytes.span)
    }

    mutating func send(_ head: ReplyHead, _ body: SharedBody, to client: Connection) -> Socket.Sent
    {
        // Over TLS, one write takes one record.
        let countMax = client.isEncrypted ? TLSSession.recordBytesMax : Self.copiedBytesMax
        let (options, count) = (client.replyOptions, min(body.count, countMax))
        if last?.body !== body || last?.head !== head || last?.options != options
            || last?.count != count
        {
            write(head, for: client, length: body.count, room: count) { out in
                let end = out.count + count
                for piece in body.pieces where out.count < end {
                    let bytes = piece.bytes
                    out.write(bytes.span.extracting(first: end - out.count))
                }
            }
            last = (head, body, options, count)
        }
        if options.isHeadOnly || !head.hasBody { return client.send(bytes.span) }
        return client.send(bytes.span, body, copiedCount: count)
    }

    /// Forgets the last reply: its body must not be kept alive, and its date grows old.
    mutating func turnEnded() { last = nil }

    private mutating func write(
        _ head: ReplyHead, for client: Connection, length: Int, room: Int,
        body: (inout OutputSpan<UInt8>) -> Void
    ) {
        let second = client.loop.wallNanoseconds / 1_000_000_000
        if second != dateSecond { (date, dateSecond) = (Self.date(second), second) }
        let (text, date, options) = (head.text, date, client.replyOptions)
        last = nil
        bytes.removeAll(keepingCapacity: true)
        bytes.append(addingCapacity: text.count + date.count + Self.ownBytesMax + room) { out in
            out.write(text.span)
            // The minor version, after `HTTP/1.`.
            if options.isHTTP10 { out[7] = UInt8(ascii: "0") }
            out.write(date.span)
            if head.hasBody {
                out.write("\r\nContent-Length: ")
                out.write(decimal: length)
                // A cache must know of the other variant, whichever it gets (RFC 9110 12.5.5).
                if head.isGzipped || length >= ReplyHead.gzipBytesMin {
                    out.write("\r\nVary: Accept-Encoding")
                }
            }
            if options.closes {
                out.write("\r\nConnection: close")
            } else if options.isHTTP10 {
                out.write("\r\nConnection: keep-alive")
            }
            out.write("\r\n\r\n")
            if !options.isHeadOnly, head.hasBody { body(&out) }
        }
    }

    /// Returns a date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
    static func date(_ second: UInt64) -> [UInt8] {
        var time = time_t(clamping: second)
        var fields = unsafe tm()
        unsafe gmtime_r(&time, &fields)
        var text = [CChar](repeating: 0, count: 50)
        unsafe evutil_date_rfc1123(&text, text.count, &fields)
        return Array(String(terminated: text).utf8)
    }
}
