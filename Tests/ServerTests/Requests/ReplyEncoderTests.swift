import DiscoveryHTTP
import DiscoveryWire
import Logging
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryServer

@Suite struct `Encoding replies` {
    private let encoder = makeEncoder(MemoryBudget(bytesMax: .max))

    private static func makeEncoder(_ memory: MemoryBudget) -> ReplyEncoder {
        ReplyEncoder(
            log: NodeLog(logger: Logger(label: "test")), shape: .byZone,
            bodies: AnswerBodies(memory: memory))
    }

    private func turn(nodes count: Int) -> Turn {
        var turn = Turn(loop: 0, loopCount: 1)
        let nodes = (0..<count).map {
            NodeEntry(address: "10.0.0.\($0):7171", status: 0, zone: "sh001")
        }
        encoder.encode(.nodes(nodes), to: RequestID(1), in: &turn)
        return turn
    }

    @Test func `large answers to other nodes are refused when memory runs out`() throws {
        let memory = MemoryBudget(bytesMax: 250_000)
        let encoder = Self.makeEncoder(memory)
        let sums = ExchangeReply.sums(Array(repeating: 7, count: 12_000), isComplete: true)
        func reply(_ turn: inout Turn) throws -> Turn.Reply {
            encoder.encode(.exchanged(sums), to: RequestID(1), in: &turn)
            return try #require(turn.replies.last)
        }
        var turn = Turn(loop: 0, loopCount: 1)
        while !memory.isExhausted { #expect(try reply(&turn).code == .exchanged) }
        encoder.encode(.exchanged(sums), to: RequestID(1), in: &turn)
        #expect(turn.overloads.map(\.sentence) == [MemoryShortage.sentence])
        // The answers were sent, or their askers went away.
        turn.removeAll()
        #expect(memory.bytes == 0)
        #expect(try reply(&turn).code == .exchanged)
    }

    /// Defect: a poll for twenty instances got -503 while a greedy client had all the memory.
    @Test(arguments: [
        (8_000, 1_610_000, false), (100_000, 1_610_000, true), (8_000, 1_710_000, true),
    ])
    func `only small answers may use the reserve of memory`(
        _ byteCount: Int, _ charged: Int, _ isRefused: Bool
    ) throws {
        let memory = MemoryBudget(bytesMax: 1_600_000)
        memory.charge(charged)
        let key = try #require(AppKey(env: Array("dev".utf8), appid: Array("a".utf8)))
        let view = AppView(
            app: key, latest: 1, zones: [], env: nil, schedule: nil, filter: nil, statuses: 1,
            made: 0, byteCount: byteCount)
        var turn = Turn(loop: 0, loopCount: 1)
        Self.makeEncoder(memory).encode(
            .polledMany([view], missing: []), to: RequestID(1), in: &turn)
        #expect((turn.overloads.count, turn.replies.count) == (isRefused ? (1, 0) : (0, 1)))
    }

    @Test func `a limit of the node is reported, but its stop is no limit`() {
        var turn = Turn(loop: 0, loopCount: 1)
        encoder.encode(.refused(.overloaded, "full"), to: RequestID(1), in: &turn)
        encoder.encode(Node.stopping, to: RequestID(2), in: &turn)
        #expect(turn.overloads.map(\.sentence) == ["full"])
        #expect(turn.replies.map(\.code) == [.overloaded])
    }

    @Test func `a renewal is answered though the memory has run out`() throws {
        let memory = MemoryBudget(bytesMax: 1)
        memory.charge(2)
        let names = ["dev", "a", "z", "h"].map { Array($0.utf8) }
        let key = try #require(
            InstanceKey(env: names[0], appid: names[1], zone: names[2], hostname: names[3]))
        let content = try #require(
            InstanceContent(
                region: [], version: Array(repeating: 0x3C, count: 20_000), addrs: [],
                metadata: []))
        let instance = Instance(
            key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
        var turn = Turn(loop: 0, loopCount: 1)
        Self.makeEncoder(memory).encode(.renewed(instance, renewed: 1), to: RequestID(1), in: &turn)
        #expect(turn.replies.map(\.code) == [.ok])
    }

    /// Defect: a thousand instances of 60 KB were written while everybody waited.
    @Test func `a large answer is written elsewhere, once`() throws {
        let key = try #require(AppKey(env: Array("dev".utf8), appid: Array("a".utf8)))
        let view = AppView(
            app: key, latest: 1, zones: [], env: nil, schedule: nil, filter: nil, statuses: 1,
            made: 0, byteCount: 1 << 20, attachment: ViewBodies())
        var turn = Turn(loop: 0, loopCount: 1)
        for answer in [
            Answer.fetched(view), .balanced(view, zone: []), .fetchedMany([view, view]),
        ] {
            encoder.encode(answer, to: RequestID(1), in: &turn)
        }
        #expect(turn.large.count == 3 && turn.replies.isEmpty)
        for answer in turn.large { _ = try encoder.bodies.body(of: answer.answer, .byZone) }
        encoder.encode(.fetched(view), to: RequestID(1), in: &turn)
        encoder.encode(.fetchedMany([view, view]), to: RequestID(1), in: &turn)
        #expect(turn.large.count == 3 && turn.replies.count == 2)
    }

