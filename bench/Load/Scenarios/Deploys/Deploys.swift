import Glibc

/// What a consumer sends with its next poll.
struct Position {
    var latest = 0
    var cursor = "0"
}

extension Position {
    /// Timestamp and cursor stand at the end of a response about one app.
    init(in body: [UInt8]) throws {
        let end = Array(body.suffix(160))
        latest = try Bench.timestamp(of: end)
        guard let start = end.firstPosition(of: #""cursor":""#) else { return }
        cursor = String(decoding: end[(start + 10)...].prefix { $0 != 0x22 }, as: UTF8.self)
    }
}

/// Consumers of one app, each of which polls again as soon as it has a response.
final class Consumers {
    enum Kind { case plain, gzip, deltas }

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
            try take(connection.exchange(request(Position())), at: index)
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
            ? known[key] ?? Position(in: reply.body.gunzipped())
            : Position(in: reply.body)
        (known[key], latest[index]) = (position, position.latest)
        try connections[index].send(request(position))
    }

    static func latest(of app: String, _ control: Control) throws -> Int {
        try Position(
            in: control.succeed(SDK.get("/discovery/fetch?appid=\(app)&env=dev&status=1")).body
        ).latest
    }
}

/// What it has cost a server that instances of one app changed, one every 50 ms.
struct Deploy {
    struct Plan {
        let instances: Int
        let changes: Int
        let consumers: Int

        /// `receive` lets the consumers read for a moment; `bytes`: how much they have read.
        func run(
            at server: Server, change: (Int) throws -> Void, receive: () throws -> Void,
            isDone: () throws -> Bool, bytes: () -> Int
        ) throws -> Deploy {
            let (cpu, start) = (server.cpuNanoseconds(), now())
            for index in 0..<changes {
                while now() < start + Int64(index) * 50_000_000 { try receive() }
                try change(index)
            }
            let end = now()
            while try !isDone() {
                guard now() - end < 10_000_000_000 else {
                    throw BenchError("a consumer stays behind")
                }
                try receive()
            }
            return Deploy(
                megabytes: Double(bytes()) / 1e6,
                bytesPerChange: Double(bytes() / changes / consumers),
                cpu: Double(server.cpuNanoseconds() - cpu), lag: Double(now() - end))
        }
    }

    let megabytes: Double
    let bytesPerChange: Double
    let cpu: Double
    let lag: Double

    static func middle(of runs: [Deploy]) -> Deploy {
        Deploy(
            megabytes: median(runs.map(\.megabytes)),
            bytesPerChange: median(runs.map(\.bytesPerChange)), cpu: median(runs.map(\.cpu)),
            lag: median(runs.map(\.lag)))
    }

    var text: String {
        "\(decimal(megabytes, places: 1)) MB, \(Int(bytesPerChange)) bytes per change and "
            + "consumer, \(duration(cpu)) of CPU, up to date after \(duration(lag))"
    }
}

extension Bench {
    private static let deployed = Fleet(app: "deploy", host: "host")

    func deploy() throws -> [Row] {
        let size = options.smoke ? 100 : 1_000
        let kinds: [(Consumers.Kind, Int, String)] = [
            (.plain, size, "neither gzip nor deltas"), (.gzip, size, "gzip"),
            (.deltas, size, "deltas"), (.deltas, 10 * size, "deltas"),
        ]
        let results = try kinds.map { kind, count, _ in
            Deploy.middle(of: try runs.map { _ in try deploy(kind, plan(count)) })
        }
        let rows = zip(kinds, results).map { kind, deploy in
            let (reach, isReached) =
                switch kind.0 {
                case .plain: ("up to date within 1 s", deploy.lag <= 1e9)
                case .gzip:
                    (
                        "<= 500 MB, 1 s of CPU, 0.5 s",
                        deploy.megabytes <= 500 && deploy.cpu <= 1e9 && deploy.lag <= 5e8
                    )
                case .deltas: ("<= 800 bytes each", deploy.bytesPerChange <= 800)
                }
            return Row(
                what: "deploy of an app of \(kind.1), consumers with \(kind.2)", reach: reach,
                measured: deploy.text, verdict: isReached ? .reached : .missed)
        }
        return rows + [try compareWithEtcd(results[2], plan(size))]
    }

    private var runs: Range<Int> { 0..<(options.full ? 3 : 1) }

    private func plan(_ instances: Int) -> Deploy.Plan {
        Deploy.Plan(
            instances: instances, changes: options.smoke ? 5 : 100,
            consumers: options.smoke ? 10 : 300)
    }

    private func compareWithEtcd(_ deltas: Deploy, _ plan: Deploy.Plan) throws -> Row {
        var row = Row(
            what: "the same deploy at etcd", reach: "deltas take <= 0.5 of its CPU",
            measured: "etcd is not in PATH", verdict: .notMeasured)
        let value = """
            {"addrs":["http://10.0.0.1:8000","grpc://10.0.0.1:9000"],"zone":"sh001",\
            "version":"2.0.0","metadata":{"color":"blue","weight":"10"}}
            """
        let results = try runs.compactMap { _ in try deployAtEtcd(plan, value: Array(value.utf8)) }
        guard let title = results.first?.title else { return row }
        let etcd = Deploy.middle(of: results.map(\.1))
        row.measured = "\(title): \(etcd.text)"
        row.ratio = decimal(deltas.cpu / etcd.cpu)
        row.verdict = deltas.cpu <= etcd.cpu / 2 ? .reached : .missed
        return row
    }

    private func deploy(_ kind: Consumers.Kind, _ plan: Deploy.Plan) throws -> Deploy {
        let (node, app) = (try launcher.node(), Self.deployed.appName(0))
        try fill(node, Self.deployed, count: plan.instances)
        let consumers = try Consumers(kind, count: plan.consumers, of: app, at: node)
        let writer = Control(port: node.port)
        var final: Int?
        let deploy = try plan.run(at: node) {
            _ = try writer.succeed(Self.deployed.register(version: "2.0.0"), $0)
        } receive: {
            try consumers.receive()
        } isDone: {
            final = try final ?? Consumers.latest(of: app, writer)
            return consumers.latest.allSatisfy { $0 == final }
        } bytes: {
            consumers.bytes
        }
        try node.stop()
        return deploy
    }
}
