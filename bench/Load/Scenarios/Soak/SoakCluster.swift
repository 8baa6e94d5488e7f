import FoundationEssentials

/// Three nodes with stores, which can be killed and started again.
final class SoakCluster {
    /// The resources of the first node, which is never killed: a restart would hide a leak.
    struct Sample {
        let memory: Int
        let descriptors: Int
        let store: Int
    }

    private let launcher: Launcher
    private let ports: [UInt16]
    private let folders: [TemporaryFolder]
    private(set) var nodes: [Server] = []
    private(set) var isUp: [Bool]
    private var writers: [[Control]]

    /// How many requests `write` takes at once.
    static let writesMax = 200

    init(_ launcher: Launcher) throws {
        self.launcher = launcher
        ports = try (0..<Cluster.nodeCount).map { _ in try Connections.freePort() }
        folders = try ports.map { _ in try TemporaryFolder() }
        isUp = ports.map { _ in false }
        writers = ports.map { _ in [] }
        nodes = try ports.indices.map(launch)
        try Waiters.wait("the nodes to listen") {
            lookForStarted()
            return !isUp.contains(false)
        }
    }

    private func launch(_ index: Int) throws -> Server {
        let settings = """
            [checks]
            allow = ["127.0.0.1"]
            [envoy]
            enabled = true
            """
        return try launcher.node(
            host: "soak-\(index + 1)", seeds: ports, shared: true, settings: settings,
            port: ports[index], store: .kept(folders[index]))
    }

    func kill(_ index: Int) {
        nodes[index].crash()
        (isUp[index], writers[index]) = (false, [])
    }

    func start(_ index: Int) throws { nodes[index] = try launch(index) }

    func lookForStarted() {
        for index in ports.indices where !isUp[index] {
            isUp[index] = Connections.isOpen(ports[index])
        }
    }

    /// The node that a client with this number uses now.
    func node(for client: Int) -> Int {
        let home = client % ports.count
        return isUp[home] ? home : (home + 1 + client / ports.count % 2) % ports.count
    }

    /// Sends all requests, each on a connection of its own, and then reads the responses. Throws
    /// unless all are accepted, so an evicted instance ends the run.
    func write(_ requests: [(request: RequestTemplate, client: Int)]) throws {
        let used = try requests.map { request, client in
            let node = node(for: client)
            while writers[node].count < Self.writesMax {
                writers[node].append(Control(port: ports[node]))
                try writers[node].last?.connect()
            }
            // Each connection has its turn, because nodes close idle ones.
            let writer = writers[node].removeFirst()
            writers[node].append(writer)
            try writer.send(request)
            return writer
        }
        for writer in used {
            let body = try writer.receive().body
            if body.starts(with: #"{"code":0,"#.utf8) { continue }
            throw BenchError("a write got \(String(decoding: body.prefix(200), as: UTF8.self))")
        }
    }

    func waitUntilAllList(_ apps: [SoakApp]) throws {
        for port in ports {
            let control = Control(port: port)
            for app in apps {
                let fetch = SDK.get("/discovery/fetch?appid=\(app.name)&env=dev&status=1")
                try Waiters.wait("every node to list \(app.name)") {
                    let body = try control.exchange(fetch).body
                    return body.occurrences(of: "\"hostname\":") == app.hosts.count
                }
            }
        }
    }

    func sample() throws -> Sample {
        let files = try FileManager.default.contentsOfDirectory(
            atPath: "/proc/\(nodes[0].process)/fd")
        return Sample(
            memory: try nodes[0].residentBytes(), descriptors: files.count,
            store: try folders[0].byteCount())
    }
}
