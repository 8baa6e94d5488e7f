import BenchLatencies
import BenchSupport
import Glibc

/// How good clients fare while a greedy one does to a node whatever it can, all at once.
extension Bench {
    private static let memoryMegabytes = 256
    private static let renewalNanosecondsMax = 100e6
    private static let living = Fleet(app: "living", host: "living", perApp: 20)
    private static let cancelled = Fleet(app: "cancelled", host: "cancelled", perApp: 20)
    private static let count = 200
    /// Greedy requests that are sent without waiting for anything. As many renewals follow.
    private static let burst = 20

    func greedy() throws -> [Row] {
        let settings = """
            [limits]
            memory_megabytes = \(Self.memoryMegabytes)
            connections_max = 4000
            [registry]
            lease_seconds = \(options.smoke ? 90 : 5)
            """
        let node = try launcher.node(host: "bench-1", shared: true, settings: settings)
        let other = try launcher.node(
            host: "bench-2", seeds: [node.port], shared: true, settings: settings)
        for fleet in [Self.living, Self.cancelled] { try fill(node, fleet, count: Self.count) }
        try verify(Self.cancelled, holds: 20, in: other)

        let client = GreedyClient(port: node.port, connections: options.smoke ? Self.count : 5_000)
        let good = Control(port: node.port)
        var consumer = Consumer(node, of: Self.living)
        var latency = Histogram()
        var resident = 0
        // Three leases. Whoever is not renewed meanwhile is evicted.
        let end = now() + Int64((options.smoke ? 0.5 : 15) * nanosecondsPerSecond)
        var round = 0
        while now() < end || client.askedCount < client.connections {
            for _ in 0..<Self.burst { try client.ask() }
            for index in round * Self.burst..<(round + 1) * Self.burst {
                let start = now()
                _ = try good.succeed(Self.living.renew, index % Self.count)
                latency.record(UInt64(now() - start))
                if index < Self.count { _ = try good.succeed(Self.cancelled.cancel, index) }
            }
            if round.isMultiple(of: 10) { try consumer.hearOfChange(madeBy: good) }
            resident = max(resident, try node.residentBytes())
            round += 1
        }
        client.hangUp()
        for server in [node, other] { try verifyFleets(in: server) }
        try Server.stop([node, other])

        let worst = Double(latency.max)
        let megabytes = resident >> 20
        let isGood = worst <= Self.renewalNanosecondsMax && megabytes <= Self.memoryMegabytes
        return [
            Row(
                what: "renewals beside a greedy client with \(client.connections) connections",
                reach: "each within 100 ms; the process stays within its memory; "
                    + "nobody is evicted, no cancelled instance returns, no change is missed",
                measured:
                    "worst \(duration(worst)) while \(client.askedCount) greedy requests came;"
                    + " \(consumer.changeCount) changes heard;"
                    + " \(megabytes) MB, limit \(Self.memoryMegabytes) MB",
                latency: percentiles(latency), verdict: isGood ? .reached : .missed)
        ]
    }

    /// Throws unless the node has all living instances, and none that was cancelled.
    private func verifyFleets(in server: Server) throws {
        let control = Control(port: server.port)
        for app in 0..<Self.count / Self.living.perApp {
            let first = app * Self.living.perApp
            // Without gzip, because the greedy client makes the first app large.
            let target = "/discovery/fetch?appid=\(Self.living.appName(app))&env=dev&status=1"
            let list = try control.succeed(SDK.get(target), first).body
            let found = list.occurrences(of: "\"hostname\":\"\(Self.living.host)-")
            guard found == Self.living.perApp else {
                throw BenchError("\(Self.living.perApp - found) living instances were evicted")
            }
            // Throws if a cancelled instance has returned.
            _ = try control.succeed(Self.cancelled.fetch, first, code: -404)
        }
    }
}

/// A good client that always has a poll for two apps under way.
private struct Consumer {
    private let control: Control
    private let fleet: Fleet
    /// The app that changes. The greedy client registers in app 0.
    private let app: String
    private(set) var changeCount = 0

    init(_ node: Server, of fleet: Fleet) {
        control = Control(port: node.port)
        self.fleet = fleet
        app = fleet.appName(1)
    }

    /// Changes an instance. Throws unless the held poll and a `fetch` show that. Then polls again.
    mutating func hearOfChange(madeBy provider: Control) throws {
        // As long as "blue", because no instance may grow in a full registry.
        let color = "\(1_000 + changeCount % 9_000)"
        let form = "appid=\(app)&env=dev&zone=sh001&hostname=\(fleet.host)-{N}&color=\(color)"
        _ = try provider.succeed(SDK.post("/discovery/set", form: form), fleet.perApp)
        let polled = changeCount == 0 ? [] : [try control.receive().body]
        let fetched = try control.succeed(fleet.fetch, fleet.perApp).body
        for body in polled + [fetched] where body.occurrences(of: "\"color\":\"\(color)\"") != 1 {
            throw BenchError(
                "a change is missing: \(String(decoding: body.prefix(200), as: UTF8.self))")
        }
        changeCount += 1
        try control.send(
            SDK.get(
                "/discovery/polls?env=dev&appid=\(app)&appid=absent"
                    + "&latest_timestamp=\(try Bench.timestamp(of: fetched))&latest_timestamp=0"))
    }
}

