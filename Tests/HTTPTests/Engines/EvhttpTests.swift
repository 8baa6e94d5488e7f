import CLibevent
import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

private func get(_ path: String) -> String { "GET \(path) HTTP/1.1\r\nHost: h\r\n\r\n" }

@Suite(.serialized, .onOwnThread) struct `The evhttp engine` {
    @Test(arguments: HTTPEngine.allCases)
    func `the configured engine parses a request, also a postponed one`(engine: HTTPEngine) throws {
        let server = try TestServer(engine: engine)
        let socket = server.connect()
        socket.send("POST /postpone HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
        socket.send("2\r\nab\r\n0\r\n\r\n" + get("/engine"))
        #expect(socket.receiveReply()?.body == "post /postpone| - ab")
        #expect(socket.receiveReply()?.body == engine.rawValue)
    }

    @Test func `a connection that evhttp gives up goes to the direct engine, counted once`() throws
    {
        let server = try TestServer()
        let (socket, events) = (server.connect(), server.events)
        #expect(socket.sendAndReceive(get("/engine"))?.body == "evhttp")
        server.group.handles[0].perform { loop in
            for case let connection? in loop.connections {
                let message = latin("GET / HTTP/9.9\r\n\r\n")
                let isTaken = connection.evhttp?.parse(message.span, MessageHead()) != nil
                events.add(.message(isTaken ? "taken" : "refused"))
            }
        }
        #expect(events.next() == .message("refused"))
        let reply = socket.sendAndReceive(get("/engine"))
        #expect(reply?.status == 200)
        #expect(reply?.body == "direct")
        #expect(server.connect().sendAndReceive(get("/engine"))?.body == "evhttp")

        // Neither the close of this connection nor the close of the healthy one counts.
        socket.close()
        let counts = server.statistics { $0.connectionsAccepted == 2 && $0.connectionsOpen == 0 }
        #expect(counts.connectionsOpen == 0)
        #expect(counts.connectionsLeftByEvhttp == 1)
    }

    @Test func `the delegate can read a request after its reply has closed the connection`() throws
    {
        let server = try TestServer()
        let request = "POST /closed-then-read?q HTTP/1.1\r\nHost: h\r\nX-Mark: m\r\n"
        #expect(server.exchange(request + "Content-Length: 2\r\n\r\nab").hasPrefix("HTTP/1.1 200"))
        #expect(server.events.next() == .message("post /closed-then-read|q m ab"))
    }

    // In a process of its own: the loops have one log.
    @Test func `beyond evhttp's share, connections are direct, and the log says so once`() async {
        await #expect(processExitsWith: .success) {
            let log = EventLog()
            LoopLog.redirect { _, text in log.add(.message(text)) }
            let server = try TestServer(evhttpBytesMax: 2 * EvhttpServer.connectionBytes)
            var sockets = (0..<4).map { _ in server.connect() }
            let engines = sockets.map { $0.sendAndReceive(get("/engine"))?.body }
            #expect(engines == ["evhttp", "evhttp", "direct", "direct"])

            sockets.removeFirst()
            #expect(server.statistics { $0.connectionsOpen == 3 }.connectionsOpen == 3)
            #expect(server.connect().sendAndReceive(get("/engine"))?.body == "evhttp")

            log.add(.message("end"))
            let sentence =
                "evhttp's share of limits.memory_megabytes is full at 2 connections: "
                + "further connections use the direct engine"
            #expect([log.next(), log.next()] == [.message(sentence), .message("end")])
            withExtendedLifetime(sockets) {}
        }
    }

    // In a process of its own, because it measures all that the process has allocated.
    @Test func `a held request stays within evhttp's share, however large it was`() async {
        await #expect(processExitsWith: .success) {
            let long = String(repeating: "x", count: 4_000)
            let request =
                "POST /park/\(long)?\(long)#\(long) HTTP/1.1\r\nHost: \(long):80\r\n"
                + "Content-Length: \(long.count)\r\n\r\n\(long)"
            let count = 200
            func bytesOfEach(_ engine: HTTPEngine) throws -> Int {
                let server = try TestServer(engine: engine)
                let before = Int(mallinfo2().uordblks)
                let sockets = (0..<count).map { _ in server.connect() }
                for socket in sockets {
                    socket.send(request)
                    #expect(server.events.nextTicket() != nil)
                }
                #expect(server.statistics { $0.parked == count }.parked == count)
                return withExtendedLifetime(sockets) { Int(mallinfo2().uordblks) - before } / count
            }
            let more = try bytesOfEach(.evhttp) - bytesOfEach(.direct)
            #expect(more <= EvhttpServer.connectionBytes)
        }
    }

    @Test func `many tiny headers make a request costly`() throws {
        func weight(headerCount: Int) throws -> Int {
            let headers = String(repeating: "a:\r\n", count: headerCount)
            let bytes = latin("GET / HTTP/1.0\r\n\(headers)\r\n")
            var (frames, end) = (FrameGuard(.request, headBytesMax: 4096, bodyBytesMax: 0), 0)
            try frames.scan(bytes.span, &end)
            return frames.head.weight(ofRequest: end)
        }
        #expect(try weight(headerCount: 32) <= EventLoop.cheapBytesMax)
        #expect(try weight(headerCount: 200) > HTTPLimits().smallBytesMax)
    }
}
