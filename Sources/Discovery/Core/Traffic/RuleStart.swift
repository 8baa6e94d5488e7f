/// When a drain or a traffic rule began, on this node's monotonic clock.
///
/// Peers send ages, but the age of a stored record comes from the wall clock, which may be wrong at
/// a start. Such an estimate has another digest. So anti-entropy fetches the record from a peer
/// that has kept running. An estimate that is passed on stays one.
struct RuleStart {
    let instant: Instant
    var isEstimate = false

    /// A smaller difference may be the delay of a message, and corrects nothing.
    private static let tolerance = 10 * TimeSpan.second

    /// The record with its present age.
    func dating(_ record: Record, at now: Instant) -> Record {
        var record = record
        (record.age, record.isAgeEstimated) = (max(.zero, now - instant), isEstimate)
        return record
    }

    func digest(of record: Record) -> UInt64 {
        isEstimate ? ByteHash.join(record.digest, 1) : record.digest
    }

    /// What a second arrival of the record makes of this beginning; nil if it tells nothing new.
    func settled(by other: RuleStart) -> RuleStart? {
        guard isEstimate, !other.isEstimate else { return nil }
        let isNear = (other.instant - instant).magnitude < Self.tolerance
        return isNear ? RuleStart(instant: instant) : other
    }
}
