import COpenSSL
import Glibc

/// A blocking client socket on loopback. Every wait has a limit, so that a failing test ends.
@safe final class TestSocket {
    static let waitMilliseconds: Int32 = 10_000

    let descriptor: Int32
    private var isOpen = true
    private var tls: OpaquePointer?

    /// Takes over an accepted socket.
    init(accepted descriptor: Int32) { self.descriptor = descriptor }

    /// `source`: the last number of the address on loopback that it connects from.
    init(port: UInt16, ipv6: Bool = false, receiveBufferBytes: Int32? = nil, source: UInt8 = 1) {
        let family = ipv6 ? AF_INET6 : AF_INET
        descriptor = socket(family, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
        precondition(descriptor >= 0, "socket failed: errno \(errno)")
        if var bytes = receiveBufferBytes {
            unsafe setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &bytes, 4)
        }
        var on: Int32 = 1
        unsafe setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, 4)
        if source != 1 {
            var own = sockaddr_in()
            own.sin_family = sa_family_t(AF_INET)
            own.sin_addr.s_addr = (0x7F00_0000 + UInt32(source)).bigEndian
            let isBound = unsafe withUnsafeBytes(of: &own) { bytes in
                unsafe bind(
                    descriptor, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress,
                    socklen_t(bytes.count))
            }
            precondition(isBound == 0, "bind failed: errno \(errno)")
        }
        let status: Int32
        if ipv6 {
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = port.bigEndian
            address.sin6_addr = in6addr_loopback
            status = unsafe withUnsafeBytes(of: &address) { bytes in
                unsafe connect(
                    descriptor, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress,
                    socklen_t(bytes.count))
            }
        } else {
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = port.bigEndian
            address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
            status = unsafe withUnsafeBytes(of: &address) { bytes in
                unsafe connect(
                    descriptor, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress,
                    socklen_t(bytes.count))
            }
        }
        precondition(status == 0, "connect to port \(port) failed: errno \(errno)")
    }

    deinit {
        close()
        if let tls = unsafe tls { unsafe SSL_free(tls) }
    }

    private static let context = {
        let context = unsafe SSL_CTX_new(TLS_client_method())
        // Some machines prefer a group that takes ten times as long.
        var group = NID_X25519
        unsafe SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS, 1, &group)
        return UInt(bitPattern: context)
    }()

    /// Shakes hands. False if the other side does not want to.
    func startTLS() -> Bool {
        if unsafe tls == nil {
            unsafe tls = SSL_new(OpaquePointer(bitPattern: Self.context))
            unsafe SSL_set_fd(tls, descriptor)
        }
        return unsafe SSL_connect(tls) == 1
    }

    /// Sends the first message of a handshake. `startTLS` goes on from there.
    func greet() {
        unsafe tls = SSL_new(OpaquePointer(bitPattern: Self.context))
        // There is nothing to read from this, so the handshake stops after its first message.
        unsafe SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new_socket(descriptor, 0))
        unsafe SSL_connect(tls)
        unsafe SSL_set_rfd(tls, descriptor)
    }

    /// The certificate that the server has shown, as DER.
    var certificate: [UInt8] {
        guard let tls = unsafe tls, let shown = unsafe SSL_get0_peer_certificate(tls) else {
            return []
        }
        var bytes = [UInt8](repeating: 0, count: Int(unsafe i2d_X509(shown, nil)))
        unsafe bytes.withUnsafeMutableBufferPointer { buffer in
            var start = buffer.baseAddress
            _ = unsafe i2d_X509(shown, &start)
        }
        return bytes
    }

    /// The error of connecting to that port of 127.0.0.1; 0 when it is open.
    static func connectError(port: UInt16) -> Int32 {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
        defer { Glibc.close(descriptor) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        let status = unsafe withUnsafeBytes(of: &address) { bytes in
            unsafe connect(
                descriptor, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress,
                socklen_t(bytes.count))
        }
        return status == 0 ? 0 : errno
    }

    func close() {
        if isOpen { Glibc.close(descriptor) }
        isOpen = false
    }

    /// Closes with a reset instead of an orderly end.
    func reset() {
        var option = linger(l_onoff: 1, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        unsafe setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, size)
        close()
    }

    func closeSending() { shutdown(descriptor, Int32(SHUT_WR)) }

    func send(_ text: String) { send(Array(text.utf8)) }

    /// False when the peer has closed.
    @discardableResult
    func send(_ bytes: [UInt8]) -> Bool {
        var sent = 0
        while sent < bytes.count {
            let count = unsafe bytes[sent...].withUnsafeBytes {
                if let tls = unsafe tls {
                    return Int(unsafe SSL_write(tls, $0.baseAddress, Int32($0.count)))
                }
                return unsafe Glibc.send(
                    descriptor, $0.baseAddress, $0.count, Int32(truncatingIfNeeded: MSG_NOSIGNAL))
            }
            if count <= 0 { return false }
            sent += count
        }
        return true
    }

    /// nil at the end of the stream or after an error; fails the wait after `waitMilliseconds`.
    func receiveSome(atMost count: Int = 65_536, within milliseconds: Int32 = waitMilliseconds)
        -> [UInt8]?
    {
        guard isReadable(within: milliseconds) else { return nil }
        var bytes = [UInt8](repeating: 0, count: count)
        let received = unsafe bytes.withUnsafeMutableBytes {
            if let tls = unsafe tls {
                return Int(unsafe SSL_read(tls, $0.baseAddress, Int32($0.count)))
            }
            return unsafe recv(descriptor, $0.baseAddress, $0.count, 0)
        }
        return received > 0 ? Array(bytes.prefix(received)) : nil
    }

    /// True when there is something to read, the end of the stream included.
    func isReadable(within milliseconds: Int32) -> Bool {
        if let tls = unsafe tls, unsafe SSL_pending(tls) > 0 { return true }
        var descriptors = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return unsafe poll(&descriptors, 1, milliseconds) > 0
    }

    /// Everything up to the end of the stream.
    func receiveAll() -> String {
        var bytes: [UInt8] = pending
        pending = []
        while let more = receiveSome() { bytes += more }
        return String(decoding: bytes, as: UTF8.self)
    }

    private var pending: [UInt8] = []

    /// One reply, by its Content-Length; what follows it is kept for the next call.
    func receiveReply(toHead: Bool = false) -> Reply? {
        var awaited = 0
        while true {
            if pending.count >= awaited {
                switch Reply.parse(pending, toHead: toHead) {
                case .whole(let reply, let count):
                    pending.removeFirst(count)
                    return reply
                // Parsing a large reply again with each piece would take seconds.
                case .unfinished(let count): awaited = count
                }
            }
            guard let more = receiveSome() else { return nil }
            pending += more
        }
    }
}

