import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryHTTP
@testable import DiscoveryProtocolKit

@Suite struct EncodedListTests {
    private typealias List = EncodedList<Int>

    @Test func `blocks show neither in the bytes nor in the digest`() throws {
        let seed = Seed("LIST_SEED")
        var random = seed.generator
        let memory = MemoryBudget(bytesMax: .max)
        var (list, model) = (List(), [Int: (bytes: [UInt8], role: List.Role)]())
        var pieceCounts: [Int] = []
        for round in 0..<24 {
            var body = ResponseBody(.large, in: memory)
            // The list grows, shrinks to little, and grows again.
            let removedPercent: UInt64 = (8..<18).contains(round) ? 98 : 10
            for _ in 0..<150 {
                let key = Int(random.next() % 400)
                let count = random.next() % 50 == 0 ? 30_000 : 1 + Int(random.next() % 2_000)
                let bytes = [UInt8](repeating: UInt8(65 + random.next() % 26), count: count)
                let role = [List.Role.item, .opening, .closing][Int(random.next() % 3)]
                model[key] = random.next() % 100 < removedPercent ? nil : (bytes, role)
                try list.set(key, to: model[key]?.bytes ?? [], as: role, in: body.listMemory)
            }
            var (expected, previous, fresh) = ([UInt8](), List.Role.opening, List())
            for (key, item) in model.sorted(by: { $0.key < $1.key }) {
                if previous != .opening, item.role != .closing { expected += bytes(",") }
                expected += item.bytes
                previous = item.role
                try fresh.set(key, to: item.bytes, as: item.role, in: body.listMemory)
            }
            let digest = try list.append(to: &body)
            let written = try body.finish()
            let isSame = try written.bytes == expected && digest == fresh.append(to: &body)
            try #require(isSame && list.count == model.count, "\(seed), round \(round)")
            pieceCounts.append(written.pieces.count)
        }
        #expect(pieceCounts[7] > 3 && pieceCounts[17] < pieceCounts[7], "\(seed)")
    }

    @Test func `the digest depends on the order of the items`() throws {
        var body = ResponseBody(.large, in: MemoryBudget(bytesMax: .max))
        let memory = body.listMemory
        let digests = try [["a", "b"], ["b", "a"], ["a"], []].map { texts in
            var list = List()
            for (key, text) in texts.enumerated() { try list.set(key, to: bytes(text), in: memory) }
            return try list.append(to: &body)
        }
        #expect(Set(digests).count == 4)
    }
}
