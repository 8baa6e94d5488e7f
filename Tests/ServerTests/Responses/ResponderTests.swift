import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryNativeAPI
@testable import DiscoveryServer

@Suite struct ResponderTests {
    private let memory = MemoryBudget(bytesMax: 1_600_000)
    private var responder: Responder

    init() { responder = Responder(memory: memory) }

    /// Knows nothing of caches, fragments or budgets.
    private struct NaiveEncoder: ResponseEncoder {
        var byteCount: Int

        func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
            body.bytes += repeatElement(0x61, count: byteCount)
            return ResponseHead(status: 200, contentType: ResponseHead.text)
        }
    }

    private mutating func kind(_ outcome: Outcome, _ encoder: AnyEncoder = bilibili(.plain))
        -> String
    {
        switch responder.respond(to: outcome, with: encoder) {
        case .inBuffer: "buffer"
        case .shared: "shared"
        case .outOfMemory: "no memory"
        case .tooLargeForTurn: "large"
        }
    }

    private mutating func shared(_ outcome: Outcome, _ encoder: AnyEncoder) throws -> Response {
        guard case .shared(let response) = responder.respond(to: outcome, with: encoder) else {
            throw Failure("the response is not shared")
        }
        return response
    }

    @Test mutating func `large responses are refused while the memory is exhausted`() throws {
        let sums = Outcome.exchanged(.digests(Array(repeating: 7, count: 12_000), isComplete: true))
        let context = ProtocolContext(id: NodeID(1), node: NodeSettings(), wire: WireSettings())
        let encoder = AnyEncoder(PeerEncoder(context, statesCluster: false))
        var unsent: [Response] = []
        while !memory.isExhausted { unsent.append(try shared(sums, encoder)) }
        let naive = AnyEncoder(NaiveEncoder(byteCount: 100_000))
        #expect(kind(sums, encoder) == "no memory" && kind(.done(), naive) == "no memory")
        unsent = []
        #expect(memory.bytes == 0 && kind(sums, encoder) == "shared")
    }

    @Test(arguments: [
        (8_000, 1_610_000, "shared"), (100_000, 1_610_000, "no memory"),
        (8_000, 1_710_000, "no memory"),
    ])
    mutating func `only small responses may use the reserve of memory`(
        _ byteCount: Int, _ charged: Int, _ expected: String
    ) throws {
        memory.charge(charged)
        let outcome = Outcome.apps([try view(byteCount: byteCount)])
        #expect(kind(outcome, bilibili(.polls)) == expected)
    }

    @Test mutating func `renewals and refusals are sent though the memory has run out`() throws {
        memory.charge(2_000_000)
        let instance = try Sample(version: String(repeating: "<", count: 20_000)).instance()
        #expect(kind(.renewed(instance, renewed: 1)) == "shared")
        #expect(kind(Responder.outOfMemory) == "buffer")
    }

    @Test mutating func `a large response is encoded elsewhere, once`() throws {
        let view = try view(byteCount: 1 << 20)
        let (fetch, fetchs) = (bilibili(.fetch(.byZone)), bilibili(.fetchs(.byZone)))
        #expect(
            kind(.apps([view]), fetch) == "large" && kind(.apps([view, view]), fetchs) == "large")
        _ = try Responder.encode(.apps([view]), with: fetch, in: memory)
        #expect(kind(.apps([view]), fetch) == "shared")
        #expect(kind(.apps([view, view]), fetchs) == "shared")
        #expect(kind(.apps([view]), bilibili(.balance(zone: []))) == "large")
    }

    @Test mutating func `a turn encodes only some responses that are not small`() throws {
        let kinds = try (0..<512).map {
            kind(.apps([try view("a\($0)", byteCount: $0 % 2 == 0 ? 60_000 : 1_000)]))
        }
        #expect(kinds.count { $0 == "shared" } == 256 + Responder.turnBytesMax / 60_000)
        responder.turnEnded()
        let largest = Outcome.apps([try view(byteCount: Responder.turnBytesMax)])
        #expect(kind(largest) == "shared")
    }

    @Test mutating func `only a small response is copied from the buffer`() {
        let nodes = (0..<10_000).map { NodeEntry(address: "10.0.0.\($0):1", status: 0, zone: "z") }
        #expect(kind(.nodes(nodes)) == "shared" && kind(.done()) == "buffer")
        #expect(responder.buffer == bytes(#"{"code":0,"message":"0","ttl":1}"#))
    }

    @Test mutating func `equal encoders share head and body, and the least recently used go`()
        throws
    {
        let outcome = Outcome.apps([try view()])
        func encoder(_ number: Int) -> AnyEncoder { AnyEncoder(NaiveEncoder(byteCount: number)) }
        let first = try (0..<BodyCache.entriesMax).map { try shared(outcome, encoder($0)) }
        #expect(first.map(\.body.count) == Array(0..<BodyCache.entriesMax))
        let again = try shared(outcome, encoder(0))
        #expect(again.head === first[0].head && again.body === first[0].body)
        _ = try shared(outcome, encoder(BodyCache.entriesMax))
        let (kept, dropped) = (try shared(outcome, encoder(0)), try shared(outcome, encoder(1)))
        #expect(kept.body === first[0].body && dropped.body !== first[1].body)
    }

    @Test func `a client's text in a header ends no node`() {
        let head = ResponseHead(status: 200, contentType: "a/b", headers: [("Name", "a\r\nb: c")])
        #expect(head.code == .outcome(0))
    }

    @Test mutating func `zones that a balance does not know share its bytes`() throws {
        let rules = [ZoneSchedule.Rule(caller: bytes("known"), shares: [])]
        let schedule = ZoneSchedule(rules: rules, remark: [], shape: .object)
        let outcome = Outcome.apps([try view(byteCount: 100_000, schedule: schedule)])
        let kinds = ["made up", "another", "known"].map {
            kind(outcome, bilibili(.balance(zone: bytes($0))))
        }
        #expect(kinds == ["shared", "shared", "large"])
    }

    @Test mutating func `cached responses go when memory is tight`() throws {
        let now = Moment(wall: WallTime(1 << 60), monotonic: Instant(1 << 40))
        let queue = NodeQueue(
            node: Node(
                settings: NodeSettings(), id: NodeID(1), seed: 1, now: now,
                makeAttachment: { [memory] in BodyCache(rowCount: $0, in: memory) }),
            log: NodeLog(logger: silentLogger), memory: memory,
            store: StoreWriter(settings: StoreSettings(), logger: silentLogger),
            onOpening: { _ in })
        func run(_ make: (inout Batch) throws -> Operation) rethrows {
            var turn = Turn(loop: 0, loopCount: 1)
            let operation = try make(&turn.batch)
            turn.batch.inputs.append(.requested(RequestID(1), operation))
            _ = queue.run(&turn, at: now)
            for delivery in turn.own { _ = kind(delivery.outcome) }
        }
        let instance = try Sample(version: String(repeating: "a", count: 20_000)).instance()
        run { _ in
            .register(Registration(key: instance.key, content: instance.content, status: .up))
        }
        let before = memory.bytes
        try run { .query(Query(.apps($0.store(apps: [(try appKey("a.b"), 0)])))) }
        #expect(memory.bytes > before + 20_000, "the response is kept")
        memory.charge(1_200_000)
        run { _ in .nodes() }
        #expect(memory.bytes == before + 1_200_000)
    }
}
