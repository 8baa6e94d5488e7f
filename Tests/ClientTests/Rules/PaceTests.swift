import DiscoveryClientRules
import DiscoveryJSONAndForms
import Testing

@Suite struct PaceTests {
    private typealias Row = (
        last: HeartbeatPace.Step, code: ResultCode?, next: HeartbeatPace.Step,
        milliseconds: ClosedRange<Int>
    )

    private static let heartbeats: [Row] = [
        (.register, .success, .renew, 27_000...30_000), (.renew, .success, .renew, 27_000...30_000),
        (.renew, .notFound, .register, 0...0), (.renew, nil, .renew, 50...100),
        (.renew, .unavailable, .renew, 50...100), (.renew, .notReady, .renew, 50...100),
        (.renew, .forbidden, .renew, 50...100), (.register, nil, .register, 50...100),
        (.register, .invalid, .register, 50...100), (.register, .notFound, .register, 50...100),
    ]

    @Test func `a provider's next step follows from the last code`() {
        var random = SystemRandomNumberGenerator()
        for row in Self.heartbeats {
            var pace = HeartbeatPace()
            let next = pace.next(
                after: row.last, code: row.code, interval: .seconds(30), using: &random)
            let milliseconds = Int(next.pause / .milliseconds(1))
            #expect(next.step == row.next && row.milliseconds.contains(milliseconds), "\(row)")
        }
    }

    @Test func `failures never delay a heartbeat beyond its interval`() {
        var (pace, random) = (HeartbeatPace(), SystemRandomNumberGenerator())
        let pauses = (0..<12).map { _ in
            pace.next(after: .renew, code: nil, interval: .seconds(2), using: &random).pause
        }
        #expect(pauses.max() == .seconds(2))
    }

    @Test(arguments: [
        (PollPace.Outcome.news, 0, false), (.news, 30_000, false), (.noNews, 30_000, false),
        (.noNews, 1_000, false), (.noNews, 999, true), (.failure, 0, true),
        (.failure, 30_000, true),
    ])
    func `a consumer pauses after a failure, and after a quick response without news`(
        outcome: PollPace.Outcome, milliseconds: Int, pauses: Bool
    ) {
        var (pace, random) = (PollPace(), SystemRandomNumberGenerator())
        let pause = pace.pause(
            after: outcome, in: .milliseconds(milliseconds), of: .seconds(40), using: &random)
        #expect((pause != nil) == pauses)
    }

    @Test func `after ten quick changes each poll pauses, until a response is slow`() {
        var (pace, random) = (PollPace(), SystemRandomNumberGenerator())
        func pauses(_ count: Int, taking time: Duration) -> [Duration?] {
            (0..<count).map { _ in
                pace.pause(after: .news, in: time, of: .seconds(30), using: &random)
            }
        }
        let burst: [Duration?] =
            Array(repeating: nil, count: 10) + Array(repeating: .milliseconds(50), count: 5)
        #expect(pauses(15, taking: .milliseconds(49)) == burst)
        #expect(pauses(1, taking: .milliseconds(50)) == [nil])
        #expect(pauses(15, taking: .zero) == burst)
    }

    @Test func `pauses double up to a limit, and are half random`() {
        var backoff = Backoff()
        var random = SystemRandomNumberGenerator()
        for step in [100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000] {
            let pause = backoff.pause(using: &random)
            #expect(pause >= .milliseconds(step / 2) && pause <= .milliseconds(step))
        }
        backoff.reset()
        #expect(backoff.pause(using: &random) <= .milliseconds(100))
    }
}
