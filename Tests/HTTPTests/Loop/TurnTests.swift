import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let now = "GET /now HTTP/1.1\r\nHost: h\r\n\r\n"

/// Replies given from within `received` make evhttp read on within the turn.
@Suite(.serialized, .onOwnThread, .withBothEngines) struct `Turns of many rounds` {
    @Test func `a connection accepted and closed within one turn was counted as closed twice`()
        throws
    {
        var limits = HTTPLimits()
        limits.turnRequestsMax = 64
        let server = try TestServer(limits)
        let busy = server.connect()
        let isOver = Atomic(false)
        // Long requests, so that few of them are left in the kernel's buffers at the end.
        let long = now.replacing("Host: h", with: "Host: " + String(repeating: "h", count: 600))
        let batch = String(repeating: long, count: 100)
        let writer = Thread {
            while !isOver.load(ordering: .relaxed), busy.send(Array(batch.utf8)) {}
            busy.closeSending()
        }
        let reader = Thread { while busy.receiveSome(atMost: 1 << 20) != nil {} }
        for _ in 0..<50 {
            let reply = server.exchange("GET /closing HTTP/1.1\r\nHost: h\r\n\r\n")
            #expect(reply.hasPrefix("HTTP/1.1 200"))
        }
        isOver.store(true, ordering: .relaxed)
        writer.join()
        reader.join()
        let after = server.statistics { $0.connectionsClosed >= 51 }
        #expect(after.connectionsAccepted == 51)
        #expect(after.connectionsClosed == 51)
        #expect(after.connectionsOpen == 0)
    }

    @Test func `a client that pipelines kept a turn from ending`() throws {
        var limits = HTTPLimits()
        limits.turnRequestsMax = 8
        let server = try TestServer(limits)
        let socket = server.connect()
        socket.send(String(repeating: now, count: 400))
        for _ in 0..<400 { #expect(socket.receiveReply()?.status == 200) }
        #expect(server.statistics { $0.turns >= 50 }.turns >= 50)
    }

    @Test func `what does not fit into a turn is answered in the next ones`() throws {
        var limits = HTTPLimits()
        limits.turnRequestsMax = 1
        let server = try TestServer(limits)
        let sockets = (0..<50).map { _ in server.connect() }
        for socket in sockets { socket.send("GET /next HTTP/1.1\r\nHost: h\r\n\r\n" + now) }
        for socket in sockets {
            #expect(socket.receiveReply()?.body == "get /next| - ")
            #expect(socket.receiveReply()?.body == "get /now| - ")
        }
    }

    @Test(arguments: [",", "%2c", "&"])
    func `short queries with hundreds of items do not all come into one turn`(_ mark: String) throws
    {
        let server = try TestServer()
        let sockets = (0..<30).map { _ in server.connect() }
        let before = server.statistics { $0.connectionsOpen == 30 }.turns
        let query = String(repeating: "a" + mark, count: 600)
        let request = Array("GET /now?\(query) HTTP/1.1\r\nHost: h\r\n\r\n".utf8)
        let descriptors = sockets.map(\.descriptor)
        // The loop's own thread sends them, so its next turn finds all of them.
        server.group.handles[0].perform { _ in
            for descriptor in descriptors { _ = unsafe write(descriptor, request, request.count) }
        }
        for socket in sockets { #expect(socket.receiveReply()?.status == 200) }
        #expect(server.statistics { $0.turns >= before + 30 }.turns >= before + 30)
    }
}
