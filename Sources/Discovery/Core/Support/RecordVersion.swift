/// Orders the writes of one key. It is the wall time of the write, raised where it has to beat a
/// known version; see `Step.nextVersion`. Clients know it as `dirty_timestamp`.
package struct RecordVersion: Comparable, CustomStringConvertible, Hashable, Sendable {
    package let rawValue: Int64

    package init(_ rawValue: Int64) { self.rawValue = rawValue }
    package init(at time: WallTime) { rawValue = time.nanoseconds }

    /// Stands for no write at all.
    package static var zero: RecordVersion { RecordVersion(0) }
    package static var min: RecordVersion { RecordVersion(.min) }

    /// Roughly when the write was made, by its node's clock.
    package var time: WallTime { WallTime(rawValue) }
    package var next: RecordVersion { advanced(by: 1) }
    package var description: String { "\(rawValue)" }

    /// Nodes raise a version by 1 at a time, and the writes of clients are microseconds apart.
    package static var raiseMax: TimeSpan { 1_000 * TimeSpan.nanosecond }

    package func isOfSameWrite(as other: RecordVersion) -> Bool {
        (time - other.time).magnitude < Self.raiseMax
    }

    /// Saturates, because versions arrive from other programs.
    package func advanced(by count: Int64) -> RecordVersion {
        RecordVersion(rawValue.addingSaturated(count))
    }

    package static func < (one: RecordVersion, other: RecordVersion) -> Bool {
        one.rawValue < other.rawValue
    }
}
