import DiscoveryBilibiliNodes
import DiscoveryCore
import TestSupport
import Testing

/// What a bilibili node is told of changes, and what its answers mean.
struct BilibiliDeliveryTests {
    private let done = PeerAnswer.Outcome.answered(code: 0, nil)

    private func reply(_ line: TestLine, _ call: UInt64) -> ChangesReply? {
        guard case .answered(.changes(let reply))? = line.take(call)?.outcome else { return nil }
        return reply
    }

    @Test(arguments: [true, false])
    func `writes and renewals go one by one, as between bilibili nodes`(isSameZone: Bool) {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: isSameZone)
        let cancel = Record(key: key("h2"), version: 8, kind: .cancelled, age: TimeSpan.hour)
        changes.records = [record("h1"), cancel]
        changes.renew("h3", version: 9)
        let call = line.call(.changes(changes))
        func write(_ host: String, _ version: RecordVersion, _ action: BilibiliWrite.Action)
            -> BilibiliWrite
        {
            BilibiliWrite(
                key: key(host), region: Array("sh".utf8), version: version, action: action,
                isSameZone: isSameZone)
        }
        let state = record("h1").state
        #expect(
            line.writes == [
                write("h1", 7, state.map { .register($0) } ?? .cancel), write("h2", 8, .cancel),
                write("h3", 9, .renew),
            ])
        line.answerAll(done)
        #expect(reply(line, call) == ChangesReply())
    }

    @Test func `so many writes are under way at once, and one that hangs holds up no other`() {
        let line = TestLine.toBilibili { $0.writesMax = 3 }
        var changes = Changes(isSameZone: true)
        changes.records = (0..<10).map { record("h\($0)") }
        let call = line.call(.changes(changes))
        #expect(line.writes.map(\.key) == (0..<3).map { key("h\($0)") })
        for _ in 0..<9 {
            #expect(line.writes.first?.key == key("h0"))
            line.answer(done, to: 1)
        }
        #expect(line.writes.map(\.key) == [key("h0")])
        #expect(line.take(call) == nil)
        line.answer(done)
        #expect(reply(line, call) == ChangesReply())
    }

    /// Defect: the age was looked at once, and a slow node was told of a client for a whole lease
    /// that had not renewed for a minute.
    @Test func `what has grown too old while others were told is not told`() {
        let line = TestLine.toBilibili { $0.writesMax = 1 }
        var changes = Changes(isSameZone: true)
        changes.records = [record("h1"), record("h2", age: 20 * TimeSpan.second)]
        for host in ["h3", "h4"] { changes.renew(host) }
        let call = line.call(.changes(changes))
        line.now += 15 * TimeSpan.second
        line.answer(done)
        #expect(line.writes.map(\.key) == [key("h3")])
        line.now += 15 * TimeSpan.second
        line.answer(done)
        #expect(reply(line, call) == ChangesReply())
    }

    @Test func `if a node stops responding, the caller sends it the whole batch again`() {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        changes.records = (0..<3).map { record("h\($0)") }
        let call = line.call(.changes(changes))
        line.answer(done)
        line.answer(.noAnswer("timed out"))
        #expect(line.take(call)?.outcome == .failed("timed out"))
        // The last answer comes when nobody waits for it any more.
        line.answer(done)
        #expect(line.requests.isEmpty && line.take(call) == nil)
    }

    // MARK: What is not told

    /// A bilibili node begins a new lease with whatever it is told, so two such nodes would keep a
    /// dead instance alive.
    @Test func `an instance without a recent heartbeat is not sent, but a deregistration is`() {
        let line = TestLine.toBilibili()
        let renewalAgeMax = BilibiliSettings().renewalAgeMax
        var changes = Changes(isSameZone: true)
        changes.records = [
            record("early", age: renewalAgeMax - 1), record("late", age: renewalAgeMax),
            Record(key: key("cancelled"), version: 7, kind: .cancelled, age: TimeSpan.hour),
            Record(key: key("evicted"), version: 7, kind: .evicted),
        ]
        changes.renew("early renewal", age: renewalAgeMax - 1)
        changes.renew("late renewal", age: renewalAgeMax)
        _ = line.call(.changes(changes))
        #expect(line.writes.map(\.key) == ["early", "cancelled", "early renewal"].map { key($0) })
    }

    @Test func `a drain is sent although the node has just started and has no heartbeat`() throws {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        for (host, listening) in [("started", TimeSpan.second), ("running", TimeSpan.hour)] {
            var drained = record(host, age: TimeSpan.minute)
            var state = try #require(drained.state)
            state.listeningFor = listening
            drained.kind = .instance(state)
            changes.records.append(drained)
        }
        _ = line.call(.changes(changes))
        #expect(line.writes.map(\.key) == [key("started")])
    }

    @Test func `an overdue instance is sent just after an operator has taken it out`() throws {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        for (host, age) in [("new", TimeSpan.second), ("old", BilibiliSettings().withdrawalWindow)]
        {
            var overdue = record(host, age: TimeSpan.hour)
            var state = try #require(overdue.state)
            state.withdrawnFor = age
            overdue.kind = .instance(state)
            changes.records.append(overdue)
        }
        _ = line.call(.changes(changes))
        #expect(line.writes.map(\.key) == [key("new")])
    }

    @Test func `an instance is told once: a registration renews it too`() {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        changes.records = [record("h1")]
        changes.renew("h1")
        changes.renew("h2")
        _ = line.call(.changes(changes))
        #expect(line.writes.map(\.key) == [key("h1"), key("h2")])
    }

    @Test func `where nothing is left to tell the node is asked whether it is there`() {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        changes.renew("late", age: TimeSpan.hour)
        for isThere in [true, false] {
            let call = line.call(.changes(changes))
            #expect(line.contents == [.nodes])
            line.answer(isThere ? done : .noAnswer("refused"))
            let outcome = line.take(call)?.outcome
            #expect(
                outcome == (isThere ? .answered(.changes(ChangesReply())) : .failed("refused")))
        }
    }

    // MARK: Answers

    struct Case: CustomTestStringConvertible {
        let testDescription: String
        let outcome: PeerAnswer.Outcome
        /// What it says of a renewal of h1.
        let renewal: ChangesReply
        /// Whether a write of h1 counts as refused.
        let isWriteRefused: Bool
    }

    private static func expected(_ change: (inout ChangesReply) -> Void = { _ in }) -> ChangesReply
    {
        var reply = ChangesReply()
        change(&reply)
        return reply
    }

    private static let cases: [Case] = [
        Case(
            testDescription: "done", outcome: .answered(code: 0, nil), renewal: expected(),
            isWriteRefused: false),
        Case(
            testDescription: "-404: nothing there", outcome: .answered(code: -404, nil),
            renewal: expected { $0.wanted = [0] }, isWriteRefused: false),
        Case(
            testDescription: "-404: an older version there",
            outcome: .answered(code: -404, record("h1", version: 6)),
            renewal: expected { $0.wanted = [0] }, isWriteRefused: false),
        Case(
            testDescription: "-409: a newer version there",
            outcome: .answered(code: -409, record("h1", version: 9)),
            renewal: expected { $0.newer = [record("h1", version: 9)] }, isWriteRefused: true),
        Case(
            testDescription: "-409 without it", outcome: .answered(code: -409, nil),
            renewal: expected(), isWriteRefused: true),
        Case(
            testDescription: "-400", outcome: .answered(code: -400, nil), renewal: expected(),
            isWriteRefused: true),
        Case(
            testDescription: "HTTP 500", outcome: .unable("HTTP 500"), renewal: expected(),
            isWriteRefused: true),
        Case(
            testDescription: "HTTP 404", outcome: .refused("HTTP 404"), renewal: expected(),
            isWriteRefused: true),
    ]

    @Test(arguments: cases)
    func `what a bilibili node answers to a renewal and to a write`(_ example: Case) {
        let line = TestLine.toBilibili()
        var renewal = Changes(isSameZone: true)
        renewal.renew("h1")
        var write = Changes(isSameZone: true)
        write.records = [record("h1")]
        var calls: [UInt64] = []
        for changes in [renewal, write] {
            calls.append(line.call(.changes(changes)))
            line.answer(example.outcome)
            #expect(line.requests.isEmpty, "nothing is sent again and again")
        }
        #expect(reply(line, calls[0]) == example.renewal)
        #expect(reply(line, calls[1])?.refused == (example.isWriteRefused ? [key("h1")] : []))
    }

    @Test func `the one write that a bilibili node cannot take is named, the others arrive`() {
        let line = TestLine.toBilibili()
        var changes = Changes(isSameZone: true)
        changes.records = ["h1", "bad", "h2"].map { record($0) }
        let call = line.call(.changes(changes))
        while let write = line.writes.first {
            line.answer(write.key == key("bad") ? .unable("HTTP 500") : done)
        }
        #expect(reply(line, call) == Self.expected { $0.refused = [key("bad")] })
    }
}
