internal import CLibevent
internal import Glibc

/// Status and headers of a reply: built once at start, kept, and used for any number of replies.
package final class ReplyHead: Sendable {
    /// 200...599, but neither 204 nor 304. Those two must not have a body, and every reply has a
    /// Content-Length and, except to HEAD, that many bytes.
    package let status: Int
    /// Whether the connection is closed after the reply. The reply then says so.
    package let closes: Bool
    /// The bytes from the status line up to the value of the Date header.
    let text: [UInt8]

    /// `headers` must not contain Date, Content-Length or Connection: the loop adds them. A control
    /// byte in a text is a programming error and traps.
    package init(
        status: Int, reason: String, contentType: String,
        headers: [(name: String, value: String)] = [], closes: Bool = false
    ) {
        precondition((200...599).contains(status), "a final status is needed, got \(status)")
        precondition(status != 204 && status != 304, "\(status) is a status without a body")
        let texts = [reason, contentType] + headers.flatMap { [$0.name, $0.value] }
        for text in texts {
            precondition(
                text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }, "control byte in \(text)")
        }
        self.status = status
        self.closes = closes
        var lines = ["HTTP/1.1 \(status) \(reason)", "Content-Type: \(contentType)"]
        lines += headers.map { "\($0.name): \($0.value)" }
        text = Array((lines.joined(separator: "\r\n") + "\r\nDate: ").utf8)
    }
}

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

/// Writes replies, one at a time, into the same array. Loop thread only.
struct ReplyWriter {
    private var bytes: [UInt8] = []
    private var date: [UInt8] = []
    /// The second that `date` names.
    private var dateSecond = UInt64.max
    /// Room for the Content-Length and Connection headers.
    private static let ownBytesMax = 80

    /// Returns the head for a body of `byteCount` bytes, and `body` behind it. A shared body is
    /// sent from where it is, and then `body` is empty.
    mutating func write(
        _ head: ReplyHead, byteCount: Int, _ body: Span<UInt8>, _ options: ReplyOptions,
        at second: UInt64
    ) -> [UInt8] {
        if second != dateSecond { (date, dateSecond) = (Self.date(second), second) }
        let (text, date) = (head.text, date)
        bytes.removeAll(keepingCapacity: true)
        bytes.append(addingCapacity: text.count + date.count + Self.ownBytesMax + body.count) {
            out in
            out.write(text.span)
            // The minor version, after `HTTP/1.`.
            if options.contains(.http10) { out[7] = UInt8(ascii: "0") }
            out.write(date.span)
            out.write("\r\nContent-Length: ")
            out.write(decimal: byteCount)
            if options.contains(.close) {
                out.write("\r\nConnection: close")
            } else if options.contains(.http10) {
                out.write("\r\nConnection: keep-alive")
            }
            out.write("\r\n\r\n")
            if !options.contains(.onlyHead) { out.write(body) }
        }
        return bytes
    }

    /// Returns a date such as `Sun, 06 Nov 1994 08:49:37 GMT`.
    static func date(_ second: UInt64) -> [UInt8] {
        var time = time_t(clamping: second)
        var fields = unsafe tm()
        unsafe gmtime_r(&time, &fields)
        var text = [CChar](repeating: 0, count: 50)
        let count = unsafe evutil_date_rfc1123(&text, text.count, &fields)
        return text.prefix(max(0, Int(count))).map { UInt8(bitPattern: $0) }
    }
}

extension OutputSpan<UInt8> {
    @inline(__always)
    fileprivate mutating func write(_ bytes: Span<UInt8>) {
        precondition(bytes.count <= freeCapacity, "too little room was reserved")
        unsafe withUnsafeMutableBufferPointer { room, count in
            unsafe bytes.withUnsafeBufferPointer {
                guard let source = $0.baseAddress, let start = room.baseAddress else { return }
                unsafe (start + count).initialize(from: source, count: $0.count)
            }
            count &+= bytes.count
        }
    }

    @inline(__always)
    fileprivate mutating func write(_ text: StaticString) {
        let bytes = unsafe UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        unsafe write(bytes.span)
    }

    fileprivate mutating func write(decimal number: Int) {
        if number >= 10 { write(decimal: number / 10) }
        append(UInt8(ascii: "0") + UInt8(number % 10))
    }
}
