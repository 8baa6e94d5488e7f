internal import Glibc

/// An IPv4 or IPv6 address with a port.
struct SocketAddress: Sendable {
    let host: String
    let port: UInt16
    private var storage = sockaddr_storage()
    private var length = socklen_t(MemoryLayout<sockaddr_storage>.size)

    /// An empty address, for `fill`.
    init() { (host, port) = ("", 0) }

    init(host: String, port: UInt16) throws(LoopError) {
        guard let address = SocketAddress(literal: host, port: port) else {
            throw .badAddress(host: host)
        }
        self = address
    }

    /// `address`: a sockaddr that the system has filled in.
    init(_ address: UnsafeRawBufferPointer, host: String, port: UInt16) {
        self.host = host
        self.port = port
        length = socklen_t(min(address.count, MemoryLayout<sockaddr_storage>.size))
        unsafe withUnsafeMutableBytes(of: &storage) {
            unsafe $0.copyBytes(from: address.prefix($0.count))
        }
    }

    /// nil when `host` is no IPv4 or IPv6 literal.
    init?(literal host: String, port: UInt16) {
        self.host = host
        self.port = port
        var address4 = sockaddr_in()
        var address6 = sockaddr_in6()
        if unsafe inet_pton(AF_INET, host, &address4.sin_addr) == 1 {
            address4.sin_family = sa_family_t(AF_INET)
            address4.sin_port = port.bigEndian
            length = socklen_t(MemoryLayout<sockaddr_in>.size)
            unsafe withUnsafeMutableBytes(of: &storage) {
                unsafe $0.storeBytes(of: address4, as: sockaddr_in.self)
            }
        } else if unsafe inet_pton(AF_INET6, host, &address6.sin6_addr) == 1 {
            address6.sin6_family = sa_family_t(AF_INET6)
            address6.sin6_port = port.bigEndian
            length = socklen_t(MemoryLayout<sockaddr_in6>.size)
            unsafe withUnsafeMutableBytes(of: &storage) {
                unsafe $0.storeBytes(of: address6, as: sockaddr_in6.self)
            }
        } else {
            return nil
        }
    }

    func withPointer<Value>(_ read: (UnsafePointer<sockaddr>, socklen_t) -> Value) -> Value {
        unsafe withUnsafeBytes(of: storage) { bytes in
            guard let start = bytes.baseAddress else { preconditionFailure("no address bytes") }
            return unsafe read(start.assumingMemoryBound(to: sockaddr.self), length)
        }
    }

    /// Lets a system call write the address. Returns the result of the call.
    mutating func fill(
        _ call: (UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>) -> Int32
    ) -> Int32 {
        unsafe withUnsafeMutableBytes(of: &storage) {
            unsafe call($0.baseAddress?.assumingMemoryBound(to: sockaddr.self), &length)
        }
    }

    var source: SourceAddress { unsafe withUnsafeBytes(of: storage) { unsafe SourceAddress($0) } }

    /// The port that a socket is bound to; nil if the system call fails.
    static func port(of descriptor: Int32) -> UInt16? {
        var own = SocketAddress()
        guard unsafe own.fill({ unsafe getsockname(descriptor, $0, $1) }) == 0 else { return nil }
        // Both families keep the port in the same place.
        return unsafe withUnsafeBytes(of: own.storage) {
            unsafe UInt16(bigEndian: $0.load(as: sockaddr_in.self).sin_port)
        }
    }

