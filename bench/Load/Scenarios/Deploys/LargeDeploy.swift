import BenchLatencies
import Glibc

/// A large app deploys while each of its instances polls the whole list. What do others notice?
extension Bench {
    /// Times are in nanoseconds.
    private struct Figures {
        let slowestHeartbeat: Double
        let smallChange: Double
        let staleness: Double
        let bytesPerSecond: Double
    }

    private static let old = Fleet(app: "large", host: "old")
    private static let new = Fleet(app: "large", host: "new")
    private static let small = Fleet(app: "small", host: "host")
    private static let replacementNanoseconds: Int64 = 50_000_000
    private static let delayMax = 50e6
    private static let stalenessFactorMax = 1.2

    private var crowdSize: Int { options.smoke ? 200 : 5_000 }

    func crowd() throws -> [Row] {
        let builds = options.other.isEmpty ? [launcher] : [launcher, otherLauncher]
        return try [true, false].flatMap { gzip -> [Row] in
            let what = "deploy to \(crowdSize) consumers, \(gzip ? "gzip" : "plain")"
            guard isSelected(what) else { return [] }
            var runs: [[Figures]] = builds.map { _ in [] }
            for _ in 0..<(options.starts + 1) / 2 {
                for index in builds.indices {
                    runs[index].append(try deployToCrowd(builds[index], gzip: gzip))
                }
            }
            return rows(what, runs)
        }
    }

    /// `runs`: by build.
    private func rows(_ what: String, _ runs: [[Figures]]) -> [Row] {
        func medians(_ figure: (Figures) -> Double) -> [Double] {
            runs.map { median($0.map(figure)) }
        }
        func row(_ name: String, _ values: [Double], _ reach: String, atMost goal: Double?) -> Row {
            Row(
                what: "\(what): \(name)", reach: reach,
                measured: values.map(duration).joined(separator: ", other "),
                ratio: values.count > 1 ? decimal(values[0] / values[1]) : "-",
                verdict: goal.map { values[0] <= $0 ? .reached : .missed } ?? .shown)
        }
        let reach = "<= \(duration(Self.delayMax))"
        let staleness = medians(\.staleness)
        let rates = medians(\.bytesPerSecond).map { "\(Int($0 / 1e6)) MB/s" }
        let slowestMax = goal(evhttp: 15e6, direct: 10e6)
        return [
            row(
                "slowest heartbeat", medians(\.slowestHeartbeat), "<= \(duration(slowestMax))",
                atMost: slowestMax),
            row(
                "p99 of a small app's changes", medians(\.smallChange), reach, atMost: Self.delayMax
            ),
            row(
                "median age of a replaced list", staleness,
                "<= \(decimal(Self.stalenessFactorMax))x the other build",
                atMost: staleness.dropFirst().first.map { $0 * Self.stalenessFactorMax }),
            Row(
                what: "\(what): sent", reach: "-", measured: rates.joined(separator: ", other "),
                verdict: .shown),
        ]
    }

    private func deployToCrowd(_ build: Launcher, gzip: Bool) throws -> Figures {
        let node = try build.node(settings: "[registry]\nlease_seconds = 3600")
        try fill(node, Self.old, count: crowdSize)
        try fill(node, Self.small, count: 20)
        let app = Self.old.appName(0)
        let crowd = try Crowd(count: crowdSize, of: app, gzip: gzip, at: node)
        var deployer = try Deployer(node)
        func deploy(seconds: Double) throws {
            let end = now() + Int64(seconds * nanosecondsPerSecond)
            while now() < end {
                try deployer.advance()
                try crowd.receive()
            }
        }
        try deploy(seconds: options.seconds)
        crowd.resetFigures()
        let seconds = min(2 * options.seconds, 30)
        let bystander = try Driver(self, node, seconds: seconds)
        try deploy(seconds: seconds)
        let staleness = Double(crowd.staleness.valueAtPercentile(50))
        let bytesPerSecond = Double(crowd.byteCount) / seconds
        let output = try bystander.output(waitingMilliseconds: 30_000)
        guard let heartbeat = output.number(after: "heartbeat="),
            let change = output.number(after: "change=")
        else { throw BenchError("a driver failed: \(String(decoding: output, as: UTF8.self))") }
        if options.smoke {
            try deployer.finish()
            try crowd.catchUp(to: Consumers.latest(of: app, Control(port: node.port)))
        }
        node.crash()
        return Figures(
            slowestHeartbeat: Double(heartbeat), smallChange: Double(change), staleness: staleness,
            bytesPerSecond: bytesPerSecond)
    }

    /// The `pulse` command. In the crowd's process, its times would include the crowd's reading.
    func pulse() throws {
        let provider = Control(port: options.port)
        let consumer = Control(port: options.port)
        var list = try consumer.succeed(Self.small.polls(since: 0))
        var slowest: Int64 = 0
        var changes = Histogram()
        let end = now() + Int64(options.seconds * nanosecondsPerSecond)
        repeat {
            try consumer.send(Self.small.polls(since: Position(in: list.body).latest))
            usleep(10_000)
            let start = now()
            _ = try provider.succeed(Self.small.renew)
            let renewed = now()
            _ = try provider.succeed(Self.small.register(version: "\(renewed)"))
            list = try consumer.receive()
            changes.record(UInt64(now() - renewed))
            slowest = max(slowest, renewed - start)
        } while now() < end
        Console.result("heartbeat=\(slowest) change=\(changes.valueAtPercentile(99)) ")
    }

    /// Replaces instances at a fixed rate, however late the node responds.
    private struct Deployer {
        private let connections: Connections
        private let port: UInt16
        private let start = now()
        private var idle: [Int] = []
        private var count = 0

        init(_ node: Server) throws {
            connections = try Connections()
            port = node.port
        }

        mutating func advance() throws {
            try receive()
            while start + Int64(count) * Bench.replacementNanoseconds <= now() {
                for var request in [Bench.new.register(version: "2.0.0"), Bench.old.cancel] {
                    if idle.isEmpty { try connections.open(1, port: port) }
                    try connections.send(
                        &request, count, on: idle.popLast() ?? connections.count - 1)
                }
                count += 1
            }
        }

        mutating func finish() throws {
            try Waiters.wait("the last replacement") {
                try receive()
                return idle.count == connections.count
            }
        }

        private mutating func receive() throws {
            _ = try connections.receive(waitingMilliseconds: 0) { connection, answer in
                guard answer.code == 0 else { throw BenchError("a replacement was refused") }
                idle.append(connection)
            }
        }
    }
}
