/// The wall time that a node works with.
///
/// Versions are wall times. A node whose clock is wrong by days would write versions that the other
/// nodes refuse, or that lose against all that was written before. So nodes tell each other the
/// time, and a node whose clock is more than a day away from the others does not use it. Smaller
/// errors lose nothing. The time is the `Date` of each response (`PeerReply.wall`).
///
/// Two nodes alone cannot tell whose clock is wrong. With a partition or a restart, a wrong clock
/// can still reorder writes or skip a warm-up.
struct ClusterClock {
    /// What is added to this node's own clock.
    private(set) var correction: TimeSpan = .zero
    /// This machine's wall clock minus its monotonic clock, when they were last read.
    private var offset: TimeSpan?
    private let errorMax: TimeSpan
    /// Whether this clock still has to be compared with those of the other nodes: this node is
    /// starting, the clock has jumped, or no other node agrees with the time in use.
    private(set) var isUnsettled = true
    /// The latest time of any step.
    private var latest = WallTime.min
    /// Nil without a store, and once its versions are known to be right or are redated.
    private var store: StoreClock?

    init(errorMax: TimeSpan) { self.errorMax = errorMax }

    /// If the wall clock jumps by more than a day, the node keeps counting from its old time until
    /// another node tells the time. `isAlone`: no other node has ever told its time. Then this node
    /// follows its own clock.
    mutating func read(_ moment: Moment, isAlone: Bool) -> Moment {
        let offset = moment.wall - WallTime(moment.monotonic.nanoseconds)
        let jump = offset.subtractingSaturated(self.offset ?? offset)
        self.offset = offset
        if isAlone {
            correction = .zero
        } else if jump > errorMax || jump < -errorMax {
            correction = correction.subtractingSaturated(jump)
            isUnsettled = true
        }
        return Moment(
            wall: moment.wall + correction, monotonic: moment.monotonic)
    }

    /// The time in use at a moment of the monotonic clock.
    func wall(at instant: Instant) -> WallTime {
        WallTime(instant.nanoseconds) + (offset ?? .zero) + correction
    }

    mutating func noteStored(_ version: WallTime, at now: Instant) {
        if version > store?.newest ?? .min { store = StoreClock(newest: version, readAt: now) }
    }

    func storeTime(at now: Instant) -> WallTime { store?.time(at: now) ?? .min }

    /// Nil unless versions have turned out to be ahead by more than `errorMax`: the time in use has
    /// gone back, or peers have confirmed a time that is behind the store's.
    @inline(__always)
    mutating func takeRedating(at wall: WallTime, _ now: Instant) -> Redating? {
        let hasGoneBack = latest > wall + errorMax
        let isStoreAhead = !isUnsettled && storeTime(at: now) > wall + errorMax
        guard hasGoneBack || isStoreAhead else {
            latest = max(latest, wall)
            if !isUnsettled { store = nil }
            return nil
        }
        defer { (latest, store) = (wall, nil) }
        return Redating(
            wall: wall, former: latest, errorMax: errorMax, stored: store?.newest ?? .min,
            storeTime: storeTime(at: now))
    }

    /// Corrects the time by the clocks of the other nodes. The node sorts all clocks, including its
    /// own, and takes the middle one for right. Of two in the middle, the one nearer to the time in
    /// use is taken. While the node starts, its own clock is left out. `offsets`: the other nodes'
    /// wall clocks minus this machine's monotonic clock. Returns whether the correction has
    /// changed.
    mutating func settle(_ offsets: [TimeSpan], isStarting: Bool) -> Bool {
        guard let offset, !offsets.isEmpty else { return false }
        let leads = offsets.map { $0.subtractingSaturated(offset) }
        let clocks = (isStarting ? leads : leads + [.zero]).sorted()
        let (low, high) = (clocks[(clocks.count - 1) / 2], clocks[clocks.count / 2])
        let isLowNearer =
            low.subtractingSaturated(correction).magnitude
            < high.subtractingSaturated(correction).magnitude
        let middle = isLowNearer ? low : high
        let isConfirmed = leads.contains { $0.subtractingSaturated(middle).magnitude <= errorMax }
        isUnsettled = isStarting || !isConfirmed
        let new = middle > errorMax || middle < -errorMax ? middle : .zero
        // Small changes are ignored: responses take a while to arrive, and tell the time in whole
        // seconds.
        let change = new.subtractingSaturated(correction)
        if change.magnitude < .minute { return false }
        correction = new
        return true
    }
}
