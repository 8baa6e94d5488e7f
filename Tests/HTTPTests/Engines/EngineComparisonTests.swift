import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// Requests in all the forms in which evhttp has rules of its own, for all kinds of replies.
private struct Conversations {
    var streams: RequestStreams

    private static let targets = [
        "/", "/now?a=%20&b", "/headers", "/headers?x#y?z", "//headers", "///x//y", "/?", "/#",
        "/a:b@c", "/\u{E9}?\u{FF}", "http://h/headers", "HTTPS://[x:80?q", "http://h", "http://#f",
        "/status/204", "/status/304", "/status/shared/304", "/status/503", "/closing", "/untyped",
        "/gzipped", "/shared/0", "/shared/1024", "/shared/1025", "/shared/20000", "/shared/140000",
    ]
    private static let headers = [
        "X-Mark: a b", "x-mark:\t a\tb \t", "X-Mark:", "X-Mark: \u{E9}:", "Connection: close",
        "Connection: keep-alive", "Connection: Keep-Alive, Upgrade", "Connection: TE, keep-alive",
        "Connection: keep-alive, close", "Connection: keep-alive-x", "Connection:\tclose",
        "Proxy-Connection: close", "Expect: 100-continue", "Expect:\t100-Continue", "Date: x",
    ]

    mutating func next() -> [UInt8] {
        let bytes = (0..<pick([1, 2, 3, 6])).flatMap { _ in request() }
        return pick([true, false, false]) ? streams.changed(bytes) : bytes
    }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int.random(in: values.indices, using: &streams.generator)]
    }

    private mutating func request() -> [UInt8] {
        let method = pick([
            "GET", "GET", "POST", "POST", "HEAD", "PUT", "DELETE", "OPTIONS", "PATCH",
        ])
        let version = pick(["1.1", "1.1", "1.1", "1.1", "1.0"])
        var lines = ["\(method) \(pick(Self.targets)) HTTP/\(version)"]
        lines.append(pick(["Host: h", "host:h:80", "Host: [::1]:", "Host:"]))
        for _ in 0..<pick([0, 0, 1, 3]) { lines.append(pick(Self.headers)) }
        if version == "1.0", pick([true, false]) { lines.append("Connection: keep-alive") }
        // A conversation fits into one TLS record, so no server closes with unread bytes.
        let data = String(repeating: "x\u{0}\r\n", count: pick([0, 1, 1, 260]))
        let count = data.unicodeScalars.count
        var body = ""
        if method != "HEAD", version == "1.1", pick([true, false, false]) {
            lines.append("Transfer-Encoding:\(pick([" chunked", "\tChunked\t"]))")
            for _ in 0..<(count == 0 ? 0 : pick([1, 2])) {
                let size = pick(["", "00"]) + String(count, radix: 16)
                body += "\(size)\(pick(["", ";a=\"b\"", "\t;c"]))\r\n\(data)\r\n"
            }
            body += "0\r\n\(pick(["", "X-Mark: late\r\n", "Connection: close\r\n"]))\r\n"
        } else if method != "HEAD", pick([true, false]) {
            lines.append("Content-Length:\(pick([" ", "\t00", ""]))\(count)")
            body = data
        }
        return latin(lines.map { $0 + "\r\n" }.joined() + "\r\n" + body)
    }
}

@Suite(.serialized, .onOwnThread, .alsoOverTLS) struct `Fuzzing both engines` {
    @Test func `the same bytes get the same bytes back, and the same end`() throws {
        let seed = Seed("HTTP_FUZZ_SEED").value
        var conversations = Conversations(
            streams: RequestStreams(generator: SplitMix64(seed: seed)))
        let servers = try HTTPEngine.allCases.map { try TestServer(engine: $0) }
        var wholeCount = 0
        // Each connection takes a port for a minute.
        for round in FuzzBudget(rounds: 1500).prefix(5_000) {
            let bytes = conversations.next() + Self.lastRequest
            if endsWithinMessage(bytes) { continue }
            let seen = servers.map { transcript(of: bytes, at: $0) }
            try #require(seen[0] == seen[1], "HTTP_FUZZ_SEED=\(seed) round \(round)")
            if seen[0].hasSuffix(Self.stillOpen) { wholeCount += 1 }
        }
        #expect(wholeCount > Rounds.of(150))
    }

    private static let stillOpen = "the configured engine"

    /// Its reply shows that the connection was still open, and that evhttp has refused nothing.
    private static let lastRequest = latin(
        "GET /engine HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")

    /// Whether a server would wait for more bytes.
    private func endsWithinMessage(_ bytes: [UInt8]) -> Bool {
        var end = 0
        while end < bytes.count {
            end += bytes.span.extracting(end...).lineEndCount
            var frames = FrameGuard(
                .request, headBytesMax: HTTPLimits().headBytesMax,
                bodyBytesMax: HTTPLimits().bodyBytesMax)
            do { try frames.scan(bytes.span, &end) } catch { return false }
            if frames.part != .end { return true }
        }
        return false
    }

    /// All that comes back until the server closes, without dates.
    private func transcript(of bytes: [UInt8], at server: TestServer) -> String {
        let socket = server.connect()
        socket.send(bytes)
        let lines = socket.receiveAll().split(separator: "\r\n", omittingEmptySubsequences: false)
        var text = lines.map { $0.hasPrefix("Date: ") ? "Date" : $0 }.joined(separator: "\r\n")
        let name = server.engine.rawValue
        if text.hasSuffix(name) { text = text.dropLast(name.count) + Self.stillOpen }
        // The interim reply depends on how the bytes were split on their way.
        return text.replacing("HTTP/1.1 100 Continue\r\n\r\n", with: "")
    }
}