struct Reply {
    var statusLine: String
    var headers: [(name: String, value: String)]
    var body: String

    var status: Int { Int(statusLine.split(separator: " ").dropFirst().first ?? "") ?? 0 }

    func header(_ name: String) -> String? {
        headers.first { $0.name.lowercased() == name.lowercased() }?.value
    }

    func headerCount(_ name: String) -> Int {
        headers.count { $0.name.lowercased() == name.lowercased() }
    }

    enum Parsed {
        case whole(Reply, byteCount: Int)
        /// So many bytes are needed at least.
        case unfinished(byteCount: Int)
    }

    static func parse(_ bytes: [UInt8], toHead: Bool) -> Parsed {
        var end = 0
        while end + 4 <= bytes.count, bytes[end..<end + 4] != [13, 10, 13, 10] { end += 1 }
        if end + 4 > bytes.count { return .unfinished(byteCount: 0) }
        let head = String(decoding: bytes[..<end], as: UTF8.self)
        var lines = head.split(separator: "\r\n").map(String.init)
        var reply = Reply(statusLine: lines.removeFirst(), headers: [], body: "")
        for line in lines {
            let parts = line.split(separator: ":", maxSplits: 1)
            let value = parts.count > 1 ? parts[1].drop { $0 == " " } : ""
            reply.headers.append((String(parts[0]), String(value)))
        }
        if reply.status == 100 { return .whole(reply, byteCount: end + 4) }
        let length = toHead ? 0 : Int(reply.header("content-length") ?? "") ?? 0
        let count = end + 4 + length
        if bytes.count < count { return .unfinished(byteCount: count) }
        reply.body = String(decoding: bytes[end + 4..<count], as: UTF8.self)
        return .whole(reply, byteCount: count)
    }
}
