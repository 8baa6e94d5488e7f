import DiscoveryCore
import DiscoveryHTTP
import Testing

@Suite struct CompactMapTests {
    @Test func `after any changes it holds what a dictionary holds`() {
        var (map, model) = (CompactMap<UInt64, Int>(), [UInt64: Int]())
        var random = SplitMix64(seed: 1)
        for round in 0..<2_000 {
            let key = random.next() % 4
            if random.next().isMultiple(of: 2) {
                (map[key], model[key]) = (round, round)
            } else {
                #expect(map.removeValue(forKey: key) == model.removeValue(forKey: key))
            }
            #expect(Dictionary(uniqueKeysWithValues: map.entries.map { ($0, $1) }) == model)
            #expect(map.count == model.count && map.isEmpty == (map.first == nil))
            #expect((0..<4).allSatisfy { map[$0] == model[$0] })
        }
    }
}
