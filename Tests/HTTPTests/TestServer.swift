import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// A group of loops with a scripted client, stopped when it goes.
final class TestServer: Sendable {
    let group: LoopGroup
    let events: EventLog
    private let hasJoined = Mutex(false)
    private let isSecure: Bool

    init(
        loops: Int = 1, listeners: [ListenerConfiguration]? = nil, logsAll: Bool = false,
        _ limits: HTTPLimits = HTTPLimits(), memory: MemoryBudget? = nil,
        certificate: Certificate? = nil
    ) throws {
        let events = EventLog()
        self.events = events
        isSecure = AlsoOverTLS.certificate != nil
        var configuration = LoopConfiguration(
            listeners: listeners ?? [ListenerConfiguration(host: "127.0.0.1", port: 0)],
            limits: limits)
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

    /// Has the first loop add the message to `events`.
    func post(message: String) {
        group.handles[0].perform { [events] _ in events.add(.message(message)) }
    }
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

    mutating func useTLS(_ authorities: TrustedAuthorities, port: UInt16) {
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

/// Answers by path: `/park…` never, `/now…` from within `received`, `/big` with a shared body,
/// `/megabyte` with that much, everything else at the end of the turn by describing the request.
final class ScriptedDelegate: LoopDelegate {
    static let okHead = ReplyHead(
        status: 200, reason: "OK", contentType: "text/plain", headers: [("X-Test", "yes")])
    static let closingHead = ReplyHead(
        status: 200, reason: "OK", contentType: "text/plain", closes: true)

    private let loop: EventLoop
    private let events: EventLog
    private var due: [(ticket: Ticket, text: String)] = []
    private var big: SharedBody?
    private var alarm: (ticket: Ticket, start: UInt64, end: UInt64)?

    /// Also requests that are answered at once go to `events`.
    private let logsAll: Bool

    init(
        _ loop: EventLoop, _ events: EventLog, logsAll: Bool = false
    ) {
        self.logsAll = logsAll
        self.loop = loop
        self.events = events
    }

    func received(_ request: borrowing Request) {
        let ticket = request.ticket
        let text = describe(request)
        let path = request.withTarget { path, _ in text8(path) }
        if path.hasPrefix("/postpone"), !request.wasPostponed {
            loop.postpone(ticket)
        } else if path.hasPrefix("/park") {
            events.add(.received(ticket, text))
        } else if path.hasPrefix("/now") {
            loop.reply(ticket, Self.okHead, text.utf8.span)
        } else if path.hasPrefix("/status/"), let status = Int(path.suffix(3)) {
            let head = ReplyHead(status: status, reason: "Empty", contentType: "text/plain")
            if path.contains("shared") {
                loop.reply(ticket, head, SharedBody([UInt8](repeating: 0x62, count: 1 << 20)))
            } else {
                loop.reply(ticket, head, text.utf8.span)
            }
        } else if path.hasPrefix("/closing") {
            loop.reply(ticket, Self.closingHead, text.utf8.span)
        } else if path.hasPrefix("/handle") {
            loop.handle.reply(ticket, Self.okHead, SharedBody(Array(text.utf8)))
        } else if path.hasPrefix("/big") {
            let body = big ?? SharedBody([UInt8](repeating: 0x62, count: 8 << 20))
            big = body
            loop.reply(ticket, Self.okHead, body)
        } else if path == "/megabyte" {
            due.append((ticket, String(repeating: "b", count: 1 << 20)))
        } else if path == "/timer" {
            let now = loop.monotonicNanoseconds
            alarm = (ticket, now, now + 50_000_000)
            loop.setDeadline(monotonicNanoseconds: now + 50_000_000)
        } else if path == "/listener" {
            due.append((ticket, "listener \(request.listener)"))
        } else if path == "/certified" {
            due.append((ticket, request.isCertified(for: "client") ? "client" : ""))
        } else if path == "/address/reset" {
            events.add(.received(ticket, text))
            var state = pollfd(fd: Int32(ticket.slot), events: 0, revents: 0)
            _ = unsafe poll(&state, 1, Int32(TestSocket.waitMilliseconds))
            events.add(.message(request.remoteAddress))
        } else if path == "/address" {
            due.append((ticket, request.remoteAddress))
        } else {
            if logsAll { events.add(.received(ticket, text)) }
            due.append((ticket, text))
        }
    }

    func servesStreams(on listener: Int) -> Bool { true }

    func opened(_ stream: GRPCStream, _ head: GRPCHead) { stream.handler = EchoHandler(stream) }

    func clientLeft(_ ticket: Ticket) { events.add(.left(ticket)) }

    func hostHungUp(_ address: CallAddress) { events.add(.hungUp(port: address.port)) }

    func turnEnded(_ loop: EventLoop) {
        for (ticket, text) in due { loop.reply(ticket, Self.okHead, text.utf8.span) }
        due.removeAll(keepingCapacity: true)
        if let (ticket, start, end) = alarm, loop.monotonicNanoseconds >= end {
            let elapsed = (loop.monotonicNanoseconds - start) / 1_000_000
            loop.reply(ticket, Self.okHead, "\(elapsed)".utf8.span)
            alarm = nil
        }
    }

    /// Method, target, X-Mark header and body, so that a test can see what arrived.
    private func describe(_ request: borrowing Request) -> String {
        let target = request.withTarget { path, query in "\(text8(path))|\(text8(query))" }
        let mark = request.withHeader("X-Mark") { value in
            if let value { text8(value) } else { "-" }
        }
        let body = request.withBody { text8($0) }
        return "\(request.method) \(target) \(mark) \(body)"
    }
}

/// Bytes as text, one character each.
func text8(_ bytes: Span<UInt8>) -> String {
    var text = ""
    for index in 0..<bytes.count { text.unicodeScalars.append(Unicode.Scalar(bytes[index])) }
    return text
}
