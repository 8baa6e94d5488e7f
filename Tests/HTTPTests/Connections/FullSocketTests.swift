import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// The last byte of a large reply can leave the socket without room for what follows.
@Suite(.serialized, .onOwnThread, .alsoOverTLS, .withBothEngines)
struct `Writing to a full socket` {
    private static let expecting =
        "POST / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"

    @Test func `a refusal waits for room`() throws {
        let client = try BackloggedClient(sending: "bad\r\n")
        try client.catchUp()
        #expect(client.socket.receiveReply()?.status == 400)
        #expect(client.socket.receiveSome() == nil)
        client.socket.close()
    }

    @Test func `100 Continue waits for room`() throws {
        let client = try BackloggedClient(sending: Self.expecting)
        try client.catchUp()
        #expect(client.socket.receiveReply()?.status == 100)
        client.socket.send("ab")
        #expect(client.socket.receiveReply()?.body == "post /| - ab")
    }

    @Test(arguments: ["bad\r\n", expecting])
    func `a client that never makes room is cut off`(_ request: String) throws {
        var limits = HTTPLimits()
        limits.writeSecondsMax = 1
        let client = try BackloggedClient(sending: request, limits)
        #expect(client.server.statistics { $0.connectionsOpen == 0 }.slowReadersClosed == 1)
        client.socket.close()
    }
}

/// A client whose request reaches the server while the server's socket is full.
private struct BackloggedClient {
    let server: TestServer
    let socket: TestSocket
    private var backlog = 0

    init(sending request: String, _ limits: HTTPLimits = HTTPLimits()) throws {
        server = try TestServer(logsAll: true, limits)
        socket = server.connect(receiveBufferBytes: 4096)
        socket.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        let descriptor = Int32(try #require(server.events.nextTicket()).slot)
        try #require(socket.receiveReply()?.status == 200)
        setOption(descriptor, SOL_SOCKET, SO_SNDBUF, 64 * 1024)
        let filler = [UInt8](repeating: 0, count: 1024)
        // MSG_EOR keeps the kernel from appending to the last segment.
        while case let count = unsafe send(descriptor, filler, filler.count, Int32(MSG_EOR)),
            count > 0
        {
            backlog += count
        }
        // With a smaller buffer, late acknowledgements make no room either.
        setOption(descriptor, SOL_SOCKET, SO_SNDBUF, 4096)
        socket.send(request)
        #expect(server.statistics { $0.slowReplies == 1 }.slowReplies == 1)
    }

    /// Reads the filler, which has bypassed TLS.
    func catchUp() throws {
        var filler = [UInt8](repeating: 0, count: backlog)
        let count = unsafe recv(socket.descriptor, &filler, backlog, Int32(MSG_WAITALL))
        try #require(count == backlog)
    }
}
