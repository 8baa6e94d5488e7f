import TestSupport
import Testing

@testable import DiscoveryHTTP

private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
private let park = "GET /park HTTP/1.1\r\nHost: h\r\n\r\n"
private let big = "GET /big HTTP/1.1\r\nHost: h\r\n\r\n"

/// Nobody can lock others out by taking all that is scarce. A greedy client comes from 127.0.0.2
/// here, all others from 127.0.0.1.
@Suite(.serialized, .onOwnThread, .withBothEngines) struct `Fair shares` {
    private func makeServer(connections: Int) throws -> TestServer {
        var limits = HTTPLimits()
        limits.connectionsMax = connections
        return try TestServer(limits)
    }

    /// Defect: who opened as many connections as fit kept everybody else out.
    @Test func `who takes all connections locks nobody out`() throws {
        let server = try makeServer(connections: 8)
        let own = server.connect()
        #expect(own.sendAndReceive(get)?.status == 200)
        let greedy = (0..<20).map { _ in server.connect(source: 2) }
        for _ in 0..<5 {
            let newcomer = server.connect()
            #expect(newcomer.sendAndReceive(get)?.status == 200)
            newcomer.close()
        }
        #expect(own.sendAndReceive(get)?.status == 200)
        let counts = server.statistics { _ in true }
        #expect(counts.connectionsGivenUp + counts.connectionsRefused >= 13, "not by a time-out")
        // A process that another test spawns holds the closed sockets until its exec.
        #expect(eventually { greedy.count { $0.isReadable(within: 0) } >= 13 }, "they were closed")
    }

    @Test func `who holds requests on all connections locks nobody out`() throws {
        let server = try makeServer(connections: 8)
        let greedy = (0..<8).map { _ in server.connect(source: 2) }
        for socket in greedy {
            socket.send(park)
            _ = try #require(server.events.nextTicket())
        }
        let newcomer = server.connect()
        #expect(newcomer.sendAndReceive(get)?.status == 200)
        // The oldest request goes, with a reason.
        #expect(greedy[0].receiveReply()?.status == 503)
        #expect(!greedy[7].isReadable(within: 50))
        #expect(server.statistics { $0.connectionsGivenUp == 1 }.connectionsGivenUp == 1)
    }

