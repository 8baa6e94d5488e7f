/// A time of day. Such times come from other programs and from clocks that jump, so arithmetic with
/// them saturates.
package struct WallTime: Comparable, Hashable, Sendable {
    /// Since 1970.
    package let nanoseconds: Int64

    package init(_ nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    package var milliseconds: Int64 { (self - .epoch) / .millisecond }

    package static var epoch: WallTime { WallTime(0) }
    package static var min: WallTime { WallTime(.min) }

    package static func < (one: WallTime, other: WallTime) -> Bool {
        one.nanoseconds < other.nanoseconds
    }

    package static func + (time: WallTime, length: TimeSpan) -> WallTime {
        WallTime(time.nanoseconds.addingSaturated(length.nanoseconds))
    }

    package static func - (time: WallTime, length: TimeSpan) -> WallTime {
        WallTime(time.nanoseconds.subtractingSaturated(length.nanoseconds))
    }

    package static func - (end: WallTime, start: WallTime) -> TimeSpan {
        TimeSpan(nanoseconds: end.nanoseconds.subtractingSaturated(start.nanoseconds))
    }
}
