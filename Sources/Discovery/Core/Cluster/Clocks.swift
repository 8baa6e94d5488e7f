/// The wall time that a node works with.
///
/// Versions are wall times. A node whose clock is wrong by days would write versions that the other
/// nodes refuse, or that lose against all that was written before. So nodes tell each other the
/// time, and a node whose clock is more than a day away from the others does not use it. Smaller
/// errors do no harm. The time is the `Date` of each answer (`PeerReply.wall`).
struct ClusterClock {
    /// What is added to this node's own clock, nanoseconds.
    private(set) var correction: Int64 = 0
    /// This machine's wall clock minus its monotonic clock, when they were last read.
    private var offset: Int64?
    private let errorMax: Int64
    /// Whether this clock still has to be compared with those of the other nodes, because this node
    /// is starting or the clock has jumped.
    private(set) var isUnsettled = true

    init(errorMax: Int64) { self.errorMax = errorMax }

    /// If the wall clock jumps by more than a day, the node keeps counting from its old time until
    /// another node tells the time. `isAlone`: no other node has ever told its time. Then this node
    /// follows its own clock.
    mutating func read(_ moment: Moment, isAlone: Bool) -> Moment {
        let offset = moment.wall.subtractingSaturated(moment.monotonic)
        let jump = offset.subtractingSaturated(self.offset ?? offset)
        self.offset = offset
        if isAlone {
            correction = 0
        } else if jump > errorMax || jump < -errorMax {
            correction = correction.subtractingSaturated(jump)
            isUnsettled = true
        }
        return Moment(
            wall: moment.wall.addingSaturated(correction), monotonic: moment.monotonic)
    }

    /// Corrects the time by the clocks of the other nodes. The node sorts all clocks, including its
    /// own, and takes the middle one for right. Of two in the middle, the one nearer to the time in
    /// use is taken. While the node starts, its own clock is left out. `offsets`: the other nodes'
    /// wall clocks minus this machine's monotonic clock. Returns whether the correction has
    /// changed.
    mutating func settle(_ offsets: [Int64], isStarting: Bool) -> Bool {
        guard let offset, !offsets.isEmpty else { return false }
        isUnsettled = isStarting
        let leads = offsets.map { $0.subtractingSaturated(offset) }
        let clocks = (isStarting ? leads : leads + [0]).sorted()
        let (low, high) = (clocks[(clocks.count - 1) / 2], clocks[clocks.count / 2])
        let isLowNearer =
            low.subtractingSaturated(correction).magnitude
            < high.subtractingSaturated(correction).magnitude
        let middle = isLowNearer ? low : high
        let former = correction
        correction = middle > errorMax || middle < -errorMax ? middle : 0
        // Small changes are ignored: answers take a while to arrive, and tell the time in whole
        // seconds.
        let change = correction.subtractingSaturated(former)
        if change.magnitude < UInt64(Duration.minute) {
            correction = former
            return false
        }
        return true
    }
}

extension Node {
    /// Takes in the time that an answer of the peer has told.
    mutating func hearTime(_ wall: Int64?, of peer: Int, at now: Moment) {
        guard let wall else { return }
        let offset = wall.subtractingSaturated(now.monotonic)
        let change = offset.subtractingSaturated(cluster.peers[peer].clockOffset ?? .min)
        cluster.peers[peer].clockOffset = offset
        let isStep = change.magnitude > UInt64(Duration.minute)
        // Each node that comes or returns may turn the majority.
        guard cluster.clock.isUnsettled || isStep || !cluster.peers[peer].isReachable else {
            return
        }
        let others = cluster.peers.indices.filter {
            cluster.peers[$0].state != .thisNode && !cluster.isAlias($0)
                && (cluster.peers[$0].isReachable || $0 == peer)
        }
        let offsets = others.compactMap { cluster.peers[$0].clockOffset }
        if cluster.clock.settle(offsets, isStarting: cluster.joining != nil) {
            effects.append(.note(.clockCorrected(by: cluster.clock.correction)))
        }
    }

    /// Gives new versions to what this node wrote while its clock was wrong. The node notices the
    /// error when its time goes back by more than a day. All other nodes refuse those versions, and
    /// no later write could beat them. So each gets the time at which it was really written.
    mutating func correctFutureVersions(at now: Moment) {
        defer { latestTime = max(latestTime, now.wall) }
        guard isTooFarAhead(latestTime, now) else { return }
        let error = latestTime.subtractingSaturated(now.wall)
        func corrected(_ version: Int64) -> Int64 {
            min(now.wall, version.subtractingSaturated(error))
        }
        latestTime = now.wall
        registry.clamp(to: now.wall)
        catalogs.clamp(to: now.wall)
        let limit = now.wall.addingSaturated(settings.skewMax)
        cancels.renumber(after: limit, corrected)
        evictions.renumber(after: limit, corrected)
        renumberDrains(after: limit, corrected, at: now.monotonic)
        for slot in registry.slots.indices.map({ UInt32($0) }) {
            guard let old = registry.slots[Int(slot)].instance, old.version > limit else {
                continue
            }
            renumber(slot, to: corrected(old.version), at: now)
        }
    }

    /// Gives an instance another version, and tells the other nodes as if a client had written it.
    mutating func renumber(_ slot: UInt32, to version: Int64, at now: Moment) {
        let old = registry.instance(at: slot)
        registry.replace(slot, with: old.changed(version: version), renewed: nil)
        tell([old.key], from: .client, at: now.monotonic)
    }
}
