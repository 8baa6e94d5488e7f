internal import DiscoveryHTTP
internal import DiscoveryShared

/// Resolves the host names of checks, or those of instances. Used on the first loop's thread only.
final class NameCache {
    typealias Addresses = Result<[IPAddress], CallFailure>
    typealias Owner = @Sendable (LoopDriver) -> NameCache?

    private unowned let loop: EventLoop
    private let owner: Owner
    /// Forgotten all at once at `end`, monotonic. So only names that are in use take memory.
    private var known: [String: Addresses] = [:]
    private var end: UInt64 = 0
    private var waiters: [String: [(Addresses) -> Void]] = [:]
    /// Names for which no thread was free, the oldest first.
    private var queued: [String] = []

    /// Leaves most threads to the names of other nodes.
    static let threadsMax = 8
    private static let nanoseconds: UInt64 = 10_000_000_000

    /// `owner` finds this cache again when a thread has a result for it.
    init(loop: EventLoop, owner: @escaping Owner = { $0.checker?.names }) {
        (self.loop, self.owner) = (loop, owner)
    }

    func resolve(_ name: String, then waiter: @escaping (Addresses) -> Void) {
        if loop.monotonicNanoseconds >= end {
            (known, end) = ([:], loop.monotonicNanoseconds + Self.nanoseconds)
        }
        if let addresses = known[name] { return waiter(addresses) }
        let isNew = waiters[name] == nil
        waiters[name, default: []].append(waiter)
        guard isNew else { return }
        if waiters.count - queued.count > Self.threadsMax {
            queued.append(name)
        } else {
            start(name)
        }
    }

    private func start(_ name: String) {
        let isStarted = NameLookup.addresses(of: name) { [handle = loop.handle, owner] found in
            handle.tell {
                owner($0)?.resolved(name, found.map { $0.compactMap(IPAddress.init) })
            }
        }
        if !isStarted { resolved(name, .failure(.cannotResolve(reason: "no thread is free"))) }
    }

    private func resolved(_ name: String, _ addresses: Addresses) {
        known[name] = addresses
        for waiter in waiters.removeValue(forKey: name) ?? [] { waiter(addresses) }
        if !queued.isEmpty { start(queued.removeFirst()) }
    }
}
