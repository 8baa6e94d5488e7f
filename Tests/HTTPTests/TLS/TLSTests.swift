import Dispatch
import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
private let park = "GET /park HTTP/1.1\r\nHost: h\r\n\r\n"
private let big = "GET /big HTTP/1.1\r\nHost: h\r\n\r\n"

/// The same server over TLS.
@Suite(.serialized, .onOwnThread, .withBothEngines) struct TLSTests {
    /// Makes a certificate and its key with the program `openssl`.
    static func makeCertificate(_ name: String = "node") throws -> Certificate {
        let folder = try TemporaryFolder()
        let (chain, key) = (folder.path(of: "node.crt"), folder.path(of: "node.key"))
        try SelfSigned.make(chain: chain, key: key, name: name)
        return try Certificate(chain: chain, key: key)
    }

    private func connect(_ server: TestServer, receiveBufferBytes: Int32? = nil) throws
        -> TestSocket
    {
        let socket = server.connect(receiveBufferBytes: receiveBufferBytes)
        try #require(socket.startTLS())
        return socket
    }

    @Test func `new CAs do not get the idle connections of freed ones`() throws {
        let addresses = try (0..<10).map { _ in
            var call = TestCall(
                id: 1, host: "h", port: 1, method: .get, target: "/", timeoutMilliseconds: 1,
                replyBytesMax: 1)
            call.useTLS(try TrustedCAs(file: nil), port: 2)
            return call.request.address
        }
        #expect(Set(addresses).count == 10)
    }

