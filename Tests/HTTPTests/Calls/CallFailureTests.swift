import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

private func answered(_ id: UInt64) -> Event { .answered(id, 200, "-", "ok") }

@Suite(.serialized, .onOwnThread) struct `Calls that fail` {
    @Test func `nobody listens`() throws {
        let host = ScriptedHost.answering(ok)
        host.stop()
        // A process that another test is starting holds the listener until its exec.
        try #require(eventually { TestSocket.connectError(port: host.port) == ECONNREFUSED })
        let server = try TestServer()
        server.call(host.call(1), host.call(2))
        #expect(server.events.next() == .message("called"))
        for id: UInt64 in 1...2 {
            #expect(
                server.events.next()
                    == .failed(id, .unreachable(reason: "Connection refused")))
        }
        #expect(server.statistics { $0.callsFailed == 2 }.callConnections == 0)
    }

    @Test func `nobody accepts`() throws {
        let (listener, port) = try LoopbackSocket.listen(backlog: 0)
        defer { close(listener) }
        // Room for one; the handshakes of others are left unanswered.
        let first = TestSocket(port: port)
        var limits = HTTPLimits()
        limits.dialMilliseconds = 200
        let server = try TestServer(limits)
        let start = milliseconds()
        server.call(
            TestCall(
                id: 1, host: "127.0.0.1", port: port, method: .get, target: "/",
                timeoutMilliseconds: 10_000, replyBytesMax: 10))
        #expect(
            server.events.next() == .failed(1, .unreachable(reason: "no answer within 200 ms")))
        #expect((200..<5000).contains(milliseconds() - start))
        first.close()
    }

    @Test(arguments: [false, true])
    func `a call that is given up resets its connection`(isCancelled: Bool) throws {
        let (listener, port) = try LoopbackSocket.listen(backlog: 1)
        defer { close(listener) }
        let server = try TestServer()
        let request = TestCall(
            id: 1, host: "127.0.0.1", port: port, method: .get, target: "/",
            timeoutMilliseconds: isCancelled ? 60_000 : 500, replyBytesMax: 10
        ).request
        let events = server.events
        server.group.handles[0].perform { loop in
            let call = loop.call(request) { events.add(Event(1, $0)) }
            guard isCancelled else { return }
            loop.at(loop.monotonicNanoseconds + 200_000_000) {
                call.cancel()
                events.add(.message("cancelled"))
            }
        }
        #expect(events.next() == (isCancelled ? .message("cancelled") : .failed(1, .timedOut)))
        let accepted = LoopbackSocket.accept(listener)
        defer { close(accepted) }
        var (buffer, code) = ([UInt8](repeating: 0, count: 4_096), EAGAIN)
        // A process that another test is starting holds the connection until its exec.
        let hasEnded = eventually {
            let count = TestSocket.restarting { unsafe recv(accepted, &buffer, 4_096, 0) }
            code = errno
            return count <= 0 && code != EAGAIN
        }
        #expect(hasEnded && code == ECONNRESET)
    }

    @Test func `a name that does not resolve`() throws {
        let server = try TestServer()
        // Longer than a label may be, so that no name server is asked.
        let name = String(repeating: "x", count: 80)
        let host = ScriptedHost.answering(ok)
        server.call(host.call(3, host: "no name\r\n"))
        #expect(
            server.events.next()
                == .failed(
                    3, .cannotResolve(reason: "the host name contains blanks or control bytes")))
        // More calls than there may be threads for look-ups.
        let ids: ClosedRange<UInt64> = 1...200
        server.call(ids.map { host.call($0, host: name) })
        #expect(server.events.next() == .message("called"))
        for id in ids {
            guard case .failed(id, .cannotResolve(let reason)) = server.events.next() else {
                Issue.record("no failure of \(id)")
                return
            }
            #expect(!reason.isEmpty && !reason.contains("too many"))
        }
    }

    @Test func `a retry does not join a look-up that its callers have given up`() throws {
        let server = try TestServer()
        let host = ScriptedHost.answering(ok)
        let request = host.call(1, host: String(repeating: "x", count: 80)).request
        server.group.handles[0].perform { [events = server.events] loop in
            for call in (0..<2).map({ _ in loop.call(request) { _ in } }) {
                call.cancel()
                events.add(.message("\(loop.callPool.resolving.count) look-ups"))
            }
        }
        #expect(server.events.next() == .message("1 look-ups"))
        #expect(server.events.next() == .message("0 look-ups"))
    }

    @Test(arguments: [
        "", "HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n", "HTTP/1.0 200\r\n\r\n",
    ])
    func `a server that stops sending costs no more than the call's time`(_ begin: String) throws {
        let host = ScriptedHost { socket, _ in
            socket.send(begin)
            while socket.receiveSome() != nil {}
        }
        let server = try TestServer()
        let start = milliseconds()
        server.call(host.call(1, within: 200))
        #expect(server.events.next() == .failed(1, .timedOut))
        #expect((200..<5000).contains(milliseconds() - start))
        #expect(server.statistics { $0.callsFailed == 1 }.callConnections == 0)
    }

    // evhttp's client would start its clock anew with every byte.
    @Test func `a server that dribbles costs no more than the call's time`() throws {
        let host = ScriptedHost { socket, _ in
            socket.send("HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n")
            while socket.send([0x61]) { poll(nil, 0, 10) }
        }
        let server = try TestServer()
        let start = milliseconds()
        server.call(host.call(1, within: 300))
        #expect(server.events.next() == .failed(1, .timedOut))
        #expect((300..<5000).contains(milliseconds() - start))
    }

    @Test(arguments: [
        "Content-Length: 11\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n6\r\naaaaaa\r\n5\r\n",
        "Connection: close\r\n\r\naaaaaaaaaaa",
    ])
    func `a reply above the limit`(_ rest: String) throws {
        let host = ScriptedHost.answering("HTTP/1.1 200 OK\r\n\(rest)")
        let server = try TestServer()
        server.call(host.call(1, replyBytesMax: 10))
        #expect(server.events.next() == .failed(1, .replyTooLarge))
        #expect(server.statistics { $0.callsFailed == 1 }.callConnections == 0)
    }

    /// Defect: eight false nodes that sent 400 MB each took all memory.
    @Test func `a large reply counts as memory, and fails when that runs out`() throws {
        let host = ScriptedHost { socket, _ in
            guard socket.receiveRequest() != nil else { return }
            socket.send("HTTP/1.1 200 OK\r\nContent-Length: 100000000\r\n\r\n")
            while socket.send([UInt8](repeating: 0x61, count: 1 << 20)) {}
        }
        let memory = MemoryBudget(bytesMax: 8 << 20)
        let server = try TestServer(memory: memory)
        server.call(host.call(1, replyBytesMax: 1 << 30))
        #expect(server.events.next() == .failed(1, .replyTooLarge))
        let received = server.statistics { $0.callsFailed == 1 }.callBytesReceived
        #expect((8 << 20..<16 << 20).contains(received))
        #expect(memory.bytes == 0)
    }

    @Test func `bytes that are no reply`() throws {
        let host = ScriptedHost.answering("SSH-2.0-OpenSSH_9.2p1\r\n")
        let server = try TestServer()
        server.call(host.call(1))
        #expect(
            server.events.next()
                == .failed(1, .malformed(reason: "the version must be HTTP/1.1 or HTTP/1.0")))
    }

    @Test(arguments: [
        "", "HTTP/1.1 200 OK\r\nContent", "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n",
    ])
    func `a connection that ends before the reply does`(_ begin: String) throws {
        let host = ScriptedHost { socket, _ in
            if socket.receiveRequest() != nil { socket.send(begin) }
        }
        let server = try TestServer()
        server.call(host.call(1))
        #expect(server.events.next() == .failed(1, .closed))
        #expect(host.acceptedCount == 1)
    }

    @Test func `a reset in the middle of a reply that lasts until the close`() throws {
        let host = ScriptedHost { socket, _ in
            if socket.receiveRequest() == nil { return }
            socket.send("HTTP/1.0 200 OK\r\n\r\nok")
            poll(nil, 0, 20)
            socket.abort()
        }
        let server = try TestServer()
        server.call(host.call(1))
        #expect(server.events.next() == .failed(1, .closed))
    }

    @Test(arguments: [false, true])
    func `a kept connection that turns out to be closed is replaced once`(_ resets: Bool) throws {
        let host = ScriptedHost { socket, index in
            if index == 1 {
                while socket.receiveRequest() != nil { socket.send(ok) }
                return
            }
            if socket.receiveRequest() != nil { socket.send(ok) }
            // The second request has come, or is about to.
            _ = socket.receiveSome()
            if resets { socket.abort() }
        }
        let server = try TestServer()
        for id: UInt64 in 1...3 {
            server.call(host.call(id))
            #expect(server.events.next() == answered(id))
        }
        #expect(host.acceptedCount == 2)
    }

    @Test func `the packets of a replaced connection are counted anew`() throws {
        let host = ScriptedHost { socket, index in
            for _ in 0..<2 where socket.receiveRequest() != nil { socket.send(ok) }
            if index == 0 { _ = socket.receiveSome() }
        }
        let server = try TestServer()
        var call = host.call(0).request
        call.countsPackets = true
        for _ in 0..<3 {
            server.group.handles[0].perform { [call, events = server.events] loop in
                loop.call(call) { outcome in
                    guard case .success(let reply) = outcome else { return }
                    events.add(.message("\(reply.packets.sent - reply.packets.repeated) packet"))
                }
            }
            #expect(server.events.next() == .message("1 packet"))
        }
        #expect(host.acceptedCount == 2)
    }

    @Test func `a call is tried twice at most`() throws {
        let host = ScriptedHost { socket, index in
            if index == 0, socket.receiveRequest() != nil { socket.send(ok) }
            _ = socket.receiveRequest()
        }
        let server = try TestServer()
        server.call(host.call(1))
        #expect(server.events.next() == answered(1))
        server.call(host.call(2))
        #expect(server.events.next() == .failed(2, .closed))
        #expect(host.acceptedCount == 2)
    }

    @Test func `a retry keeps to the time of its call`() throws {
        let host = ScriptedHost { socket, index in
            if index == 0, socket.receiveRequest() != nil { socket.send(ok) }
            if index == 0 {
                _ = socket.receiveRequest()
            } else {
                while socket.receiveSome() != nil {}
            }
        }
        let server = try TestServer()
        server.call(host.call(1))
        #expect(server.events.next() == answered(1))
        // Long enough for a busy machine to close the first connection.
        server.call(host.call(2, within: 2_000))
        #expect(server.events.next() == .failed(2, .timedOut))
        #expect(eventually { host.acceptedCount == 2 })
    }

    @Test func `a server that has started anew is called on fresh connections`() throws {
        let server = try TestServer()
        // Each connection dies with its second request.
        let host = ScriptedHost { socket, index in
            if socket.receiveRequest() != nil { socket.send(ok) }
            if index < 4 {
                _ = socket.receiveSome()
            } else {
                while socket.receiveRequest() != nil { socket.send(ok) }
            }
        }
        for round: UInt64 in 0..<3 {
            server.call((0..<4).map { host.call(round * 4 + $0) })
            #expect(server.events.next() == .message("called"))
            for _ in 0..<4 {
                guard case .answered(_, 200, _, "ok") = server.events.next() else {
                    Issue.record("not answered")
                    return
                }
            }
        }
        #expect(host.acceptedCount == 8)
        #expect(server.group.handles[0].statistics().callsFailed == 0)
    }

    @Test func `what is under way when the loop stops fails`() throws {
        let host = ScriptedHost { socket, _ in while socket.receiveSome() != nil {} }
        let server = try TestServer()
        server.call((0..<5).map { host.call($0) })
        #expect(server.events.next() == .message("called"))
        let silent = host.call(9, host: "localhost")
        server.call(silent)
        server.stop()
        var ids: Set<UInt64> = []
        for _ in 0..<6 {
            guard case .failed(let id, .stopped) = server.events.next() else { break }
            ids.insert(id)
        }
        #expect(ids == [0, 1, 2, 3, 4, 9])
        let after = server.group.handles[0].statistics()
        #expect(after.callConnections == 0)
        #expect(after.callsFailed == 6)
    }

    @Test func `a call that is made when the loop has stopped is dropped`() throws {
        let host = ScriptedHost { socket, _ in while socket.receiveSome() != nil {} }
        let server = try TestServer()
        let (request, events) = (host.call(0).request, server.events)
        server.group.handles[0].perform { loop in
            loop.call(request) { _ in
                loop.call(request) { _ in }
                events.add(.message("\(loop.statistics.callConnections) connections"))
            }
        }
        server.stop()
        #expect(events.next() == .message("0 connections"))
        host.stop()
    }

    @Test func `a call can be cancelled between its failure and its completion`() throws {
        let server = try TestServer()
        let call = ScriptedHost.answering(ok).call(2, host: "no name")
        server.group.handles[0].perform { [events = server.events] loop in
            loop.call(call.request) { _ in events.add(.message("cancelled")) }.cancel()
            loop.call(call.request) { _ in events.add(.message("kept")) }
        }
        #expect(server.events.next() == .message("kept"))
    }

    // In a process of its own: only there nobody else opens descriptors.
    @Test func `a loop that stops leaves no descriptor open`() async {
        await #expect(processExitsWith: .success) {
            let silent = ScriptedHost { socket, _ in while socket.receiveSome() != nil {} }
            let host = ScriptedHost.answering(ok)
            // Whatever the process opens or closes for itself at its start is done by then.
            var warm: Int?
            for round: UInt64 in 0..<4 {
                let server = try TestServer()
                server.call((0..<20).map { silent.call($0) })
                #expect(server.events.next() == .message("called"))
                server.call(host.call(100 + round))
                #expect(server.events.next() == answered(100 + round))
                server.stop()
                silent.waitUntilLeft()
                host.waitUntilLeft()
                if let warm { #expect(settles(at: warm)) } else { warm = descriptorCount() }
            }
            silent.stop()
            host.stop()
        }
    }
}

/// Leaves out pipes. A loop has none, but a sanitizer opens some when it first looks up a symbol.
private func descriptorCount() -> Int {
    var file = stat()
    return (0..<1024).count { unsafe fstat($0, &file) == 0 && file.st_mode & S_IFMT != S_IFIFO }
}

/// A host may take a connection, and end it, that its caller has given up.
private func settles(at count: Int) -> Bool {
    let start = ContinuousClock.now
    while descriptorCount() != count {
        if ContinuousClock.now - start > .seconds(5) { return false }
        sched_yield()
    }
    return true
}

extension TestSocket {
    /// Resets the connection; the descriptor stays the host's.
    func abort() {
        var option = linger(l_onoff: 1, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        unsafe setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, size)
        var address = sockaddr()
        address.sa_family = sa_family_t(AF_UNSPEC)
        // Disconnects, and with SO_LINGER set to 0 that is a reset.
        unsafe Glibc.connect(descriptor, &address, socklen_t(MemoryLayout<sockaddr>.size))
    }
}
