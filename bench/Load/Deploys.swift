import BenchSupport
import Glibc

/// Consumers of one app, each of which polls again as soon as it has a response.
private final class Consumers {
    enum Kind { case plain, gzip, deltas }

    private typealias Position = (latest: Int, cursor: String)

    private let kind: Kind
    private let app: String
    private let connections: [Control]
    private var entries: [pollfd] = []
    private(set) var latest: [Int]
    private(set) var bytes = 0
    /// By the checksum and length at their end: the generator decompresses each list once.
    private var known: [[UInt8]: Position] = [:]

    init(_ kind: Kind, count: Int, of app: String, at node: Server) throws {
        (self.kind, self.app) = (kind, app)
        connections = (0..<count).map { _ in Control(port: node.port) }
        latest = Array(repeating: 0, count: count)
        for (index, connection) in connections.enumerated() {
            try take(connection.exchange(request((0, "0"))), at: index)
            entries.append(pollfd(fd: connection.descriptor, events: Int16(POLLIN), revents: 0))
        }
        bytes = 0
    }

    /// Takes the responses that come within a millisecond.
    func receive() throws {
        _ = unsafe poll(&entries, nfds_t(entries.count), 1)
        for index in entries.indices where entries[index].revents != 0 {
            try take(connections[index].receive(), at: index)
        }
    }

    private func request(_ position: Position) -> RequestTemplate {
        SDK.get(
            "/discovery/polls?appid=\(app)&env=dev&latest_timestamp=\(position.latest)"
                + (kind == .deltas ? "&cursor=\(position.cursor)" : ""), gzip: kind == .gzip)
    }

    private func take(_ reply: Reply, at index: Int) throws {
        bytes += reply.head.count + reply.body.count
        let key = Array(reply.body.suffix(8))
        let position =
            try kind == .gzip
            ? known[key] ?? Self.position(in: Self.gunzip(reply.body))
            : Self.position(in: reply.body)
        (known[key], latest[index]) = (position, position.latest)
        try connections[index].send(request(position))
    }

    private static func gunzip(_ body: [UInt8]) throws -> [UInt8] {
        var list = [UInt8](repeating: 0, count: 25 * body.count)
        let count = unsafe bench_gunzip(body, body.count, &list, list.count)
        guard count > 0 else { throw BenchError("a list is not gzip") }
        return Array(list[..<count])
    }

    /// Timestamp and cursor stand at the end of a response about one app.
    private static func position(in body: [UInt8]) throws -> Position {
        let end = String(decoding: body.suffix(160), as: UTF8.self)
        guard
            let latest = end.matches(of: /"latest_timestamp":([0-9]+)/).last.flatMap({ Int($0.1) })
        else {
            throw BenchError("a response has no timestamp: \(end)")
        }
        return (latest, end.firstMatch(of: /"cursor":"([^"]+)"/).map { String($0.1) } ?? "0")
    }

    static func latest(of app: String, _ control: Control) throws -> Int {
        try position(
            in: control.succeed(SDK.get("/discovery/fetch?appid=\(app)&env=dev&status=1")).body
        ).latest
    }
}

/// A deploy: 100 instances of one app change within 5 s.
extension Bench {
    private struct Deploy {
        let megabytes: Double
        let bytesPerChange: Double
        let cpu: Double
        let lag: Double
    }

    func deploy() throws -> [Row] {
        let size = options.smoke ? 100 : 1_000
        let kinds: [(Consumers.Kind, Int, String)] = [
            (.plain, size, "neither gzip nor deltas"), (.gzip, size, "gzip"),
            (.deltas, size, "deltas"),
            (.deltas, 10 * size, "deltas"),
        ]
        return try kinds.map { kind, count, name in
            let runs = try (0..<(options.smoke ? 1 : 3)).map { _ in
                try deploy(kind, instances: count)
            }
            let (megabytes, each) = (
                median(runs.map(\.megabytes)), median(runs.map(\.bytesPerChange))
            )
            let (cpu, lag) = (median(runs.map(\.cpu)), median(runs.map(\.lag)))
            let (reach, isReached) =
                switch kind {
                case .plain: ("up to date within 1 s", lag <= 1e9)
                case .gzip:
                    ("<= 500 MB, 1 s of CPU, 0.5 s", megabytes <= 500 && cpu <= 1e9 && lag <= 5e8)
                case .deltas: ("<= 800 bytes each", each <= 800)
                }
            return Row(
                what: "deploy of an app of \(count), consumers with \(name)", reach: reach,
                measured: "\(decimal(megabytes, places: 1)) MB, \(Int(each)) bytes per change and "
                    + "consumer, \(duration(cpu)) of CPU, up to date after \(duration(lag))",
                verdict: isReached ? .reached : .missed)
        }
    }

    private func deploy(_ kind: Consumers.Kind, instances: Int) throws -> Deploy {
        let (node, fleet) = (try launcher.node(), Fleet(app: "deploy", host: "host"))
        let (changes, count) = options.smoke ? (5, 10) : (100, 300)
        try fill(node, fleet, count: instances)
        let consumers = try Consumers(kind, count: count, of: fleet.appName(0), at: node)
        let (writer, cpu, start) = (Control(port: node.port), node.cpuNanoseconds(), now())
        for change in 0..<changes {
            while now() < start + Int64(change) * 50_000_000 { try consumers.receive() }
            _ = try writer.succeed(fleet.register(version: "2.0.0"), change)
        }
        let end = now()
        let latest = try Consumers.latest(of: fleet.appName(0), writer)
        while consumers.latest.contains(where: { $0 != latest }) {
            guard now() - end < 10_000_000_000 else { throw BenchError("a consumer stays behind") }
            try consumers.receive()
        }
        let result = Deploy(
            megabytes: Double(consumers.bytes) / 1e6,
            bytesPerChange: Double(consumers.bytes / changes / count),
            cpu: Double(node.cpuNanoseconds() - cpu), lag: Double(now() - end))
        try node.stop()
        return result
    }
}
