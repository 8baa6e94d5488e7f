import DiscoveryCore
import DiscoveryHTTP
import DiscoveryNativeAPI
import DiscoveryWire
import TestSupport
import Testing

struct CompressedExchangeTests {
    private func compressed(_ body: [UInt8]) -> [UInt8] {
        var call = OutgoingCall(
            .post, "/", at: CallAddress(host: "127.0.0.1", port: 1), timeoutMilliseconds: 0,
            replyBytesMax: 0)
        call.body = body
        call.compress()
        return call.body
    }

    @Test(arguments: [1_024, 256 * 1_024])
    func `the most uniform message of a node is accepted`(count: Int) throws {
        let message = [UInt8](repeating: 0, count: count)
        #expect(try CompressedExchange.unpack(compressed(message)) == message)
    }

    @Test func `an oversized message is refused with the limit`() {
        let packed = compressed([UInt8](repeating: 0, count: 256 * 1_024 + 1))
        let rejection = #expect(throws: Rejection.self) { try CompressedExchange.unpack(packed) }
        #expect(rejection?.message.contains("expands to more than 262144 bytes") == true)
    }

    @Test func `a fuzzed message is refused, or arrives unchanged`() {
        let message = (0..<500).flatMap { "host-\($0)".utf8 }
        let packed = compressed(message)
        var random = SplitMix64(seed: 1)
        for position in packed.indices {
            #expect(throws: Rejection.self) {
                try CompressedExchange.unpack(Array(packed[..<position]))
            }
            var damaged = packed
            damaged[position] ^= UInt8.random(in: 1...255, using: &random)
            if case .success(let read) = Result(catching: { try CompressedExchange.unpack(damaged) }
            ) {
                #expect(read == message)
            }
        }
    }
}
