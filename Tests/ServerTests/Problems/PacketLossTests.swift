import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryHTTP
@testable import DiscoveryServer

@Suite struct PacketLossTests {
    private let loss = PacketLoss()

    private func time(_ second: Int) -> Instant { Instant(0) + second * TimeSpan.second }

    private func send(_ sent: UInt32, repeating repeated: UInt32, in seconds: Range<Int>) {
        for second in seconds {
            loss.note(PacketCounts(sent: sent, repeated: repeated), to: "a", at: time(second))
        }
    }

    @Test func `heavy loss shows soon after a long good time, and ends with the fault`() {
        send(10, repeating: 0, in: 0..<1_000)
        send(10, repeating: 4, in: 1_000..<1_010)
        #expect(loss.lossyPeers(at: time(1_010)) == ["a"])
        send(10, repeating: 0, in: 1_010..<1_020)
        #expect(loss.lossyPeers(at: time(1_020)).isEmpty)
    }

    @Test func `the usual loss of a long link is no problem`() {
        send(1_000, repeating: 40, in: 0..<100)
        #expect(loss.lossyPeers(at: time(100)).isEmpty)
    }

    @Test func `a few losses on an idle link are no problem`() {
        send(2, repeating: 1, in: 0..<4)
        #expect(loss.lossyPeers(at: time(4)).isEmpty)
    }

    @Test func `a peer that is no longer called is forgotten`() {
        send(10, repeating: 5, in: 0..<60)
        #expect(loss.lossyPeers(at: time(60)) == ["a"])
        #expect(loss.lossyPeers(at: time(180)).isEmpty)
    }
}
