internal import DiscoveryCore
internal import Synchronization

/// The addresses from which a node's write was refused. Callable from any thread.
final class RefusedSenders: Sendable {
    /// A bilibili node replicates its own heartbeat every 30 s.
    private static let lifetime = 45 * TimeSpan.second
    private static let countMax = 256

    private let times = Mutex<[String: Instant]>([:])

    func note(_ address: String, at now: Instant) {
        times.withLock { all in
            if all.count < Self.countMax || all[address] != nil { all[address] = now }
        }
    }

    /// Forgets the others.
    func recent(at now: Instant) -> Set<String> {
        times.withLock { all in
            all = all.filter { now - $0.value < Self.lifetime }
            return Set(all.keys)
        }
    }
}
