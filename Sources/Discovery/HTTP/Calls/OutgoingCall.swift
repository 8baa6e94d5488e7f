/// Where a call goes. Calls with equal addresses may use the same connection.
package struct CallAddress: Hashable, Sendable {
    /// A name, or an IPv4 or IPv6 literal without brackets.
    package let host: String
    package let port: UInt16
    /// nil: without TLS. Otherwise the host needs a certificate of one of these CAs.
    let authorities: TrustedCAs?
    /// Differs from `port` if the host is known by its plain port, but serves TLS at another one.
    let dialedPort: UInt16
    /// Names that stand for this host and others. A certificate for one of them is good too.
    let aliases: [String]

    package init(
        host: String, port: UInt16, authorities: TrustedCAs? = nil,
        dialedPort: UInt16? = nil, aliases: [String] = []
    ) {
        (self.host, self.port) = (host, port)
        self.aliases = authorities == nil ? [] : aliases.filter { $0 != host }
        (self.authorities, self.dialedPort) = (authorities, dialedPort ?? port)
    }
}

/// A request to another host, made with `EventLoop.call`.
package struct OutgoingCall: Sendable {
    package var address: CallAddress
    /// Neither `head` nor `other`.
    package var method: Method
    /// Path and query as they go over the wire: encoded, beginning with `/`.
    package var target: String
    /// Must not contain Host, Content-Length or Connection, which are up to the loop.
    package var headers: [(name: String, value: String)] = []
    package var body: [UInt8] = []
    /// The IP addresses of the host, if the caller has looked them up.
    package var resolved: [String] = []
    /// The IP address to call from, if this machine has it and the host has its family.
    package var source: String?
    /// How long the call may go without any byte getting through; nil: until its time-out.
    package var stallMilliseconds: Int?
    /// Added to `HTTPLimits.dialMilliseconds`, for a host that is known to be far away.
    package var distanceMilliseconds = 0
    /// Whether the reply is to have its `packets`.
    package var countsPackets = false
    /// From `EventLoop.call` to the last byte of the reply, whatever happens in between.
    let timeoutMilliseconds: Int
    /// Bytes of the reply's body without its framing.
    let replyBytesMax: Int

    package init(
        _ method: Method, _ target: String, at address: CallAddress, timeoutMilliseconds: Int,
        replyBytesMax: Int
    ) {
        (self.method, self.target, self.address) = (method, target, address)
        // A day is as good as no limit.
        self.timeoutMilliseconds = min(max(0, timeoutMilliseconds), 86_400_000)
        self.replyBytesMax = replyBytesMax
    }

    /// Asks for a compressed reply, and compresses a body that would fill a packet.
    package mutating func compress() {
        headers.append((name: "Accept-Encoding", value: "gzip"))
        guard body.count >= 1_024 else { return }
        let packed = SharedBody(body).gzipped(in: nil)
        guard packed.count < body.count else { return }
        headers.append((name: "Content-Encoding", value: "gzip"))
        body = packed.pieces.flatMap(\.bytes)
    }

    /// The whole request. Traps if a text would break it apart, which is a programming error. The
    /// host may come from a stranger, so `CallConnection.findHost` checks it before.
    var bytes: [UInt8] {
        precondition(method != .head && method != .other, "\(method) cannot be called")
        precondition(
            target.utf8.first == 0x2F && !target.utf8.contains(0x20), "not a target: \(target)")
        let host = address.host.utf8.contains(0x3A) ? "[\(address.host)]" : address.host
        var headers = [("Host", address.port == 80 ? host : "\(host):\(address.port)")] + headers
        if method == .post || method == .put || !body.isEmpty {
            headers.append(("Content-Length", "\(body.count)"))
        }
        let line = "\(method.rawValue.uppercased()) \(target) HTTP/1.1"
        var bytes = headLines(line, headers)
        bytes.append("\r\n".utf8.span)
        bytes.append(body.span)
        return bytes
    }
}
