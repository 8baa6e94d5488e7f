import BenchSupport
import Glibc

/// A whole answer, read at leisure: for setting up and checking, never for measuring.
struct Reply {
    let status: Int
    let head: [UInt8]
    let body: [UInt8]
}

/// One blocking keep-alive connection to a server.
final class Control {
    private static let timeoutMilliseconds: Int32 = 10_000
    private static let answerBytesMax = 256 * 1024 * 1024

    private let port: UInt16
    private(set) var descriptor: Int32 = -1

    init(port: UInt16) {
        self.port = port
    }

    deinit {
        if descriptor >= 0 { close(descriptor) }
    }

    /// The answer to `request`, whatever it says. Connects again once if the server has closed.
    func exchange(_ request: RequestTemplate, _ index: Int = 0) throws -> Reply {
        if descriptor >= 0 {
            do {
                try send(request, index)
                return try receive()
            } catch {
                // A server may close an idle connection at any time; a new one decides.
                close(descriptor)
            }
        }
        try connect()
        try send(request, index)
        return try receive()
    }

    func connect() throws {
        descriptor = bench_connect(port, 0, Self.timeoutMilliseconds, 1)
        guard descriptor >= 0 else {
            throw BenchError("cannot connect to port \(port): errno \(-descriptor)")
        }
    }

    /// The answer to `request`, which must be 200 with this code.
    func succeed(_ request: RequestTemplate, _ index: Int = 0, code: Int = 0) throws -> Reply {
        let reply = try exchange(request, index)
        guard reply.status == 200, reply.body.starts(with: Array("{\"code\":\(code),".utf8)) else {
            let text = String(decoding: reply.body.prefix(200), as: UTF8.self)
            throw BenchError("expected code \(code), got HTTP \(reply.status): \(text)")
        }
        return reply
    }

    /// Sends on the connection of the last `exchange`, without waiting for the answer.
    func send(_ request: RequestTemplate, _ index: Int = 0) throws {
        var request = request
        guard request.send(index, to: descriptor) else {
            throw BenchError("cannot write to port \(port): errno \(errno)")
        }
    }

    /// Sends bytes that are no request of HTTP/1.1.
    func send(bytes: [UInt8]) throws {
        let count = unsafe Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL))
        guard count == bytes.count else {
            throw BenchError("cannot write to port \(port): errno \(errno)")
        }
    }

    /// Lets child processes inherit the connection of the last `exchange`.
    func share() { _ = fcntl(descriptor, F_SETFD, 0) }

    /// Appends what has arrived, and waits if nothing has.
    func read(into bytes: inout [UInt8]) throws {
        var result = 0
        let chunk = unsafe [UInt8](unsafeUninitializedCapacity: 65_536) { buffer, count in
            // With a time-out, a read is interrupted even by a pause of the process.
            repeat {
                result = unsafe Glibc.read(descriptor, buffer.baseAddress, buffer.count)
            } while result < 0 && errno == EINTR
            count = max(0, result)
        }
        guard result > 0 else {
            let cause = result == 0 ? "it closed the connection" : "errno \(errno)"
            throw BenchError("port \(port) answered nothing: \(cause)")
        }
        bytes += chunk
    }

    /// Whether an answer has begun to arrive within the time.
    func isReadable(withinMilliseconds milliseconds: Int32 = 0) -> Bool {
        var entry = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return unsafe poll(&entry, 1, milliseconds) == 1
    }

    func receive() throws -> Reply {
        var bytes: [UInt8] = []
        while true {
            if let headEnd = bytes.firstPosition(of: "\r\n\r\n").map({ $0 + 4 }),
                let length = Self.contentLength(Array(bytes[..<headEnd])),
                bytes.count >= headEnd + length
            {
                return Reply(
                    status: bytes.number(at: 9) ?? 0, head: Array(bytes[..<headEnd]),
                    body: Array(bytes[headEnd..<(headEnd + length)]))
            }
            guard bytes.count < Self.answerBytesMax else { throw BenchError("answer too large") }
            try read(into: &bytes)
        }
    }

    private static func contentLength(_ head: [UInt8]) -> Int? {
        let lower = head.map { $0 >= 0x41 && $0 <= 0x5A ? $0 | 0x20 : $0 }
        return lower.number(after: "content-length: ")
    }
}
