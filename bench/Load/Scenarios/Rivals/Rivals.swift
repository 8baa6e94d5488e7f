import FoundationEssentials
import Glibc

/// A server of another registry, alone in its cluster, on the core of a node and on loopback only.
struct Rival {
    let server: Server
    /// The program's name and version, as it gives them.
    let title: String
    private let folder: TemporaryFolder

    /// Nil if `consul` is not in PATH. Not `-dev`, which indents its JSON.
    static func consul(_ launcher: Launcher) throws -> Rival? {
        try Rival("consul", version: "version", launcher) { port, folder in
            [
                "agent", "-server", "-bootstrap", "-data-dir", folder, "-bind", "127.0.0.1",
                "-http-port", "\(port)", "-dns-port", "-1", "-serf-wan-port", "-1",
                "-serf-lan-port", "\(try Connections.freePort())",
                "-server-port", "\(try Connections.freePort())",
                "-log-level", "err", "-hcl", "disable_update_check = true",
            ]
        }
    }

    /// Nil if `etcd` is not in PATH.
    static func etcd(_ launcher: Launcher) throws -> Rival? {
        try Rival("etcd", version: "--version", launcher) { port, folder in
            let clients = "http://127.0.0.1:\(port)"
            let peers = "http://127.0.0.1:\(try Connections.freePort())"
            return [
                "--data-dir", folder, "--listen-client-urls", clients,
                "--advertise-client-urls", clients, "--listen-peer-urls", peers,
                "--initial-advertise-peer-urls", peers, "--initial-cluster", "default=\(peers)",
            ]
        }
    }

    /// Nil if `coredns` is not in PATH. `records`: the lines of a zone file for `discovery`.
    static func coreDNS(_ launcher: Launcher, records: [String]) throws -> Rival? {
        try Rival("coredns", version: "-version", launcher) { port, folder in
            let zone = ["@ 5 IN SOA ns hostmaster 1 3600 600 86400 5"] + records + [""]
            try Data(zone.joined(separator: "\n").utf8).write(to: URL(filePath: "\(folder)/zone"))
            let server = "discovery:\(port) {\nbind 127.0.0.1\nfile \(folder)/zone\n}\n"
            try Data(server.utf8).write(to: URL(filePath: "\(folder)/Corefile"))
            return ["-conf", "\(folder)/Corefile"]
        }
    }

    private init?(
        _ name: String, version: String, _ launcher: Launcher,
        arguments: (_ port: UInt16, _ folder: String) throws -> [String]
    ) throws {
        let folders = ProcessInfo.processInfo.environment["PATH", default: ""].split(separator: ":")
        guard !launcher.options.smoke,
            let program = folders.map({ "\($0)/\(name)" })
                .first(where: FileManager.default.isExecutableFile)
        else { return nil }
        title = firstLine(printedBy: "\(name) \(version)") ?? name
        folder = try TemporaryFolder()
        let port = try Connections.freePort()
        launcher.cores.pinGenerator(besides: 1)
        server = try Server(
            Server.Launch(
                name: name, arguments: [program] + arguments(port, folder.path),
                cores: launcher.cores.forServer(1), port: port))
    }

    static func waitForLeader(at server: Server) throws {
        let control = Control(port: server.port)
        try Waiters.wait("Consul to elect itself") {
            try control.exchange(request("GET", "/v1/status/leader")).body.count > 3
        }
    }

    static func request(_ method: String, _ path: String, _ body: String = "") -> RequestTemplate {
        RequestTemplate(
            "\(method) \(path) HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                + "Content-Length: \(RequestTemplate(body).byteCount)\r\n\r\n\(body)")
    }
}

/// Heartbeats and reads, each side in its own protocol; then both in Consul's.
extension Bench {
    private static let perApp = 20
    private static var read: RequestTemplate {
        Rival.request("GET", "/v1/health/service/bench.consul.{N/\(perApp)}?passing")
    }

    func consul() throws -> [Row] {
        let goals = [
            ("heartbeats", 42.0), ("reads of 20 instances", 41), ("the same TTL heartbeats", 25),
            ("the same reads of its API", 25),
        ]
        let held = try heldQueries()
        guard let consul = try Rival.consul(launcher) else {
            return goals.map { what, goal in
                Row(
                    what: "\(what), against Consul", reach: ">= \(Int(goal))",
                    measured: "consul is not in PATH", verdict: .notMeasured)
            } + [held]
        }
        let fleet = Fleet(app: "rival", host: "host", perApp: Self.perApp)
        let node = try launcher.node(settings: "[consul]\nenabled = true")
        let numbers = Numbers(count: options.instances, stride: Numbers.scattered)
        try fill(consul.server, numbers)
        try fill(node, numbers)
        let heartbeat = Rival.request("PUT", "/v1/agent/check/pass/service:host-{N}")
        let requests: [(own: RequestTemplate, code: Int?, foreign: RequestTemplate)] = [
            (fleet.renew, 0, heartbeat), (fleet.fetch, 0, Self.read), (heartbeat, nil, heartbeat),
            (Self.read, nil, Self.read),
        ]
        let rows = try zip(goals, requests).flatMap { goal, request in
            try selected("\(goal.0), against Consul") {
                try fill(node, fleet, count: options.instances)
                var comparison = Comparison()
                try comparison.alternate(
                    side(node, request.own, numbers, code: request.code),
                    side(consul.server, request.foreign, numbers, code: nil),
                    // Its slices are long, so that it takes more time to have a few.
                    seconds: 1.5 * options.seconds, connections: options.connections)
                return comparison.row($0, ("node", consul.title), atLeast: goal.1)
            }
        }
        consul.server.crash()
        try node.stop()
        return rows + [held]
    }

