/// A duration, which may be negative. It has half the size of Swift's `Duration`, and is what the
/// wire and the store carry.
@usableFromInline
package struct TimeSpan: AdditiveArithmetic, Comparable, Hashable, Sendable {
    @usableFromInline package let nanoseconds: Int64

    @inlinable package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    @inlinable package static var zero: Self { Self(nanoseconds: 0) }
    @inlinable package static var nanosecond: Self { Self(nanoseconds: 1) }
    @inlinable package static var millisecond: Self { Self(nanoseconds: 1_000_000) }
    @inlinable package static var second: Self { 1_000 * millisecond }
    @inlinable package static var minute: Self { 60 * second }
    @inlinable package static var hour: Self { 60 * minute }
    @inlinable package static var day: Self { 24 * hour }
    @inlinable package static var min: Self { Self(nanoseconds: .min) }
    @inlinable package static var max: Self { Self(nanoseconds: .max) }

    @inlinable package var magnitude: Self {
        self < .zero ? .zero.subtractingSaturated(self) : self
    }

    @inlinable package static func == (one: Self, other: Self) -> Bool {
        one.nanoseconds == other.nanoseconds
    }

    @inlinable package static func < (one: Self, other: Self) -> Bool {
        one.nanoseconds < other.nanoseconds
    }

    @inlinable package static func + (one: Self, other: Self) -> Self {
        Self(nanoseconds: one.nanoseconds + other.nanoseconds)
    }

    @inlinable package static func - (one: Self, other: Self) -> Self {
        Self(nanoseconds: one.nanoseconds - other.nanoseconds)
    }

    @inlinable package static prefix func - (span: Self) -> Self { .zero - span }

    @inlinable package static func * (factor: some BinaryInteger, span: Self) -> Self {
        Self(nanoseconds: Int64(factor) * span.nanoseconds)
    }

    @inlinable package static func * (span: Self, factor: some BinaryInteger) -> Self {
        factor * span
    }

    @inlinable package static func / (span: Self, divisor: Int) -> Self {
        Self(nanoseconds: span.nanoseconds / Int64(divisor))
    }

    /// How many whole units the span has.
    @inlinable package static func / (span: Self, unit: Self) -> Int64 {
        span.nanoseconds / unit.nanoseconds
    }

    @inlinable package func addingSaturated(_ other: Self) -> Self {
        Self(nanoseconds: nanoseconds.addingSaturated(other.nanoseconds))
    }

    @inlinable package func subtractingSaturated(_ other: Self) -> Self {
        Self(nanoseconds: nanoseconds.subtractingSaturated(other.nanoseconds))
    }
}

/// Times and durations arrive from other programs, so arithmetic with them must not trap.
extension Int64 {
    /// The sum, or the nearest `Int64` if it overflows.
    @inlinable package func addingSaturated(_ other: Int64) -> Int64 {
        let (sum, overflow) = addingReportingOverflow(other)
        return overflow ? (other < 0 ? .min : .max) : sum
    }

    /// The difference, or the nearest `Int64` if it overflows.
    @inlinable package func subtractingSaturated(_ other: Int64) -> Int64 {
        let (difference, overflow) = subtractingReportingOverflow(other)
        return overflow ? (other < 0 ? .max : .min) : difference
    }
}
