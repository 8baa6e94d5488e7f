import DiscoveryCore

/// The clocks of one machine, as functions of the world's time.
struct HostClock {
    /// 2023-11-14, so that timestamps look like real ones.
    static let epoch = WallTime.epoch + 1_700_000_000 * TimeSpan.second

    /// How far the wall clock is off; may step at any time.
    var wallOffset: TimeSpan = .zero
    /// How much faster than true time both clocks run, parts per million.
    var drift: Int64 = 0
    let monotonicStart: Instant

    func moment(at time: TimeSpan) -> Moment {
        let run = elapsed(time)
        return Moment(wall: HostClock.epoch + wallOffset + run, monotonic: monotonicStart + run)
    }

    /// The world's time when the monotonic clock reaches `due`, but not before `now`.
    func time(of due: Instant, now: TimeSpan) -> TimeSpan {
        let present = monotonicStart + elapsed(now)
        guard due > present else { return now }
        let rest = due - present
        var time = now + rest
        time -= rest / 1_000_000 * drift
        time = max(now, time)
        while monotonicStart + elapsed(time) < due {
            time += due - monotonicStart - elapsed(time)
        }
        return time
    }

    private func elapsed(_ time: TimeSpan) -> TimeSpan { time + time / 1_000 * drift / 1_000 }
}