    /// Defect: 512 requests of one turn could each have an answer of 60 KB written, while everybody
    /// waited.
    @Test func `a turn writes only some answers that are not small`() throws {
        var turn = Turn(loop: 0, loopCount: 1)
        for number in 0..<512 {
            let key = try #require(AppKey(env: Array("dev".utf8), appid: Array("a\(number)".utf8)))
            let view = AppView(
                app: key, latest: 1, zones: [], env: nil, schedule: nil, filter: nil, statuses: 1,
                made: 0, byteCount: number % 2 == 0 ? 60_000 : 1_000, attachment: ViewBodies())
            encoder.encode(.fetched(view), to: RequestID(1), in: &turn)
        }
        #expect(turn.replies.count == 256 + Turn.writtenCountMax / 60_000)
        turn.removeAll()
        let mayWrite = turn.mayWrite(Turn.writtenCountMax)
        #expect(mayWrite)
    }

    /// Defect: one reader who asked for everything left 670 MB behind for a minute.
    @Test func `answers that are only kept for the next one go when memory is tight`() {
        let memory = MemoryBudget(bytesMax: 100_000)
        let now = Moment(wall: 1 << 60, monotonic: 1 << 40)
        let queue = NodeQueue(
            node: Node(
                settings: NodeSettings(), id: NodeID(1), seed: 1, now: now,
                makeAttachment: { ViewBodies(rowCount: $0, in: memory) }),
            encoder: Self.makeEncoder(memory), onJoined: {}, onSave: { _ in })
        func run(_ input: (inout Batch) -> Input) {
            var turn = Turn(loop: 0, loopCount: 1)
            let input = input(&turn.batch)
            turn.batch.inputs.append(input)
            _ = queue.run(&turn, at: now)
        }
        let names = ["dev", "a", "z", "h"].map { Array($0.utf8) }
        guard
            let key = InstanceKey(
                env: names[0], appid: names[1], zone: names[2], hostname: names[3]),
            let content = InstanceContent(
                region: [], version: Array(repeating: 0x61, count: 20_000), addrs: [], metadata: [])
        else { return }
        run { _ in .registered(RequestID(1), Registration(key: key, content: content, status: .up))
        }
        let before = memory.bytes
        run { batch in
            batch.bytes = Array(key.packed[key.application.range])
            let app = ByteRange(start: 0, count: batch.bytes.count)
            return .fetched(RequestID(2), Fetch(app: app, zone: .empty, statuses: 1))
        }
        #expect(memory.bytes > before + 20_000, "the answer is kept")
        memory.charge(70_000)
        run { _ in .ticked }
        #expect(memory.bytes == before + 70_000)
    }

    @Test func `a turn kept the memory of all the large answers it had ever given`() throws {
        let turn = turn(nodes: 10_000)
        #expect(turn.bytes.isEmpty)
        let reply = try #require(turn.replies.first)
        guard case .shared(let body) = reply.body else {
            Issue.record("a large answer is copied to its socket")
            return
        }
        #expect(body.count > 10_000 * 50)
    }

    @Test func `a small answer stays in the turn`() throws {
        let turn = turn(nodes: 3)
        guard case .bytes(let range) = try #require(turn.replies.first).body else {
            Issue.record("a small answer has an allocation of its own")
            return
        }
        #expect(range == 0..<turn.bytes.count)
        #expect(turn.bytes.starts(with: Array(#"{"code":0,"#.utf8)))
    }

    /// Zones are named by whoever asks, and by whoever registers: not each may cost a body.
    @Test func `an answer about balance is made once, for as many zones as may be`() throws {
        let key = try #require(AppKey(env: Array("dev".utf8), appid: Array("a".utf8)))
        func zone(_ number: Int) -> [UInt8] { Array("z\(number)".utf8) }
        let rules = (0...64).map { ZoneSchedule.Rule(caller: zone($0), shares: []) }
        let view = AppView(
            app: key, latest: 1, zones: [], env: nil,
            schedule: ZoneSchedule(rules: rules, remark: [], shape: .object), filter: nil,
            statuses: 1, made: 0, attachment: ViewBodies())
        // Kept, so that no other one can take its place in memory.
        var bodies: [SharedBody] = []
        func answer(_ zone: [UInt8]) throws -> ObjectIdentifier {
            var turn = Turn(loop: 0, loopCount: 1)
            encoder.encode(.balanced(view, zone: zone), to: RequestID(1), in: &turn)
            guard case .shared(let body) = try #require(turn.replies.first).body else {
                throw Failure("an answer about balance is copied")
            }
            bodies.append(body)
            return ObjectIdentifier(body)
        }
        // Without a rule or an instance all zones are the same.
        let other = try answer(Array("made up".utf8))
        #expect(try answer(Array("another".utf8)) == other)
        let first = try (0..<63).map { try answer(zone($0)) }
        #expect(Set(first).count == 63)
        for number in 0..<63 { #expect(try answer(zone(number)) == first[number]) }
        // One more than are kept: the one that was used the longest time ago goes.
        _ = try answer(zone(63))
        #expect(try answer(zone(0)) == first[0])
        #expect(try answer(Array("made up".utf8)) != other)
    }
}
