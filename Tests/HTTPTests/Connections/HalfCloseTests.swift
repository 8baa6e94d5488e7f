import TestSupport
import Testing

@testable import DiscoveryHTTP

private func post(_ path: String, _ body: String = "ab") -> String {
    "POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.count)\r\n\r\n\(body)"
}

@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines)
struct `A client that closes its sending side` {
    private static let refusal =
        "503 Service Unavailable: "
        + "the request had to wait, and its client has closed its sending side meanwhile"

    /// Returns when the loop has read the end of the client's bytes.
    private func closeSending(of socket: TestSocket, at server: TestServer) {
        socket.closeSending()
        let hasRead = eventually {
            server.group.handles[0].perform { [events = server.events] loop in
                let isEnded = loop.connections.contains { $0?.isEndedByClient == true }
                events.add(.message(isEnded ? "ended" : "open"))
            }
            return server.events.next() == .message("ended")
        }
        #expect(hasRead)
    }

    @Test func `gets the reply to a held write, and then the connection ends`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/park/write"))
        let ticket = try #require(server.events.nextTicket())
        closeSending(of: socket, at: server)
        server.post(ticket, "done")
        #expect(socket.receiveReply()?.body == "done")
        #expect(server.statistics { $0.connectionsOpen == 0 }.connectionsOpen == 0)
    }

    @Test func `does not keep the loop busy meanwhile`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/park/write"))
        #expect(server.events.nextTicket() != nil)
        closeSending(of: socket, at: server)
        let before = server.statistics { _ in true }
        #expect(!socket.isReadable(within: 100))
        #expect(server.statistics { _ in true }.turns - before.turns < 5)
    }

    @Test func `gets the replies to the requests behind its write too`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/park/write") + post("/second") + post("/third"))
        let ticket = try #require(server.events.nextTicket())
        closeSending(of: socket, at: server)
        server.post(ticket, "done")
        let bodies = (0..<3).map { _ in socket.receiveReply()?.body }
        #expect(bodies == ["done", "post /second| - ab", "post /third| - ab"])
        #expect(server.statistics { $0.connectionsOpen == 0 }.connectionsOpen == 0)
    }

    @Test func `learns that its postponed write is not carried out`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/postpone"))
        socket.closeSending()
        #expect(socket.receiveReply()?.body == Self.refusal)
        #expect(socket.receiveAll() == "")
    }

    @Test func `has a large write carried out at once, or learns that it is not`() throws {
        var limits = HTTPLimits()
        limits.turnBytesMax = 1
        let server = try TestServer(limits)
        let body = String(repeating: "x", count: 2 * limits.smallBytesMax)
        let sockets = (0..<20).map { _ in server.connect() }
        #expect(sockets.allSatisfy { $0.sendAndReceive(post("/"))?.status == 200 })
        server.whilePaused {
            for socket in sockets {
                socket.send(post("/", body))
                socket.closeSending()
            }
        }
        let replies = Set(sockets.map { $0.receiveReply()?.body })
        #expect(replies == ["post /| - \(body)", Self.refusal])
    }

    @Test func `loses a poll, whatever its method`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/park"))
        socket.closeSending()
        let ticket = try #require(server.events.nextTicket())
        #expect(server.events.next() == .left(ticket))
        #expect(socket.receiveAll() == "")
    }

    @Test func `is not waited for after a reset`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/park/write"))
        let ticket = try #require(server.events.nextTicket())
        socket.reset()
        #expect(server.events.next() == .left(ticket))
    }
}
