/// Status and headers of a reply. One head serves any number of replies.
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
        self.status = status
        self.closes = closes
        let line = "HTTP/1.1 \(status) \(reason)"
        text = headLines(line, [("Content-Type", contentType)] + headers) + "Date: ".utf8
    }
}
