import DiscoveryBilibiliNodes
import DiscoveryCore
import TestSupport
import Testing

/// How the kind of a node is found out, and what a node of this project is sent.
struct TranslatorTests {
    private let alive = PeerAnswer.Outcome.answered(code: 0, nil)
    private let question = Exchange.compare(digest: 5)
    private let same = ExchangeReply.same(isComplete: true)

    private func isFailure(_ reply: PeerReply?) -> Bool {
        if case .failed? = reply?.outcome { true } else { false }
    }

    // MARK: Which kind

    @Test func `the first call asks which kind of node it is, the next ones know`() {
        let line = TestLine()
        let first = line.call(question)
        #expect(line.contents == [.nodes])
        line.answer(alive, by: 2)
        #expect(line.contents == [.exchange(question)])
        #expect(line.requests.map(\.timeout) == [3 * TimeSpan.second], "as the caller said")
        line.answer(.exchanged(same), by: 2)
        #expect(
            line.take(first) == PeerReply(node: NodeID(2), wall: 99, outcome: .answered(same)))
        _ = line.call(question)
        #expect(line.contents == [.exchange(question)])
    }

    @Test(
        arguments: [
            .noAnswer("refused"), .unable("HTTP 503"), .answered(code: -500, nil),
            .refused("HTTP 404"),
        ] as [PeerAnswer.Outcome])
    func `where no node of a registry answers the call fails, and the next one asks again`(
        outcome: PeerAnswer.Outcome
    ) {
        let line = TestLine()
        for _ in 0..<2 {
            let call = line.call(question)
            #expect(line.contents == [.nodes])
            line.answer(outcome)
            #expect(isFailure(line.take(call)))
        }
    }

    @Test(
        arguments: [
            (.exchanged(.later), .answered(.later)), (.refused("HTTP 413"), .refused("HTTP 413")),
            (.notAdmitted("code -403"), .notAdmitted("code -403")),
            (.unable("HTTP 503"), .failed("HTTP 503")),
            (.answered(code: 0, nil), .failed("the answer does not fit the question")),
        ] as [(PeerAnswer.Outcome, PeerReply.Outcome)])
    func `what a node of this project answers is passed on as it came`(
        answer: PeerAnswer.Outcome, outcome: PeerReply.Outcome
    ) {
        let line = TestLine()
        let call = line.call(question)
        line.answer(alive, by: 2)
        line.answer(answer, by: 2)
        #expect(line.take(call) == PeerReply(node: NodeID(2), wall: 99, outcome: outcome))
    }

    /// The page that refuses a message may be written before the node's name is.
    @Test func `a refusal that names no node is that of the node that answered before`() {
        let line = TestLine()
        let call = line.call(question)
        line.answer(alive, by: 2)
        line.answer(.notAdmitted("code -403"))
        #expect(line.take(call)?.node == NodeID(2))
        #expect(line.requests.isEmpty)
    }

    // MARK: Another kind than before

    @Test func `a call to a node that was replaced by a bilibili node is translated at once`() {
        let line = TestLine()
        _ = line.call(question)
        line.answer(alive, by: 2)
        line.answer(.exchanged(same), by: 2)
        var changes = Changes(isSameZone: true)
        changes.records = [record("h1")]
        let call = line.call(.changes(changes))
        line.answer(.unable("HTTP 404"))
        #expect(line.contents == [.nodes])
        line.answer(alive)
        #expect(line.writes.map(\.key) == [key("h1")])
        line.answer(alive)
        #expect(line.take(call)?.outcome == .answered(.changes(ChangesReply())))
    }

    @Test func `a node of this project that replaces a bilibili node is sent the message`() {
        let line = TestLine.toBilibili()
        // A node of this project understands the requests of bilibili nodes too.
        _ = line.call(question)
        line.answer(.all(BilibiliHoldings([], skipped: 0, buckets: 8)), by: 3)
        let call = line.call(question)
        for _ in 0..<2 {
            #expect(line.contents == [.nodes])
            line.answer(alive, by: 3)
        }
        #expect(line.contents == [.exchange(question)])
        line.answer(.exchanged(same), by: 3)
        #expect(line.take(call)?.node == NodeID(3))
    }

    /// A bilibili node is told less than a node of this project has to know.
    @Test func `a node is not taken for a bilibili node because a proxy refuses the call`() {
        let line = TestLine()
        _ = line.call(question)
        line.answer(alive, by: 2)
        line.answer(.exchanged(same), by: 2)
        var changes = Changes(isSameZone: true)
        changes.records = [record("h1")]
        for _ in 0..<3 {
            let call = line.call(.changes(changes))
            while !line.requests.isEmpty {
                #expect(line.writes.isEmpty)
                line.answer(.unable("HTTP 503"))
            }
            #expect(isFailure(line.take(call)))
        }
    }

    @Test func `an address that answers as both kinds in turn does not go on for ever`() {
        let line = TestLine()
        let call = line.call(question)
        var count = 0
        while !line.requests.isEmpty {
            // A node of this project answers who it is, and a bilibili node everything else.
            let isGreeting = line.contents == [.nodes]
            line.answer(isGreeting ? alive : .unable("HTTP 404"), by: isGreeting ? 2 : nil)
            count += 1
        }
        #expect(count == 4)
        #expect(isFailure(line.take(call)))
    }

    // MARK: Whatever happens

    @Test func `every call is answered exactly once, whatever the node says`() {
        let outcomes: [PeerAnswer.Outcome] = [
            .noAnswer("timed out"), .unable("HTTP 503"), .refused("HTTP 404"), .notAdmitted("-403"),
            alive, .answered(code: -404, nil), .answered(code: -409, record("h1", version: 9)),
            .all(BilibiliHoldings([record("h3")], skipped: 1, buckets: 8)), .exchanged(same),
        ]
        var changes = Changes(isSameZone: false)
        changes.records = ["h1", "h2"].map { record($0) }
        changes.renew("h3")
        let exchanges: [Exchange] = [
            .changes(changes), .compare(digest: 1), .entries(Entries(buckets: [0, 1, 7, 9])),
        ]
        for seed in 0..<300 as Range<UInt64> {
            var random = SplitMix64(seed: seed)
            let line = TestLine(seed: seed) { $0.writesMax = 2 }
            for _ in 0..<30 {
                let calls = (0...1).map { _ in
                    line.call(exchanges.randomElement(using: &random) ?? question)
                }
                while !line.requests.isEmpty {
                    line.answer(
                        outcomes.randomElement(using: &random) ?? alive,
                        by: Int.random(in: 0..<3, using: &random) == 0 ? 2 : nil,
                        to: Int.random(in: 0..<line.requests.count, using: &random))
                }
                for call in calls { #expect(line.take(call) != nil, "seed \(seed)") }
                line.now += TimeSpan.minute
            }
        }
    }

    /// The message may expand beyond the peer's limit, or a proxy may take no compressed body.
    @Test func `a refused compressed message is repeated plainly, and only once`() {
        let line = TestLine()
        let call = line.call(question, isCompressed: true)
        line.answer(.answered(code: 0, nil), by: 2)
        #expect(line.requests.map(\.isCompressed) == [true])
        line.answer(.refused("expands too much"))
        #expect(line.requests.map(\.isCompressed) == [false])
        line.answer(.refused("no"))
        #expect(line.take(call)?.outcome == .refused("no") && line.requests.isEmpty)
    }
}
