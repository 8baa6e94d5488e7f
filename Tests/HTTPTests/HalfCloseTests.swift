import TestSupport
import Testing

@testable import DiscoveryHTTP

private func post(_ path: String, _ body: String = "ab") -> String {
    "POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.count)\r\n\r\n\(body)"
}

@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines)
struct `A client that closes its sending side` {
    /// Returns when the loop has read the end of the client's bytes.
    private func closeSending(of socket: TestSocket, at server: TestServer) {
        socket.closeSending()
        #expect(server.events.next() == .message("asked whether it is a write"))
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

    @Test func `gets the reply to a postponed write`() throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post("/postpone"))
        socket.closeSending()
        #expect(socket.receiveAll().hasSuffix("post /postpone| - ab"))
    }

    @Test func `gets the reply to a large write that waits in line`() throws {
        var limits = HTTPLimits()
        limits.turnBytesMax = 1
        let server = try TestServer(limits)
        let body = String(repeating: "x", count: 2 * limits.smallBytesMax)
        let sockets = (0..<20).map { _ in server.connect() }
        server.whilePaused {
            for socket in sockets {
                socket.send(post("/", body))
                socket.closeSending()
            }
        }
        for socket in sockets { #expect(socket.receiveReply()?.body == "post /| - \(body)") }
    }

    @Test(arguments: ["/park", "/postpone/park"])
    func `loses a poll, whatever its method`(path: String) throws {
        let server = try TestServer()
        let socket = server.connect()
        socket.send(post(path))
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
