import Glibc
import TestSupport

@testable import DiscoveryHTTP

/// Answers by path: `/park…` never, `/now…` from within `received`, `/big` with a shared body,
/// `/megabyte` with that much, everything else at the end of the turn by describing the request.
final class ScriptedDelegate: LoopDelegate {
    static let okHead = ReplyHead(
        status: 200, reason: "OK", contentType: "text/plain", headers: [("X-Test", "yes")])
    static let closingHead = ReplyHead(
        status: 200, reason: "OK", contentType: "text/plain", closes: true)
    static let untypedHead = ReplyHead(status: 200, reason: "OK", contentType: "")

    private let loop: EventLoop
    private let events: EventLog
    private var due: [(ticket: Ticket, text: String)] = []
    private var big: SharedBody?
    private var shared: [Int: SharedBody] = [:]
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
            if path == "/park/write" { request.markAsWrite() }
            events.add(.received(ticket, text))
        } else if path.hasPrefix("/now") {
            loop.reply(ticket, Self.okHead, text.utf8.span)
        } else if let status = number(after: "/status/", in: path, within: 200...599) {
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
        } else if let count = number(after: "/shared/", in: path, within: 0...(8 << 20)) {
            let body = shared[count] ?? SharedBody((0..<count).map { UInt8(0x61 + $0 % 23) })
            shared[count] = body
            loop.reply(ticket, Self.okHead, body)
        } else if path == "/untyped" {
            loop.reply(ticket, Self.untypedHead, text.utf8.span)
        } else if path == "/gzipped" {
            loop.reply(ticket, ReplyHead(gzipped: Self.okHead), text.utf8.span)
        } else if path == "/headers" {
            let lines = request.allHeaders.fields.map { "\($0.name)=\($0.value)" }
            due.append((ticket, ([text] + lines).joined(separator: "|")))
        } else if path == "/engine" {
            due.append((ticket, request.engine.rawValue))
        } else if path == "/closed-then-read" {
            loop.reply(ticket, Self.closingHead, Span())
            events.add(.message(describe(request)))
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

    /// The last part of `path`. A fuzzed path can end in any number, and is then only echoed.
    private func number(
        after prefix: String, in path: String, within range: ClosedRange<Int>
    ) -> Int? {
        guard path.hasPrefix(prefix), let last = path.split(separator: "/").last,
            let number = Int(last), range.contains(number)
        else { return nil }
        return number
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
