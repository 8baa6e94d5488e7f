import TestSupport
import Testing

@testable import DiscoveryCore

struct PeerLinkTests {
    private let settings = ClusterSettings()
    private var link = PeerLink()
    private var now = TestNode.start.monotonic

    private mutating func deliver(_ size: Int, in milliseconds: Int) {
        let flight = PeerLink.Flight(call: 1, sent: now)
        now = now + milliseconds * TimeSpan.millisecond
        link.noteResponse(at: now)
        link.noteDelivery(of: size, by: flight, windowMax: 8 * settings.batchBytesMax, at: now)
    }

    private mutating func ping(after seconds: Int) {
        now = now + seconds * TimeSpan.second
        link.noteResponse(at: now)
    }

    @Test mutating func `the time-out follows the round trip, and not a pause of the peer`() {
        deliver(100, in: 300)
        #expect(link.patience(settings) == 4_400 * TimeSpan.millisecond)
        deliver(100, in: 4_000)
        deliver(100, in: 300)
        #expect(link.roundTrip == 300 * TimeSpan.millisecond)
    }

    @Test mutating func `only full batches open the window, and late ones close it`() {
        for _ in 0..<100 { deliver(900, in: 100) }
        #expect(link.flightCount(settings) == 1)
        for _ in 0..<10 { deliver(settings.batchBytesMax, in: 200) }
        #expect(link.flightCount(settings) == PeerLink.flightsMax)
        for _ in 0..<30 { deliver(link.batchBytes(settings), in: 3_000) }
        #expect(link.window == 1_024)
    }

    @Test mutating func `work and time make a link steady, and pings do not`() {
        ping(after: 0)
        link.noteFailure(nextTry: now)
        for _ in 0..<20 { ping(after: 3) }
        #expect(!link.isSteady && !link.makesProgress(at: now))
        deliver(100, in: 1)
        ping(after: 19)
        #expect(!link.isSteady)
        ping(after: 1)
        #expect(link.isSteady)
    }
}
