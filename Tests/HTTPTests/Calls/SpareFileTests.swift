import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

@Suite(.serialized, .onOwnThread, .withBothEngines) struct SpareFileTests {
    private static let connectionsMax = 16

    private func start(loops: Int = 1) throws -> TestServer {
        var limits = HTTPLimits()
        limits.connectionsMax = Self.connectionsMax
        return try TestServer(loops: loops, limits)
    }

    /// Starts probes that borrow a file and wait for a response. Returns the log of their outcomes.
    private func hang(_ count: Int, at port: UInt16, from server: TestServer) -> EventLog {
        let outcomes = EventLog()
        let request = ProbeRequest(method: "GET", target: "/", headers: [], body: nil)
        server.group.handles[0].perform { [events = server.events] loop in
            for _ in 0..<count {
                loop.probe(
                    "127.0.0.1", port: port, request: request, timeoutMilliseconds: 600_000,
                    borrowsFile: true
                ) { outcomes.add(.message("\($0)")) }
            }
            events.add(.message("\(loop.spareFiles) spare"))
        }
        return outcomes
    }

    @Test(arguments: [1, 4])
    func `borrowed files turn no client away`(loops: Int) throws {
        let (server, host) = (try start(loops: loops), try LoopbackSocket.listen())
        defer { close(host.descriptor) }
        let outcomes = hang(8, at: host.port, from: server)
        try #require(server.events.next() == .message("8 spare"))
        let clients = (0..<Self.connectionsMax).map { _ in server.connect() }
        for client in clients { client.send("GET /park HTTP/1.1\r\nHost: h\r\n\r\n") }
        for _ in clients { server.post(try #require(server.events.nextTicket()), "served") }
        for client in clients { #expect(client.receiveReply()?.body == "served") }
        for _ in 0..<8 { #expect(outcomes.next() == .message("interrupted")) }
    }

    @Test func `a surge within one turn opens no more files than the limit`() throws {
        let (server, host) = (try start(), try LoopbackSocket.listen())
        defer { close(host.descriptor) }
        _ = hang(8, at: host.port, from: server)
        try #require(server.events.next() == .message("8 spare"))
        let surge = EventLog()
        server.group.handles[0].perform { [events = server.events] loop in
            events.add(.message("held"))
            _ = surge.next()
            loop.listeners[0].ready()
            events.add(.message("\(loop.statistics.connectionsOpen + loop.probes.count)"))
        }
        try #require(server.events.next() == .message("held"))
        let clients = (0..<Self.connectionsMax).map { _ in server.connect() }
        surge.add(.message("connected"))
        #expect(server.events.next() == .message("\(Self.connectionsMax)"))
        for client in clients {
            #expect(client.sendAndReceive("GET / HTTP/1.1\r\nHost: h\r\n\r\n")?.status == 200)
        }
    }

    @Test func `probes borrow half of the unused files, and return them at their end`() throws {
        let (server, host) = (try start(), try LoopbackSocket.listen())
        let outcomes = hang(9, at: host.port, from: server)
        #expect(server.events.next() == .message("8 spare"))
        #expect(outcomes.next() == .message("interrupted"))
        // Resets the connections, even if a process that another test spawns has the descriptor.
        shutdown(host.descriptor, Int32(SHUT_RDWR))
        close(host.descriptor)
        for _ in 0..<8 { #expect(try #require(outcomes.next()) != .message("interrupted")) }
        _ = hang(0, at: host.port, from: server)
        #expect(server.events.next() == .message("16 spare"))
    }
}
