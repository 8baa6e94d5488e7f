import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// Sends each message back, and a megabyte for an empty one.
final class EchoHandler: GRPCStreamHandler {
    private unowned let stream: GRPCStream
    private var due: [GRPCMessage] = []

    init(_ stream: GRPCStream) { self.stream = stream }

    func received(_ message: Span<UInt8>) {
        let large = message.isEmpty ? SharedBody([UInt8](repeating: 7, count: 1 << 20)) : nil
        due.append(GRPCMessage(message.copied, large))
        stream.resume()
    }

    func nextMessage() -> GRPCMessage? { due.isEmpty ? nil : due.removeFirst() }
    func ended() {}
    var unsentCount: Int { 0 }
}

@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines) struct StreamTests {
    private let head = HTTP2Client.head("/echo")

    @Test func `streams share a connection, beside clients of HTTP 1`() throws {
        let server = try TestServer()
        let client = HTTP2Client(server.connect())
        let (first, second) = (client.open(head), client.open(head))
        client.send(data: [0, 0, 0], on: first)
        client.send([], on: second)
        client.send(data: [0, 2, 8, 9, 0, 0, 0, 0, 1, 5], on: first)
        #expect(client.next(on: first) == .message([8, 9]))
        #expect(client.next(on: first) == .message([5]))
        #expect(client.next(on: second) == .message([UInt8](repeating: 7, count: 1 << 20)))
        #expect(server.exchange("GET /closing HTTP/1.1\r\nHost: h\r\n\r\n").contains("200 OK"))
        client.socket.send(Frame(.data, flags: Frame.endsStream, on: first).bytes)
        #expect(client.next(on: first) == .status(0, ""))
        #expect(server.statistics { $0.streamsOpen == 1 }.streamsOpen == 1)
        client.socket.close()
        #expect(server.statistics { $0.streamsOpen == 0 }.streamsOpen == 0)
    }

    @Test func `a preface may come byte by byte, and a plain request is sent to HTTP 1`() throws {
        let server = try TestServer()
        let socket = server.connect()
        let plain = [(":method", "GET"), (":scheme", "http"), (":path", "/"), (":authority", "h")]
        for byte in Frame.preface + Frame(.settings).bytes { socket.send([byte]) }
        socket.send(Frame(plain, on: 1).bytes)
        let requiresHTTP1 = 13
        var received: [UInt8] = []
        let reset = Frame(.reset, on: 1, Frame.word(requiresHTTP1)).bytes
        while !received.contains(reset), let more = socket.receiveSome() { received += more }
        #expect(received.contains(reset))
    }

    @Test func `a message that is too large or compressed ends only its stream`() throws {
        let server = try TestServer()
        let client = HTTP2Client(server.connect())
        let streams = (0..<3).map { _ in client.open(head) }
        client.send(data: [0] + Frame.word(1 << 30), on: streams[0])
        client.send(data: [1, 0, 0, 0, 0], on: streams[1])
        client.send([1], on: streams[2])
        let text = "a message may have 1048576 bytes, got 1073741824"
        #expect(client.next(on: streams[0]) == .status(8, text))
        #expect(client.next(on: streams[0]) == .reset(0))
        #expect(client.next(on: streams[1]) == .status(12, "a message is compressed"))
        #expect(client.next(on: streams[2]) == .message([1]))
    }

    @Test func `a stream over the limit is refused`() throws {
        let server = try TestServer()
        let client = HTTP2Client(server.connect())
        let streams = (0...StreamServer.streamsMax).map { _ in client.open(head) }
        let refusedStream = 7
        #expect(client.next(on: streams[StreamServer.streamsMax]) == .reset(refusedStream))
    }

    @Test func `thousands of pings take many turns`() throws {
        let server = try TestServer()
        let client = HTTP2Client(server.connect())
        let ping = Frame(.ping, Frame.word(0) + Frame.word(0)).bytes
        client.socket.send(Array(repeatElement(ping, count: 4_000).joined()))
        let stream = client.open(head)
        client.send([1], on: stream)
        #expect(client.next(on: stream) == .message([1]))
        #expect(server.statistics { $0.turns >= 4 }.turns >= 4)
    }

    @Test func `thousands of tiny messages take many turns`() throws {
        var limits = HTTPLimits()
        limits.turnWorkMax = 128 * 1024
        let server = try TestServer(limits)
        let clients = (0..<8).map { _ in HTTP2Client(server.connect()) }
        let messages = Array(repeatElement([0, 0, 0, 0, 1, 9] as [UInt8], count: 1_000).joined())
        let streams = clients.map { $0.open(head) }
        for (client, stream) in zip(clients, streams) { client.send(data: messages, on: stream) }
        for (client, stream) in zip(clients, streams) {
            #expect((0..<1_000).allSatisfy { _ in client.next(on: stream) == .message([9]) })
        }
        #expect(server.statistics { $0.turns >= 8 }.turns >= 8)
    }

    @Test func `a message that waits for its reader counts in the memory budget`() throws {
        let memory = MemoryBudget(bytesMax: 1 << 30)
        let server = try TestServer(memory: memory)
        let client = HTTP2Client(server.connect(), window: 10)
        let (stream, message) = (client.open(head), [UInt8](repeating: 1, count: 60_000))
        client.send(message, on: stream)
        #expect(eventually { memory.bytes > 60_000 })
        client.allow(65_535, on: stream)
        #expect(client.next(on: stream) == .message(message))
        #expect(eventually { (1..<60_000).contains(memory.bytes) })
    }

    @Test func `a stream goes on after a message that has filled its window exactly`() throws {
        let server = try TestServer()
        let client = HTTP2Client(server.connect(), window: 6)
        let stream = client.open(head)
        for byte: UInt8 in 1...3 {
            client.send([byte], on: stream)
            if byte > 1 { client.allow(6, on: stream) }
            #expect(client.next(on: stream) == .message([byte]))
        }
        client.socket.send(Frame(.data, flags: Frame.endsStream, on: stream).bytes)
        client.allow(1, on: stream)
        #expect(client.next(on: stream) == .status(0, ""))
    }

    enum Flood: CaseIterable { case resets, continuations, fields }

    @Test(arguments: Flood.allCases)
    func `a flood ends its connection, and nothing else`(_ flood: Flood) throws {
        let server = try TestServer()
        let (client, good) = (HTTP2Client(server.connect()), HTTP2Client(server.connect()))
        let ids = (0..<3_000).map { 2 * $0 + 1 }
        // One field of 100 bytes goes into the table, and each further byte stands for it.
        let entry: [UInt8] = [0x40, 1, 0x61, 100] + [UInt8](repeating: 0x62, count: 100)
        let bomb = Frame(head, on: 1).payload + entry + [UInt8](repeating: 0xBE, count: 1_000)
        let frames: [Frame] =
            switch flood {
            case .resets:
                ids.flatMap { [Frame(head, on: $0), Frame(.reset, on: $0, Frame.word(8))] }
            case .continuations:
                [Frame(head, on: 1, flags: 0)] + ids.map { _ in Frame(.continuation, on: 1) }
            case .fields: [Frame(.headers, flags: Frame.endsHeaders, on: 1, bomb)]
            }
        client.socket.send(frames.flatMap(\.bytes))
        #expect(server.statistics { $0.connectionsClosed == 1 }.connectionsClosed == 1)
        let stream = good.open(head)
        good.send([1], on: stream)
        #expect(good.next(on: stream) == .message([1]))
    }

    @Test func `what does not finish in time ends, and a quiet stream stays`() throws {
        var limits = HTTPLimits()
        (limits.idleSecondsMax, limits.bodySecondsMax, limits.writeSecondsMax) = (1, 1, 1)
        let server = try TestServer(limits)
        let (client, idle) = (HTTP2Client(server.connect()), HTTP2Client(server.connect()))
        let deaf = HTTP2Client(server.connect(), window: 10)
        let (quiet, stuck) = (client.open(head), client.open(head))
        client.send([1], on: quiet)
        client.send(data: [0, 0], on: stuck)
        deaf.send([], on: deaf.open(head))
        #expect(client.next(on: stuck) == .status(4, "a message has not come in time"))
        #expect(idle.next(on: 1) == .closed("the connection is idle"))
        #expect(deaf.next(on: 1) == .closed("a reply is read too slowly"))
        client.send([2], on: quiet)
        #expect(
            [client.next(on: quiet), client.next(on: quiet)] == [.message([1]), .message([2])])
    }

    @Test func `streams count in the memory budget, and give all back`() throws {
        let memory = MemoryBudget(bytesMax: 1 << 20)
        let server = try TestServer(memory: memory)
        let (good, greedy) = (server.connect(source: 2), server.connect(source: 3))
        let (client, hoarder) = (HTTP2Client(good), HTTP2Client(greedy))
        let stream = client.open(head)
        for _ in 0..<100 {
            let start = [0] + Frame.word(200_000) + [UInt8](repeating: 0, count: 16_000)
            hoarder.send(data: start, on: hoarder.open(head))
        }
        #expect(server.statistics { $0.connectionsOutOfMemory == 1 }.connectionsOutOfMemory == 1)
        client.send([1], on: stream)
        #expect(client.next(on: stream) == .message([1]))
        good.close()
        #expect(eventually { memory.bytes == 0 })
    }

    @Test func `fuzzed frames crash nothing and leave nothing`() throws {
        let (seed, memory) = (Seed("HTTP_FUZZ_SEED"), MemoryBudget(bytesMax: 1 << 30))
        let server = try TestServer(memory: memory)
        var random = seed.generator
        let frames = [
            Frame(head, on: 1), Frame(.data, on: 1, [0, 0, 0, 0, 2, 1, 2, 0, 0, 0, 0, 0]),
            Frame(head, on: 3), Frame(.windowUpdate, on: 1, Frame.word(9)),
            Frame(.data, flags: Frame.endsStream, on: 3, [0, 0, 0, 0, 1, 9]),
            Frame(.settings, [0, 4, 0, 0, 0, 5]), Frame(.reset, on: 1, Frame.word(8)),
            Frame([("a", "b")], on: 1, flags: 5), Frame(.goAway, Frame.word(0) + Frame.word(0)),
        ]
        for _ in 0..<200 {
            var bytes = frames.filter { _ in random.next() % 5 > 0 }.flatMap(\.bytes) + [0]
            for _ in 0..<random.next() % 3 {
                bytes[Int.random(in: bytes.indices, using: &random)] = UInt8(random.next() % 12)
            }
            let client = HTTP2Client(server.connect(), window: 100)
            client.socket.send(bytes)
            client.socket.closeSending()
            _ = client.socket.receiveAll()
        }
        #expect(server.statistics { $0.connectionsOpen == 0 }.streamsOpen == 0, "\(seed)")
        #expect(eventually { memory.bytes == 0 }, "\(seed)")
    }
}
