#if !Integrations
import Foundation
import TestSupport
import Testing

@testable import DiscoveryClient

/// The bounds of the transport, against servers that misbehave. A request that must end at once is
/// given an hour, so that only the suite's time limit would end it otherwise.
@Suite(.serialized, .timeLimit(.minutes(5))) struct CurlTransportTests {
    private static let write = RegistryRequest(
        method: .post, route: "renew", fields: [("a", "b&é")])
    private static let poll = RegistryRequest(
        method: .get, route: "polls", fields: [("a", "b&é")], holdMilliseconds: 30_000)
    private static let tooLarge = RequestFailure(description: "the response exceeds answerBytesMax")
    private static let ok = "HTTP/1.1 200 OK\r\n"
    private static let refusals = [
        "307 X\r\nLocation: /elsewhere", "302 X", "401 X\r\nWWW-Authenticate: Basic realm=\"r\"",
        "401 X\r\nWWW-Authenticate: Digest realm=\"r\"", "414 X",
    ]

    @discardableResult private func send(
        _ request: RegistryRequest = write, to node: String, within time: Duration = .seconds(3_600)
    ) async throws -> [UInt8] {
        var configuration = ClientConfiguration(nodes: [], env: "dev", zone: "z")
        configuration.answerBytesMax = 1_000
        return try await CurlTransport(configuration: configuration)
            .send(request, to: node, within: time)
    }

    private func expectNoConnection(_ server: ScriptedServer) async throws {
        #expect(try await eventuallyAsync(within: 60) { server.openConnections == 0 })
    }

    @Test func `a write has its form, and no cookie of an earlier response`() async throws {
        let server = try ScriptedServer {
            $1.send(Self.ok + "Set-Cookie: a=b\r\nContent-Length: 2\r\n\r\n{}")
        }
        defer { server.stop() }
        for _ in 0..<2 { #expect(try await send(to: server.address) == Array("{}".utf8)) }
        let request = try #require(server.requests.last?.last)
        #expect(request.hasPrefix("POST /discovery/renew ") && request.hasSuffix("a=b%26%C3%A9"))
        #expect(!request.contains("Cookie") && !request.contains("Token"))
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/proc/net/if_inet6")))
    func `a node may have an IPv6 address`() async throws {
        let server = try ScriptedServer { $1.send(ScriptedServer.done) }
        defer { server.stop() }
        let node = server.address.replacing("127.0.0.1", with: "[::ffff:127.0.0.1]")
        #expect(try await send(to: node) == Array("{}".utf8))
    }

    @Test(arguments: ["Cache-Control: max-age=600", "Connection: close"])
    func `a poll is never cached, and reuses a connection that stays open`(header: String)
        async throws
    {
        let server = try ScriptedServer {
            $1.send(Self.ok + "\(header)\r\nContent-Length: 2\r\n\r\n{}")
        }
        defer { server.stop() }
        for _ in 0..<3 { try await send(Self.poll, to: server.address) }
        #expect(server.requests.count == (header.hasSuffix("close") ? 3 : 1))
        let polls = server.requests.joined().filter { $0.contains("/polls?a=b%26%C3%A9 ") }
        #expect(polls.count { $0.lowercased().contains("x1-bmspy-timeout: 30000") } == 3)
    }

    @Test(arguments: ["", ok + "A: ", ok + "Content-Length: 999\r\n\r\n"])
    func `the time covers the whole response, even if it trickles`(start: String) async throws {
        let server = try ScriptedServer { _, socket in
            socket.send(start)
            while !start.isEmpty, !socket.isReadable(within: 100) { socket.send("a") }
        }
        defer { server.stop() }
        await #expect(throws: NoAnswer.self) {
            try await send(to: server.address, within: .milliseconds(300))
        }
        try await expectNoConnection(server)
    }

    @Test func `a body may be as large as the limit, and no larger`() async throws {
        let server = try ScriptedServer {
            let count = $0.hasPrefix("POST") ? 1_000 : 1_001
            $1.send(Self.ok + "Content-Length: \(count)\r\n\r\n")
            $1.send([UInt8](repeating: 0, count: count))
        }
        defer { server.stop() }
        #expect(try await send(to: server.address).count == 1_000)
        await #expect(throws: Self.tooLarge) { try await send(Self.poll, to: server.address) }
    }

    @Test(arguments: [
        "Content-Length: \(Int.max)", "Transfer-Encoding: chunked", "Connection: close",
    ])
    func `an endless body is refused while it arrives`(header: String) async throws {
        let server = try ScriptedServer { _, socket in
            socket.send(Self.ok + "\(header)\r\n\r\n")
            while socket.send(Array("100\r\n\(String(repeating: "a", count: 256))\r\n".utf8)) {}
        }
        defer { server.stop() }
        await #expect(throws: Self.tooLarge) { try await send(to: server.address) }
        try await expectNoConnection(server)
    }

    @Test(arguments: [ok, ok + "Transfer-Encoding: chunked\r\n\r\n0\r\n"])
    func `endless headers and trailers are refused`(start: String) async throws {
        let server = try ScriptedServer { _, socket in
            socket.send(start)
            while socket.send(Array("A: \(String(repeating: "a", count: 256))\r\n".utf8)) {}
        }
        defer { server.stop() }
        await #expect(throws: RequestFailure.self) { try await send(to: server.address) }
        try await expectNoConnection(server)
    }

    @Test(arguments: [
        ok + "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\nTrailer: a\r\n\r\n",
        "HTTP/1.1 103 Early Hints\r\n\r\n" + ScriptedServer.done,
        ok + "Content-Encoding: gzip\r\nContent-Length: 2\r\n\r\n{}",
    ])
    func `a gateway's additions leave the body as it was sent`(response: String) async throws {
        let server = try ScriptedServer { $1.send(response) }
        defer { server.stop() }
        #expect(try await send(to: server.address) == Array("{}".utf8))
    }

    @Test(arguments: refusals)
    func `another status than 200 fails without a second request`(refusal: String) async throws {
        let server = try ScriptedServer {
            $1.send("HTTP/1.1 \(refusal)\r\nContent-Length: 999\r\n\r\nnever ends")
        }
        defer { server.stop() }
        let error = await #expect(throws: BadStatus.self) { try await send(to: server.address) }
        #expect(error?.status == UInt(refusal.prefix(3)))
        #expect(server.requests.joined().count == 1)
    }

    @Test(
        arguments: ["no HTTP\r\n"]
            + ScriptedServer.done.indices.map { String(ScriptedServer.done[..<$0]) })
    func `a response that is cut anywhere fails at once`(response: String) async throws {
        let server = try ScriptedServer {
            $1.send(response)
            $1.closeSending()
        }
        defer { server.stop() }
        await #expect(throws: (any Error).self) { try await send(to: server.address) }
    }

    @Test func `a write is repeated once if its reused connection closes`() async throws {
        let server = try ScriptedServer {
            if $0.hasPrefix("POST") { $1.closeSending() } else { $1.send(ScriptedServer.done) }
        }
        defer { server.stop() }
        try await send(RegistryRequest(method: .get, route: "a", fields: []), to: server.address)
        await #expect(throws: RequestFailure.self) { try await send(to: server.address) }
        #expect(server.requests.map(\.count) == [2, 1])
    }

    @Test(arguments: [write, poll])
    func `a refused connection fails at once`(request: RegistryRequest) async throws {
        let socket = TestSocket()
        defer { socket.close() }
        let node = "127.0.0.1:\(try LoopbackSocket.bind(socket.descriptor))"
        await #expect(throws: RequestFailure.self) { try await send(request, to: node) }
    }

    @Test func `held polls delay no write, and close when they are cancelled`() async throws {
        let server = try ScriptedServer {
            if !$0.contains("/polls") { $1.send(ScriptedServer.done) }
        }
        defer { server.stop() }
        let polls = (0..<40).map { _ in Task { try await send(Self.poll, to: server.address) } }
        #expect(try await eventuallyAsync(within: 60) { server.requests.joined().count == 40 })
        try await send(to: server.address)
        for poll in polls {
            poll.cancel()
            await #expect(throws: CancellationError.self) { try await poll.value }
        }
        #expect(try await eventuallyAsync(within: 60) { server.openConnections == 1 })
    }

    @Test(.slow) func `requests beyond the limit of connections wait, and can give up`()
        async throws
    {
        let server = try ScriptedServer {
            if !$0.contains("/polls") { $1.send(ScriptedServer.done) }
        }
        defer { server.stop() }
        let polls = (0..<300).map { _ in Task { try await send(Self.poll, to: server.address) } }
        #expect(try await eventuallyAsync(within: 60) { server.openConnections == 256 })
        async let waiting = send(to: server.address)
        await #expect(throws: NoAnswer.self) {
            try await send(to: server.address, within: .milliseconds(100))
        }
        for poll in polls { poll.cancel() }
        #expect(try await waiting == Array("{}".utf8))
        #expect(server.requests.joined().count { $0.hasPrefix("POST") } == 1)
    }

    @Test(arguments: ["200 OK"] + refusals)
    func `a cancellation at any moment neither traps nor leaks`(status: String) async throws {
        let server = try ScriptedServer {
            $1.send("HTTP/1.1 \(status)\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}")
        }
        defer { server.stop() }
        await withDiscardingTaskGroup { group in
            for request in [Self.write, Self.write, Self.poll, Self.poll] {
                group.addTask {
                    for round in 0..<Rounds.of(300) {
                        let time = Duration.microseconds(round * 137 % 4_000)
                        do { try await send(request, to: server.address, within: time) } catch {
                            #expect(error is NoAnswer || error is BadStatus, "\(error)")
                        }
                    }
                }
            }
        }
        try await expectNoConnection(server)
    }
}
#endif
