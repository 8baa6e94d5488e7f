internal import CLibevent
internal import Glibc

/// Writes the heads of replies, one at a time, into the same array. Loop thread only.
struct HeadWriter {
    /// The head that was written last.
    private(set) var bytes: [UInt8] = []
    private var date: [UInt8] = []
    /// The second that `date` names.
    private var dateSecond: UInt64 = 0

    mutating func write(
        _ head: ReplyHead, byteCount: Int, replyOptions: ReplyOptions,
        wallNanoseconds: UInt64
    ) {
        let second = wallNanoseconds / 1_000_000_000
        if second != dateSecond || date.isEmpty { (date, dateSecond) = (Self.date(second), second) }
        bytes.removeAll(keepingCapacity: true)
        bytes += head.text
        // The minor version, after `HTTP/1.`.
        if replyOptions.contains(.http10) { bytes[7] = UInt8(ascii: "0") }
        bytes += date
        bytes += Self.length
        append(byteCount)
        if replyOptions.contains(.close) {
            bytes += Self.close
        } else if replyOptions.contains(.http10) {
            bytes += Self.keepAlive
        }
        bytes += Self.end
    }

    private static let length = Array("\r\nContent-Length: ".utf8)
    private static let close = Array("\r\nConnection: close".utf8)
    private static let keepAlive = Array("\r\nConnection: keep-alive".utf8)
    private static let end = Array("\r\n\r\n".utf8)

    private mutating func append(_ number: Int) {
        let start = bytes.count
        var rest = number
        repeat {
            bytes.append(UInt8(ascii: "0") + UInt8(rest % 10))
            rest /= 10
        } while rest > 0
        bytes[start...].reverse()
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
