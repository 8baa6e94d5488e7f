import Dispatch
import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

private let get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

private func deferred(port: UInt16 = 0) -> ListenerConfiguration {
    var listener = ListenerConfiguration(host: "127.0.0.1", port: port)
    listener.opensLater = true
    return listener
}

/// Listeners that are bound at start and opened later.
@Suite(.serialized, .onOwnThread, .withBothEngines) struct `Opening later` {
    @Test(arguments: [1, 2])
    func `connections are refused before, and served after`(_ loops: Int) throws {
        let server = try TestServer(
            loops: loops,
            listeners: [ListenerConfiguration(host: "127.0.0.1", port: 0), deferred()])
        let port = server.group.ports[1]
        #expect(port != 0)
        #expect(TestSocket.connectError(port: port) == ECONNREFUSED)
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        let opened = DispatchSemaphore(value: 0)
        for handle in server.group.handles {
            handle.openListeners { areOpen in if areOpen { opened.signal() } }
        }
        for _ in 0..<loops { opened.expectSignal() }
        #expect(TestSocket.connectError(port: port) == 0)
        // As many as reach both loops with a probability of 1 - 2^-31.
        for _ in 0..<32 {
            let socket = TestSocket(port: port)
            #expect(socket.sendAndReceive(get)?.body == "get /| - ")
        }
    }

    @Test(arguments: [1, 2])
    func `a port that is listened on fails the start`(_ loops: Int) throws {
        let server = try TestServer()
        #expect(throws: taken(server.port)) {
            try TestServer(loops: loops, listeners: [deferred(port: server.port)])
        }
    }

    @Test(arguments: [1, 2])
    func `a port that waits to be opened fails the start of another`(_ loops: Int) throws {
        let waiting = try TestServer(loops: loops, listeners: [deferred()])
        for count in 1...2 {
            #expect(throws: taken(waiting.port)) {
                try TestServer(loops: count, listeners: [deferred(port: waiting.port)])
            }
        }
        waiting.group.handles[0].openListeners()
        try #require(eventually { TestSocket.connectError(port: waiting.port) == 0 })
        #expect(waiting.connect().sendAndReceive(get)?.status == 200)
    }

    @Test(arguments: [1, 2])
    func `what is left of closed connections keeps nobody from starting`(_ loops: Int) throws {
        let first = try TestServer(loops: loops)
        let port = first.port
        // Closed by the server first, so that its side waits for the rest of the connection.
        #expect(first.exchange("GET /closing HTTP/1.1\r\nHost: h\r\n\r\n").contains("200 OK"))
        first.stop()
        let second = try start(loops: loops, with: deferred(port: port))
        #expect(throws: taken(port)) {
            try TestServer(loops: loops, listeners: [deferred(port: port)])
        }
        second.group.handles[0].openListeners()
        try #require(eventually { TestSocket.connectError(port: port) == 0 })
        #expect(second.connect().sendAndReceive(get)?.status == 200)
    }

    @Test func `opening twice is opening once`() throws {
        let server = try TestServer(listeners: [deferred()])
        let handle = server.group.handles[0]
        handle.openListeners()
        handle.openListeners()
        try #require(eventually { TestSocket.connectError(port: server.port) == 0 })
        #expect(server.connect().sendAndReceive(get)?.status == 200)
        #expect(server.statistics { $0.turns > 0 }.listenersNotOpened == 0)
    }

    @Test func `a listener that cannot be opened is counted and can be tried again`() throws {
        // Bound at the same moment, as two servers might be, and so not seen by the check.
        let other = openSocket(family: AF_INET)
        setOption(other, SOL_SOCKET, SO_REUSEADDR, 1)
        _ = unsafe SocketAddress.literal("127.0.0.1", port: 0)?.read { unsafe bind(other, $0, $1) }
        let bound = unsafe SocketAddress.written { unsafe getsockname(other, $0, $1) }
        let port = try #require(bound).port
        let server = try start(with: deferred(port: port))
        setOption(other, SOL_SOCKET, SO_REUSEADDR, 0)
        let told = DispatchSemaphore(value: 0)
        server.group.handles[0].openListeners { areOpen in if !areOpen { told.signal() } }
        told.expectSignal()
        let failed = server.statistics { $0.listenersNotOpened == 1 }
        #expect(failed.listenersNotOpened == 1)
        #expect(TestSocket.connectError(port: server.port) == ECONNREFUSED)
        close(other)
        let isOpen = eventually {
            server.group.handles[0].openListeners()
            return TestSocket.connectError(port: server.port) == 0
        }
        try #require(isOpen)
        #expect(server.connect().sendAndReceive(get)?.status == 200)
    }

    @Test func `a server that never opened stops cleanly`() throws {
        let server = try TestServer(loops: 2, listeners: [deferred()])
        let port = server.port
        server.stop()
        #expect(TestSocket.connectError(port: port) == ECONNREFUSED)
        _ = try start(with: ListenerConfiguration(host: "127.0.0.1", port: port))
    }

    /// A process that another test is starting holds each closed socket until its exec.
    private func start(loops: Int = 1, with listener: ListenerConfiguration) throws -> TestServer {
        var result: Result<TestServer, any Error> = .failure(taken(listener.port))
        _ = eventually {
            result = Result { try TestServer(loops: loops, listeners: [listener]) }
            return if case .success = result { true } else { false }
        }
        return try result.get()
    }

    private func taken(_ port: UInt16) -> LoopError {
        LoopError("listen on 127.0.0.1 port \(port)", errno: EADDRINUSE)
    }
}

@Suite(.serialized, .onOwnThread) struct `Messages to a loop` {
    @Test func `they arrive in the order in which a thread posted them`() throws {
        let server = try TestServer()
        for number in 0..<1000 { server.post(message: "\(number)") }
        for number in 0..<1000 { #expect(server.events.next() == .message("\(number)")) }
    }

    @Test func `those of several threads all arrive, each thread's in order`() throws {
        let server = try TestServer()
        let threads = (0..<4).map { thread in
            Thread { for number in 0..<500 { server.post(message: "\(thread) \(number)") } }
        }
        var next = [0, 0, 0, 0]
        for _ in 0..<2000 {
            guard case .message(let text) = server.events.next() else { break }
            let parts = text.split(separator: " ").compactMap { Int($0) }
            #expect(parts[1] == next[parts[0]])
            next[parts[0]] = parts[1] + 1
        }
        #expect(next == [500, 500, 500, 500])
        for thread in threads { thread.join() }
    }

    @Test func `a deadline in the past does not make a loop deaf to messages`() throws {
        let server = try TestServer()
        let handle = server.group.handles[0]
        handle.perform { $0.setDeadline(monotonicNanoseconds: 0) }
        for number in 0..<5 {
            server.post(message: "\(number)")
            #expect(server.events.next() == .message("\(number)"))
        }
    }

    @Test func `a burst costs one wake-up`() {
        let handle = LoopHandle(index: 0)
        for _ in 0..<10 { handle.wake() }
        var count: UInt64 = 0
        #expect(unsafe read(handle.wakeDescriptor, &count, 8) == 8)
        #expect(count == 1)
    }
}
