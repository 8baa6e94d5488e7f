internal import CLibevent
internal import Glibc

/// Puts head and body of a reply together, so that one `send` takes both. evhttp composes the reply
/// if it holds the request, and otherwise the writer does. One for each loop; loop thread only.
struct ReplyWriter {
    private var bytes: [UInt8] = []
    /// The reply that `bytes` holds, if its body is shared. All polls that a change wakes get the
    /// same reply, so its body is copied once, which saves a fortieth of a wake-up.
    private var last: (head: ReplyHead, body: SharedBody, options: ReplyOptions, count: Int)?
    /// Formatting it for each reply would add a sixth to the instructions of a renewal.
    private var date = ""
    private var dateSecond = UInt64.max
    /// Room for the Date, Content-Length, Vary and Connection headers.
    private static let ownBytesMax = 160
    /// The rest of a larger shared body is sent from where it is.
    private static let copiedBytesMax = 128 * 1024
    /// A larger shared body follows evhttp's head, because evhttp would copy it twice.
    private static let evhttpBodyBytesMax = 1024

    mutating func send(_ head: ReplyHead, _ body: Span<UInt8>, to client: Connection) -> Socket.Sent
    {
        refreshDate(on: client.loop)
        let options = client.replyOptions
        let sent = body.extracting(first: options.sendsBody(of: head) ? body.count : 0)
        if let evhttp = client.evhttp, evhttp.isPending {
            return evhttp.reply(head, options, date: date, length: body.count, body: sent) {
                client.send($0)
            }
        }
        write(head, options, length: body.count, room: sent.count) { $0.write(sent) }
        return client.send(bytes.span)
    }

    mutating func send(_ head: ReplyHead, _ body: SharedBody, to client: Connection) -> Socket.Sent
    {
        refreshDate(on: client.loop)
        let options = client.replyOptions
        let sendsBody = options.sendsBody(of: head)
        // Over TLS, one write takes one record.
        let countMax = client.isEncrypted ? TLSSession.recordBytesMax : Self.copiedBytesMax
        let count = sendsBody ? min(body.count, countMax) : 0
        let isLast =
            last?.body === body && last?.head === head && last?.options == options
            && last?.count == count
        if let evhttp = client.evhttp, evhttp.isPending {
            if body.count <= Self.evhttpBodyBytesMax {
                let small = body.bytes
                return send(head, small.span, to: client)
            }
            evhttp.reply(head, options, date: date, length: body.count, body: Span()) {
                write(composed: $0, before: body, count: count, isCopied: isLast)
            }
        } else if !isLast {
            write(head, options, length: body.count, room: count) { $0.write(body, first: count) }
        }
        if !isLast { last = (head, body, options, count) }
        return client.send(bytes.span, sendsBody ? body : nil, copiedCount: count)
    }

    /// Forgets the last reply: its body must not be kept alive, and its date grows old.
    mutating func turnEnded() { last = nil }

    /// Puts evhttp's head before `count` bytes of a body. `isCopied`: `bytes` ends with them.
    private mutating func write(
        composed head: Span<UInt8>, before body: SharedBody, count: Int, isCopied: Bool
    ) {
        if isCopied { return bytes.replace(..<(bytes.count - count), with: head) }
        bytes.removeAll(keepingCapacity: true)
        bytes.append(addingCapacity: head.count + count) { out in
            out.write(head)
            out.write(body, first: count)
        }
    }

    /// Composes a reply for the direct engine. `room`: how many bytes `body` writes.
    private mutating func write(
        _ head: ReplyHead, _ options: ReplyOptions, length: Int, room: Int,
        body: (inout OutputSpan<UInt8>) -> Void
    ) {
        let (text, date) = (head.text, date)
        last = nil
        bytes.removeAll(keepingCapacity: true)
        bytes.append(addingCapacity: text.count + Self.ownBytesMax + room) { out in
            out.write(text.span)
            // The minor version, after `HTTP/1.`.
            if options.isHTTP10 { out[7] = UInt8(ascii: "0") }
            out.write(date.utf8.span)
            if head.hasBody {
                out.write("\r\nContent-Length: ")
                out.write(decimal: length)
            }
            if head.varies(length: length) { out.write("\r\nVary: Accept-Encoding") }
            if options.closes {
                out.write("\r\nConnection: close")
            } else if options.isHTTP10 {
                out.write("\r\nConnection: keep-alive")
            }
            out.write("\r\n\r\n")
            body(&out)
        }
    }

    private mutating func refreshDate(on loop: EventLoop) {
        let second = loop.wallNanoseconds / 1_000_000_000
        if second != dateSecond { (date, dateSecond) = (Self.date(second), second) }
    }

    /// Returns a date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
    static func date(_ second: UInt64) -> String {
        var time = time_t(clamping: second)
        var fields = unsafe tm()
        unsafe gmtime_r(&time, &fields)
        var text = [CChar](repeating: 0, count: 50)
        unsafe evutil_date_rfc1123(&text, text.count, &fields)
        return String(terminated: text)
    }
}

extension OutputSpan<UInt8> {
    fileprivate mutating func write(_ body: SharedBody, first byteCount: Int) {
        let end = count + byteCount
        for piece in body.pieces where count < end {
            let bytes = piece.bytes
            write(bytes.span.extracting(first: end - count))
        }
    }
}
