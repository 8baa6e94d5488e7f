/// A reading of the monotonic clock. Its own type keeps it apart from a `WallTime` and from
/// durations, which are bare nanoseconds.
struct Instant: Comparable, Sendable {
    let nanoseconds: Int64

    init(_ nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    /// As a deadline: at once.
    static var min: Instant { Instant(.min) }
    static var max: Instant { Instant(.max) }
    /// Before any reading, yet far enough from `min` that no difference overflows.
    static var longAgo: Instant { Instant(.min / 2) }

    static func < (one: Instant, other: Instant) -> Bool { one.nanoseconds < other.nanoseconds }
    static func + (time: Instant, length: Int64) -> Instant { Instant(time.nanoseconds + length) }
    static func - (time: Instant, length: Int64) -> Instant { Instant(time.nanoseconds - length) }
    static func - (end: Instant, start: Instant) -> Int64 { end.nanoseconds - start.nanoseconds }

    func addingSaturated(_ length: Int64) -> Instant {
        Instant(nanoseconds.addingSaturated(length))
    }

    func subtractingSaturated(_ length: Int64) -> Instant {
        Instant(nanoseconds.subtractingSaturated(length))
    }
}

extension Moment {
    var instant: Instant { Instant(monotonic) }
}

/// The earlier of two deadlines, of which nil means never.
@inline(__always)
func earlier(_ one: Instant?, _ other: Instant?) -> Instant? {
    guard let one, let other else { return one ?? other }
    return min(one, other)
}
