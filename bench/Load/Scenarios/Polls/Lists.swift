import Glibc

/// Polls as real consumers make them: with gzip, for dozens of apps, or for a large app.
extension Bench {
    private static let appsPerPoll = 50
    private static let many = Fleet(app: "many", host: "host", perApp: 20)
    private static let large = Fleet(app: "large", host: "host")

    func lists() throws -> [Row] {
        let (audience, size) = (options.waiters / 25, options.largeApp)
        return try selected("a change wakes \(audience) joined polls of \(Self.appsPerPoll) apps") {
            try joinedPolls($0, count: audience)
        }
            + selected("a change among \(size) instances reaches 10 consumers") {
                try largeList($0, size: size)
            }
            + selected("a change among \(size) instances reaches 10 readers of health/service") {
                try largeService($0, size: size)
            }
            + selected(
                "a second change of \(size / 10) instances reaches \(2 * audience) consumers"
            ) {
                try secondChange($0, size: size / 10, count: 2 * audience)
            }
            + selected("a poll of \(Self.appsPerPoll) apps times out") {
                try expiringPolls($0, count: audience)
            }
    }

    private func joinedPolls(_ what: String, count: Int) throws -> Row {
        let node = try nodeWithManyApps()
        let (control, audience) = (Control(port: node.port), try Audience(count, at: node))
        var stamps = try stampsOfManyApps(control)
        let sample = try control.succeedPacked(Self.polls(0, stamps.map { _ in 0 }, joined: true))
        guard try sample.gunzipped().occurrences(of: #""instances""#) == Self.appsPerPoll else {
            throw BenchError("a response lacks apps")
        }
        return try besideWriting(what, sample, to: count, atMost: 6) {
            stamps[0] = try Self.timestamp(
                of: control.succeed(Self.many.polls(since: 0, gzip: false)).body)
            try audience.park(at: node) { Self.polls($0, stamps, joined: true) }
            return try node.spending {
                _ = try control.succeed(Self.many.register(version: "\(now())"))
                try audience.receive(bytesMin: sample.count / 2)
            }
        }
    }

    private func largeList(_ what: String, size: Int) throws -> Row {
        let node = try launcher.node()
        try fill(node, Self.large, count: size)
        let (control, audience) = (Control(port: node.port), try Audience(10, at: node))
        let sample = try control.succeedPacked(Self.large.polls(since: 0, gzip: true))
        return try besideWriting(what, sample, to: 10, atMost: 8) {
            try parkForLargeApp(audience, at: node, control)
            return try node.spending {
                _ = try control.succeed(Self.large.register(version: "\(now())"), size / 2)
                try audience.receive(bytesMin: sample.count / 2)
            }
        }
    }

    private func largeService(_ what: String, size: Int) throws -> Row {
        let node = try launcher.node(settings: "[consul]\nenabled = true")
        try fill(node, Self.large, count: size)
        let (control, audience) = (Control(port: node.port), try Audience(10, at: node))
        let read = SDK.get("/v1/health/service/\(Self.large.appName(0))?passing", gzip: true)
        let sample = try control.succeedPacked(read)
        return try besideWriting(what, sample, to: 10, atMost: 8) {
            _ = try control.succeed(Self.large.register(version: "\(now())"), size / 2)
            return try node.spending {
                try audience.send { _ in read }
                try audience.receive(bytesMin: sample.count / 2)
            }
        }
    }

    /// The time on the clock, because the second change may wait for a pause.
    private func secondChange(_ what: String, size: Int, count: Int) throws -> Row {
        let node = try launcher.node()
        try fill(node, Self.large, count: size)
        let (control, audience) = (Control(port: node.port), try Audience(count, at: node))
        func deliver(afterSeconds pause: Double) throws -> Double {
            try parkForLargeApp(audience, at: node, control)
            usleep(UInt32(pause * 1e6))
            let start = now()
            _ = try control.succeed(Self.large.register(version: "\(start)"))
            try audience.receive(bytesMin: size)
            return Double(now() - start)
        }
        let pairs = try (0..<options.rounds).map { _ in
            try keep(node, Self.large, count: size)
            let first = try deliver(afterSeconds: 4 * options.roundSeconds)
            return (try deliver(afterSeconds: 0.02), first)
        }
        return row(what, pairs, beside: "a first change", atMost: 3)
    }

    private func expiringPolls(_ what: String, count: Int) throws -> Row {
        let node = try nodeWithManyApps()
        let stamps = try stampsOfManyApps(Control(port: node.port))
        let audience = try Audience(count, at: node)
        func cost(apps: Int) throws -> Double {
            let requests = (0..<count).map { Self.polls($0, stamps, apps: apps, holding: 200) }
            return try node.spending {
                try audience.send { requests[$0] }
                try audience.receive(code: -304)
            } / Double(count)
        }
        let pairs = try (0...options.rounds).map { _ in
            (try cost(apps: Self.appsPerPoll), try cost(apps: 1))
        }
        return row(what, Array(pairs.dropFirst()), beside: "a poll of one app", atMost: 3)
    }

    // MARK: Parts