    /// The address at the other end, without the port; empty if it cannot be found out.
    static func peer(of descriptor: Int32) -> String {
        var peer = SocketAddress()
        guard unsafe peer.fill({ unsafe getpeername(descriptor, $0, $1) }) == 0 else { return "" }
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        _ = unsafe peer.withPointer {
            unsafe getnameinfo($0, $1, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
        }
        let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Returns a socket that is bound to this address and does not listen yet.
    ///
    /// SO_REUSEADDR lets it ignore remains of earlier connections. But on Linux it also lets two
    /// sockets be bound to a port while neither listens. So it is turned off after binding: until
    /// `Listener.listen`, a second server finds the port taken, if it looks with `checkFree`.
    func bind(sharesPort: Bool) throws(LoopError) -> Int32 {
        let descriptor = openSocket()
        if descriptor < 0 { throw failure(errno) }
        Self.setOption(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1)
        // Accepted sockets inherit this option. Replies are written whole. Without the option, a
        // pipelined reply would wait until the one before is acknowledged.
        Self.setOption(descriptor, SOL_TCP, TCP_NODELAY, 1)
        // Inherited too. Without it the kernel buffers megabytes that the client does not read.
        Self.setOption(descriptor, SOL_TCP, TCP_NOTSENT_LOWAT, Self.unsentBytesMax)
        Self.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
        if sharesPort { Self.setOption(descriptor, SOL_SOCKET, SO_REUSEPORT, 1) }
        let status = unsafe withPointer { unsafe Glibc.bind(descriptor, $0, $1) }
        if status != 0 {
            let failure = failure(errno)
            close(descriptor)
            throw failure
        }
        Self.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0)
        return descriptor
    }

    private static let unsentBytesMax: Int32 = 128 * 1024

    /// Throws if another socket is bound to this address. Otherwise, with SO_REUSEPORT, a second
    /// server could bind the same port unnoticed and take half of the connections. And with
    /// SO_REUSEADDR, a server that listens later would find out only then.
    func checkFree() throws(LoopError) {
        let strict = openSocket()
        if strict < 0 { throw failure(errno) }
        let status = unsafe withPointer { unsafe Glibc.bind(strict, $0, $1) }
        close(strict)
        if status == 0 { return }
        // There may be only remains of earlier connections. They do not prevent listening. Another
        // socket does, whether it listens or has turned off its SO_REUSEADDR.
        let lax = openSocket()
        if lax < 0 { throw failure(errno) }
        defer { close(lax) }
        Self.setOption(lax, SOL_SOCKET, SO_REUSEADDR, 1)
        guard unsafe withPointer({ unsafe Glibc.bind(lax, $0, $1) }) == 0, listen(lax, 1) == 0
        else {
            throw failure(errno)
        }
    }

    /// Returns a socket that has begun to connect to this address. After nil, errno says why.
    func connect() -> Int32? {
        let descriptor = openSocket()
        if descriptor < 0 { return nil }
        Self.setOption(descriptor, SOL_TCP, TCP_NODELAY, 1)
        let status = unsafe withPointer { unsafe Glibc.connect(descriptor, $0, $1) }
        if status == 0 || errno == EINPROGRESS { return descriptor }
        close(descriptor)
        return nil
    }

    /// Opens a non-blocking socket for this address. If the result is below 0, errno says why.
    func openSocket() -> Int32 { Self.openSocket(family: Int32(storage.ss_family)) }

    static func openSocket(family: Int32) -> Int32 {
        socket(family, Int32(SOCK_STREAM.rawValue) | O_NONBLOCK | O_CLOEXEC, 0)
    }

    static func setOption(_ descriptor: Int32, _ level: Int32, _ name: Int32, _ value: Int32) {
        var value = value
        let size = socklen_t(MemoryLayout<Int32>.size)
        let status = unsafe setsockopt(descriptor, level, name, &value, size)
        assert(status == 0, "setsockopt \(name) failed: errno \(errno)")
    }

    /// The errno of what went wrong on the socket since the last call; 0 if nothing did.
    static func error(of descriptor: Int32) -> Int32 {
        var code: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        let status = unsafe getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &length)
        return status == 0 ? code : errno
    }

    func failure(_ code: Int32) -> LoopError {
        .bindFailed(host: host, port: port, code: code, reason: Self.text(ofError: code))
    }

    /// The system's text for an errno.
    static func text(ofError code: Int32) -> String {
        guard let text = unsafe strerror(code) else { return "unknown error" }
        return unsafe String(cString: text)
    }
}
