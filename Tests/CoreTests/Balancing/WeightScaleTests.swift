import Testing

@testable import DiscoveryCore

struct WeightScaleTests {
    @Test(
        arguments: [
            ([1_000, 158], [19, 3]), ([125, 1_000], [1, 8]), ([1_000, 1_667], [3, 5]), ([7], [1]),
            ([1, 1_000], [1, 1_000]),
        ] as [([Int64], [Int64])])
    func `weights become the smallest with their proportions`(weights: [Int64], small: [Int64]) {
        #expect(weights.map(WeightScale(reducing: weights).scaled) == small)
    }

    @Test func `no weight moves by more than half a percent`() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            let range = [10, 5_000, UInt64(Balancing.weightMax)][Int(random.next() % 3)]
            let weights = (0..<4).map { _ in 1 + Int64(random.next() % range) }.sorted()
            let small = weights.map(WeightScale(reducing: weights).scaled)
            let factors = zip(small, weights).map { Double($0) / Double($1) }
            #expect(small[0] <= 100 && factors.allSatisfy { abs($0 / factors[0] - 1) <= 0.005_001 })
        }
    }
}
