import TestSupport
import Testing

@testable import DiscoveryBilibiliNodes
@testable import DiscoveryCore
@testable import DiscoveryWire

/// No bytes of another node trap or keep a reader busy, and what is accepted is sound. The seed
/// is that of `FuzzTests`.
@Suite struct PeerFuzzTests {
    private static func fuzz(_ body: (inout RandomValues) throws -> Void) rethrows {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in FuzzBudget(rounds: 5_000) { try body(&values) }
    }

    private func exchange(_ bytes: [UInt8]) -> Exchange? {
        do { return try ExchangeReader.exchange(bytes.span) } catch {
            #expect(!error.message.isEmpty && error.message.utf8.count < 300)
            return nil
        }
    }

    private func reply(_ bytes: [UInt8]) -> ExchangeReply? {
        do { return try ExchangeReader.reply(bytes.span) } catch {
            #expect(!error.message.isEmpty && error.message.utf8.count < 300)
            return nil
        }
    }

    @Test func `every part of an exchange is refused`() {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<20 {
            let question = ExchangeTests.written(values.exchange())
            for count in 0..<question.count { #expect(exchange(Array(question[..<count])) == nil) }
            let answer = ExchangeTests.written(values.reply())
            for count in 0..<answer.count { #expect(reply(Array(answer[..<count])) == nil) }
        }
    }

    /// One byte at a time, which leaves most of it in order, or anything at all.
    private func mutated(_ source: [UInt8], _ values: inout RandomValues) -> [UInt8] {
        if values.chance(30) { return FuzzTests.mutated(source, &values.random) }
        var result = source
        for _ in 0..<Int.random(in: 1...3, using: &values.random) {
            let index = Int.random(in: 0..<source.count, using: &values.random)
            result[index] = UInt8.random(in: 0...255, using: &values.random)
        }
        return result
    }

    /// Writers leave out empty names, and what a reader has added to a message.
    private static func written(_ exchange: Exchange) -> Exchange {
        switch exchange {
        case .changes(var changes):
            changes.unreadable = []
            return .changes(changes)
        default: return exchange
        }
    }

    private static func written(_ reply: ExchangeReply) -> ExchangeReply {
        switch reply {
        case .entries(var differences):
            differences.skipped = 0
            return .entries(differences)
        case .changes(var changes):
            changes.missed.removeAll(where: \.isEmpty)
            changes.unreachableZones.removeAll(where: \.isEmpty)
            changes.unsteady.removeAll(where: \.isEmpty)
            changes.backlogZones.removeAll(where: \.isEmpty)
            return .changes(changes)
        default: return reply
        }
    }

    @Test func `no exchange traps, and what is accepted is sound`() {
        var accepted = 0
        Self.fuzz { values in
            let question = mutated(ExchangeTests.written(values.exchange()), &values)
            if let read = exchange(question).map(Self.written) {
                accepted += 1
                FuzzTests().check(read)
                #expect(exchange(ExchangeTests.written(read)) == read)
            }
            let answer = mutated(ExchangeTests.written(values.reply()), &values)
            if let parsed = reply(answer) {
                let read = Self.written(parsed)
                accepted += 1
                FuzzTests().check(read)
                #expect(reply(ExchangeTests.written(read)) == read)
            }
            _ = (exchange(answer), reply(question))
        }
        #expect(accepted > 100)
    }

    private static let replies = [
        #"{"code":0,"message":"0","ttl":1,"data":\#(PeerReplyTests.instance())}"#,
        #"{"code":-404,"message":"-404","ttl":1,"data":\#(PeerReplyTests.blank)}"#,
        #"{"code":0,"data":{"a.b":[\#(PeerReplyTests.instance()),"#
            + #"\#(PeerReplyTests.blank)],"c":[]}}"#,
        #"{"code":-400,"message":"Key: 'ArgRenew.Env' Error","ttl":1}"#,
        #"{"code":0,"data":[{"addr":"127.0.0.1:7171","status":0,"zone":"sh001"}]}"#,
    ]

    @Test func `no answer traps, and what is accepted is sound`() {
        var accepted = 0
        Self.fuzz { values in
            let source = Self.replies.randomElement(using: &values.random) ?? ""
            let body = mutated(bytes(source), &values)
            let type = mutated(bytes("application/octet-stream"), &values)
            for question in PeerReplyReader.Question.allCases {
                let reading = PeerReplyReader.read(
                    question, status: 200, contentType: type.span, body: body.span,
                    now: WallTime(values.number(Int64.self)))
                switch reading {
                case .noAnswer(let sentence), .unable(let sentence), .refused(let sentence),
                    .notAdmitted(let sentence):
                    #expect(!sentence.isEmpty && sentence.utf8.count < 1_100)
                case .answered(_, let record):
                    accepted += 1
                    if let record { FuzzTests().check(record) }
                case .all(let holdings):
                    accepted += 1
                    for record in holdings.records {
                        FuzzTests().check(record, isFromBilibili: true)
                    }
                // The node has too much to do.
                case .exchanged(.later): break
                case .exchanged: Issue.record("JSON is no exchange")
                }
            }
        }
        #expect(accepted > 100)
    }

    @Test func `no header traps`() {
        Self.fuzz { values in
            let value = mutated(bytes("1 0000000000c0ffee"), &values)
            if let node = NodeHeader.read(value.span) {
                #expect(NodeHeader.value(node).dropFirst() == text(value).lowercased().dropFirst())
            }
        }
    }
}
