public import DiscoveryCore

// Tests may write times, durations and versions as numbers of nanoseconds, and compute with them.

extension TimeSpan: ExpressibleByIntegerLiteral {
    @usableFromInline package init(integerLiteral value: Int64) { self.init(nanoseconds: value) }
}

extension WallTime: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: Int64) { self.init(value) }

    package static func += (time: inout Self, length: TimeSpan) { time = time + length }
    package static func -= (time: inout Self, length: TimeSpan) { time = time - length }
}

extension Instant: ExpressibleByIntegerLiteral {
    @usableFromInline package init(integerLiteral value: Int64) { self.init(value) }
    package init(after length: TimeSpan) { self.init(length.nanoseconds) }

    package static func += (time: inout Self, length: TimeSpan) { time = time + length }
}

extension RecordVersion: ExpressibleByIntegerLiteral {
    package init(integerLiteral value: Int64) { self.init(value) }

    package static func + (version: Self, span: TimeSpan) -> Self { Self(at: version.time + span) }
    package static func - (version: Self, span: TimeSpan) -> Self { Self(at: version.time - span) }
}

extension Moment {
    /// The version of a write at this moment.
    package var version: RecordVersion { RecordVersion(at: wall) }
}
