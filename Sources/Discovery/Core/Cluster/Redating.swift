/// The clock that the store was written by, as if it had run on.
///
/// If that is far ahead, the node's clock was wrong then or is wrong now, which only peers can
/// tell. Until they do, a write that follows such a row takes its version from here. It then beats
/// the row, and its version still says when it was made.
struct StoreClock {
    /// The greatest version in the store.
    let newest: WallTime
    let readAt: Instant

    /// Keeps these times apart from stored versions that the node has only raised by 1.
    static let gap = Duration.second
    /// A version that is no further ahead than this may be of the clock in use.
    static let tolerance = Duration.minute

    func time(at now: Instant) -> WallTime { newest + Self.gap + (now - readAt) }
}

/// Gives the versions that a wrong clock has made the times at which they were really written.
/// Peers refuse them as they are, and no later write could beat them.
struct Redating {
    /// The right time.
    let wall: WallTime
    /// The time that was in use until now.
    let former: WallTime
    let errorMax: Int64
    /// `newest` and the present time of the `StoreClock`.
    let stored: WallTime
    let storeTime: WallTime

    /// Versions up to this one stay.
    var limit: Int64 { (wall + errorMax).nanoseconds }

    func corrected(_ version: Int64) -> Int64 { corrected(WallTime(version)).nanoseconds }

    func corrected(_ time: WallTime) -> WallTime {
        if time.nanoseconds <= limit { return time }
        let isOfFormerClock = time <= former + StoreClock.tolerance
        if isOfFormerClock { return wall - max(0, former - time) }
        let isOfThisRun = time >= stored + StoreClock.gap
        // Nobody knows when the stored rows were written. Dated a year back, they undo nothing.
        return wall - max(0, storeTime - time) - (isOfThisRun ? 0 : 365 * Duration.day)
    }

    /// What was done before the write in this version stays no later than that, even if its own
    /// version is within the limit.
    func correct(_ amendment: inout Amendment?, _ orders: inout OrderVersions?, of version: Int64) {
        let latest = corrected(version)
        if let register = amendment?.registerVersion {
            amendment?.registerVersion = min(corrected(register), latest)
        }
        orders = orders?.restamped { min(corrected($0), latest) }
    }

    func corrected(record: Record) -> Record {
        guard record.version > limit, var state = record.state else { return record }
        (state.registered, state.upSince) = (corrected(state.registered), corrected(state.upSince))
        correct(&state.amendment, &state.orderVersions, of: record.version)
        var record = record
        (record.version, record.kind) = (corrected(record.version), .instance(state))
        return record
    }
}
