/// Gives the versions that a wrong clock has made the times at which they were really written.
/// Peers refuse them as they are, and no later write could beat them.
struct Redating {
    /// The right time.
    let wall: WallTime
    /// The time that was in use until now.
    let former: WallTime
    let errorMax: TimeSpan
    /// `newest` and the present time of the `StoreClock`.
    let stored: WallTime
    let storeTime: WallTime

    /// Versions up to this one stay.
    var limit: RecordVersion { RecordVersion(at: wall + errorMax) }

    func corrected(_ version: RecordVersion) -> RecordVersion {
        RecordVersion(at: corrected(version.time))
    }

    func corrected(_ time: WallTime) -> WallTime {
        if time <= limit.time { return time }
        let isOfFormerClock = time <= former + StoreClock.tolerance
        if isOfFormerClock { return wall - max(.zero, former - time) }
        let isOfThisRun = time >= stored + StoreClock.gap
        // Nobody knows when the stored rows were written. Dated a year back, they undo nothing.
        return wall - max(.zero, storeTime - time) - (isOfThisRun ? .zero : 365 * TimeSpan.day)
    }

    /// What was done before a write stays no later than that write's `latest` version, even if its
    /// own version is within the limit.
    func corrected(_ amendment: Amendment?, atMost latest: RecordVersion) -> Amendment? {
        guard var amendment else { return nil }
        amendment.registerVersion = min(corrected(amendment.registerVersion), latest)
        return amendment
    }

    func corrected(record: Record) -> Record {
        guard record.version > limit, var state = record.state else { return record }
        (state.registered, state.upSince) = (corrected(state.registered), corrected(state.upSince))
        state.servingSince = state.servingSince.map(corrected)
        var record = record
        record.version = corrected(record.version)
        state.amendment = corrected(state.amendment, atMost: record.version)
        state.actionVersions = state.actionVersions?.restamped {
            min(corrected($0), record.version)
        }
        record.kind = .instance(state)
        return record
    }
}
