import Testing

@testable import DiscoveryHTTP

struct BytesTests {
    @Test(arguments: [0x20, 0x21] as [UInt8], [0x21, 0x7E, 0x80, 0xFF] as [UInt8])
    func `every control byte is found at every place`(_ lowest: UInt8, _ filler: UInt8) {
        for byte in UInt8.min...UInt8.max {
            let found = (0..<19).map { place in
                var bytes = [UInt8](repeating: filler, count: 19)
                bytes[place] = byte
                return bytes.span.firstControl(from: 0, below: lowest)
            }
            #expect(found == (0..<19).map { byte < lowest || byte == 0x7F ? $0 : 19 })
        }
    }
}