    private func heldQueries() throws -> Row {
        let node = try launcher.node(settings: "[consul]\nenabled = true")
        let admin = try node.admin
        try fill(node, Numbers(count: Self.perApp * 5))
        let head = try Control(port: node.port).exchange(Self.read).head
        guard let index = head.number(after: "X-Consul-Index: ") else {
            throw BenchError("a list has no index")
        }
        let query = "/v1/health/service/bench.consul.{N/1000000}?passing&wait=5m&index=\(index)"
        let before = try node.residentBytes()
        let waiters = try Waiters(node, count: options.parked, Rival.request("GET", query)) {
            try Gauge.pollers(admin)
        }
        let each = Double(try node.residentBytes() - before) / Double(options.parked)
        waiters.connections.reset()
        try node.stop()
        return Row(
            what: "held blocking queries, \(options.parked)", reach: "<= 1 KB of RSS each",
            measured: kilobytes(each), verdict: each <= 1_024 ? .reached : .missed)
    }

    /// Registers the instances through Consul's API, and waits until the catalog has them.
    private func fill(_ server: Server, _ numbers: Numbers) throws {
        try Rival.waitForLeader(at: server)
        let service = """
            {"ID":"host-{N}","Name":"bench.consul.{N/\(Self.perApp)}",\
            "Address":"10.0.0.1","Port":8000,\
            "Meta":{"color":"blue","weight":"10"},"Check":{"TTL":"1h","Status":"passing"}}
            """
        var generator = try Generator(server, connections: 1, numbers)
        generator.expectedCode = nil
        _ = try generator.closedLoop(
            Rival.request("PUT", "/v1/agent/service/register", service),
            until: .requests(numbers.count))
        try Waiters.wait("Consul to list every instance") {
            let sizes = try generator.closedLoop(Self.read, until: .requests(numbers.count / 5))
                .bodyBytes
            // An instance has over 500 bytes, so none is missing if the lists differ by less.
            return sizes.lowerBound > 500 * Self.perApp && sizes.count < 500
        }
    }
}

/// The deploy at etcd: a key for each instance, and consumers that watch the app's prefix.
extension Bench {
    /// Nil if etcd is not installed. `value`: what each key holds.
    func deployAtEtcd(_ plan: Deploy.Plan, value: [UInt8]) throws -> (title: String, Deploy)? {
        guard let etcd = try Rival.etcd(launcher) else { return nil }
        defer { etcd.server.crash() }
        let writer = Control(port: etcd.server.port)
        func encoded(_ text: String) -> String { Data(text.utf8).base64EncodedString() }
        func put(_ index: Int) throws {
            let body = """
                {"key":"\(encoded("app/host-\(index)"))",\
                "value":"\(Data(value).base64EncodedString())"}
                """
            let status = try writer.exchange(Rival.request("POST", "/v3/kv/put", body)).status
            guard status == 200 else { throw BenchError("etcd answered \(status) to a put") }
        }
        for index in 0..<plan.instances { try put(index) }
        let range = #"{"key":"\#(encoded("app/"))","range_end":"\#(encoded("app0"))"}"#
        let watch = Rival.request("POST", "/v3/watch", #"{"create_request":\#(range)}"#)
        let watchers = try (0..<plan.consumers).map { _ in
            let (watcher, created) = (Control(port: etcd.server.port), #""created":true"#)
            try watcher.connect()
            try watcher.send(watch)
            var bytes: [UInt8] = []
            while bytes.firstPosition(of: created) == nil { try watcher.read(into: &bytes) }
            return watcher
        }
        var streams = watchers.map { _ in [UInt8]() }
        var entries = watchers.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
        let last = #""key":"\#(encoded("app/host-\(plan.changes - 1)"))""#
        let deploy = try plan.run(at: etcd.server, change: put) {
            _ = unsafe poll(&entries, nfds_t(entries.count), 1)
            for index in entries.indices where entries[index].revents != 0 {
                try watchers[index].read(into: &streams[index])
            }
        } isDone: {
            streams.allSatisfy { Array($0.suffix(2_000)).firstPosition(of: last) != nil }
        } bytes: {
            streams.reduce(0) { $0 + $1.count }
        }
        return (etcd.title, deploy)
    }
}
