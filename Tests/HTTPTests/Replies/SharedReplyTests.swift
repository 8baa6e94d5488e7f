import TestSupport
import Testing

@testable import DiscoveryHTTP

@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines)
struct `Replies with a shared body` {
    /// The sizes lie around those at which pieces are copied, put together, or sent as they are.
    @Test(arguments: [
        [], [1], [131_071, 1], [131_072, 1], [7, 300_000, 1, 32_767, 32_768, 5, 600_000, 2],
        Array(repeating: 1_001, count: 900),
    ])
    func `pieces of any size arrive in order at fast and slow readers`(_ sizes: [Int]) throws {
        let pieces = sizes.enumerated().map { index, size in
            (0..<size).map { UInt8(0x21 + (index + $0) % 89) }
        }
        let body = SharedBody(joining: pieces.map { SharedBody($0) })
        let server = try TestServer()
        let sockets = [server.connect(), server.connect(receiveBufferBytes: 4096)]
        let tickets = try sockets.map { try park($0, "GET /park HTTP/1.1", at: server) }
        server.group.handles[0].perform { loop in
            for ticket in tickets { loop.reply(ticket, ScriptedDelegate.okHead, body) }
        }
        let text = String(decoding: pieces.flatMap(\.self), as: UTF8.self)
        for socket in sockets {
            let isEqual = socket.receiveReply()?.body == text
            #expect(isEqual)
            #expect(socket.sendAndReceive("GET / HTTP/1.1\r\nHost: h\r\n\r\n")?.status == 200)
        }
    }

    /// Each reply differs from the one before it in one respect.
    @Test func `no client gets the reply that was put together for the one before`() throws {
        let (one, two) = (SharedBody(Array("one".utf8)), SharedBody(Array("two".utf8)))
        let ok = ScriptedDelegate.closingHead
        let gone = ReplyHead(status: 410, reason: "Gone", contentType: "text/plain", closes: true)
        let rows: [(line: String, head: ReplyHead, body: SharedBody?, start: String, end: String)] =
            [
                ("GET /park HTTP/1.1", ok, one, "HTTP/1.1 200", "one"),
                ("GET /park HTTP/1.1", ok, nil, "HTTP/1.1 200", "copied"),
                ("GET /park HTTP/1.1", ok, one, "HTTP/1.1 200", "one"),
                ("GET /park HTTP/1.1", ok, two, "HTTP/1.1 200", "two"),
                ("GET /park HTTP/1.1", gone, two, "HTTP/1.1 410", "two"),
                ("GET /park HTTP/1.0", gone, two, "HTTP/1.0 410", "two"),
                ("HEAD /park HTTP/1.0", gone, two, "HTTP/1.0 410", ""),
            ]
        let server = try TestServer()
        let sockets = rows.map { _ in server.connect() }
        let tickets = try zip(sockets, rows).map { try park($0, $1.line, at: server) }
        server.group.handles[0].perform { loop in
            for (ticket, row) in zip(tickets, rows) {
                if let body = row.body {
                    loop.reply(ticket, row.head, body)
                } else {
                    loop.reply(ticket, row.head, "copied".utf8.span)
                }
            }
        }
        for (socket, row) in zip(sockets, rows) {
            let reply = socket.receiveAll()
            #expect(reply.hasPrefix(row.start) && reply.hasSuffix("\r\n\r\n" + row.end))
        }
    }

    private func park(_ socket: TestSocket, _ line: String, at server: TestServer) throws -> Ticket
    {
        socket.send("\(line)\r\nHost: h\r\n\r\n")
        return try #require(server.events.nextTicket())
    }
}
