import Testing

@testable import DiscoveryHTTP

@Suite struct RecentMaximumTests {
    private let second: UInt64 = 1_000_000_000

    @Test func `a value counts for one to two minutes`() {
        var recent = RecentMaximum()
        recent.record(9, at: 59 * second)
        recent.record(4, at: 61 * second)
        #expect([61, 119, 120, 179, 180].map { recent.value(at: $0 * second) } == [9, 9, 4, 4, 0])
    }

    @Test func `reading the statistics does not hide a long turn from the next reader`() {
        let handle = LoopHandle(index: 0)
        var statistics = LoopStatistics()
        statistics.longestTurns.record(300, at: nanoseconds(of: steadyClock))
        handle.publish(statistics)
        #expect((0..<2).map { _ in handle.statistics().turnNanosecondsMax } == [300, 300])
    }
}
