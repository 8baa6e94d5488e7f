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
                let outcome = SocketAddress.lookUp(address.host, port: address.dialedPort)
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
}
