package import DiscoveryCore
internal import Synchronization

/// The clients that a node has just refused, so that it can treat the next request of each in
/// another way. Callable from any thread.
package final class RecentRefusals<Client: Hashable & Sendable>: Sendable {
    private static var countMax: Int { 16_384 }
    /// Many programs may share an address, and their refusals must not add up.
    private static var perClientMax: Int { 8 }
    private static var lifetime: TimeSpan { 5 * TimeSpan.second }

    private let refusals = Mutex<[Client: (count: Int, last: Instant)]>([:])

    package init() {}

    package func note(_ client: Client, at now: Instant) {
        refusals.withLock { all in
            // A client that is forgotten is refused once more, and noted again.
            if all.count >= Self.countMax { all = [:] }
            let earlier = all[client].map { now - $0.last < Self.lifetime ? $0.count : 0 }
            all[client] = (min((earlier ?? 0) + 1, Self.perClientMax), now)
        }
    }

    /// Whether a request of the client follows a refusal. Each refusal counts for one request.
    package func take(_ client: Client, at now: Instant) -> Bool {
        refusals.withLock { all in
            guard let (count, last) = all.removeValue(forKey: client), now - last < Self.lifetime
            else { return false }
            if count > 1 { all[client] = (count - 1, last) }
            return true
        }
    }
}
