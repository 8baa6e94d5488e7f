/// The last heartbeat of each instance, received here or at a peer. Leases, TTL checks and crash
/// detection all read this, and each has its own idea of how long is too long.
struct Heartbeats {
    struct Heartbeat {
        var time = Instant(0)
        /// False for a slot whose renewals matter to nothing.
        var isTracked = false
        /// Whether the client has called this node, and not a peer.
        var isHere = false

        @inline(__always)
        func age(at now: Instant) -> TimeSpan { isTracked ? max(.zero, now - time) : .zero }
    }

    /// A renewal that a peer sends back looks later by its time under way.
    private static let echo = 250 * TimeSpan.millisecond

    private var heartbeats: [Heartbeat] = []
    /// For instances whose TTL checks are renewed one by one: when each was. Never walked.
    private var byCheck: [Slot: [Instant]] = [:]
    var stability: Stability

    init(lease: TimeSpan, now: Instant) { stability = Stability(lease: lease, now: now) }

    subscript(slot: Slot) -> Heartbeat {
        Int(slot) < heartbeats.count ? heartbeats[Int(slot)] : Heartbeat()
    }

    /// Zero for a slot that is not tracked.
    @inline(__always)
    func age(of slot: Slot, at now: Instant) -> TimeSpan { self[slot].age(at: now) }

    mutating func track(_ slot: Slot, from time: Instant, isHere: Bool) {
        while heartbeats.count <= Int(slot) { heartbeats.append(Heartbeat()) }
        heartbeats[Int(slot)] = Heartbeat(time: time, isTracked: true, isHere: isHere)
    }

    mutating func forget(_ slot: Slot) {
        heartbeats[Int(slot)] = Heartbeat()
        if !byCheck.isEmpty { byCheck[slot] = nil }
    }

    /// The last heartbeat for this check, or for all.
    subscript(slot: Slot, check check: Int) -> Heartbeat {
        guard !byCheck.isEmpty, let times = byCheck[slot], check < times.count,
            times[check] > self[slot].time
        else { return self[slot] }
        return Heartbeat(time: times[check], isTracked: true)
    }

    func age(of slot: Slot, check: Int, at now: Instant) -> TimeSpan {
        self[slot, check: check].age(at: now)
    }

    /// One for each check; none unless the checks are renewed one by one.
    @inline(__always)
    func checkAges(of slot: Slot, at now: Instant) -> [TimeSpan] {
        guard !byCheck.isEmpty, let times = byCheck[slot] else { return [] }
        return times.indices.map { age(of: slot, check: $0, at: now) }
    }

    /// Returns false, and changes nothing, unless the heartbeat is later than the check's last.
    mutating func record(_ slot: Slot, check: Int, at time: Instant) -> Bool {
        let last = self[slot, check: check]
        guard last.isTracked, time > last.time else { return false }
        var times = byCheck[slot] ?? []
        while times.count <= check { times.append(self[slot].time) }
        times[check] = time
        byCheck[slot] = times
        return true
    }

    mutating func forgetChecks(of slot: Slot) { byCheck[slot] = nil }

    /// Returns false, and changes nothing, unless the heartbeat is later than the last one.
    @inline(__always)
    mutating func record(_ slot: Slot, at time: Instant, isHere: Bool) -> Bool {
        let last = self[slot]
        guard last.isTracked, time > last.time else { return false }
        let isEcho = time - last.time < Self.echo
        heartbeats[Int(slot)] = Heartbeat(
            time: time, isTracked: true, isHere: isHere || (isEcho && last.isHere))
        return true
    }
}
