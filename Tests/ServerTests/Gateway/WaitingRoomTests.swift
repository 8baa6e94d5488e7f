import DiscoveryWire
import Testing

@testable import DiscoveryHTTP
@testable import DiscoveryServer

extension SourceAddress {
    /// 127.0.0.`number`.
    static func local(_ number: UInt8) -> SourceAddress {
        SourceAddress([127, 0, 0, number])
    }
}

@Suite struct WaitingRoomTests {
    private let room = WaitingRoom(for: "tests", size: 100)

    /// Takes all places that the address can get.
    private func fill(_ number: UInt8, percent: Int = 25, weight: Int = 1) -> [WaitingRoom.Place] {
        (0..<200).compactMap { _ in
            do {
                return try room.enter(from: .local(number), percentMax: percent, weight: weight)
            } catch {
                return nil
            }
        }
    }

    @Test func `one address gets half of the room, and nobody is locked out`() {
        var places = [fill(1), fill(2), fill(3), fill(4)]
        #expect(places.map(\.count) == [50, 25, 25, 3])
        places.removeAll()
        #expect(fill(4, percent: 100).count == 100)
    }

    @Test func `one huge piece of work leaves others their share`() {
        let places = [fill(1, weight: 1_000), fill(2)]
        #expect(places.map(\.count) == [1, 25])
    }

    @Test func `many addresses do not hold many times the room`() {
        let places = (1...100).map { fill($0) }
        #expect(places.prefix(37).joined().count == 200)
        #expect(places.dropFirst(37).allSatisfy { $0.count == 1 })
    }
}
