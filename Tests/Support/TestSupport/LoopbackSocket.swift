import CLibevent  // For accept4.
import Glibc

/// Sockets on loopback as bare descriptors, for the tests' own servers and for `TestSocket`.
///
/// Each is made with close-on-exec. Otherwise the child of another test could inherit it, and its
/// peer would never see it close.
package enum LoopbackSocket {
    /// Returns the bound port. With 0 the system chooses a free one.
    package static func bind(_ descriptor: Int32, host: String = "127.0.0.1", port: UInt16 = 0)
        throws -> UInt16
    {
        var address = Self.address(host, port: port)
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = unsafe withUnsafeMutableBytes(of: &address) { bytes in
            guard let pointer = unsafe bytes.assumingMemoryBound(to: sockaddr.self).baseAddress,
                unsafe Glibc.bind(descriptor, pointer, size) == 0
            else { return Int32(-1) }
            return unsafe getsockname(descriptor, pointer, &size)
        }
        guard status == 0 else { throw Failure("no free port: errno \(errno)") }
        return UInt16(bigEndian: address.sin_port)
    }

    package static func listen(backlog: Int32 = 128, blocks: Bool = false) throws
        -> (descriptor: Int32, port: UInt16)
    {
        let descriptor = make(blocks: blocks)
        let port = try bind(descriptor)
        guard Glibc.listen(descriptor, backlog) == 0 else { throw Failure("no listener: \(errno)") }
        return (descriptor, port)
    }

    /// A socket that never blocks and is connected, or about to be.
    package static func connect(port: UInt16) -> Int32 {
        let descriptor = make(blocks: false)
        _ = connect(descriptor, to: address(port: port))
        return descriptor
    }

    /// A UDP socket that talks to this port alone.
    package static func datagrams(to port: UInt16, from source: String) throws -> Int32 {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | O_CLOEXEC, 0)
        _ = try bind(descriptor, host: source)
        guard connect(descriptor, to: address(port: port)) == 0 else {
            throw Failure("errno \(errno)")
        }
        return descriptor
    }

    /// Negative if nobody waits.
    package static func accept(_ listener: Int32, blocks: Bool = false) -> Int32 {
        let descriptor = accept4(listener, nil, nil, O_CLOEXEC)
        if descriptor >= 0 { prepare(descriptor, blocks: blocks) }
        return descriptor
    }

    /// Closes with a reset instead of an orderly end.
    package static func reset(_ descriptor: Int32) {
        var option = linger(l_onoff: 1, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        unsafe setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, size)
        close(descriptor)
    }

    /// Returns the error, or 0.
    static func connect(_ descriptor: Int32, to address: some Any) -> Int32 {
        unsafe withUnsafeBytes(of: address) { bytes in
            let start = unsafe bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return unsafe Glibc.connect(descriptor, start, socklen_t(bytes.count)) == 0 ? 0 : errno
        }
    }

    static func make(family: Int32 = AF_INET, blocks: Bool) -> Int32 {
        let descriptor = socket(family, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
        prepare(descriptor, blocks: blocks)
        return descriptor
    }

    private static func prepare(_ descriptor: Int32, blocks: Bool) {
        if !blocks { _ = fcntl(descriptor, F_SETFL, O_NONBLOCK) }
        var on: Int32 = 1
        unsafe setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, 4)
    }

    static func address(_ host: String = "127.0.0.1", port: UInt16) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = unsafe inet_addr(host)
        return address
    }
}
