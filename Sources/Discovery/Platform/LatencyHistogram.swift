/// The histogram of `/metrics`, whose buckets double.
package typealias LatencyHistogram = Histogram<24>

/// How long things took, from 10 µs to 42 s. Each of these 22 doublings is divided into equal
/// steps, so `size` is 22 times the number of steps, plus one bucket at each end.
///
/// A value without storage of its own on the heap: `record` never allocates, and a copy is a
/// snapshot. Each thread keeps its own, and `merge` adds them up.
@usableFromInline
package struct Histogram<let size: Int>: Sendable {
    /// The first bucket holds everything up to this: a renewal takes about as long.
    @inlinable package static var firstBoundNanoseconds: UInt64 { 10_000 }
    @inlinable package static var boundsCount: Int { size - 1 }
    /// 10 µs · 2^22 is 41.9 s: the longest hold of a poll lies below it.
    @inlinable static var steps: Int { (size - 2) / 22 }

    /// Per bucket, the last one for everything beyond the last bound.
    @usableFromInline var counts = InlineArray<size, UInt64>(repeating: 0)
    /// The sum of all durations in nanoseconds. Stays at its maximum instead of overflowing.
    @usableFromInline package var sumNanoseconds: UInt64 = 0
    @usableFromInline package var maxNanoseconds: UInt64 = 0

    package init() {}

    /// Counts one duration. A negative one counts as 0.
    @inlinable package mutating func record(nanoseconds: Int64) {
        let taken = UInt64(max(nanoseconds, 0))
        counts[Self.bucket(of: taken)] &+= 1
        maxNanoseconds = max(maxNanoseconds, taken)
        let (sum, overflow) = sumNanoseconds.addingReportingOverflow(taken)
        sumNanoseconds = overflow ? .max : sum
    }

    /// Adds everything that `other` has counted.
    package mutating func merge(_ other: Self) {
        for index in counts.indices { counts[index] &+= other.counts[index] }
        maxNanoseconds = max(maxNanoseconds, other.maxNanoseconds)
        let (sum, overflow) = sumNanoseconds.addingReportingOverflow(other.sumNanoseconds)
        sumNanoseconds = overflow ? .max : sum
    }

    /// How many durations were counted.
    package var count: UInt64 {
        var total: UInt64 = 0
        for index in counts.indices { total &+= counts[index] }
        return total
    }

    /// For each bound, how many took at most that long.
    package var cumulative: [(boundNanoseconds: UInt64, count: UInt64)] {
        var total: UInt64 = 0
        return (0..<Self.boundsCount).map { index in
            total &+= counts[index]
            let (doubling, step) = index.quotientAndRemainder(dividingBy: Self.steps)
            let base = Self.firstBoundNanoseconds << doubling
            return (base + base * UInt64(step) / UInt64(Self.steps), total)
        }
    }

    /// The duration that so many of a thousand do not exceed, rounded up by at most one step.
    package func nanoseconds(atPermille permille: UInt64) -> UInt64 {
        let rank = (count * permille + 999) / 1_000
        return min(cumulative.first { $0.count >= rank }?.boundNanoseconds ?? .max, maxNanoseconds)
    }

    /// The first bucket whose bound is not below the duration.
    @inlinable static func bucket(of nanoseconds: UInt64) -> Int {
        guard nanoseconds > firstBoundNanoseconds else { return 0 }
        let below = nanoseconds - 1
        let doubling = UInt64.bitWidth - 1 - (below / firstBoundNanoseconds).leadingZeroBitCount
        let step = (below &* UInt64(steps)) >> doubling / firstBoundNanoseconds
        return doubling < 22 ? (doubling - 1) * steps + Int(step) + 1 : boundsCount
    }
}
