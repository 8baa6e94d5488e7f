import BenchLatencies
import Testing

@Suite struct HistogramTests {
    /// Values of all magnitudes up to `bits`, the same in every run.
    private func samples(count: Int, bits: UInt64) -> [UInt64] {
        (1...UInt64(count)).map { index in
            (index &* 0x9E37_79B9_7F4A_7C15) >> (64 - bits + index % bits)
        }
    }

    @Test(arguments: [1, 2, 100, 1_000, 50_001], [8, 20, 36, 64] as [UInt64])
    func `percentiles are within a five-hundredth of the sorted samples`(count: Int, bits: UInt64) {
        let samples = samples(count: count, bits: bits)
        var (histogram, other) = (Histogram(), Histogram())
        for sample in samples[..<(count / 2)] { histogram.record(sample) }
        for sample in samples[(count / 2)...] { other.record(sample) }
        histogram.add(other)
        let sorted = samples.sorted()
        #expect(histogram.totalCount == count && histogram.max == sorted.last)
        for permille in [0, 1, 250, 500, 900, 990, 999, 1_000] {
            let exact = sorted[max((count * permille + 999) / 1_000, 1) - 1]
            let found = histogram.valueAtPercentile(Double(permille) / 10)
            #expect(found >= exact && found - exact <= exact / 500, "\(permille) of 1,000")
        }
    }

    @Test func `one stall among a thousand is above p99.9, and is not lost`() {
        var histogram = Histogram()
        #expect(histogram.valueAtPercentile(99.9) == 0)
        for _ in 1...999 { histogram.record(7) }
        histogram.record(.max)
        #expect(histogram.valueAtPercentile(99.9) == 7 && histogram.valueAtPercentile(100) == .max)
    }
}
