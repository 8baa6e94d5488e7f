internal import CLibevent
internal import Glibc

/// An IPv4 or IPv6 address with a port.
struct SocketAddress: Sendable {
    /// Has room for a sockaddr_in too. Both begin with the family and the port.
    private var storage: sockaddr_in6

    private static var size: socklen_t { socklen_t(MemoryLayout<sockaddr_in6>.size) }

    /// `address` may hold a sockaddr_in too.
    init(_ address: sockaddr_in6) { storage = address }

    private init(bytes: UnsafeRawBufferPointer) {
        storage = sockaddr_in6()
        unsafe withUnsafeMutableBytes(of: &storage) {
            unsafe $0.copyBytes(from: bytes.prefix($0.count))
        }
    }

    /// The addresses of a host. Blocks, unless `flags` has AI_NUMERICHOST.
    static func lookUp(_ host: String, port: UInt16, flags: Int32 = 0) -> Result<
        [Self], CallFailure
    > {
        var hints = unsafe addrinfo()
        unsafe (hints.ai_socktype, hints.ai_flags) = (Int32(SOCK_STREAM.rawValue), flags)
        var next: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(host, "\(port)", &hints, &next)
        guard code == 0, let first = unsafe next else {
            return .failure(.cannotResolve(reason: unsafe String(cString: gai_strerror(code))))
        }
        defer { unsafe freeaddrinfo(first) }
        var addresses: [Self] = []
        while let info = unsafe next?.pointee {
            let bytes = unsafe UnsafeRawBufferPointer(
                start: info.ai_addr, count: Int(info.ai_addrlen))
            addresses.append(unsafe Self(bytes: bytes))
            unsafe next = info.ai_next
        }
        return .success(addresses)
    }

    /// nil if `host` is no IPv4 or IPv6 literal.
    static func literal(_ host: String, port: UInt16) -> Self? {
        var four = sockaddr_in()
        if unsafe inet_pton(AF_INET, host, &four.sin_addr) == 1 {
            (four.sin_family, four.sin_port) = (sa_family_t(AF_INET), port.bigEndian)
            return unsafe withUnsafeBytes(of: four) { unsafe Self(bytes: $0) }
        }
        // getaddrinfo knows the names of links. It also accepts `0` and `127.1`, which the rest of
        // the program treats as names.
        guard case .success(let all) = lookUp(host, port: port, flags: AI_NUMERICHOST) else {
            return nil
        }
        return all.first { $0.family == AF_INET6 }
    }

    /// Where a listener binds. Of a name's addresses, IPv4 comes first, as at a bilibili node. The
    /// choice ignores the order of the answer, so that all loops bind alike. Blocks for a name.
    static func listening(_ host: String, port: UInt16) throws(LoopError) -> Self {
        if let address = literal(host, port: port) {
            // `::` stands for all addresses, also in a kernel without IPv6.
            return address.host == "::" && !hasIPv6 ? try listening("0.0.0.0", port: port) : address
        }
        if case .success = lookUp(host, port: port, flags: AI_NUMERICHOST) {
            throw LoopError("listen on \(host)", "not an IPv4 or IPv6 address")
        }
        guard case .success(let all) = lookUp(host, port: port),
            let first = all.min(by: { ($0.family, $0.host) < ($1.family, $1.host) })
        else { throw LoopError("listen on \(host)", "the name does not resolve") }
        return first
    }

    private static var hasIPv6: Bool {
        let probe = openSocket(family: AF_INET6)
        if probe < 0 { return errno != EAFNOSUPPORT }
        close(probe)
        return true
    }

    /// The address that a system call writes; nil if the call fails.
    static func written(
        by call: (UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>) -> Int32
    ) -> Self? {
        var (address, length) = (Self(sockaddr_in6()), size)
        let status = unsafe withUnsafeMutableBytes(of: &address.storage) {
            unsafe call($0.baseAddress?.assumingMemoryBound(to: sockaddr.self), &length)
        }
        return status < 0 ? nil : address
    }

    /// Lends the address to a system call. Returns whether the call has succeeded.
    func read(by call: (UnsafePointer<sockaddr>?, socklen_t) -> Int32) -> Bool {
        unsafe withUnsafeBytes(of: storage) {
            unsafe call($0.baseAddress?.assumingMemoryBound(to: sockaddr.self), Self.size)
        } == 0
    }

    private var bytes: [UInt8] { unsafe withUnsafeBytes(of: storage) { unsafe Array($0) } }

    var family: Int32 { Int32(storage.sin6_family) }
    var port: UInt16 { UInt16(bigEndian: storage.sin6_port) }
    var source: SourceAddress { SourceAddress(family == AF_INET ? bytes[4..<8] : bytes[8..<24]) }

    /// The two halves of the IPv6 address. An IPv4 address is mapped: `::ffff:10.0.0.1`.
    var bits: (high: UInt64, low: UInt64) {
        func number(_ range: Range<Int>) -> UInt64 {
            bytes[range].reduce(0) { $0 << 8 | UInt64($1) }
        }
        return family == AF_INET
            ? (0, 0xFFFF << 32 | number(4..<8)) : (number(8..<16), number(16..<24))
    }

    /// The address as a literal, without the port.
    var host: String {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        _ = unsafe read {
            unsafe getnameinfo($0, $1, &text, socklen_t(NI_MAXHOST), nil, 0, NI_NUMERICHOST)
        }
        return String(terminated: text)
    }
}
