import BenchSupport
import Glibc

/// Asks one server over UDP, without EDNS, with a fixed number of queries under way.
private final class Resolver {
    enum RecordType: UInt8 {
        case a = 1
        case srv = 33
    }

    private let descriptor: Int32
    private let queries: [[UInt8]]
    private let recordsMin: Int
    private var sent = 0

    init(port: UInt16, apps: [String], _ type: RecordType) throws {
        // 512 bytes hold the A records of 20 instances, but only some of their SRV records.
        recordsMin = type == .a ? 20 : 4
        queries = apps.map { app in
            let labels = "\(app).app.discovery".utf8.split(separator: UInt8(ascii: "."))
            let name = labels.flatMap { [UInt8($0.count)] + Array($0) }
            return [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0] + name + [0, 0, type.rawValue, 0, 1]
        }
        descriptor = bench_connect_udp(port, 10_000)
        guard descriptor >= 0 else { throw BenchError("no UDP socket: errno \(-descriptor)") }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Throws unless every query gets NOERROR and enough records.
    func closedLoop(underWay: Int, seconds: Double) throws -> Outcome {
        var (outcome, response) = (Outcome(), [UInt8](repeating: 0, count: 512))
        let (first, cpu, start) = (sent, bench_cpu_nanoseconds(getpid()), now())
        let end = start + Int64(seconds * nanosecondsPerSecond)
        for _ in 0..<underWay { try ask() }
        while outcome.answers < sent - first {
            let count = unsafe read(descriptor, &response, response.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 12 else { throw BenchError("a DNS query was lost: errno \(errno)") }
            let (code, records) = (response[3] & 0x0F, Int(response[6]) << 8 | Int(response[7]))
            guard code == 0, records >= recordsMin else {
                throw BenchError("a DNS response has the code \(code) and \(records) records")
            }
            outcome.answers += 1
            if now() < end { try ask() }
        }
        let elapsed = Double(now() - start)
        outcome.seconds = elapsed / nanosecondsPerSecond
        outcome.generatorShare = Double(bench_cpu_nanoseconds(getpid()) - cpu) / elapsed
        return outcome
    }

    private func ask() throws {
        let query = queries[sent % queries.count]
        guard unsafe write(descriptor, query, query.count) == query.count else {
            throw BenchError("a DNS query could not be sent: errno \(errno)")
        }
        sent += 1
    }
}

/// DNS: a node against CoreDNS, and a large app against a small one.
extension Bench {
    private static let smallApp = 20
    private static let loneApp = "bench.dns.0"

    private var appSizes: [Int] { [options.smoke ? 100 : 2_000, Self.smallApp] }

    func dns() throws -> [Row] {
        let apps = "an app of \(appSizes[0]) against one of \(appSizes[1])"
        var rows = try selected("DNS, against CoreDNS with a zone file", compareWithCoreDNS)
        rows += try selected("DNS, A of \(apps), at full speed", compareSizes)
        for (name, type) in [("A", Resolver.RecordType.a), ("SRV", .srv)] {
            rows += try selected("DNS, \(name) of \(apps), 50 queries and 10 changes a second") {
                try compareChangingApps($0, type)
            }
        }
        return rows
    }

    private func compareWithCoreDNS(_ what: String) throws -> Row {
        let apps = (0..<options.instances / Self.smallApp).map { "bench.dns.\($0)" }
        let records = apps.flatMap { app in
            (0..<Self.smallApp).map { "\(app).app 5 IN A \(Self.address($0))" }
        }
        guard let rival = try Rival.coreDNS(launcher, records: records) else {
            return Row(
                what: what, reach: ">= 2.00", measured: "coredns is not in PATH",
                verdict: .notMeasured)
        }
        defer { rival.server.crash() }
        let (node, port) = try nameServer(apps: apps, of: Self.smallApp)
        var comparison = Comparison()
        try comparison.alternate(
            queries(at: node, port: port, apps: apps),
            queries(at: rival.server, port: rival.server.port, apps: apps),
            seconds: options.seconds, connections: options.connections)
        try node.stop()
        return comparison.row(what, ("node", rival.title), atLeast: 2)
    }

    private func compareSizes(_ what: String) throws -> Row {
        func load(_ size: Int) throws -> Side {
            let (node, port) = try nameServer(apps: [Self.loneApp], of: size)
            return try queries(at: node, port: port, apps: [Self.loneApp])
        }
        let comparison = try compare { try (load(appSizes[0]), load(appSizes[1])) }
        var row = comparison.row(what, ("large", "small"), reach: "CPU <= 2.00")
        row.verdict = comparison.costRatio <= 2 ? .reached : .missed
        return row
    }

    /// The CPU of two nodes under the same light load. At full speed, thousands of queries would
    /// share what a node prepares after a change, and hide it.
    private func compareChangingApps(_ what: String, _ type: Resolver.RecordType) throws -> Row {
        let nodes = try appSizes.map { size in
            let (node, port) = try nameServer(apps: [Self.loneApp], of: size)
            let resolver = try Resolver(port: port, apps: [Self.loneApp], type)
            _ = try resolver.closedLoop(underWay: 1, seconds: 0)
            return (server: node, resolver: resolver, writer: Control(port: node.port))
        }
        let (before, start) = (nodes.map { $0.server.cpuNanoseconds() }, now())
        let end = start + Int64(options.seconds / 2 * nanosecondsPerSecond)
        var step = 0
        while now() < end {
            for node in nodes {
                if step.isMultiple(of: 5) {
                    _ = try node.writer.succeed(Self.register(0, in: Self.loneApp, port: 81 + step))
                }
                _ = try node.resolver.closedLoop(underWay: 1, seconds: 0)
            }
            step += 1
            let due: Int64 = start + Int64(step) * 20_000_000
            let left: Int64 = (due - now()) / 1_000
            usleep(UInt32(max(200, left)))
        }
        var costs: [Double] = []
        for (node, cpu) in zip(nodes, before) {
            let used: Int64 = node.server.cpuNanoseconds() - cpu
            costs.append(Double(used) / Double(step))
        }
        let (large, small) = (costs[0], costs[1])
        for node in nodes { node.server.crash() }
        return Row(
            what: what, reach: "CPU <= 2.00",
            measured: "large \(duration(large)) CPU for each query, small \(duration(small))",
            ratio: decimal(large / small),
            verdict: large <= 2 * small ? .reached : .missed)
    }

    private func queries(at server: Server, port: UInt16, apps: [String]) throws -> Side {
        let resolver = try Resolver(port: port, apps: apps, .a)
        return Side(server: server) {
            try resolver.closedLoop(underWay: options.connections, seconds: $0)
        }
    }

    private func nameServer(apps: [String], of size: Int) throws -> (Server, port: UInt16) {
        let port = try Connections.freePort()
        let node = try launcher.node(settings: "[dns]\nlisten = \"127.0.0.1:\(port)\"")
        let control = Control(port: node.port)
        for app in apps {
            for index in 0..<size { _ = try control.succeed(Self.register(index, in: app)) }
        }
        return (node, port)
    }

    private static func address(_ index: Int) -> String { "10.0.\(index / 250).\(index % 250 + 1)" }

    private static func register(
        _ index: Int, in app: String, port: Int = 80
    ) -> RequestTemplate {
        SDK.post(
            "/discovery/register",
            form: "appid=\(app)&env=dev&zone=sh001&hostname=host-\(index)"
                + "&addrs=\(address(index)):\(port)&status=1")
    }
}
