/// A time of day. Such times come from other programs and from clocks that jump, so arithmetic with
/// them saturates. Messages and versions carry the bare `nanoseconds`.
package struct WallTime: Comparable, Sendable {
    /// Since 1970.
    package let nanoseconds: Int64

    package init(_ nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    static var min: WallTime { WallTime(.min) }

    package static func < (one: WallTime, other: WallTime) -> Bool {
        one.nanoseconds < other.nanoseconds
    }

    package static func + (time: WallTime, length: Int64) -> WallTime {
        WallTime(time.nanoseconds.addingSaturated(length))
    }

    package static func - (time: WallTime, length: Int64) -> WallTime {
        WallTime(time.nanoseconds.subtractingSaturated(length))
    }

    package static func - (end: WallTime, start: WallTime) -> Int64 {
        end.nanoseconds.subtractingSaturated(start.nanoseconds)
    }
}

extension Moment {
    var wallTime: WallTime { WallTime(wall) }
}
