import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
private let park = "GET /park HTTP/1.1\r\nHost: h\r\n\r\n"

@Suite(.serialized, .onOwnThread, .withBothEngines) struct `Groups of loops` {
    @Test func `two loops share one port and both serve`() throws {
        let server = try TestServer(loops: 2)
        var loops: Set<Int> = []
        var sockets: [TestSocket] = []
        // The kernel picks a loop by a hash of the addresses: 64 connections miss one of two with
        // a probability of 2^-63.
        for _ in 0..<64 {
            let socket = server.connect()
            socket.send(park)
            let ticket = try #require(server.events.nextTicket())
            loops.insert(ticket.loop)
            server.post(ticket, "loop \(ticket.loop)")
            #expect(socket.receiveReply()?.body == "loop \(ticket.loop)")
            sockets.append(socket)
        }
        #expect(loops == [0, 1])
    }

    @Test func `a reply posted to the wrong loop is ignored`() throws {
        let server = try TestServer(loops: 2)
        let socket = server.connect()
        socket.send(park)
        let ticket = try #require(server.events.nextTicket())
        server.group.handles[1 - ticket.loop].reply(ticket, ScriptedDelegate.okHead, SharedBody([]))
        #expect(!socket.isReadable(within: 100))
        server.post(ticket, "right")
        #expect(socket.receiveReply()?.body == "right")
    }

    @Test(arguments: [1, 2])
    func `a taken port is reported with its address and reason`(_ loops: Int) throws {
        let server = try TestServer(loops: loops)
        let expected = LoopError("listen on 127.0.0.1 port \(server.port)", errno: EADDRINUSE)
        #expect(throws: expected) {
            try TestServer(
                loops: loops,
                listeners: [ListenerConfiguration(host: "127.0.0.1", port: server.port)])
        }
        #expect(
            "\(expected)"
                == "cannot listen on 127.0.0.1 port \(server.port): Address already in use "
                + "(errno \(EADDRINUSE))")
    }

    @Test(arguments: ["0", "127.1", "0177.0.0.1"])
    func `a short form instead of an address is reported`(_ host: String) {
        #expect(throws: LoopError("listen on \(host)", "not an IPv4 or IPv6 address")) {
            try TestServer(listeners: [ListenerConfiguration(host: host, port: 0)])
        }
    }

    @Test func `at stop, a held request gets 503 and is counted`() throws {
        let events = EventLog()
        let configuration = LoopConfiguration(
            listeners: [ListenerConfiguration(host: "127.0.0.1", port: 0)])
        let handles = LoopGroup.makeHandles(count: 1)
        let group = try LoopGroup.start(handles, configuration) { loop in
            ScriptedDelegate(loop, events)
        }
        let held = TestSocket(port: group.ports[0])
        let idle = TestSocket(port: group.ports[0])
        held.send(park)
        _ = try #require(events.nextTicket())
        group.stop()
        let reply = try #require(held.receiveReply())
        #expect(reply.status == 503)
        #expect(reply.header("Connection") == "close")
        #expect(held.receiveSome() == nil)
        #expect(idle.receiveSome() == nil)
        group.join()
        let after = group.handles[0].statistics()
        #expect(after.connectionsOpen == 0)
        #expect(after.connectionsAccepted == after.connectionsClosed)
    }

    /// Defect: the connection of such a request was closed without a word.
    @Test func `at stop, a large request that waits in line gets 503`() throws {
        var limits = HTTPLimits()
        limits.turnBytesMax = 0
        let server = try TestServer(limits)
        let waiting = server.connect()
        let body = String(repeating: "a", count: limits.smallBytesMax)
        waiting.send(
            "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        // The loop reads in the order in which requests arrive.
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        server.stop()
        #expect(waiting.receiveReply()?.status == 503)
    }

    @Test func `at stop, a slow reply may leave within the limit`() throws {
        var limits = HTTPLimits()
        limits.stopSecondsMax = 10
        let server = try TestServer(limits)
        let socket = server.connect(receiveBufferBytes: 4096)
        socket.send("GET /big HTTP/1.1\r\nHost: h\r\n\r\n")
        #expect(server.statistics { $0.slowReplies == 1 }.slowReplies == 1)
        server.group.stop()
        #expect(socket.receiveReply()?.body.utf8.count == 8 << 20)
    }

    @Test func `at stop, a reply nobody reads is cut off at the limit`() throws {
        var limits = HTTPLimits()
        limits.stopSecondsMax = 1
        let server = try TestServer(limits)
        let socket = server.connect(receiveBufferBytes: 4096)
        socket.send("GET /big HTTP/1.1\r\nHost: h\r\n\r\n")
        #expect(server.statistics { $0.slowReplies == 1 }.slowReplies == 1)
        let start = milliseconds()
        server.stop()
        #expect(milliseconds() - start < 5000)
    }

    /// Defect: a loop that was full kept connections waiting while another one had room.
    @Test func `all loops share the limit of connections`() throws {
        var limits = HTTPLimits()
        limits.connectionsMax = 8
        let server = try TestServer(loops: 2, limits)
        let held = (0..<8).map { _ in server.connect() }
        for socket in held {
            socket.send(park)
            _ = try #require(server.events.nextTicket())
        }
        for _ in 0..<4 { #expect(server.connect().sendAndReceive(get)?.status == 503) }
        // Whichever loops they belong to.
        for socket in held.prefix(4) {
            socket.close()
            guard case .left? = server.events.next() else {
                Issue.record("nobody has left")
                return
            }
        }
        let late = (0..<4).map { _ in server.connect() }
        for socket in late { #expect(socket.sendAndReceive(get)?.status == 200) }
    }

    @Test func `a wake-up makes a turn, and an idle loop makes none`() throws {
        let server = try TestServer()
        // What the start leaves behind, the publishing of the statistics included, is over then.
        var before = server.group.handles[0].statistics()
        var quiet = 0
        while quiet < 3 {
            poll(nil, 0, 150)
            let now = server.group.handles[0].statistics()
            quiet = now.turns == before.turns ? quiet + 1 : 0
            before = now
        }
        server.group.handles[0].wake()
        #expect(server.statistics { $0.turns > before.turns }.turns == before.turns + 1)
    }
}
