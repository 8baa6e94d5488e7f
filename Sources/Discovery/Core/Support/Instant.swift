/// A reading of the monotonic clock.
@usableFromInline
package struct Instant: Comparable, Sendable {
    /// Since an arbitrary start.
    package let nanoseconds: Int64

    package init(_ nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    /// As a deadline: at once.
    package static var min: Instant { Instant(.min) }
    package static var max: Instant { Instant(.max) }
    /// Before any reading, yet far enough from `min` that no difference overflows.
    package static var longAgo: Instant { Instant(.min / 2) }

    @usableFromInline
    package static func < (one: Instant, other: Instant) -> Bool {
        one.nanoseconds < other.nanoseconds
    }

    package static func + (time: Instant, length: TimeSpan) -> Instant {
        Instant(time.nanoseconds + length.nanoseconds)
    }

    package static func - (time: Instant, length: TimeSpan) -> Instant {
        Instant(time.nanoseconds - length.nanoseconds)
    }

    package static func - (end: Instant, start: Instant) -> TimeSpan {
        TimeSpan(nanoseconds: end.nanoseconds - start.nanoseconds)
    }

    package func addingSaturated(_ length: TimeSpan) -> Instant {
        Instant(nanoseconds.addingSaturated(length.nanoseconds))
    }

    package func subtractingSaturated(_ length: TimeSpan) -> Instant {
        Instant(nanoseconds.subtractingSaturated(length.nanoseconds))
    }
}

/// The earlier of two deadlines, of which nil means never.
@inline(__always)
func earlier(_ one: Instant?, _ other: Instant?) -> Instant? {
    guard let one, let other else { return one ?? other }
    return min(one, other)
}