/// Opens one connection after the other from 127.0.0.2 and leaves all answers unread.
private final class GreedyClient {
    private let port: UInt16
    private var requests = GreedyClient.allRequests
    private var descriptors: [Int32]
    private(set) var askedCount = 0
    var connections: Int { descriptors.count }

    init(port: UInt16, connections: Int) {
        self.port = port
        descriptors = Array(repeating: -1, count: connections)
    }

    deinit { hangUp() }

    /// Sends the next request, on a new connection in the place of the oldest one.
    func ask() throws {
        let number = askedCount
        askedCount += 1
        let place = number % descriptors.count
        if descriptors[place] >= 0 { bench_reset(descriptors[place]) }
        descriptors[place] = bench_connect(port, 1, 10_000, 2)
        guard descriptors[place] >= 0 else {
            throw BenchError("cannot connect to port \(port): errno \(-descriptors[place])")
        }
        // What the socket does not take at once is no loss.
        _ = requests[number % requests.count].send(number / requests.count, to: descriptors[place])
    }

    func hangUp() {
        for descriptor in descriptors where descriptor >= 0 { bench_reset(descriptor) }
        descriptors = descriptors.map { _ in -1 }
    }

    // MARK: What it asks

    private static let hostsPerSet = 1_000

    private static var allRequests: [RequestTemplate] {
        let names = (0..<200).map { "&appid=none.{N}.\($0)&latest_timestamp=0" }.joined()
        // Zeros in front, as the templates write numbers. A few more hosts would be refused.
        let hosts = (10..<80).map { "&hostname=large-00000\($0)" }.joined()
        let apps = (100..<300).map { "many.0000\($0)" }.joined(separator: ",")
        let pairs = (0..<9_000).map { "\"k\($0)\":1" }.joined(separator: ",")
        let sameHost = String(repeating: "&hostname=large-0000000", count: hostsPerSet)
        return [
            register(app: "large", host: "large-{N}", metadataBytes: 50_000),
            SDK.get("/discovery/fetch?appid=large&env=dev&status=1"),
            SDK.get("/discovery/fetchs?appid=many.{N}&appid=large&appid=zones&env=dev&status=3"),
            SDK.get("/discovery/fetchs?appid=\(apps)&env=dev&status=1"),
            SDK.get("/discovery/fetch/all"),
            post("/discovery/register", type: "application/json", "{\(pairs)}"),
            SDK.post("/discovery/cancel", form: "appid=many.{N/2}&env=dev&hostname=h&zone=sh001"),
            SDK.get("/discovery/polls?env=dev\(names)"),
            SDK.post("/discovery/set", form: "appid=large&env=dev&zone=sh001&color={N}\(hosts)"),
            SDK.post("/discovery/set", form: "appid=large&env=dev&zone=sh001\(sameHost)"),
            // The rest of the body never comes.
            RequestTemplate(
                "POST /discovery/register HTTP/1.1\r\nHost: h\r\nContent-Length: 250000\r\n\r\n"
                    + String(repeating: "x", count: 100_000)),
            RequestTemplate("GET /discovery/fe"),
            // Nobody renews these, and they are in the app of good clients.
            register(app: "bench.living.0000000", host: "silent-{N}", metadataBytes: 200),
            register(app: "many.{N}", host: "h"),
            register(app: "zones", host: "h", zone: "z{N}"),
            SDK.get("/discovery/balance?appid=zones&env=dev&zone=z"),
            SDK.get("/discovery/why?appid=large&env=dev&hostname=large-0000000"),
            SDK.get("/prometheus/targets?appid=large&appid=many.{N}"),
            // As a node that it is not.
            register(app: "infra.discovery", host: "false-{N}"),
            emptyBuckets,
        ]
    }

    /// An `entries` message about 2,048 buckets in which the sender holds nothing.
    private static var emptyBuckets: RequestTemplate {
        let buckets = (0..<2_048).flatMap { [0x80 | UInt8($0 % 128), UInt8($0 / 128)] }
        // The version, and the tags and lengths of the two fields around these 4,096 bytes.
        let body = [2, 0x1A, 0x83, 0x20, 0x0A, 0x80, 0x20] + buckets
        return RequestTemplate(
            "POST /discovery/exchange HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.count)\r\n\r\n",
            body: body)
    }

    private static func post(_ path: String, type: String, _ body: String) -> RequestTemplate {
        RequestTemplate(
            "POST \(path) HTTP/1.1\r\nHost: h\r\nContent-Type: \(type)\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
    }

    /// Each byte of the metadata takes six in an answer.
    private static func register(
        app: String, host: String, zone: String = "sh001", metadataBytes: Int = 1
    ) -> RequestTemplate {
        let metadata = String(repeating: "%3C", count: metadataBytes)
        return SDK.post(
            "/discovery/register",
            form: "addrs=http%3A%2F%2F127.0.0.2%3A1&appid=\(app)&env=dev&hostname=\(host)"
                + "&metadata=%7B%22a%22%3A%22\(metadata)%22%7D&region=sh&status=1&zone=\(zone)")
    }
}
