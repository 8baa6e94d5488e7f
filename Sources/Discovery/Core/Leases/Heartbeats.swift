/// The last heartbeat of each instance, received here or at a peer. Leases, TTL checks and crash
/// detection all read this, and each has its own idea of how long is too long.
struct Heartbeats {
    struct Heartbeat {
        /// `.min` for a slot whose renewals matter to nothing.
        var time = Instant.min
        /// When the provider has last called this node itself.
        var called = Instant.min

        @inline(__always)
        var isTracked: Bool { time != .min }
        /// Whether no peer has told of a later heartbeat than this node has received itself.
        var isDirect: Bool { isTracked && called == time }

        @inline(__always)
        func age(at now: Instant) -> TimeSpan { isTracked ? max(.zero, now - time) : .zero }
    }

    private var heartbeats: [Heartbeat] = []
    /// The slots whose time is made up; see `LastHeartbeat.Source.presumed`.
    private var presumed = BitSet()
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

    func isPresumed(_ slot: Slot) -> Bool { presumed[Int(slot)] }

    mutating func track(_ slot: Slot, from time: Instant, by source: LastHeartbeat.Source) {
        while heartbeats.count <= Int(slot) { heartbeats.append(Heartbeat()) }
        heartbeats[Int(slot)] = Heartbeat(time: time, called: source == .provider ? time : .min)
        presumed[Int(slot)] = source == .presumed
    }

    mutating func forget(_ slot: Slot) {
        (heartbeats[Int(slot)], presumed[Int(slot)]) = (Heartbeat(), false)
        if !byCheck.isEmpty { byCheck[slot] = nil }
    }

    /// The last heartbeat for this check, or for all.
    subscript(slot: Slot, check check: Int) -> Heartbeat {
        guard !byCheck.isEmpty, let times = byCheck[slot], check < times.count,
            times[check] > self[slot].time
        else { return self[slot] }
        return Heartbeat(time: times[check])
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

    /// Returns whether the heartbeat is later than the last one. The slot must be tracked.
    @inline(__always)
    mutating func record(_ slot: Slot, at time: Instant, by source: LastHeartbeat.Source) -> Bool {
        let last = heartbeats[Int(slot)]
        let called = source == .provider ? max(last.called, time) : last.called
        heartbeats[Int(slot)] = Heartbeat(time: max(last.time, time), called: called)
        if source == .presumed {
            if time > last.time { presumed[Int(slot)] = true }
        } else if !presumed.isEmpty, time >= last.time {
            presumed[Int(slot)] = false
        }
        return time > last.time
    }
}
