import BenchLatencies

/// Consumers whose long polls time out, and who then poll again, at the nodes of several builds.
struct Pollers {
    private static let notModified = -304

    private let sides: [[Server]]
    /// Connection N belongs to side `N % sides.count`.
    private let connections: Connections
    private let hold: Int64
    /// The poll of each connection.
    private var requests: [RequestTemplate] = []
    private var sentAt: [Int64]
    private var answers: [Int]
    /// How long after the end of their hold the polls of each side were answered.
    private(set) var lateness: [Histogram]

    init(_ sides: [[Server]], count: Int, holdSeconds: Int) throws {
        (self.sides, hold) = (sides, Int64(holdSeconds) * 1_000_000_000)
        connections = try Connections()
        let controls = sides.map { $0.map { Control(port: $0.port) } }
        for client in 0..<count {
            let app = Bench.usual.appName(client / Bench.usual.perApp)
            let fetch = SDK.get("/discovery/fetch?appid=\(app)&env=dev&status=1")
            for (nodes, controls) in zip(sides, controls) {
                let home = client % nodes.count
                let latest = try Bench.timestamp(of: controls[home].succeed(fetch).body)
                requests.append(Bench.usual.polls(since: latest))
                try connections.open(1, port: nodes[home].port)
            }
        }
        sentAt = Array(repeating: 0, count: connections.count)
        answers = sides.map { _ in 0 }
        lateness = sides.map { _ in Histogram() }
    }

    /// Spreads the first polls evenly over one hold, and lets them return. The first response on a
    /// connection costs more than the later ones.
    mutating func begin() throws {
        let start = now()
        for connection in 0..<connections.count {
            let due = start + hold * Int64(connection) / Int64(connections.count)
            while now() < due { try receive() }
            try poll(on: connection)
        }
        while now() < start + 2 * hold { try receive() }
        lateness = sides.map { _ in Histogram() }
    }

    /// The nanoseconds of CPU time that each side has taken for a poll.
    mutating func run(seconds: Double) throws -> [Double] {
        let before = sides.map(\.cpuNanoseconds)
        answers = sides.map { _ in 0 }
        let end = now() + Int64(seconds * nanosecondsPerSecond)
        while now() < end { try receive() }
        guard !answers.contains(0) else { throw BenchError("no poll has timed out") }
        return sides.indices.map {
            Double(sides[$0].cpuNanoseconds - before[$0]) / Double(answers[$0])
        }
    }

    private mutating func poll(on connection: Int) throws {
        sentAt[connection] = now()
        try connections.send(&requests[connection], connection / sides.count, on: connection)
    }

    private mutating func receive() throws {
        _ = try connections.receive(waitingMilliseconds: 0) { connection, answer in
            guard answer.code == Self.notModified else {
                throw BenchError("a poll got HTTP \(answer.status), code \(answer.code ?? 0)")
            }
            let side = connection % sides.count
            answers[side] += 1
            lateness[side].record(UInt64(max(0, now() - sentAt[connection] - hold)))
            try poll(on: connection)
        }
    }
}
