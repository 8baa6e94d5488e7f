import Testing

@testable import DiscoveryHTTP
@testable import DiscoveryServer

@Suite struct RateLimiterTests {
    private let second: Int64 = 1_000_000_000

    private func source(_ number: UInt8) -> SourceAddress {
        SourceAddress([127, 0, 0, number])
    }

    private func rates(_ mode: ClientSettings.Mode) -> RateLimiter {
        var settings = ClientSettings()
        settings.mode = mode
        settings.requestsPerSecond = 10
        return RateLimiter(settings: settings)
    }

    @Test func `a client may send its requests of ten seconds at once, then one at a time`() {
        let rates = rates(.enforce)
        for _ in 0..<100 { #expect(rates.judge(source(1), at: 0) == .serve) }
        #expect(rates.judge(source(1), at: 0) == .postpone)
        #expect(rates.judge(source(2), at: 0) == .serve)
        #expect(rates.judge(source(1), at: second / 10) == .serve)
        #expect(rates.judge(source(1), at: second / 10) == .postpone)
        #expect(rates.lateTotal == 2)
        for _ in 0..<100 { #expect(rates.judge(source(1), at: 60 * second) == .serve) }
    }

    @Test func `report lets everybody pass, and names the busiest clients`() {
        let rates = rates(.report)
        for _ in 0..<150 { #expect(rates.judge(source(1), at: 0) == .serve) }
        for _ in 0..<200 { #expect(rates.judge(source(2), at: 0) == .serve) }
        let busiest = RateLimiter.busiest([rates, rates], at: 0)
        #expect(
            busiest.map { "\($0.source) \($0.requests) \($0.late)" }
                == ["127.0.0.2 400 200", "127.0.0.1 300 100"])
        #expect(rates.judge(source(3), at: 60 * second) == .serve)
        #expect(
            RateLimiter.busiest([rates], at: 119 * second).map(\.requests) == [200, 150],
            "of the last minute")
        #expect(RateLimiter.busiest([rates], at: 120 * second).map(\.requests) == [1])
        #expect(RateLimiter.busiest([rates], at: 500 * second).isEmpty)
    }

    @Test func `the busiest clients are not those of hours ago`() {
        let (idle, woken) = (rates(.report), rates(.report))
        for rates in [idle, woken] { _ = rates.judge(source(1), at: 0) }
        #expect(RateLimiter.busiest([idle], at: 7_200 * second).isEmpty)
        _ = woken.judge(source(2), at: 7_200 * second)
        #expect(RateLimiter.busiest([woken], at: 7_200 * second).map(\.source) == [source(2)])
    }

    @Test func `only a hundred requests of an address wait in each second`() {
        let rates = rates(.enforce)
        for now in [0, second] {
            let verdicts = (0..<500).map { _ in rates.judge(source(1), at: now) }
            #expect(verdicts.filter { $0 == .postpone }.count == 100)
            #expect(verdicts.last == .refuse)
        }
    }
}
