/// The rule for versions. A version is the wall time of its write, so the later write wins.
extension Step {
    /// The present time as a version.
    var version: RecordVersion { RecordVersion(at: wall) }

    /// The version of a write: its time, unless that would not beat one of `versions`.
    @inline(__always)
    func nextVersion(after versions: RecordVersion?..., age: TimeSpan = .zero) -> RecordVersion {
        let next = versions.reduce(RecordVersion(at: wall - age)) { max($0, $1?.next ?? .min) }
        guard next.time > wall + 2 * TimeSpan.second else { return next }
        let ordered = orderedVersion(from: next)
        let chosen = isTooFarAhead(ordered) ? next : ordered
        let followsOtherClock = next.time > wall + StoreClock.tolerance
        return followsOtherClock ? max(chosen, RecordVersion(at: storeTime)) : chosen
    }

    /// A version of at least `least`, which a wrong clock has put into the future.
    ///
    /// Counting up from there would let the side of a partition win that writes most often. Instead
    /// the version runs towards the next whole second, a million times slower than the clock. All
    /// nodes derive the same second, so the later write gets the higher version. Only in the few
    /// seconds in which the clocks pass the wrong version may the earlier write win.
    private func orderedVersion(from least: RecordVersion) -> RecordVersion {
        func approaching(_ goal: WallTime) -> RecordVersion {
            RecordVersion(at: goal - (goal - wall) / 1_000_000)
        }
        if isTooFarAhead(least) { return least }
        let goal = WallTime.epoch + ((least.time - .epoch) / TimeSpan.second + 1) * TimeSpan.second
        // A node whose clock is a little ahead may have taken the same way.
        let isOnTheWay = approaching(goal).time + RecordVersion.raiseMax >= least.time
        return max(least, approaching(isOnTheWay ? goal : goal + TimeSpan.second))
    }

    /// Whether only a wrong clock can have made this version.
    func isTooFarAhead(_ version: RecordVersion) -> Bool { version.time > wall + skewMax }
}
