import CDiscoveryOpenSSL
import Glibc

/// A blocking connection on loopback. Every wait has a limit, so that a failing test ends.
@safe package final class TestSocket {
    package static let waitMilliseconds = Int32(patienceSeconds * 1_000)

    package let descriptor: Int32
    /// For readers of messages: what they have received and not used yet.
    package var pending: [UInt8] = []
    private var isIPv6 = false
    private var isOpen = true
    private var tls: OpaquePointer?

    /// Takes over an accepted socket.
    package init(accepted descriptor: Int32) { self.descriptor = descriptor }

    /// A socket that is not connected yet.
    package init(ipv6: Bool = false, receiveBufferBytes: Int32? = nil) {
        isIPv6 = ipv6
        descriptor = LoopbackSocket.make(family: ipv6 ? AF_INET6 : AF_INET, blocks: true)
        if var bytes = receiveBufferBytes {
            unsafe setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &bytes, 4)
        }
        var limit = timeval(tv_sec: Int(Self.waitMilliseconds) / 1000, tv_usec: 0)
        let size = socklen_t(MemoryLayout<timeval>.size)
        unsafe setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, size)
        unsafe setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, size)
    }

    deinit {
        close()
        if let tls = unsafe tls { unsafe SSL_free(tls) }
    }

    /// Returns the error, or 0. `source`: an IPv4 address of this machine.
    package func connect(port: UInt16, from source: String = "127.0.0.1") -> Int32 {
        if isIPv6 {
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = port.bigEndian
            address.sin6_addr = in6addr_loopback
            return LoopbackSocket.connect(descriptor, to: address)
        }
        if source != "127.0.0.1" {
            do { _ = try LoopbackSocket.bind(descriptor, host: source) } catch {
                return EADDRNOTAVAIL
            }
        }
        return LoopbackSocket.connect(descriptor, to: LoopbackSocket.address(port: port))
    }

    private static let context = {
        let context = unsafe SSL_CTX_new(TLS_client_method())
        // Some machines prefer a group that takes ten times as long.
        var group = NID_X25519
        unsafe SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS, 1, &group)
        return UInt(bitPattern: context)
    }()

    /// Shakes hands. False if the other side does not want to.
    package func startTLS() -> Bool {
        unsafe startTLS(context: OpaquePointer(bitPattern: Self.context))
    }

    /// The same with a context of OpenSSL that says whom to trust and what to show.
    package func startTLS(context: OpaquePointer?) -> Bool {
        // OpenSSL writes without MSG_NOSIGNAL.
        signal(SIGPIPE, SIG_IGN)
        if unsafe tls == nil {
            unsafe tls = SSL_new(context)
            unsafe SSL_set_fd(tls, descriptor)
        }
        return Self.restarting { Int(unsafe SSL_connect(tls)) } == 1
    }

    /// The kernel restarts no call on a socket with a time-out, not even after the SIGCHLD of
    /// another test's process.
    package static func restarting(_ call: () -> Int) -> Int {
        while true {
            errno = 0
            let result = call()
            if result >= 0 || errno != EINTR { return result }
        }
    }

    /// Shakes hands with these protocols in ALPN. Returns the server's choice, "" if it has made
    /// none, or nil if the handshake has failed.
    package func startTLS(offering protocols: [String]) -> String? {
        let list = protocols.flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
        unsafe tls = SSL_new(OpaquePointer(bitPattern: Self.context))
        unsafe SSL_set_fd(tls, descriptor)
        unsafe SSL_set_alpn_protos(tls, list, UInt32(list.count))
        guard startTLS() else { return nil }
        var name: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        unsafe SSL_get0_alpn_selected(tls, &name, &count)
        let bytes = unsafe UnsafeBufferPointer(start: name, count: Int(count))
        return unsafe String(decoding: bytes, as: UTF8.self)
    }

    /// Sends the first message of a handshake. `startTLS` goes on from there.
    package func greet() {
        unsafe tls = SSL_new(OpaquePointer(bitPattern: Self.context))
        // There is nothing to read from this, so the handshake stops after its first message.
        unsafe SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new_socket(descriptor, 0))
        unsafe SSL_connect(tls)
        unsafe SSL_set_rfd(tls, descriptor)
    }

    /// The certificate that the server has shown, as DER.
    package var certificate: [UInt8] {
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

    package func close() {
        if isOpen { Glibc.close(descriptor) }
        isOpen = false
    }

    /// Closes with a reset instead of an orderly end.
    package func reset() {
        if isOpen { LoopbackSocket.reset(descriptor) }
        isOpen = false
    }

    package func closeSending() { shutdown(descriptor, Int32(SHUT_WR)) }

    package func send(_ text: String) { send(Array(text.utf8)) }

    /// False when the peer has closed.
    @discardableResult
    package func send(_ bytes: [UInt8]) -> Bool {
        var sent = 0
        while sent < bytes.count {
            let count = Self.restarting {
                unsafe bytes[sent...].withUnsafeBytes {
                    if let tls = unsafe tls {
                        return Int(unsafe SSL_write(tls, $0.baseAddress, Int32($0.count)))
                    }
                    return unsafe Glibc.send(
                        descriptor, $0.baseAddress, $0.count,
                        Int32(truncatingIfNeeded: MSG_NOSIGNAL))
                }
            }
            if count <= 0 { return false }
            sent += count
        }
        return true
    }

    /// nil at the end of the stream or after an error; fails the wait after `waitMilliseconds`.
    package func receiveSome(
        atMost count: Int = 65_536, within milliseconds: Int32 = waitMilliseconds
    )
        -> [UInt8]?
    {
        guard isReadable(within: milliseconds) else { return nil }
        var bytes = [UInt8](repeating: 0, count: count)
        let received = Self.restarting {
            unsafe bytes.withUnsafeMutableBytes {
                if let tls = unsafe tls {
                    return Int(unsafe SSL_read(tls, $0.baseAddress, Int32($0.count)))
                }
                return unsafe recv(descriptor, $0.baseAddress, $0.count, 0)
            }
        }
        return received > 0 ? Array(bytes.prefix(received)) : nil
    }

    /// True when there is something to read, the end of the stream included.
    package func isReadable(within milliseconds: Int32) -> Bool {
        if let tls = unsafe tls, unsafe SSL_pending(tls) > 0 { return true }
        var descriptors = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return unsafe poll(&descriptors, 1, milliseconds) > 0
    }
}
