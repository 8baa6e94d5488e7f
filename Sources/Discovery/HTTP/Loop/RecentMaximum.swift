/// The greatest value of the present minute and the one before it. Reading changes nothing, so any
/// number of readers see the same, and one that reads every minute misses no value.
struct RecentMaximum: Sendable {
    private var minute: UInt64 = 0
    private var present: UInt64 = 0
    private var former: UInt64 = 0

    private static let minuteNanoseconds: UInt64 = 60_000_000_000

    /// `now`: nanoseconds of the steady clock.
    mutating func record(_ value: UInt64, at now: UInt64) {
        let next = now / Self.minuteNanoseconds
        if next > minute { (minute, former, present) = (next, next == minute + 1 ? present : 0, 0) }
        present = max(present, value)
    }

    func value(at now: UInt64) -> UInt64 {
        var aged = self
        aged.record(0, at: now)
        return max(aged.present, aged.former)
    }
}
