internal import DiscoveryCore

/// The nodes' time, as their statements show it. The clock that is furthest ahead counts, so that a
/// wrong clock or a slow response makes no node refuse a write.
struct NodeClock {
    /// A clock that was set back is followed after this time.
    private static let sampleLifetime = TimeSpan.minute

    private var sample: (milliseconds: Int64, taken: Instant)?

    /// Nil until a node has stated its time.
    func milliseconds(at time: Instant) -> Int64? {
        sample.map { $0.milliseconds &+ (time - $0.taken) / TimeSpan.millisecond }
    }

    mutating func note(_ stated: Int64, at now: Instant) {
        let isFresh = sample.map { now - $0.taken < Self.sampleLifetime } ?? false
        if !isFresh || stated > milliseconds(at: now) ?? 0 { sample = (stated, now) }
    }
}
