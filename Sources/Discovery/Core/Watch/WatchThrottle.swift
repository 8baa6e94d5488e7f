/// Sends the whole lists of a large app that keeps changing less often, the more they cost.
///
/// The lists of one version are a round. The next round begins when their cost is paid off. An app
/// that was quiet owes nothing, so its first change goes out at once.
struct WatchThrottle {
    private struct Round {
        var start: Instant
        var end: Instant
        /// The timestamp of the whole app when the round began.
        var latest: Int64
        var hasTimer = false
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
        var round = rounds[app] ?? Round(start: now, end: now, latest: latest)
        if now >= round.end { (round.start, round.end, round.latest) = (now, now, latest) }
        let cost = (byteCount - Self.freeBytes) * Self.pausePerByte
        round.end = min(
            round.end + cost / (isCompressed ? Self.compression : 1), round.start + Self.pauseMax)
        rounds[app] = round
    }

    /// Called when a poll is held back, so that `popDue` names its app. False if no round is on.
    @discardableResult
    mutating func startTimer(of app: AppIndex) -> Bool {
        guard let round = rounds[app] else { return false }
        if round.hasTimer { return true }
        rounds[app]?.hasTimer = true
        timers.add(app, due: round.end)
        return true
    }

    mutating func popDue(at now: Instant) -> AppIndex? {
        guard let app = timers.popDue(at: now) else { return nil }
        rounds[app] = nil
        return app
    }
}
