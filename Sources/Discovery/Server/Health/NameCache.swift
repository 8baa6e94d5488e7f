internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// Resolves the host names of checks, or those of instances. Used on the first loop's thread only.
final class NameCache {
    typealias Addresses = Result<[IPAddress], CallFailure>
    typealias Owner = @Sendable (LoopDriver) -> NameCache?

    private unowned let loop: EventLoop
    private let owner: Owner
    /// Forgotten all at once at `end`, monotonic. So only names that are in use take memory.
    private var known: [String: Addresses] = [:]
    private var end: UInt64 = 0
    private var queue = LookupQueue<(Addresses) -> Void>()

    private static let nanoseconds: UInt64 = 10_000_000_000

    /// `owner` finds this cache again when a thread has a result for it.
    init(loop: EventLoop, owner: @escaping Owner = { $0.checker?.names }) {
        (self.loop, self.owner) = (loop, owner)
    }

    /// Nil if the waiter has been called already.
    func resolve(_ name: String, for party: LookupParty, then waiter: @escaping (Addresses) -> Void)
        -> LookupTicket?
    {
        if loop.monotonicNanoseconds >= end {
            (known, end) = ([:], loop.monotonicNanoseconds + Self.nanoseconds)
        }
        if let addresses = known[name] {
            waiter(addresses)
            return nil
        }
        let ticket = queue.add(waiter, for: name, of: party)
        startLookups()
        return ticket
    }

    /// The waiter will not be called. False if it has been.
    @discardableResult func cancel(_ ticket: LookupTicket) -> Bool { queue.cancel(ticket) }

    /// Results come in a later turn, so that no waiter is called before it has its ticket.
    private func startLookups() {
        while let name = queue.next() {
            let report: @Sendable (Addresses) -> Void = { [handle = loop.handle, owner] found in
                handle.tell { owner($0)?.resolved(name, found) }
            }
            let isStarted = NameLookup.addresses(of: name) { found in
                report(found.map { $0.compactMap(IPAddress.init) })
            }
            if !isStarted { report(.failure(.cannotResolve(reason: "no thread is free"))) }
        }
    }

    private func resolved(_ name: String, _ addresses: Addresses) {
        known[name] = addresses
        let hasFailed = if case .failure = addresses { true } else { false }
        for waiter in queue.finish(name, hasFailed: hasFailed) { waiter(addresses) }
        startLookups()
    }
}
