internal import DiscoveryPlatform
import Glibc

/// Tries connections. Connecting has a time limit, but resolving a name has none.
enum ProgramPort {
    enum State {
        /// This IP address of the host takes a connection.
        case open(String)
        /// All of them refuse.
        case refused
        /// The port takes a connection, but not for the program; see `Listeners`.
        case foreign
        case unknown
    }

    static func state(of place: ServerAddress, withinMilliseconds limit: Int) -> State {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard unsafe getaddrinfo(place.host, "\(place.port)", &hints, &found) == 0 else {
            return .unknown
        }
        defer { unsafe freeaddrinfo(found) }
        var state = State.refused
        var next = unsafe found
        while let entry = unsafe next {
            let kind =
                unsafe entry.pointee.ai_socktype
                | Int32(SOCK_CLOEXEC.rawValue) | Int32(SOCK_NONBLOCK.rawValue)
            let descriptor = unsafe socket(entry.pointee.ai_family, kind, 0)
            unsafe next = entry.pointee.ai_next
            if descriptor < 0 {
                state = .unknown
                continue
            }
            defer { close(descriptor) }
            var code =
                unsafe connect(descriptor, entry.pointee.ai_addr, entry.pointee.ai_addrlen) == 0
                ? 0 : errno
            if code == EINPROGRESS { code = connectError(descriptor, limit) }
            if code == 0, !isItself(descriptor) {
                return .open(unsafe literal(of: entry.pointee) ?? place.host)
            }
            if code != 0, code != ECONNREFUSED { state = .unknown }
        }
        return state
    }

    private static func literal(of entry: addrinfo) -> String? {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        let code = unsafe getnameinfo(
            entry.ai_addr, entry.ai_addrlen, &text, socklen_t(NI_MAXHOST), nil, 0, NI_NUMERICHOST)
        let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return code == 0 ? String(decoding: bytes, as: UTF8.self) : nil
    }

    private static func connectError(_ descriptor: Int32, _ limit: Int) -> Int32 {
        var wanted = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        guard unsafe poll(&wanted, 1, Int32(clamping: limit)) == 1 else { return ETIMEDOUT }
        var failure: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        let code = unsafe getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &failure, &length)
        return code == 0 ? failure : errno
    }

    /// Whether a connection is connected to itself. That can happen on a port of the range that
    /// outgoing connections are given.
    private static func isItself(_ descriptor: Int32) -> Bool {
        func port(_ ask: (Int32, UnsafeMutablePointer<sockaddr>, inout socklen_t) -> Int32) -> Int {
            var address = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            let code = unsafe withUnsafeMutablePointer(to: &address) { storage in
                unsafe storage.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
                    unsafe ask(descriptor, pointer, &length)
                }
            }
            guard code == 0 else { return -1 }
            // For IPv4 and IPv6 alike, the port follows the two bytes of the family.
            return unsafe withUnsafeBytes(of: &address) { bytes in
                unsafe Int(bytes[2]) << 8 | Int(bytes[3])
            }
        }
        let own = unsafe port { unsafe getsockname($0, $1, &$2) }
        let other = unsafe port { unsafe getpeername($0, $1, &$2) }
        return own == other
    }
}
