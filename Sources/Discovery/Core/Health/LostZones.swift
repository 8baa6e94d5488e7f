/// The zones none of whose nodes has been reachable for 30 s, from this node or from a peer that it
/// reaches. No node can say what has become of their instances. Zones are hashes of their names.
///
/// The healthy instances of a lost zone become unknown. After a partition, they become healthy one
/// by one with their heartbeats, so the shares of rules can be uneven meanwhile.
///
/// A zone whose nodes have all left the list of peers is not lost: other zones check its instances.
struct LostZones {
    /// A zone that no node reaches now.
    struct Unreached {
        let zone: UInt64
        /// Whether neither this node nor its peers have reached the zone since this node's start.
        /// The peers have probably waited for it already, so this node does not.
        let wasNeverReached: Bool
    }

    private static let patience = 30 * TimeSpan.second
    /// How often the instances of a lost zone are looked at, because their heartbeats may stop.
    private static let reviewInterval = 5 * TimeSpan.second

    /// Sorted where its order would matter.
    private var unreachedSince: [UInt64: Instant] = [:]
    private var lost: Set<UInt64> = []
    private var lastReview = Instant.min
    /// When to call `update`; nil while all peers are reachable.
    private(set) var nextDue: Instant?

    @inline(__always)
    var isEmpty: Bool { lost.isEmpty }

    /// Nil unless the zone is lost.
    func since(_ zone: UInt64) -> Instant? { lost.contains(zone) ? unreachedSince[zone] : nil }

    /// Called when a peer has come or gone.
    mutating func noteChange(at now: Instant) { nextDue = now }

    /// Returns whether the liveness of instances may have changed.
    mutating func update(_ zones: [Unreached], hasUnreachablePeer: Bool, at now: Instant) -> Bool {
        nextDue = hasUnreachablePeer ? now + TimeSpan.second : nil
        let old = unreachedSince
        unreachedSince = Dictionary(
            uniqueKeysWithValues: zones.map {
                ($0.zone, min(old[$0.zone] ?? now, $0.wasNeverReached ? now - Self.patience : now))
            })
        let new = Set(unreachedSince.filter { now - $1 >= Self.patience }.keys)
        let isDue = !new.isEmpty && now >= lastReview + Self.reviewInterval
        guard exchange(&lost, with: new) != new || isDue else { return false }
        lastReview = now
        return true
    }
}