    private var manyAppsCount: Int { options.smoke ? 60 : 300 }

    private func nodeWithManyApps() throws -> Server {
        let node = try launcher.node()
        try fill(node, Self.many, count: manyAppsCount * Self.many.perApp)
        return node
    }

    private func stampsOfManyApps(_ control: Control) throws -> [Int] {
        try (0..<manyAppsCount).map {
            let poll = Self.many.polls(since: 0, gzip: false)
            return try Self.timestamp(of: control.succeed(poll, $0 * Self.many.perApp).body)
        }
    }

    /// Each consumer has the first app, and its own set of the others, in no order.
    private static func polls(
        _ consumer: Int, _ stamps: [Int], apps: Int = appsPerPoll, joined: Bool = false,
        holding milliseconds: Int = 40_000
    ) -> RequestTemplate {
        let chosen = [0] + (1..<apps).map { 1 + (consumer * 7 + $0 * 29) % (stamps.count - 1) }
        let lists = [
            ("appid", chosen.map(many.appName)),
            ("latest_timestamp", chosen.map { "\(stamps[$0])" }),
        ]
        let query = lists.map { "&\($0)=" + $1.joined(separator: joined ? "%2C" : "&\($0)=") }
        return RequestTemplate(
            "GET /discovery/polls?env=dev&hostname=c\(consumer)\(query.joined()) HTTP/1.1\r\n"
                + "Host: 127.0.0.1\r\nX1-Bmspy-Timeout: \(milliseconds)\r\n"
                + "Accept-Encoding: gzip\r\n\r\n")
    }

    private func parkForLargeApp(_ audience: Audience, at node: Server, _ control: Control) throws {
        let list = try control.succeed(Self.large.polls(since: 0, gzip: false)).body
        let poll = Self.large.polls(since: try Self.timestamp(of: list), gzip: true)
        try audience.park(at: node) { _ in poll }
    }

    /// Compares the CPU time that `measure` gives with that of only writing the responses.
    private func besideWriting(
        _ what: String, _ body: [UInt8], to count: Int, atMost goal: Double,
        measure: () throws -> Double
    ) throws -> Row {
        let baseline = try launcher.baseline(body: body, hold: true)
        let (control, audience) = (Control(port: baseline.port), try Audience(count, at: baseline))
        try audience.send { _ in SDK.get("/hold") }
        try Waiters.wait("\(count) held") { try Gauge.held(control) == count }
        let pairs = try (0...options.rounds).map { _ in
            let own = try measure()
            let writing = try baseline.spending {
                try control.send(SDK.get("/write"))
                try audience.receive(bytesMin: body.count)
                _ = try control.receive()
            }
            return (own, writing)
        }
        return row(what, Array(pairs.dropFirst()), beside: "only writing", atMost: goal)
    }

    private func row(
        _ what: String, _ pairs: [(Double, Double)], beside other: String, atMost goal: Double
    ) -> Row {
        let ratio = Estimate(pairs.map { $0 / max(1, $1) })
        let (own, others) = (median(pairs.map(\.0)), median(pairs.map(\.1)))
        return Row(
            what: what, reach: "<= \(decimal(goal, places: 0))x of \(other)",
            measured: "\(duration(own)); \(other) \(duration(others))", ratio: ratio.text,
            verdict: ratio.verdict(atMost: goal))
    }
}

/// Connections that each send a request of their own.
private struct Audience {
    private let connections: Connections

    init(_ count: Int, at server: Server) throws {
        connections = try Connections()
        let control = Control(port: server.port)
        while connections.count < count {
            let added = min(Connections.connectBatch, count - connections.count)
            try connections.open(added, port: server.port)
            // The response shows that the server has emptied its backlog.
            _ = try control.exchange(SDK.get("/"))
        }
    }

    func send(_ request: (Int) -> RequestTemplate) throws {
        for index in 0..<connections.count {
            var template = request(index)
            try connections.send(&template, index, on: index)
        }
    }

    func park(at node: Server, _ request: (Int) -> RequestTemplate) throws {
        try send(request)
        let admin = try node.admin
        try Waiters.wait("all parked") { try Gauge.pollers(admin) == connections.count }
    }

    /// Takes one response on each connection. A compressed response shows no code.
    func receive(code: Int = 0, bytesMin: Int = 0) throws {
        var (left, start) = (connections.count, now())
        while left > 0 {
            left -= try connections.receive(waitingMilliseconds: 10) { _, answer in
                guard answer.status == 200, answer.code ?? 0 == code, answer.bodyBytes >= bytesMin
                else { throw BenchError("a wrong response: \(answer)") }
                start = now()
            }
            guard now() - start < Generator.stallNanosecondsMax else {
                throw BenchError("\(left) consumers get no response")
            }
        }
    }
}

extension Control {
    /// The body of a response that must be compressed.
    fileprivate func succeedPacked(_ request: RequestTemplate) throws -> [UInt8] {
        let reply = try exchange(request)
        guard reply.status == 200, reply.head.firstPosition(of: "gzip") != nil else {
            throw BenchError("a list is not compressed: HTTP \(reply.status)")
        }
        return reply.body
    }
}
