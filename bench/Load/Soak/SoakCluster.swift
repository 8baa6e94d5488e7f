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
    private let writers: [Control]
    private var bulkWriters: [Control] = []

    init(_ launcher: Launcher) throws {
        self.launcher = launcher
        ports = try (0..<Cluster.nodeCount).map { _ in try Connections.freePort() }
        folders = try ports.map { _ in try TemporaryFolder() }
        isUp = ports.map { _ in false }
        writers = ports.map(Control.init)
        nodes = try ports.indices.map(launch)
        try Waiters.wait("the nodes to listen") {
            lookForStarted()
            return !isUp.contains(false)
        }
    }

    private func launch(_ index: Int) throws -> Server {
        try launcher.node(
            host: "soak-\(index + 1)", seeds: ports, shared: true,
            settings: "[store]\nfolder = \"\(folders[index].path)\"", port: ports[index])
    }

    func kill(_ index: Int) {
        nodes[index].crash()
        isUp[index] = false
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

    /// Throws unless the node accepts the request. So an evicted instance ends the run.
    func write(_ request: RequestTemplate, as client: Int) throws {
        _ = try writers[node(for: client)].succeed(request)
    }

    /// Like `write`, with all requests under way at once.
    func write(_ requests: [RequestTemplate]) throws {
        while bulkWriters.count < requests.count {
            bulkWriters.append(Control(port: ports[bulkWriters.count % ports.count]))
            try bulkWriters[bulkWriters.count - 1].connect()
        }
        for (writer, request) in zip(bulkWriters, requests) { try writer.send(request) }
        for writer in bulkWriters.prefix(requests.count) {
            guard try writer.receive().body.starts(with: #"{"code":0,"#.utf8) else {
                throw BenchError("a register was refused")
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
