import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct StallWatchTests {
    private static let due = Instant(after: 100 * TimeSpan.second)

    @Test func `a node that is run in time, or a little late, was not stopped`() {
        let watch = StallWatch()
        #expect(!watch.isBehindStall(at: Self.due), "nobody waits for anything")
        watch.ran(at: 0, next: Self.due)
        for lateness in [-TimeSpan.second, 0, 2 * TimeSpan.second] {
            #expect(!watch.isBehindStall(at: Self.due + lateness))
        }
        watch.ran(at: 0, next: nil)
        #expect(!watch.isBehindStall(at: Self.due + TimeSpan.hour))
    }

    /// Defect: a node that wanted to be run at once, however late it was, took that for a stop.
    @Test func `a node that is to be run at once was not stopped a moment ago`() {
        let watch = StallWatch()
        watch.ran(at: Self.due, next: .min)
        #expect(!watch.isBehindStall(at: Self.due + TimeSpan.second))
    }

    @Test func `for a second behind a stop, what is read is from before it`() {
        let watch = StallWatch()
        watch.ran(at: 0, next: Self.due)
        let end = Self.due + 3 * TimeSpan.second
        #expect(watch.isBehindStall(at: end))
        watch.ran(at: 0, next: Self.due + TimeSpan.hour)
        #expect(watch.isBehindStall(at: end + TimeSpan.second - 1))
        #expect(!watch.isBehindStall(at: end + TimeSpan.second))
    }

    @Test func `a backlog behind a stop is from before it, however long it takes`() {
        let watch = StallWatch()
        watch.ran(at: 0, next: Self.due)
        #expect(!watch.isBehindStall(at: Self.due, hasBacklog: true), "there was no stop")
        var now = Self.due + 3 * TimeSpan.second
        for _ in 0..<10 {
            #expect(watch.isBehindStall(at: now, hasBacklog: true))
            watch.ran(at: now, next: nil)
            now += TimeSpan.second / 2
        }
        #expect(watch.isBehindStall(at: now), "the turn that takes the rest")
        #expect(!watch.isBehindStall(at: now + TimeSpan.second))
    }
}
