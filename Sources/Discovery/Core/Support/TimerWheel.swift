/// Due times of slab slots, in rounds of equal ticks. Scheduling, moving and cancelling cost the
/// same however many slots are waiting.
///
/// A slot is due at the first whole tick at or after its time, never before. If the time lies
/// beyond the horizon, the slot is due at the horizon: the caller checks whether the time has come,
/// and schedules the slot again.
struct TimerWheel {
    private static let none = UInt32.max

    private struct Link {
        var next = TimerWheel.none
        var previous = TimerWheel.none
        /// Index into `heads`, or `none` while not scheduled.
        var bucket = TimerWheel.none
    }

    private let tick: Int64
    private let mask: Int64
    /// The first tick that has not been emptied. Nothing is scheduled before it.
    private var current: Int64
    private var heads: [UInt32]
    private var tails: [UInt32]
    /// One bit per bucket, set while it holds anything: finds the next one without a walk.
    private var occupied: [UInt64]
    private var links: [Link] = []
    private(set) var count = 0

    /// `buckets` must be a power of two and at least 64.
    init(tick: TimeSpan, buckets: Int, now: Instant) {
        precondition(buckets >= 64 && buckets & (buckets - 1) == 0, "buckets: a power of two >= 64")
        self.tick = tick.nanoseconds
        mask = Int64(buckets - 1)
        current = now.nanoseconds / self.tick
        heads = Array(repeating: TimerWheel.none, count: buckets)
        tails = heads
        occupied = Array(repeating: 0, count: buckets / 64)
    }

    func isScheduled(_ slot: UInt32) -> Bool {
        Int(slot) < links.count && links[Int(slot)].bucket != TimerWheel.none
    }

    /// Skips empty ticks, so that the horizon is as far ahead of `now` as it can be. `popDue` does
    /// that too, but is not called while nothing is due.
    mutating func catchUp(to now: Instant) {
        let tickNow = now.nanoseconds / tick
        if current < tickNow { current = min(nextTick ?? tickNow, tickNow) }
    }

    /// Schedules `slot` at `time`, in place of any earlier schedule.
    mutating func schedule(_ slot: UInt32, at instant: Instant) {
        let time = instant.nanoseconds
        while links.count <= Int(slot) { links.append(Link()) }
        cancel(slot)
        let whole = time / tick + (time % tick > 0 ? 1 : 0)
        let bucket = Int(min(max(whole, current), current + mask) & mask)
        links[Int(slot)] = Link(
            next: TimerWheel.none, previous: tails[bucket], bucket: UInt32(bucket))
        if tails[bucket] == TimerWheel.none {
            heads[bucket] = slot
            occupied[bucket >> 6] |= 1 << UInt64(bucket & 63)
        } else {
            links[Int(tails[bucket])].next = slot
        }
        tails[bucket] = slot
        count += 1
    }

    mutating func cancel(_ slot: UInt32) {
        guard isScheduled(slot) else { return }
        let link = links[Int(slot)]
        let bucket = Int(link.bucket)
        if link.previous == TimerWheel.none {
            heads[bucket] = link.next
        } else {
            links[Int(link.previous)].next = link.next
        }
        if link.next == TimerWheel.none {
            tails[bucket] = link.previous
        } else {
            links[Int(link.next)].previous = link.previous
        }
        if heads[bucket] == TimerWheel.none { occupied[bucket >> 6] &= ~(1 << UInt64(bucket & 63)) }
        links[Int(slot)] = Link()
        count -= 1
    }

    /// Takes out one slot that is due, oldest tick first, in the order of scheduling within a tick.
    mutating func popDue(at now: Instant) -> UInt32? {
        let last = now.nanoseconds / tick
        while current <= last {
            let head = heads[Int(current & mask)]
            if head != TimerWheel.none {
                cancel(head)
                return head
            }
            guard let next = nextTick else {
                current = last + 1
                return nil
            }
            current = min(next, last + 1)
        }
        return nil
    }

    /// When to call `popDue` next, or nil while nothing is scheduled.
    var nextDue: Instant? { nextTick.map { Instant($0 * tick) } }

    private var nextTick: Int64? {
        if count == 0 { return nil }
        let start = Int(current & mask)
        // The word of `start` is looked at twice: its high bits first, its low bits last.
        var word = start >> 6
        var bits = occupied[word] & (UInt64.max << UInt64(start & 63))
        let lastWord = occupied.count - 1
        while bits == 0 {
            word = (word + 1) & lastWord
            bits = occupied[word]
        }
        let bucket = Int64(word << 6 + bits.trailingZeroBitCount)
        return current + ((bucket - Int64(start)) & mask)
    }
}
