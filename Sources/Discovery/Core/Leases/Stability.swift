/// Since when this node's view of the clients has been undisturbed.
///
/// A missing heartbeat says nothing about a client while the node could not have received it. So
/// after a start, a pause or the end of a partition, clients first get time to send a heartbeat.
/// And a zone behind a slow link is judged only as far as this node has caught up with it.
struct Stability {
    /// A time in which this node got no heartbeats, and the end of the grace period after it.
    struct Gap {
        let began: Instant
        var graceEnd: Instant
    }

    /// Later heartbeats from the zone may still be on their way.
    struct Horizon {
        let zone: [UInt8]
        let time: Instant
    }

    private let lease: TimeSpan
    private(set) var horizons: [Horizon] = []
    /// The last start of this node, or the end of its last pause.
    private(set) var listeningSince: Instant
    /// One lease after the start, or after a long pause. No instance is evicted earlier.
    private(set) var evictsFrom: Instant
    /// Nil once its grace period is over.
    private(set) var gap: Gap?
    private var selfPreservationEnded = Instant.min
    private var peerReturned = Instant.min

    init(lease: TimeSpan, now: Instant) {
        (self.lease, listeningSince, evictsFrom) = (lease, now, now.addingSaturated(lease))
    }

    /// How long a client's heartbeat takes to reach every node once the network works again.
    var grace: TimeSpan { lease / 3 + 5 * TimeSpan.second }

    /// Whether a partition has just ended. The evictions of its other side then prove nothing.
    func isAfterPartition(at now: Instant) -> Bool {
        now < max(selfPreservationEnded, peerReturned) + grace
    }

    /// A long pause gives every instance a whole lease to renew.
    mutating func notePause(of length: TimeSpan, isLong: Bool, at now: Instant) {
        listeningSince = now
        noteGap(of: length, graceMax: length, at: now)
        if isLong { evictsFrom = now.addingSaturated(lease) }
    }

    /// Called when this node has been paused or down for `length`.
    mutating func noteGap(of length: TimeSpan, graceMax: TimeSpan = .max, at now: Instant) {
        gap = Gap(
            began: min(gap?.began ?? now, now.subtractingSaturated(length)),
            graceEnd: max(gap?.graceEnd ?? now, now + min(graceMax, grace)))
    }

    /// Called when a peer has sent everything. Its heartbeats follow within moments.
    mutating func noteCaughtUp(at now: Instant) {
        if let end = gap?.graceEnd { gap?.graceEnd = min(end, now + 2 * TimeSpan.second) }
    }

    mutating func noteHorizons(_ new: [Horizon]) { horizons = new }

    mutating func notePeerReturned(at now: Instant) { peerReturned = now }

    mutating func noteSelfPreservationEnded(at now: Instant) { selfPreservationEnded = now }

    /// Returns true once, when the grace period after a gap is over.
    mutating func closeGap(at now: Instant) -> Bool {
        gap?.graceEnd ?? .max <= now && gap.take() != nil
    }
}
