import CDiscoveryOpenSSL
import Foundation
import TestSupport

/// One connection to a node, blocking. Every wait has a limit, so that a failing test ends.
final class HTTPClient {
    private let socket = TestSocket()

    static let waitSeconds = patienceSeconds

    /// `source`: the last number of the address on loopback that it connects from.
    convenience init(port: UInt16, source: UInt8 = 1) throws {
        try self.init(port: port, from: "127.0.0.\(source)")
    }

    /// `source`: an IPv4 address of this machine.
    init(port: UInt16, from source: String) throws {
        let code = socket.connect(port: port, from: source)
        guard code == 0 else { throw Failure("no connection to port \(port): errno \(code)") }
    }

    func startTLS(trusting authority: String, showing own: TestCertificate?) throws {
        let context = unsafe SSL_CTX_new(TLS_client_method())
        defer { unsafe SSL_CTX_free(context) }
        unsafe SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        var results = [unsafe SSL_CTX_load_verify_locations(context, authority, nil)]
        if let own {
            results.append(unsafe SSL_CTX_use_certificate_chain_file(context, own.chain))
            results.append(unsafe SSL_CTX_use_PrivateKey_file(context, own.key, SSL_FILETYPE_PEM))
        }
        guard results.allSatisfy({ $0 == 1 }) else { throw Failure("a PEM file is unusable") }
        guard unsafe socket.startTLS(context: context) else {
            throw Failure("the handshake has failed")
        }
    }

    func close() { socket.close() }

    func reset() { socket.reset() }

    func endSending() { socket.closeSending() }

    func send(_ text: String) throws { try send(Array(text.utf8)) }

    func send(_ bytes: [UInt8]) throws {
        guard sendAll(bytes) else { throw Failure("the node has closed: errno \(errno)") }
    }

    /// False when the node closed before it got everything.
    func sendAll(_ bytes: [UInt8]) -> Bool { socket.send(bytes) }

    func exchange(_ request: String, toHead: Bool = false) throws -> HTTPReply {
        try send(request)
        return try reply(toHead: toHead)
    }

    /// The next reply, by its Content-Length; what follows it is kept.
    func reply(within seconds: Double = waitSeconds, toHead: Bool = false) throws -> HTTPReply {
        let end = DispatchTime.now() + seconds
        while true {
            if let (reply, count) = try HTTPReply.parse(socket.pending, toHead: toHead) {
                socket.pending.removeFirst(count)
                return reply
            }
            guard try receive(until: end) else {
                throw Failure("closed instead of a reply, after \(socket.pending.count) bytes")
            }
        }
    }

    /// Whether nothing comes for so long.
    func isSilent(for seconds: Double) -> Bool {
        socket.pending.isEmpty && !socket.isReadable(within: Int32(seconds * 1000))
    }

    /// Everything up to the end of the stream. A reset counts as an end.
    func remainder(within seconds: Double = waitSeconds) throws -> String {
        let end = DispatchTime.now() + seconds
        while try receive(until: end) {}
        defer { socket.pending = [] }
        return String(decoding: socket.pending, as: UTF8.self)
    }

    /// False at the end of the stream.
    private func receive(until end: DispatchTime) throws -> Bool {
        let now = DispatchTime.now().uptimeNanoseconds
        let left = end.uptimeNanoseconds > now ? end.uptimeNanoseconds - now : 0
        guard socket.isReadable(within: Int32(clamping: left / 1_000_000)) else {
            throw Failure("nothing came in time, after \(socket.pending.count) bytes")
        }
        guard let piece = socket.receiveSome() else { return false }
        socket.pending += piece
        return true
    }
}

/// Requests as text.
enum HTTPRequest {
    static func get(_ target: String, _ headers: [String] = []) -> String {
        head("GET", target, headers) + "\r\n"
    }

    static func post(
        _ target: String, _ body: String,
        _ headers: [String] = ["Content-Type: application/x-www-form-urlencoded"]
    ) -> String {
        head("POST", target, headers) + "Content-Length: \(body.utf8.count)\r\n\r\n" + body
    }

    static func head(_ method: String, _ target: String, _ headers: [String]) -> String {
        "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n"
            + headers.map { "\($0)\r\n" }.joined()
    }
}

/// What a node answered.
struct HTTPReply: Equatable {
    /// The status line and the headers, as they came.
    var head: String
    var body: [UInt8]

    var text: String { String(decoding: body, as: UTF8.self) }

    var status: Int {
        let words = head.prefix { $0 != "\r\n" }.split(separator: " ")
        return words.count > 1 ? Int(words[1]) ?? 0 : 0
    }

    /// The names of the headers in their order.
    var headerNames: [String] {
        head.split(separator: "\r\n").dropFirst().map { String($0.prefix { $0 != ":" }) }
    }

    func header(_ name: String) -> String? {
        for line in head.split(separator: "\r\n").dropFirst() {
            let parts = line.split(separator: ":", maxSplits: 1)
            if parts[0].lowercased() == name.lowercased() {
                return parts.count > 1 ? String(parts[1].drop { $0 == " " }) : ""
            }
        }
        return nil
    }

    /// With every timestamp, 19 digits, as T.
    var textWithoutTimes: String {
        text.replacing(/[0-9]{19}/, with: "T")
    }

    /// The body as JSON; throws where it is none.
    var json: JSON { get throws { try JSON(body) } }

    /// `code` of the body.
    var code: Int { get throws { try json["code"].int } }

    var message: String { get throws { try json["message"].string } }

    static func parse(_ bytes: [UInt8], toHead: Bool) throws -> (HTTPReply, Int)? {
        var end = 0
        while end + 4 <= bytes.count, bytes[end..<end + 4] != [13, 10, 13, 10] { end += 1 }
        if end + 4 > bytes.count { return nil }
        var reply = HTTPReply(head: String(decoding: bytes[..<end], as: UTF8.self), body: [])
        if [100, 204, 304].contains(reply.status) { return (reply, end + 4) }
        guard let length = Int(reply.header("Content-Length") ?? "") else {
            throw Failure("a reply without length:\n\(reply.head)")
        }
        let start = end + 4
        if toHead { return (reply, start) }
        if bytes.count < start + length { return nil }
        reply.body = Array(bytes[start..<start + length])
        return (reply, start + length)
    }
}
