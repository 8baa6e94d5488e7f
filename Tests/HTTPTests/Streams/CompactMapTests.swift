import DiscoveryCore
import Testing

@testable import DiscoveryHTTP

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
            #expect(map.storedKey(key) == (model[key] == nil ? nil : key))
        }
    }

    /// Defect: a stream kept a megabyte, uncounted, after its client had unsubscribed.
    @Test func `the table shrinks with its entries`() {
        var map = CompactMap<Int, Int>()
        for key in 0..<7_000 { map[key] = key }
        for key in (1..<7_000).reversed() {
            #expect(map.removeValue(forKey: key) == key && map.others.capacity <= 4 * map.count)
        }
        #expect(map.others.capacity == 0 && map[0] == 0)
    }
}
