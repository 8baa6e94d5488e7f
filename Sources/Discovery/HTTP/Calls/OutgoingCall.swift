/// Where a call goes.
struct CallAddress: Hashable, Sendable {
    /// A name, or an IPv4 or IPv6 literal without brackets.
    let host: String
    let port: UInt16
    /// Where the host serves TLS; nil for a call without it.
    let securePort: UInt16?
    /// Which authorities the host was checked against.
    let authorities: TrustedAuthorities?

    var dialedPort: UInt16 { securePort ?? port }
}

/// The authorities and the port for a call over TLS.
package struct CallSecurity: Sendable {
    /// The host needs a certificate of one of these.
    package let authorities: TrustedAuthorities
    /// The port to connect to. `OutgoingCall.port` then appears only in the Host header.
    package let port: UInt16

    package init(_ authorities: TrustedAuthorities, port: UInt16) {
        self.authorities = authorities
        self.port = port
    }
}

/// A request to another host, made with `EventLoop.call`.
package struct OutgoingCall: Sendable {
    /// Chosen by the caller; comes back with the reply or the failure. Not looked at otherwise.
    package var id: UInt64
    /// A name, or an IPv4 or IPv6 literal without brackets.
    package var host: String
    package var port: UInt16
    /// `get` or `post`.
    package var method: Method
    /// nil: the call is made without TLS.
    package var security: CallSecurity?
    /// Path and query as they go over the wire: encoded, beginning with `/`.
    package var target: String
    /// Must not contain Host, Content-Length or Connection, which are up to the loop.
    package var headers: [(name: String, value: String)]
    package var body: [UInt8]
    /// From `EventLoop.call` to the last byte of the reply, whatever happens in between.
    package var timeoutMilliseconds: Int
    /// Bytes of the reply's body without its framing.
    package var replyBytesMax: Int

    package init(
        id: UInt64, host: String, port: UInt16, method: Method, target: String,
        headers: [(name: String, value: String)] = [], body: [UInt8] = [],
        timeoutMilliseconds: Int, replyBytesMax: Int
    ) {
        self.id = id
        self.host = host
        self.port = port
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.timeoutMilliseconds = timeoutMilliseconds
        self.replyBytesMax = replyBytesMax
    }

    /// Traps if a text would break the request apart, which is a programming error. The host may
    /// come from elsewhere, so it fails the call instead; see `CallConnection.findHost`.
    func preconditionSendable() {
        precondition(method == .get || method == .post, "only GET and POST can be called")
        precondition(target.utf8.first == 0x2F, "a target begins with a slash: \(target)")
        precondition(
            target.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7F }, "a target is encoded: \(target)")
        for text in headers.flatMap({ [$0.name, $0.value] }) {
            precondition(
                text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }, "control byte in \(text)")
        }
    }

    var address: CallAddress {
        CallAddress(
            host: host, port: port, securePort: security?.port,
            authorities: security?.authorities)
    }

    /// The request up to its body.
    var head: [UInt8] {
        let name = host.utf8.contains(0x3A) ? "[\(host)]" : host
        let verb = method == .post ? "POST" : "GET"
        var text = "\(verb) \(target) HTTP/1.1\r\nHost: \(name)\(port == 80 ? "" : ":\(port)")\r\n"
        for header in headers { text += "\(header.name): \(header.value)\r\n" }
        if method == .post || !body.isEmpty { text += "Content-Length: \(body.count)\r\n" }
        return Array((text + "\r\n").utf8)
    }
}

/// Why a call has no reply.
package enum CallFailure: Error, Equatable, Sendable, CustomStringConvertible {
    case cannotResolve(reason: String)
    /// No address of the host accepted a connection; the reason is that of the last one tried.
    case unreachable(reason: String)
    /// `OutgoingCall.timeoutMilliseconds` have passed.
    case timedOut
    /// The connection ended before the whole reply had come.
    case closed
    /// The reply's body is above `OutgoingCall.replyBytesMax`.
    case replyTooLarge
    /// The other side sent no HTTP/1 reply, or one that can be read in two ways.
    case malformed(reason: String)
    /// The loop has ended.
    case stopped

    package var description: String {
        switch self {
        case .cannotResolve(let reason): "the host name cannot be resolved: \(reason)"
        case .unreachable(let reason): "cannot connect: \(reason)"
        case .timedOut: "no reply arrived in time"
        case .closed: "the connection ended before the whole reply arrived"
        case .replyTooLarge: "the reply is too large"
        case .malformed(let reason): "the reply is not valid HTTP: \(reason)"
        case .stopped: "the loop has stopped"
        }
    }
}
