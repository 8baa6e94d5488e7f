import TestSupport
import Testing

@testable import DiscoveryHTTP

@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines) struct SendQueueTests {
    private static let list = SharedBody([UInt8](repeating: 0x61, count: 40_000))
    private static let large = Flow(topic: 100, byteCount: 1)
    private static let medium = Flow(topic: 200, byteCount: 1)

    /// Each turn has room for the share of one flow.
    private func start() throws -> TestServer {
        var limits = HTTPLimits()
        limits.turnSentBytesMax = 1
        return try TestServer(limits)
    }

    private func park(_ sockets: [TestSocket], at server: TestServer) throws -> [Ticket] {
        try sockets.map { socket in
            socket.send("GET /park HTTP/1.1\r\nHost: h\r\n\r\n")
            return try #require(server.events.nextTicket())
        }
    }

    /// Logs how many requests are unanswered in the first turn that finds `ticket` answered.
    private static func countParked(after ticket: Ticket, on loop: EventLoop, _ log: EventLog) {
        let count = loop.connections.count { $0?.isAsked == true }
        if loop.source(of: ticket) == nil { return log.add(.message("\(count)")) }
        loop.handle.perform { countParked(after: ticket, on: $0, log) }
    }

    private func nextNumber(of server: TestServer) throws -> Int {
        let number: Int? =
            if case .message(let text) = server.events.next() { Int(text) } else { nil }
        return try #require(number)
    }

    @Test(arguments: [(100, large), (40_000, medium), (40_000, nil)] as [(Int, Flow?)])
    func `a small reply or another flow does not wait for all lists`(size: Int, flow: Flow?) throws
    {
        let server = try start()
        let sockets = (0...40).map { _ in server.connect() }
        let tickets = try park(sockets, at: server)
        server.group.handles[0].perform { [log = server.events] loop in
            for ticket in tickets.dropFirst() {
                loop.reply(ticket, ScriptedDelegate.okHead, Self.list, in: Self.large)
            }
            let body = SharedBody([UInt8](repeating: 0x62, count: size))
            loop.reply(tickets[0], ScriptedDelegate.okHead, body, in: flow)
            Self.countParked(after: tickets[0], on: loop, log)
        }
        #expect(try nextNumber(of: server) >= 30)
        let sizes = sockets.map { $0.receiveReply()?.body.utf8.count }
        #expect(sizes == [size] + Array(repeating: Self.list.count, count: 40))
    }

    /// A turn ends with the write that passes the share, which may take half a megabyte.
    @Test func `writable sockets share the bytes of a turn`() throws {
        let server = try start()
        let sockets = (0..<16).map { _ in server.connect() }
        let tickets = try park(sockets, at: server)
        let body = SharedBody([UInt8](repeating: 0x61, count: 2 << 20))
        server.group.handles[0].perform { [log = server.events] loop in
            for ticket in tickets { loop.reply(ticket, ScriptedDelegate.okHead, body) }
            Self.watchTurns(of: loop, bodyCount: body.count, log)
        }
        let readers = sockets.map { socket in
            Thread { #expect(socket.receiveReply()?.body.utf8.count == body.count) }
        }
        for reader in readers { reader.join() }
        #expect(try nextNumber(of: server) < 1_500_000)
    }

    @Test func `small replies from the queue count towards the bytes of a turn`() throws {
        let server = try start()
        let sockets = (0..<40).map { _ in server.connect() }
        let tickets = try park(sockets, at: server)
        let body = SharedBody([UInt8](repeating: 0x61, count: EventLoop.smallReplyBytesMax))
        server.group.handles[0].perform { [log = server.events] loop in
            for ticket in tickets {
                loop.whenSending(in: Self.large) {
                    loop.reply(ticket, ScriptedDelegate.okHead, body, in: Self.large)
                }
            }
            Self.watchTurns(of: loop, bodyCount: body.count, log)
        }
        for socket in sockets { #expect(socket.receiveReply()?.body.utf8.count == body.count) }
        #expect(try nextNumber(of: server) < 300_000)
    }

    /// Logs the most bytes that were sent between two turns, once all replies are sent.
    private static func watchTurns(
        of loop: EventLoop, bodyCount: Int, _ log: EventLog, before: Int = 0, most: Int = 0
    ) {
        let left = loop.connections.compactMap(\.self).reduce(0) {
            $0 + ($1.isAsked ? bodyCount : $1.unsent?.count ?? 0)
        }
        let most = max(most, before - left)
        if left == 0 { return log.add(.message("\(most)")) }
        loop.handle.perform {
            watchTurns(of: $0, bodyCount: bodyCount, log, before: left, most: most)
        }
    }

    @Test func `streams share the bytes of a turn`() throws {
        let server = try start()
        let clients = (0..<8).map { _ in HTTP2Client(server.connect()) }
        let streams = clients.map { $0.open(HTTP2Client.head("/echo")) }
        try #require(server.statistics { $0.streamsOpen == 8 }.streamsOpen == 8)
        let message = Self.list.bytes
        server.group.handles[0].perform { [log = server.events] loop in
            for case let connection? in loop.connections {
                connection.streams?.streams.first?.value.handler?.received(message.span)
            }
            loop.handle.perform { loop in
                let waiting = loop.connections.count { $0?.streams?.session.hasOutput == true }
                log.add(.message("\(waiting)"))
            }
        }
        #expect(try nextNumber(of: server) > 0)
        for (client, id) in zip(clients, streams) {
            #expect(client.next(on: id) == .message(message))
            client.send([1], on: id)
            #expect(client.next(on: id) == .message([1]))
        }
    }

    /// Opens a stream whose time for writing runs out while its message waits in the queue.
    private func queueOverdue(_ message: [UInt8], window: Int = 65_535, isMemoryTight: Bool = false)
        throws -> (server: TestServer, client: HTTP2Client, stream: Int)
    {
        var limits = HTTPLimits()
        limits.writeSecondsMax = 0
        let memory = MemoryBudget(bytesMax: 1 << 30)
        if isMemoryTight { memory.charge(memory.bytesMax / 8 * 7) }
        let server = try TestServer(limits, memory: memory)
        let client = HTTP2Client(server.connect(), window: window)
        let stream = client.open(HTTP2Client.head("/echo"))
        try #require(server.statistics { $0.streamsOpen == 1 }.streamsOpen == 1)
        server.group.handles[0].perform { Self.queueOverdue(message, on: $0) }
        return (server, client, stream)
    }

    private static func queueOverdue(_ message: [UInt8], on loop: EventLoop) {
        loop.whenSending(in: large) {
            for case let connection? in loop.connections {
                connection.streams?.streams.first?.value.handler?.received(message.span)
                connection.streams?.flushOrQueue()
                connection.timeoutExpired()
            }
        }
    }

    @Test func `a stream that waits for its turn is no slow reader`() throws {
        let (server, client, stream) = try queueOverdue([1, 2, 3])
        #expect(client.next(on: stream) == .message([1, 2, 3]))
        client.send([4], on: stream)
        #expect(client.next(on: stream) == .message([4]))
        withExtendedLifetime(server) {}
    }

    @Test func `a stream that takes nothing in its turn is a slow reader`() throws {
        let (server, client, stream) = try queueOverdue(Self.list.bytes, window: 10)
        #expect(client.next(on: stream) == .closed("a reply is read too slowly"))
        #expect(server.statistics { $0.slowReadersClosed == 1 }.slowReadersClosed == 1)
    }

    @Test func `an overdue stream does not wait for its turn while memory is tight`() throws {
        let (server, client, _) = try queueOverdue([1, 2, 3], isMemoryTight: true)
        #expect(server.statistics { $0.slowReadersClosed == 1 }.slowReadersClosed == 1)
        withExtendedLifetime(client) {}
    }

    @Test func `clients that read nothing or hang up do not hold up their flow`() throws {
        let server = try start()
        let others = (0..<8).map { _ in server.connect(receiveBufferBytes: 4096) }
        let own = server.connect()
        for socket in others + [own] { socket.send("GET /big HTTP/1.1\r\nHost: h\r\n\r\n") }
        for socket in others[..<4] { socket.close() }
        #expect(own.receiveReply()?.body.utf8.count == 8 << 20)
        for socket in others[4...] { socket.close() }
    }

    @Test func `replies that have begun go first, but not for ever`() throws {
        let server = try start()
        server.group.handles[0].perform { [log = server.events] loop in
            var count = 0
            loop.whenSending(in: Self.large) { log.add(.message("\(count)")) }
            for _ in 0..<1_000 { loop.sends.add(to: Self.large, hasBegun: true) { count += 1 } }
        }
        #expect((1..<1_000).contains(try nextNumber(of: server)))
    }

    @Test func `a loop that stops sends the replies that wait`() throws {
        let server = try start()
        let sockets = (0..<20).map { _ in server.connect() }
        let tickets = try park(sockets, at: server)
        server.group.handles[0].perform { loop in
            for ticket in tickets { loop.reply(ticket, ScriptedDelegate.okHead, Self.list) }
            loop.isStopping = true
        }
        for socket in sockets { #expect(socket.receiveReply()?.body.utf8.count == Self.list.count) }
    }
}
