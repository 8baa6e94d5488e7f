import BenchLatencies
import Glibc

/// Thousands of consumers of one app's whole list. Each polls again as soon as it has a response.
final class Crowd {
    private struct Consumer {
        var parser = AnswerParser()
        /// The whole of a compressed response, and the end of a plain one.
        var bytes: [UInt8] = []
        var latest = 0
    }

    private static let tailBytes = 160

    private let app: String
    private let gzip: Bool
    private let connections: Connections
    private var consumers: [Consumer]
    /// The timestamps by the last bytes of gzip, so that each list is decompressed once.
    private var known: [[UInt8]: Int] = [:]
    private(set) var byteCount = 0
    /// The age of each list when the next one replaced it.
    private(set) var staleness = Histogram()

    init(count: Int, of app: String, gzip: Bool, at node: Server) throws {
        self.app = app
        self.gzip = gzip
        connections = try Connections()
        consumers = Array(repeating: Consumer(), count: count)
        for index in 0..<count {
            try connections.open(1, port: node.port)
            try poll(on: index)
            try receive(until: "a first list") { consumers[index].latest > 0 }
        }
    }

    func resetFigures() {
        byteCount = 0
        staleness = Histogram()
    }

    func catchUp(to latest: Int) throws {
        try receive(until: "the last list") { consumers.allSatisfy { $0.latest == latest } }
    }

    /// Takes the bytes that come within a millisecond.
    func receive() throws {
        try connections.receiveBytes(waitingMilliseconds: 1) { index, bytes in
            byteCount += bytes.count
            let kept = gzip ? bytes : bytes.extracting(last: Self.tailBytes)
            unsafe kept.withUnsafeBufferPointer { unsafe consumers[index].bytes += $0 }
            if let answer = try consumers[index].parser.feed(bytes) { try take(answer, on: index) }
        }
    }

    private func receive(until what: String, _ isDone: () -> Bool) throws {
        let end = now() + 6 * Generator.stallNanosecondsMax
        while !isDone() {
            guard now() < end else { throw BenchError("a consumer has not got \(what)") }
            try receive()
        }
    }

    private func take(_ answer: Answer, on index: Int) throws {
        let bytes = exchange(&consumers[index].bytes, with: [])
        if answer.code == -304 { return try poll(on: index) }
        guard answer.status == 200, answer.code == (gzip ? nil : 0) else {
            throw BenchError("a poll got HTTP \(answer.status), code \(answer.code ?? 0)")
        }
        let latest = try timestamp(of: bytes.suffix(answer.bodyBytes))
        let previous = exchange(&consumers[index].latest, with: latest)
        guard latest > previous else { throw BenchError("a consumer got no newer list") }
        if previous > 0 { staleness.record(UInt64(max(0, Self.wallNanoseconds - previous))) }
        try poll(on: index)
    }

    private func timestamp(of body: ArraySlice<UInt8>) throws -> Int {
        guard gzip else { return try Position(in: Array(body)).latest }
        let key = Array(body.suffix(8))
        let latest = try known[key] ?? Position(in: Array(body).gunzipped()).latest
        known[key] = latest
        return latest
    }

    private func poll(on index: Int) throws {
        var request = SDK.get(
            "/discovery/polls?appid=\(app)&env=dev&latest_timestamp=\(consumers[index].latest)",
            gzip: gzip)
        try connections.send(&request, 0, on: index)
    }

    private static var wallNanoseconds: Int {
        var time = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &time)
        return time.tv_sec * 1_000_000_000 + time.tv_nsec
    }
}
