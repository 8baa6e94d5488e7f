import Testing

@testable import DiscoveryHTTP

@Suite struct SourceScopeTests {
    private func scope(_ start: [UInt8], of count: Int = 4) -> SourceAddress.Scope {
        SourceAddress((start + Array(repeating: 0, count: count - start.count))[...]).scope
    }

    @Test func `private ranges end where their RFCs say`() {
        let inside: [[UInt8]] = [
            [10], [172, 16], [172, 31], [192, 168], [100, 64], [100, 127],
        ]
        let outside: [[UInt8]] = [
            [11], [172, 15], [172, 32], [192, 169], [100, 63], [100, 128],
        ]
        for start in inside { #expect(scope(start) == .privateNetwork, "\(start)") }
        for start in outside { #expect(scope(start) == .internet, "\(start)") }
        let six: [[UInt8]] = [[0xFC], [0xFD], [0xFE, 0x80], [0x20, 1], []]
        #expect(
            six.map { scope($0, of: 16) } == [
                .privateNetwork, .privateNetwork, .privateNetwork, .internet, .loopback,
            ])
        #expect(scope([127, 9]) == .loopback)
    }
}
