internal import Glibc
internal import Synchronization

/// Looks up the name of a host with getaddrinfo. That blocks, so each look-up has a thread of its
/// own. evdns is not used: it supports neither /etc/hosts nor nsswitch in full, and has had
/// security bugs.
enum NameLookup {
    private static let threadCount = Atomic(0)
    /// A cluster has fewer names than that. More threads mean that no name server answers.
    private static let threadsMax = 64

    /// Tells the loop's connections to that host the outcome. False if there is no thread for it.
    static func start(_ address: CallAddress, for handle: LoopHandle) -> Bool {
        if threadCount.load(ordering: .relaxed) >= threadsMax { return false }
        do {
            let thread = try startThread(named: "name-lookup") {
                let outcome = lookUp(address)
                threadCount.subtract(1, ordering: .relaxed)
                handle.perform { loop in
                    for connection in loop.callPool[address] ?? [] { connection.resolved(outcome) }
                }
            }
            threadCount.add(1, ordering: .relaxed)
            pthread_detach(thread)
            return true
        } catch {
            return false
        }
    }

    private static func lookUp(_ address: CallAddress) -> Result<[SocketAddress], CallFailure> {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var first: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(
            address.host, "\(address.dialedPort)", &hints, &first)
        if code != 0 {
            let reason = unsafe gai_strerror(code).map { unsafe String(cString: $0) }
            return .failure(.cannotResolve(reason: reason ?? "error \(code)"))
        }
        defer { unsafe freeaddrinfo(first) }
        var addresses: [SocketAddress] = []
        var next = unsafe first
        while let info = unsafe next?.pointee {
            let bytes = unsafe UnsafeRawBufferPointer(
                start: info.ai_addr, count: Int(info.ai_addrlen))
            addresses.append(
                unsafe SocketAddress(bytes, host: address.host, port: address.dialedPort))
            unsafe next = info.ai_next
        }
        return .success(addresses)
    }
}
