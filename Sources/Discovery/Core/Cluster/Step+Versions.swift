/// The rule for versions. A version is the wall time of its write, so the later write wins.
extension Step {
    /// The present time as a version.
    var version: Int64 { wall.nanoseconds }

    /// The version of a write: the present time, or one more than the newest of `versions` if that
    /// is later.
    @inline(__always)
    func nextVersion(after versions: Int64?...) -> Int64 {
        let next = versions.reduce(version) { max($0, $1?.addingSaturated(1) ?? .min) }
        let followsOtherClock = WallTime(next) > wall + StoreClock.tolerance
        return followsOtherClock ? max(next, storeTime.nanoseconds) : next
    }

    /// Whether only a wrong clock can have made this version.
    func isTooFarAhead(_ version: Int64) -> Bool { WallTime(version) > wall + skewMax }
}
