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

    init(port: UInt16, apps: [String], _ type: RecordType, recordsMin: Int) throws {
        self.recordsMin = recordsMin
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
    private static let changeNanoseconds: Int64 = 100_000_000

    func dns() throws -> [Row] {
        let large = options.smoke ? 100 : 2_000
        let types: [(String, Resolver.RecordType)] = [("A", .a), ("SRV", .srv)]
        return try selected("DNS, against CoreDNS with a zone file", compareWithCoreDNS)
            + types.flatMap { name, type in
                try selected("DNS, \(name) of an app of \(large) against one of \(Self.smallApp)") {
                    let comparison = try compare(sameBytes: false) {
                        try (changingApp(of: large, type), changingApp(of: Self.smallApp, type))
                    }
                    var row = comparison.row($0, ("large", "small"), reach: "CPU <= 2.00")
                    row.verdict = comparison.costRatio <= 2 ? .reached : .missed
                    return row
                }
            }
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
            queries(at: node, port: port, apps: apps, .a),
            queries(at: rival.server, port: rival.server.port, apps: apps, .a),
            seconds: options.seconds, connections: options.connections)
        try node.stop()
        return comparison.row(what, ("node", rival.title), atLeast: 2)
    }

    /// Queries for one app that changes ten times in each second of them, so that its cost includes
    /// what the node prepares after a change.
    private func changingApp(of size: Int, _ type: Resolver.RecordType) throws -> Side {
        let app = "bench.dns.0"
        let (node, port) = try nameServer(apps: [app], of: size)
        var side = try queries(at: node, port: port, apps: [app], type)
        let (ask, writer) = (side.load, Control(port: node.port))
        var (elapsed, changes) = (0.0, Int64(0))
        side.load = { seconds in
            if Int64(elapsed * nanosecondsPerSecond) >= changes * Self.changeNanoseconds {
                changes += 1
                _ = try writer.succeed(Self.register(0, in: app, version: changes))
            }
            let outcome = try ask(seconds)
            elapsed += outcome.seconds
            return outcome
        }
        return side
    }

    private func queries(
        at server: Server, port: UInt16, apps: [String], _ type: Resolver.RecordType
    ) throws -> Side {
        // 512 bytes hold all A records of a small app, but only some of its SRV records.
        let resolver = try Resolver(
            port: port, apps: apps, type, recordsMin: type == .a ? Self.smallApp : 4)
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
        _ index: Int, in app: String, version: Int64 = 0
    ) -> RequestTemplate {
        SDK.post(
            "/discovery/register",
            form: "appid=\(app)&env=dev&zone=sh001&hostname=host-\(index)"
                + "&addrs=\(address(index)):80&status=1&version=\(version)")
    }
}
