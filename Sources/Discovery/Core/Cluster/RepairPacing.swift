/// When anti-entropy with one peer may use the link.
struct RepairPacing {
    /// The first round with a peer is a transfer, if it brings many records.
    private enum Transfer: Equatable {
        case possible
        case running(deadline: Instant)
        case over
    }

    /// A first round that brings no more records than this is an ordinary repair.
    private static let transferRecordsMin = 100
    /// A transfer that brings no record for so long has stalled.
    private static let transferPatience = 30 * TimeSpan.second
    /// After so long a comparison runs beside a backlog, so that repair does not starve.
    private static let waitMax = 30 * TimeSpan.second

    private var transfer = Transfer.possible
    /// Since when comparisons have given way to a backlog.
    private var waitingSince: Instant?
    /// The digests of all buckets are 32 kB, so no flapping link may fetch them again and again.
    var notBefore = Instant.min

    /// When the transfer counts as stalled; nil if none runs.
    func transferDeadline(at now: Instant) -> Instant? {
        if case .running(let deadline) = transfer, deadline > now { deadline } else { nil }
    }

    func isTransferring(at now: Instant) -> Bool { transferDeadline(at: now) != nil }

    /// `count`: how many records the round has brought.
    mutating func noteProgress(of count: Int, at now: Instant) {
        guard transfer != .over, count > Self.transferRecordsMin || transfer != .possible else {
            return
        }
        transfer = .running(deadline: now + Self.transferPatience)
    }

    /// `count`: how many buckets are empty here, and not at the peer.
    mutating func noteLack(of count: Int, at now: Instant) {
        if transfer == .possible { noteProgress(of: count, at: now) }
    }

    /// Called when a backlog is in the way. Returns when to look again; nil if repair goes ahead.
    mutating func giveWay(at now: Instant) -> Instant? {
        let waited = now - (waitingSince ?? now)
        guard waited < Self.waitMax, !isTransferring(at: now) else { return nil }
        waitingSince = now - waited
        return now + max(TimeSpan.second / 2, waited / 3)
    }

    mutating func noteWayFree() { waitingSince = nil }

    mutating func noteRoundFinished() { (transfer, waitingSince) = (.over, nil) }
}
