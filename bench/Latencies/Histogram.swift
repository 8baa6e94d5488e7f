/// Counts latencies in fixed memory, so that recording allocates nothing during a measurement.
///
/// Values share a bucket if their leading ten bits are equal. A percentile is therefore at most
/// 0.2 % above the sample of that rank, and never below it.
public struct Histogram: Sendable {
    private static let leadingBits = 10
    private static let bucketsPerDoubling = 1 << (leadingBits - 1)

    private var counts = [UInt64](repeating: 0, count: bucket(of: .max) + 1)
    public private(set) var totalCount: UInt64 = 0
    public private(set) var max: UInt64 = 0

    public init() {}

    public mutating func record(_ value: UInt64) {
        counts[Self.bucket(of: value)] += 1
        totalCount += 1
        max = Swift.max(max, value)
    }

    public mutating func add(_ other: Histogram) {
        for bucket in 0...Self.bucket(of: other.max) { counts[bucket] += other.counts[bucket] }
        totalCount += other.totalCount
        max = Swift.max(max, other.max)
    }

    /// The value that `percentile` percent of the samples do not exceed. 0 without samples.
    public func valueAtPercentile(_ percentile: Double) -> UInt64 {
        // Integers find the rank: 99.9 is inexact as a Double, and could give the next sample.
        let millionths = UInt64((percentile * 10_000).rounded())
        let rank = Swift.max((totalCount * millionths + 999_999) / 1_000_000, 1)
        var seen: UInt64 = 0
        for bucket in 0..<Self.bucket(of: max) {
            seen += counts[bucket]
            if seen >= rank { return Self.lowest(in: bucket + 1) - 1 }
        }
        return max
    }

    private static func bucket(of value: UInt64) -> Int {
        let droppedBits = Swift.max(UInt64.bitWidth - value.leadingZeroBitCount - leadingBits, 0)
        return droppedBits * bucketsPerDoubling + Int(value >> droppedBits)
    }

    private static func lowest(in bucket: Int) -> UInt64 {
        let droppedBits = Swift.max(bucket / bucketsPerDoubling - 1, 0)
        return UInt64(bucket - droppedBits * bucketsPerDoubling) << droppedBits
    }
}
