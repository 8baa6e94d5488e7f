/// Sends the whole lists of a large app that keeps changing less often, the more they cost.
///
/// The lists of one version are a round, and rounds are paid off one after the other. A round may
/// begin while at most two others are unpaid. So after a quiet time three changes go out at once.
struct WatchThrottle {
    private struct Round {
        /// The timestamp of the whole app when the round began.
        var latest: Int64
        /// When the paying of this round starts and ends.
        var start = Instant.longAgo
        var paid = Instant.longAgo
        var previousPaid = Instant.longAgo
        /// When the next round may begin.
        var end = Instant.longAgo
        var hasTimer = false

        mutating func begin(latest: Int64, at now: Instant) {
            (self.latest, end, previousPaid) = (latest, previousPaid, paid)
            start = max(now, paid)
            paid = start
        }
    }

    /// So much of a list is free: apps of some 70 instances are never paced.
    static let freeBytes = 32 * 1024
    /// A second for 64 MB, up to `pauseMax`. A compressed list counts a tenth.
    private static let pausePerByte = 16 * TimeSpan.nanosecond
    private static let compression = 10
    /// Leaves time to send the lists within a second.
    private static let pauseMax = 900 * TimeSpan.millisecond

    /// By app. Never walked: the order differs from run to run.
    private var rounds: [AppIndex: Round] = [:]
    private var timers = DeadlineQueue<AppIndex>()

    @inline(__always)
    var isEmpty: Bool { rounds.isEmpty }
    @inline(__always)
    var nextDue: Instant? { timers.nextDue }

    /// Whether a list with this timestamp has to wait.
    func holdsBack(_ app: AppIndex, latest: Int64, at now: Instant) -> Bool {
        guard let round = rounds[app] else { return false }
        return now < round.end && round.latest != latest
    }

    /// Whether a client with this timestamp has a list of the present round. One that has missed
    /// the round has waited long enough.
    func hasServed(_ app: AppIndex, _ known: Int64) -> Bool {
        rounds[app].map { !LatestTimestamp.isEarlier(known, than: $0.latest) } ?? false
    }

    /// Called for each list that replaces one that a client had.
    mutating func charge(
        _ app: AppIndex, latest: Int64, byteCount: Int, isCompressed: Bool, at now: Instant
    ) {
        var round = rounds[app] ?? Round(latest: latest)
        if now >= round.end, round.latest != latest || now >= round.paid {
            round.begin(latest: latest, at: now)
        }
        let cost = (byteCount - Self.freeBytes) * Self.pausePerByte
        round.paid = min(
            round.paid + cost / (isCompressed ? Self.compression : 1), round.start + Self.pauseMax)
        rounds[app] = round
    }

    /// Called when a poll is held back, so that `popDue` names its app.
    mutating func startTimer(of app: AppIndex) {
        guard let round = rounds[app], !round.hasTimer else { return }
        rounds[app]?.hasTimer = true
        timers.add(app, due: round.end)
    }

    mutating func popDue(at now: Instant) -> AppIndex? {
        guard let app = timers.popDue(at: now) else { return nil }
        rounds[app]?.hasTimer = false
        return app
    }
}