    @Test func `requests one by one, pipelined, in pieces and with large bodies`() throws {
        let server = try TestServer(certificate: try Self.makeCertificate())
        let socket = try connect(server)
        #expect(socket.sendAndReceive(get)?.status == 200)
        socket.send(get + get + get)
        for _ in 0..<3 { #expect(socket.receiveReply()?.status == 200) }
        for byte in get.utf8 { socket.send([byte]) }
        #expect(socket.receiveReply()?.status == 200)
        let body = String(repeating: "a", count: 200_000)
        socket.send(
            "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        #expect(socket.receiveReply()?.body.hasSuffix(body) == true)
        socket.send("nonsense\r\n\r\n")
        #expect(socket.receiveReply()?.status == 400)
        #expect(socket.receiveSome() == nil)
    }

    /// A delayed ACK takes 40 ms every time, so one quick request shows that there is none.
    @Test func `a client with Nagle's algorithm does not wait for an ACK of the handshake`() throws
    {
        let server = try TestServer(certificate: try Self.makeCertificate())
        let isQuick = try (0..<20).contains { _ in
            let socket = server.connect()
            setOption(socket.descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, 0)
            try #require(socket.startTLS())
            let time = ContinuousClock().measure {
                #expect(socket.sendAndReceive(get)?.status == 200)
            }
            return time < .milliseconds(30)
        }
        #expect(isQuick)
    }

    @Test func `ALPN chooses HTTP 2 only for a client that offers no HTTP 1`() throws {
        let server = try TestServer(certificate: try Self.makeCertificate())
        for offer in [["h2"], ["grpc-exp", "h2"]] {
            let socket = server.connect()
            try #require(socket.startTLS(offering: offer) == "h2")
            let client = HTTP2Client(socket)
            let stream = client.open(HTTP2Client.head("/echo"))
            client.send([1], on: stream)
            #expect(client.next(on: stream) == .message([1]))
        }
        for offer in [["h2", "http/1.1"], ["http/1.1"], ["h3"]] {
            let socket = server.connect()
            try #require(socket.startTLS(offering: offer) == "")
            #expect(socket.sendAndReceive(get)?.status == 200)
        }
    }

    @Test func `a large reply reaches a slow reader whole`() throws {
        let server = try TestServer(certificate: try Self.makeCertificate())
        let socket = try connect(server, receiveBufferBytes: 4096)
        socket.send(big)
        #expect(server.statistics { $0.slowReplies == 1 }.slowReplies == 1)
        #expect(socket.receiveReply()?.body.utf8.count == 8 << 20)
        #expect(socket.sendAndReceive(get)?.status == 200)
    }

    @Test func `a held request is answered, and a client that leaves is noticed`() throws {
        let server = try TestServer(certificate: try Self.makeCertificate())
        let (stays, leaves) = (try connect(server), try connect(server))
        stays.send(park)
        let ticket = try #require(server.events.nextTicket())
        leaves.send(park)
        let other = try #require(server.events.nextTicket())
        leaves.close()
        #expect(server.events.next() == .left(other))
        server.post(ticket, "news")
        #expect(stays.receiveReply()?.body == "news")
    }

    @Test func `a wake-up before the greeting does not end the connection`() throws {
        var pair: [Int32] = [-1, -1]
        let kind = Int32(SOCK_STREAM.rawValue) | O_NONBLOCK | O_CLOEXEC
        try #require(unsafe socketpair(AF_UNIX, kind, 0, &pair) == 0)
        defer { for descriptor in pair { close(descriptor) } }
        let session = try #require(TLSSession(try Self.makeCertificate(), on: pair[0]))
        var buffer = [UInt8](repeating: 0, count: TLSSession.recordBytesMax)
        let received = unsafe buffer.withUnsafeMutableBufferPointer {
            unsafe session.read(into: $0)
        }
        #expect("\(received)" == "nothing")
    }

    @Test func `who does not shake hands is closed after the time for a head`() throws {
        var limits = HTTPLimits()
        limits.headSecondsMax = 1
        let server = try TestServer(limits, certificate: try Self.makeCertificate())
        let silent = server.connect()
        #expect(silent.receiveSome() == nil)
        let plain = server.connect()
        plain.send(get)
        // OpenSSL answers with an alert, which is no HTTP.
        #expect(plain.receiveReply() == nil)
        #expect(server.statistics { $0.connectionsOpen == 0 }.connectionsOpen == 0)
    }

    /// Defect: a request was read only after all greetings that had come before it.
    @Test func `a request does not wait behind a flood of handshakes`() throws {
        var limits = HTTPLimits()
        limits.headSecondsMax = 120
        let server = try TestServer(limits, certificate: try Self.makeCertificate())
        let known = try connect(server)
        #expect(known.sendAndReceive(get)?.status == 200)
        let flood = (0..<200).map { _ in server.connect() }
        #expect(server.statistics { $0.connectionsOpen == 201 }.connectionsOpen == 201)
        // The loop takes a turn only when the test lets it.
        let (stands, mayGoOn) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        func haltInNextTurn() {
            server.group.handles[0].perform { _ in
                stands.signal()
                mayGoOn.wait()
            }
        }
        haltInNextTurn()
        stands.expectSignal()
        for socket in flood { socket.greet() }
        known.send(get)
        while !known.isReadable(within: 0) {
            haltInNextTurn()
            mayGoOn.signal()
            stands.expectSignal()
        }
        #expect(flood.count { $0.isReadable(within: 0) } < 50)
        mayGoOn.signal()
        for socket in flood {
            #expect(socket.startTLS())
            #expect(socket.sendAndReceive(get)?.status == 200)
        }
    }

    /// Defect: nine bytes made OpenSSL set 170 KB aside, for ten seconds.
    @Test func `who announces a huge greeting is closed at once`() throws {
        let server = try TestServer(certificate: try Self.makeCertificate())
        let socket = server.connect()
        let start = milliseconds()
        socket.send([22, 3, 1, 0, 100, 1, 2, 0, 0] as [UInt8])
        #expect(socket.receiveSome() == nil)
        #expect(milliseconds() - start < 5_000)
    }

    @Test func `what a connection takes counts as memory, until it is closed`() throws {
        let memory = MemoryBudget(bytesMax: 1 << 30)
        let server = try TestServer(memory: memory, certificate: try Self.makeCertificate())
        let socket = server.connect()
        socket.greet()
        #expect(eventually { memory.bytes > 40_000 }, "half a handshake takes most")
        try #require(socket.startTLS())
        #expect(socket.sendAndReceive(get)?.status == 200)
        #expect(eventually { (10_000...20_000).contains(memory.bytes) })
        socket.close()
        _ = server.statistics { _ in memory.bytes == 0 }
        #expect(memory.bytes == 0)
    }

    @Test func `a new certificate is for new connections, and the old ones go on`() throws {
        let first = try Self.makeCertificate("first")
        let server = try TestServer(certificate: first)
        let early = try connect(server)
        server.group.handles[0].replaceCertificate(by: try Self.makeCertificate("second"))
        // The answer comes from a turn after the one that took the new certificate.
        #expect(early.sendAndReceive(get)?.status == 200)
        let late = try connect(server)
        #expect(late.sendAndReceive(get)?.status == 200)
        #expect(!late.certificate.isEmpty && late.certificate != early.certificate)
        #expect(early.sendAndReceive(get)?.status == 200)
    }

    @Test func `a call over TLS is answered only by a host with the right certificate`() throws {
        let folder = try TemporaryFolder()
        let (chain, key) = (folder.path(of: "node.crt"), folder.path(of: "node.key"))
        try SelfSigned.make(chain: chain, key: key, name: "node")
        let server = try TestServer(certificate: try Certificate(chain: chain, key: key))
        func answer(_ host: String, _ authorities: TrustedCAs) -> Event? {
            var call = TestCall(
                id: 1, host: host, port: 1, method: .get, target: "/x",
                timeoutMilliseconds: 10_000, replyBytesMax: 1000)
            call.useTLS(authorities, port: server.port)
            server.call(call)
            return server.events.next()
        }
        let trusted = try TrustedCAs(file: chain)
        func reason(_ event: Event?) -> String {
            if case .failed(_, .unreachable(let reason)) = event { reason } else { "" }
        }
        #expect(reason(answer("localhost", trusted)).contains("hostname mismatch"))
        try SelfSigned.make(
            chain: folder.path(of: "other.crt"), key: folder.path(of: "other.key"), name: "other")
        let others = try TrustedCAs(file: folder.path(of: "other.crt"))
        #expect(reason(answer("127.0.0.1", others)).contains("self-signed certificate"))
        for _ in 0..<2 {
            #expect(answer("127.0.0.1", trusted) == .answered(1, 200, "yes", "get /x| - "))
        }
        #expect(server.statistics { $0.callConnections == 1 }.connectionsAccepted == 3)
        let plain = try TestServer()
        var call = ScriptedHost.answering("SSH-2.0").call(1)
        call.useTLS(trusted, port: plain.port)
        server.call(call)
        #expect(reason(server.events.next()).contains("does not speak TLS"))
    }

    @Test func `a turn that outlasts the time for dialing leaves time for the handshake`() throws {
        let folder = try TemporaryFolder()
        let (chain, key) = (folder.path(of: "node.crt"), folder.path(of: "node.key"))
        try SelfSigned.make(chain: chain, key: key, name: "node")
        var limits = HTTPLimits()
        limits.dialMilliseconds = 1_000
        let server = try TestServer(limits, certificate: try Certificate(chain: chain, key: key))
        var call = TestCall(
            id: 1, host: "127.0.0.1", port: 1, method: .get, target: "/x",
            timeoutMilliseconds: 10_000, replyBytesMax: 1000)
        call.useTLS(try TrustedCAs(file: chain), port: server.port)
        server.group.handles[0].perform { [request = call.request, events = server.events] loop in
            loop.call(request) { events.add(Event(1, $0)) }
            // Stands for the other work of the turn.
            usleep(1_100_000)
        }
        #expect(server.events.next() == .answered(1, 200, "yes", "get /x| - "))
    }

    @Test func `a client is known by its certificate`() throws {
        let folder = try TemporaryFolder()
        func path(_ name: String) -> String { folder.path(of: name) }
        for name in ["node", "client"] {
            try SelfSigned.make(chain: path("\(name).crt"), key: path("\(name).key"), name: name)
        }
        func names(_ clients: Certificate.ClientCheck, _ own: (String, String)?) throws -> Event? {
            let server = try TestServer(
                certificate: try Certificate(
                    chain: path("node.crt"), key: path("node.key"), clients: clients))
            var call = TestCall(
                id: 1, host: "127.0.0.1", port: 1, method: .get, target: "/certified",
                timeoutMilliseconds: 10_000, replyBytesMax: 1000)
            let trusted = try TrustedCAs(
                file: path("node.crt"), own: own.map { (chain: $0, key: $1) })
            call.useTLS(trusted, port: server.port)
            server.call(call)
            return server.events.next()
        }
        let (own, authority) = ((path("client.crt"), path("client.key")), path("client.crt"))
        func known(_ names: String) -> Event { .answered(1, 200, "yes", names) }
        #expect(try names(.require(authority: authority), own) == known("client"))
        #expect(try names(.ask(authority: authority), nil) == known(""))
        #expect(try names(.none, own) == known(""))
        guard case .failed = try names(.require(authority: authority), nil) else {
            Issue.record("a client without a certificate was served")
            return
        }
    }

    /// Defect: a client that kept its connection busy was served for ever.
    @Test func `a client loses its connection when its CA is removed`() throws {
        let folder = try TemporaryFolder()
        func path(_ name: String) -> String { folder.path(of: name) }
        for name in ["node", "client"] {
            try SelfSigned.make(chain: path("\(name).crt"), key: path("\(name).key"), name: name)
        }
        func certificate(trusting name: String) throws -> Certificate {
            try Certificate(
                chain: path("node.crt"), key: path("node.key"),
                clients: .require(authority: path(name)))
        }
        let server = try TestServer(certificate: try certificate(trusting: "client.crt"))
        var call = TestCall(
            id: 1, host: "127.0.0.1", port: 1, method: .get, target: "/certified",
            timeoutMilliseconds: 10_000, replyBytesMax: 1000)
        let trusted = try TrustedCAs(
            file: path("node.crt"), own: (path("client.crt"), path("client.key")))
        call.useTLS(trusted, port: server.port)
        func isServed() -> Bool {
            server.call(call)
            return server.events.next() == .answered(1, 200, "yes", "client")
        }
        #expect(isServed())
        server.group.handles[0].replaceCertificate(by: try certificate(trusting: "node.crt"))
        #expect(isServed(), "the last reply on the old connection")
        #expect(!isServed())
    }

    @Test func `a stranger loses its connection when certificates become required`() throws {
        let folder = try TemporaryFolder()
        let (chain, key) = (folder.path(of: "node.crt"), folder.path(of: "node.key"))
        try SelfSigned.make(chain: chain, key: key, name: "node")
        let server = try TestServer(certificate: try Certificate(chain: chain, key: key))
        let stranger = try connect(server)
        server.group.handles[0].replaceCertificate(
            by: try Certificate(chain: chain, key: key, clients: .require(authority: chain)))
        #expect(stranger.sendAndReceive(get)?.header("Connection") == "close")
        #expect(stranger.receiveSome() == nil)
    }

    @Test func `a wrong file is named`() throws {
        let folder = try TemporaryFolder()
        try folder.write("empty", "")
        for (chain, key) in [("empty", "empty"), ("missing", "empty")] {
            let problem = #expect(throws: TLSProblem.self) {
                try Certificate(chain: folder.path(of: chain), key: folder.path(of: key))
            }
            #expect(problem?.description.contains(folder.path(of: chain)) == true)
        }
    }
}