    @Test func `clients of one address do not push each other out while they are served`() throws {
        let server = try makeServer(connections: 4)
        let held = (0..<4).map { _ in server.connect() }
        var tickets: [Ticket] = []
        for socket in held {
            socket.send(park)
            tickets.append(try #require(server.events.nextTicket()))
        }
        let reply = try #require(server.connect().sendAndReceive(get))
        #expect(reply.status == 503)
        #expect(reply.body.hasSuffix("too many connections are open"))
        for (socket, ticket) in zip(held, tickets) {
            server.post(ticket, "here")
            #expect(socket.receiveReply()?.body == "here")
        }
        // Now they are idle, and the one that has been so for the longest time makes room.
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        #expect(held[0].receiveSome() == nil)
        #expect(held[3].sendAndReceive(get)?.status == 200)
    }

    /// Defect: five thousand bodies that never ended took all memory.
    @Test func `unfinished requests are dropped when memory runs out`() throws {
        var limits = HTTPLimits()
        limits.bodyBytesMax = 1 << 20
        let memory = MemoryBudget(bytesMax: 4 << 20)
        let server = try TestServer(limits, memory: memory)
        let head = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 1000000\r\n\r\n"
        let own = server.connect()
        own.send(head)
        let greedy = (0..<20).map { _ in server.connect(source: 2) }
        for socket in greedy {
            socket.send(head)
            socket.send([UInt8](repeating: 0x61, count: 900_000))
        }
        let after = server.statistics { $0.connectionsOutOfMemory > 0 && !memory.isExhausted }
        #expect(after.connectionsOutOfMemory > 0)
        own.send([UInt8](repeating: 0x61, count: 1_000_000))
        #expect(own.receiveReply()?.status == 200)
    }

    /// Defect: answers that nobody read stayed for half a minute, however many there were.
    @Test func `unread replies are dropped when memory runs out`() throws {
        let memory = MemoryBudget(bytesMax: 4 << 20)
        let server = try TestServer(memory: memory)
        let greedy = (0..<4).map { _ in server.connect(receiveBufferBytes: 4096, source: 2) }
        for socket in greedy { socket.send(big) }
        #expect(server.statistics { $0.slowReplies == 4 }.slowReplies == 4)
        memory.charge(5 << 20)
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        let after = server.statistics { $0.connectionsOutOfMemory > 0 }
        #expect(after.connectionsOutOfMemory > 0)
        memory.charge(-5 << 20)
    }

    private static let unfinished = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nx"

    /// Connects until the kernel gives the connection to that loop.
    private func connect(_ server: TestServer, loop: Int, source: UInt8) throws -> TestSocket {
        while true {
            let socket = server.connect(receiveBufferBytes: 4096, source: source)
            socket.send(park)
            let ticket = try #require(server.events.nextTicket())
            server.post(ticket, "here")
            #expect(socket.receiveReply()?.status == 200)
            if ticket.loop == loop { return socket }
        }
    }

    @Test func `a greedy reader on another loop is closed, and no modest client`() throws {
        let memory = MemoryBudget(bytesMax: 4 << 20)
        let server = try TestServer(loops: 2, memory: memory)
        let greedy = try connect(server, loop: 0, source: 2)
        let own = try connect(server, loop: 1, source: 1)
        greedy.send(big)
        #expect(server.statistics { $0.slowReplies == 1 }.slowReplies == 1)
        memory.charge(5 << 20)
        own.send(Self.unfinished)
        #expect(server.statistics { $0.connectionsOutOfMemory == 1 }.connectionsOutOfMemory == 1)
        #expect(own.sendAndReceive("x")?.status == 200)
        greedy.close()
    }

    @Test func `no connection is closed for memory that something else has taken`() throws {
        let memory = MemoryBudget(bytesMax: 4 << 20)
        let server = try TestServer(memory: memory)
        let own = server.connect()
        own.send(Self.unfinished)
        #expect(eventually { memory.bytes > 0 })
        memory.charge(5 << 20)
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        #expect(own.sendAndReceive("x")?.status == 200)
    }

    @Test func `a reader counts for the whole reply, also for what it has read`() throws {
        // The reply has a little more than an eighth of this, and its unsent rest has less.
        let memory = MemoryBudget(bytesMax: 63 << 20)
        let server = try TestServer(memory: memory)
        let greedy = server.connect(receiveBufferBytes: 65_536, source: 2)
        greedy.send(big)
        var count = 0
        while count < 256 << 10 { count += try #require(greedy.receiveSome()).count }
        memory.charge(64 << 20)
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        #expect(server.statistics { $0.connectionsOutOfMemory == 1 }.connectionsOutOfMemory == 1)
        greedy.close()
    }

    @Test func `what connections keep is given back`() throws {
        let memory = MemoryBudget(bytesMax: 1 << 30)
        let server = try TestServer(memory: memory)
        let body = String(repeating: "x", count: 100_000)
        for closes in [false, true] {
            let socket = server.connect()
            socket.send("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 100000\r\n\r\n")
            socket.send(String(body.prefix(50_000)))
            _ = server.statistics { _ in memory.bytes >= 50_000 }
            #expect(memory.bytes >= 50_000)
            if closes {
                socket.close()
            } else {
                socket.send(String(body.dropFirst(50_000)))
                #expect(socket.receiveReply()?.status == 200)
            }
            _ = server.statistics { _ in memory.bytes == 0 }
            #expect(memory.bytes == 0)
        }
    }

    /// Defect: a small request that was postponed was in no budget.
    @Test func `a postponed request counts as memory, and is told when that runs out`() throws {
        let server = try TestServer(memory: MemoryBudget(bytesMax: 1_000))
        let padding = String(repeating: "h", count: 2_000)
        let reply = server.connect().sendAndReceive(
            "GET /postpone HTTP/1.1\r\nHost: \(padding)\r\n\r\n")
        #expect(reply?.status == 503)
    }

    /// Defect: with each request that was held, the loop read 64 KB further ahead.
    @Test func `pipelined large requests do not pile up in memory`() throws {
        let memory = MemoryBudget(bytesMax: 1 << 30)
        let server = try TestServer(memory: memory)
        let socket = server.connect()
        let request = park.replacing("/park", with: "/park?" + String(repeating: ",", count: 40))
        let writer = Thread { socket.send(String(repeating: request, count: 20_000)) }
        for _ in 0..<40 { server.post(try #require(server.events.nextTicket()), "here") }
        #expect(memory.bytes < 300_000)
        server.stop()
        writer.join()
    }

    // MARK: The queue of large requests

    private func source(_ number: UInt8) -> SourceAddress {
        SourceAddress([127, 0, 0, number])
    }

    @Test func `a source that sends little waits for one request of each other source`() {
        var queue = FairQueue<String>()
        for number in 0..<100 { queue.add("greedy \(number)", from: source(2), byteCount: 9_000) }
        #expect(queue.next() == "greedy 0")
        queue.add("own", from: source(1), byteCount: 9_000)
        #expect([queue.next(), queue.next()].contains("own"))
        var rest: [String] = []
        while let element = queue.next() { rest.append(element) }
        #expect(rest.count == 98 && rest.last == "greedy 99")
        #expect(queue.isEmpty)
    }

    @Test func `sources take turns, each in the order of its own elements`() {
        var queue = FairQueue<Int>()
        for origin in 0..<7 {
            for round in 0..<50 {
                queue.add(7 * round + origin, from: source(UInt8(origin)), byteCount: 100)
            }
        }
        #expect((0...350).compactMap { _ in queue.next() } == Array(0..<350))
    }

    @Test func `a host has one share, whatever its addresses in a network`() {
        func source(_ bytes: [UInt8]) -> SourceAddress {
            SourceAddress(bytes[...])
        }
        let network: [UInt8] = [0x20, 0x01, 0x0D, 0xB8, 0, 0, 0, 1]
        let one = source(network + [0, 0, 0, 0, 0, 0, 0, 1])
        #expect(one == source(network + [9, 9, 9, 9, 9, 9, 9, 9]))
        #expect(one != source([0x20, 0x01, 0x0D, 0xB8, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1]))
        let mapped = [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF, 127, 0, 0, 1]
        #expect(source(mapped) == self.source(1))
        #expect(self.source(1) != self.source(2))
    }
}
