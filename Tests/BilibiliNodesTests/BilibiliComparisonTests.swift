import DiscoveryBilibiliNodes
import DiscoveryCore
import TestSupport
import Testing

/// Comparisons with a bilibili node, which can only send its whole registry at once.
struct BilibiliComparisonTests {
    private let alive = PeerAnswer.Outcome.answered(code: 0, nil)
    private let settings = BilibiliSettings()

    private func holdings(_ hosts: String...) -> BilibiliHoldings {
        BilibiliHoldings(hosts.map { record($0) }, skipped: 0, buckets: 8)
    }

    private func outcome(_ line: TestLine, _ call: UInt64) -> PeerReply.Outcome? {
        line.take(call)?.outcome
    }

    @Test func `everything is fetched once, and answers all questions of a comparison`() {
        let line = TestLine.toBilibili()
        let held = holdings("h1", "h2")
        let sums = line.call(.compare(digest: 5))
        #expect(line.contents == [.fetchAll])
        #expect(line.requests.map(\.timeout) == [settings.fetchAllTimeout])
        line.answer(.all(held))
        #expect(outcome(line, sums) == .answered(.digests(held.digests, isComplete: true)))
        let entries = line.call(.entries(Entries(buckets: Array(0..<8))))
        #expect(line.requests.isEmpty)
        guard case .answered(.entries(let told))? = outcome(line, entries) else {
            Issue.record("no answer")
            return
        }
        #expect(Set(told.records.map(\.key)) == [key("h1"), key("h2")])
        #expect(told.bucketCount == 8)
    }

    /// Defect: what each bilibili node held stayed in memory, up to an eighth of it for each.
    @Test func `only what the last four bilibili nodes held is kept`() {
        let line = TestLine()
        let addresses = (1...5).map { "d\($0):7171" }
        for address in addresses {
            let call = line.call(.compare(digest: 5), at: address)
            line.answer(alive)
            line.answer(.all(holdings("h1")))
            #expect(line.take(call) != nil)
            line.now += 1
        }
        let kept = addresses.map { address in
            let call = line.call(.entries(Entries(buckets: [0])), at: address)
            return outcome(line, call) != .answered(.later)
        }
        #expect(kept == [false, true, true, true, true])
    }

    @Test func `between two comparisons a bilibili node is only pinged`() {
        let line = TestLine.toBilibili()
        _ = line.call(.compare(digest: 5))
        line.answer(.all(holdings()))
        for isThere in [true, false] {
            line.now += 10 * TimeSpan.second
            let call = line.call(.compare(digest: 5))
            #expect(line.contents == [.nodes])
            line.answer(isThere ? alive : .noAnswer("refused"))
            #expect(outcome(line, call) == (isThere ? .answered(.later) : .failed("refused")))
        }
    }

    /// Asks every ten seconds for an hour, and says when everything was fetched.
    private func fetches(seed: UInt64, _ answer: PeerAnswer.Outcome) -> [Instant] {
        let line = TestLine.toBilibili(seed: seed)
        var times: [Instant] = []
        while line.now < Instant(after: .hour) {
            let call = line.call(.compare(digest: 5))
            if line.contents == [.fetchAll] {
                times.append(line.now)
                line.answer(answer)
            }
            line.answerAll(alive)
            if case .answered? = outcome(line, call) {} else { Issue.record("the node is there") }
            line.now += 10 * TimeSpan.second
        }
        return times
    }

    @Test func `full comparisons are four to five minutes apart, and at each node at other times`()
    {
        let nodes = [1, 2].map { fetches(seed: $0, .all(holdings())) }
        #expect(nodes[0].dropFirst() != nodes[1].dropFirst())
        for times in nodes {
            let pauses = zip(times, times.dropFirst()).map { $1 - $0 }
            #expect((11...15).contains(pauses.count))
            for pause in pauses {
                let longest = settings.fetchAllInterval + 10 * TimeSpan.second
                #expect((4 * TimeSpan.minute...longest).contains(pause))
            }
            #expect(Set(pauses).count > 2, "spread in time")
        }
    }

    /// Slow, or started a moment ago.
    @Test(
        arguments: [
            .noAnswer("timed out"), .answered(code: -500, nil), .unable("HTTP 500"),
        ] as [PeerAnswer.Outcome])
    func `a bilibili node that cannot send its registry is not lost, and is retried in 30 s`(
        answer: PeerAnswer.Outcome
    ) {
        let times = fetches(seed: 1, answer)
        let pauses = zip(times, times.dropFirst()).map { $1 - $0 }
        #expect(times.count > 100)
        #expect(pauses.allSatisfy { $0 == settings.fetchAllPause })
    }

    @Test func `a bilibili node that was lost is compared with soon after it is back`() {
        let line = TestLine.toBilibili()
        _ = line.call(.compare(digest: 5))
        line.answer(.all(holdings()))
        line.now += 10 * TimeSpan.second
        _ = line.call(.compare(digest: 5))
        line.answer(.noAnswer("refused"))
        line.now += settings.fetchAllPause
        _ = line.call(.compare(digest: 5))
        #expect(line.contents == [.fetchAll])
    }

    @Test func `a bilibili node that lacked a record is compared with again soon, but only once`() {
        let line = TestLine.toBilibili()
        let ours = record("h1")
        let entry = Entries.Entry(key: ours.key, version: ours.version, digest: ours.digest)
        let entries = Entries(buckets: Array(0..<8), instances: [entry])
        var times: [Instant] = []
        while line.now < Instant(after: 6 * TimeSpan.minute) {
            _ = line.call(.compare(digest: 5))
            if line.contents == [.fetchAll] {
                times.append(line.now)
                line.answer(.all(holdings()))
                _ = line.call(.entries(entries))
            }
            line.answerAll(alive)
            line.now += 10 * TimeSpan.second
        }
        #expect(times.count == 3)
        #expect(times[1] - times[0] == settings.fetchAllPause)
        #expect(times[2] - times[1] >= 4 * TimeSpan.minute)
    }

    @Test func `a question about parts without a comparison is answered later`() {
        let line = TestLine.toBilibili()
        for hasCompared in [false, true] {
            if hasCompared {
                // The second answer ends the comparison.
                _ = line.call(.compare(digest: 5))
                line.answer(.all(holdings("h1")))
                _ = line.call(.compare(digest: 5))
                line.answer(alive)
            }
            let call = line.call(.entries(Entries(buckets: [0])))
            #expect(outcome(line, call) == .answered(.later))
        }
    }
}
