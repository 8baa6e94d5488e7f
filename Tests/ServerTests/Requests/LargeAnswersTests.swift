import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryHTTP
@testable import DiscoveryServer

@Suite(.timeLimit(.minutes(5))) struct LargeAnswersTests {
    private func view(
        _ app: Int, _ rows: [RegistryView.Row], byteCount: Int
    ) throws -> AppView {
        AppView(
            app: try #require(AppKey(env: Array("dev".utf8), appid: Array("a\(app)".utf8))),
            latest: 1, zones: [AppView.Zone(name: [], rows: rows)], env: nil, schedule: nil,
            filter: nil, statuses: 1, made: 0, byteCount: byteCount,
            attachment: ViewBodies())
    }

    /// Defect: each question kept a copy of the registry alive until it was answered.
    @Test func `a client with too many questions about much is refused, but no renewal`() throws {
        let names = ["dev", "a", "z", "h"].map { Array($0.utf8) }
        let key = try #require(
            InstanceKey(env: names[0], appid: names[1], zone: names[2], hostname: names[3]))
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [], metadata: []))
        let instance = Instance(
            key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
        let row = RegistryView.Row(instance: instance, renewed: 1)
        let loop = LoopHandle(index: 0)
        let heads = ReplyHeads(node: NodeID(1))
        let large = LargeAnswers(
            bodies: AnswerBodies(memory: MemoryBudget(bytesMax: 1 << 30)), loops: [loop],
            heads: heads)
        let address: [UInt8] = [2, 0, 0, 80, 127, 0, 0, 1]
        let source = unsafe address.withUnsafeBytes { unsafe SourceAddress($0) }
        func ask(_ number: Int, _ answer: Answer) {
            let ticket = Ticket(rawValue: UInt64(number))
            large.send(LargeAnswer(ticket: ticket, answer: answer, shape: .byZone), to: source)
        }
        // Writing this one takes longer than to ask for all others.
        let rows = Array(repeating: row, count: 50_000)
        ask(0, .fetched(try view(0, rows, byteCount: 1)))
        for number in 1..<40 {
            ask(number, .fetched(try view(number, [row], byteCount: 3_300_000)))
        }
        // Defect: many small answers were refused, too.
        for number in 40..<200 { ask(number, .fetched(try view(number, [row], byteCount: 100))) }
        ask(200, .renewed(instance, renewed: 1))
        var replies: [AddressedReply] = []
        var refused: [Overload] = []
        let isDone = eventually(within: 120) {
            var posted = LoopMailbox.Contents()
            loop.mailbox.drain(into: &posted)
            replies += posted.replies
            refused += posted.messages.compactMap { $0 as? Overload }
            return replies.count + refused.count == 201
        }
        #expect(isDone)
        // Twenty of the large ones may wait, in a sixteenth of the memory.
        #expect(refused.count == 19)
        #expect(refused.allSatisfy { $0.ticket.rawValue < 40 })
    }
}
