/// The rule for versions. A version is the wall time of its write, so the later write wins.
extension Step {
    /// The present time as a version.
    var version: RecordVersion { RecordVersion(at: wall) }

    /// The version of a write: the present time, or one more than the newest of `versions` if that
    /// is later.
    @inline(__always)
    func nextVersion(after versions: RecordVersion?...) -> RecordVersion {
        let next = versions.reduce(version) { max($0, $1?.next ?? .min) }
        let followsOtherClock = next.time > wall + StoreClock.tolerance
        return followsOtherClock ? max(next, RecordVersion(at: storeTime)) : next
    }

    /// Whether only a wrong clock can have made this version.
    func isTooFarAhead(_ version: RecordVersion) -> Bool { version.time > wall + skewMax }
}
