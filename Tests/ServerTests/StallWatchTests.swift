import DiscoveryCore
import Testing

@testable import DiscoveryServer

@Suite struct StallWatchTests {
    private static let due = 100 * Duration.second

    @Test func `a node that is run in time, or a little late, was not stopped`() {
        let watch = StallWatch()
        #expect(!watch.isBehindStall(at: Self.due), "nobody waits for anything")
        watch.ran(at: 0, next: Self.due)
        for lateness in [-Duration.second, 0, 2 * Duration.second] {
            #expect(!watch.isBehindStall(at: Self.due + lateness))
        }
        watch.ran(at: 0, next: nil)
        #expect(!watch.isBehindStall(at: 2 * Self.due))
    }

    /// Defect: a node that wanted to be run at once, however late it was, took that for a stop.
    @Test func `a node that is to be run at once was not stopped a moment ago`() {
        let watch = StallWatch()
        watch.ran(at: Self.due, next: .min)
        #expect(!watch.isBehindStall(at: Self.due + Duration.second))
    }

    @Test func `for a second behind a stop, what is read is from before it`() {
        let watch = StallWatch()
        watch.ran(at: 0, next: Self.due)
        let end = Self.due + 3 * Duration.second
        #expect(watch.isBehindStall(at: end))
        watch.ran(at: 0, next: 2 * Self.due)
        #expect(watch.isBehindStall(at: end + Duration.second - 1))
        #expect(!watch.isBehindStall(at: end + Duration.second))
    }

    @Test func `a backlog behind a stop is from before it, however long it takes`() {
        let watch = StallWatch()
        watch.ran(at: 0, next: Self.due)
        #expect(!watch.isBehindStall(at: Self.due, hasBacklog: true), "there was no stop")
        var now = Self.due + 3 * Duration.second
        for _ in 0..<10 {
            #expect(watch.isBehindStall(at: now, hasBacklog: true))
            watch.ran(at: now, next: nil)
            now += Duration.second / 2
        }
        #expect(watch.isBehindStall(at: now), "the turn that takes the rest")
        #expect(!watch.isBehindStall(at: now + Duration.second))
    }
}
