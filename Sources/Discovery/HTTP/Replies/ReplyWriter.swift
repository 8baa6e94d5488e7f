internal import CLibevent
internal import Glibc

/// How a request wants to be answered.
struct ReplyOptions: OptionSet {
    let rawValue: UInt8
    static let onlyHead = ReplyOptions(rawValue: 1)
    static let http10 = ReplyOptions(rawValue: 2)
    static let close = ReplyOptions(rawValue: 4)

    init(rawValue: UInt8) { self.rawValue = rawValue }

    init(_ request: MessageHead) {
        self = request.isHEAD ? .onlyHead : []
        if !request.isHTTP11 { insert(.http10) }
        if !request.keepsOpen { insert(.close) }
    }
}

/// Puts head and body of a reply together, so that one `send` takes both. Adds the headers Date,
/// Content-Length and Connection. One for each loop; loop thread only.
struct ReplyWriter {
    private var bytes: [UInt8] = []
    /// The reply that `bytes` holds, if its body is shared. All polls that a change wakes get the
    /// same reply, so that reply is put together once.
    private var last: (head: ReplyHead, body: SharedBody, options: ReplyOptions)?
    private var date: [UInt8] = []
    private var dateSecond = UInt64.max
    /// Room for the Content-Length and Connection headers.
    private static let ownBytesMax = 80
    /// The rest of a larger shared body is sent from where it is.
    private static let copiedBytesMax = 128 * 1024

    mutating func send(_ head: ReplyHead, _ body: Span<UInt8>, to client: Connection) -> Socket.Sent
    {
        write(head, for: client, length: body.count, room: body.count) { $0.write(body) }
        return client.send(bytes.span)
    }

    mutating func send(_ head: ReplyHead, _ body: SharedBody, to client: Connection) -> Socket.Sent
    {
        let (options, count) = (client.replyOptions, min(body.count, Self.copiedBytesMax))
        if last?.body !== body || last?.head !== head || last?.options != options {
            write(head, for: client, length: body.count, room: count) { out in
                let end = out.count + count
                for piece in body.pieces where out.count < end {
                    let bytes = piece.bytes
                    out.write(bytes.span.extracting(first: end - out.count))
                }
            }
            last = (head, body, options)
        }
        if options.contains(.onlyHead) { return client.send(bytes.span) }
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
            if options.contains(.http10) { out[7] = UInt8(ascii: "0") }
            out.write(date.span)
            out.write("\r\nContent-Length: ")
            out.write(decimal: length)
            if options.contains(.close) {
                out.write("\r\nConnection: close")
            } else if options.contains(.http10) {
                out.write("\r\nConnection: keep-alive")
            }
            out.write("\r\n\r\n")
            if !options.contains(.onlyHead) { body(&out) }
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
