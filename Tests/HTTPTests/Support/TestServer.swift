import Dispatch
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// A group of loops with a scripted client, stopped when it goes.
final class TestServer: Sendable {
    let group: LoopGroup
    let events: EventLog
    let engine: HTTPEngine
    private let hasJoined = Mutex(false)
    private let isSecure: Bool

    init(
        loops: Int = 1, listeners: [ListenerConfiguration]? = nil, logsAll: Bool = false,
        _ limits: HTTPLimits = HTTPLimits(), memory: MemoryBudget? = nil,
        certificate: Certificate? = nil, engine: HTTPEngine = .ofTest, evhttpBytesMax: Int = .max
    ) throws {
        let events = EventLog()
        (self.events, self.engine) = (events, engine)
        isSecure = AlsoOverTLS.certificate != nil
        var configuration = LoopConfiguration(
            listeners: listeners ?? [ListenerConfiguration(host: "127.0.0.1", port: 0)],
            limits: limits)
        (configuration.engine, configuration.evhttpBytesMax) = (engine, evhttpBytesMax)
        if let memory { configuration.memory = memory }
        for index in configuration.listeners.indices {
            configuration.listeners[index].certificate =
                certificate ?? AlsoOverTLS.certificate
        }
        let handles = LoopGroup.makeHandles(count: loops)
        group = try LoopGroup.start(handles, configuration) { loop in
            ScriptedDelegate(loop, events, logsAll: logsAll)
        }
    }

    deinit { stop() }

    /// Stops the loops and waits for their ends; once is enough.
    func stop() {
        let mustJoin = hasJoined.withLock { hasJoined in
            defer { hasJoined = true }
            return !hasJoined
        }
        if !mustJoin { return }
        group.stop()
        group.join()
    }

    var port: UInt16 { group.ports[0] }

    /// To the first listener, unless another port is given.
    func connect(
        receiveBufferBytes: Int32? = nil, source: UInt8 = 1, port: UInt16? = nil,
        ipv6: Bool = false
    ) -> TestSocket {
        let socket = TestSocket(
            port: port ?? self.port, ipv6: ipv6, receiveBufferBytes: receiveBufferBytes,
            source: source)
        if isSecure { precondition(socket.startTLS(), "no TLS, errno \(errno)") }
        return socket
    }

    /// Sends `bytes` on a connection of its own and returns all that comes back until it is closed.
    func exchange(_ bytes: String) -> String {
        let socket = connect()
        socket.send(bytes)
        return socket.receiveAll()
    }

    /// The statistics of the first loop once they satisfy `condition`, or the last ones seen.
    func statistics(where condition: (LoopStatistics) -> Bool) -> LoopStatistics {
        let end = milliseconds() + Int(TestSocket.waitMilliseconds)
        while true {
            let statistics = group.handles[0].statistics()
            if condition(statistics) || milliseconds() > end { return statistics }
            // Waiting on nothing readable is a pause.
            poll(nil, 0, 5)
        }
    }

    /// Has the first loop make the calls, within one turn.
    func call(_ calls: TestCall...) { call(calls) }

    func call(_ calls: [TestCall]) {
        group.handles[0].perform { [events] loop in
            for call in calls { loop.call(call.request) { events.add(Event(call.id, $0)) } }
            if calls.count > 1 { events.add(.message("called")) }
        }
    }

    func post(_ ticket: Ticket, _ text: String) {
        let body = SharedBody(Array(text.utf8))
        group.handles[ticket.loop].reply(ticket, ScriptedDelegate.okHead, body)
    }

    /// Keeps the first loop from its sockets during `work`, so that one turn finds all of it.
    func whilePaused(_ work: () -> Void) {
        let (paused, resumed) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        group.handles[0].perform { _ in
            paused.signal()
            resumed.wait()
        }
        paused.expectSignal()
        work()
        resumed.signal()
    }

    /// Has the first loop add the message to `events`.
    func post(message: String) {
        group.handles[0].perform { [events] _ in events.add(.message(message)) }
    }
}

extension HTTPEngine {
    static var ofTest: HTTPEngine { BothEngines.isDirect ? .direct : .evhttp }
}

extension LoopStatistics {
    var connectionsClosed: Int { connectionsAccepted - connectionsOpen }
}

func milliseconds() -> Int {
    var time = timespec()
    unsafe clock_gettime(CLOCK_MONOTONIC, &time)
    return time.tv_sec * 1000 + time.tv_nsec / 1_000_000
}

enum Event: Sendable, Equatable {
    case received(Ticket, String)
    case left(Ticket)
    case message(String)
    /// Id, status, X-Test and body.
    case answered(UInt64, Int, String, String)
    case failed(UInt64, CallFailure)
    case hungUp(port: UInt16)

    init(_ id: UInt64, _ outcome: CallOutcome) {
        switch outcome {
        case .success(let reply):
            let body = String(decoding: reply.body, as: UTF8.self)
            self = .answered(id, reply.status, reply.header("X-Test") ?? "-", body)
        case .failure(let failure): self = .failed(id, failure)
        }
    }
}

/// A call, and the id that its outcome has in the `EventLog`.
struct TestCall {
    let id: UInt64
    var request: OutgoingCall

    init(
        id: UInt64, host: String, port: UInt16, method: Method, target: String,
        headers: [(name: String, value: String)] = [], body: [UInt8] = [],
        timeoutMilliseconds: Int, replyBytesMax: Int
    ) {
        self.id = id
        request = OutgoingCall(
            method, target, at: CallAddress(host: host, port: port),
            timeoutMilliseconds: timeoutMilliseconds, replyBytesMax: replyBytesMax)
        (request.headers, request.body) = (headers, body)
    }

    mutating func useTLS(_ authorities: TrustedCAs, port: UInt16) {
        request.address = CallAddress(
            host: request.address.host, port: request.address.port, authorities: authorities,
            dialedPort: port)
    }
}

/// What the loops' clients have seen, for the thread of the test to wait on.
final class EventLog: Sendable {
    private let events = Mutex<[Event]>([])
    /// A pipe with one byte per event: the way to wait with a limit.
    private let readEnd: Int32
    private let writeEnd: Int32

    init() {
        var ends: [Int32] = [-1, -1]
        let status = unsafe pipe(&ends)
        precondition(status == 0, "pipe failed: errno \(errno)")
        readEnd = ends[0]
        writeEnd = ends[1]
    }

    deinit {
        close(readEnd)
        close(writeEnd)
    }

    func add(_ event: Event) {
        events.withLock { $0.append(event) }
        var byte: UInt8 = 1
        _ = unsafe write(writeEnd, &byte, 1)
    }

    /// The oldest event not taken yet; nil after ten seconds without one.
    func next() -> Event? {
        var descriptors = pollfd(fd: readEnd, events: Int16(POLLIN), revents: 0)
        guard unsafe poll(&descriptors, 1, TestSocket.waitMilliseconds) > 0 else { return nil }
        var byte: UInt8 = 0
        _ = unsafe read(readEnd, &byte, 1)
        return events.withLock { $0.isEmpty ? nil : $0.removeFirst() }
    }

    func nextTicket() -> Ticket? {
        if case .received(let ticket, _) = next() { ticket } else { nil }
    }
}
