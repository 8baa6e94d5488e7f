import BenchLatencies

/// Requests at production's pace. Each client has its own connection, so most turns of a loop serve
/// one request, and nothing that a turn costs is shared.
extension Bench {
    private static let names = (nginx: ("node", "nginx"), other: ("node", "other"))

    /// Both sides of a comparison must fit into the generator's 20,000 files.
    private var clientCount: Int { min(options.waiters, 9_900) }
    /// The time between two requests of a client.
    private var periodSeconds: Int { options.smoke ? 1 : 3 }
    private var rate: Double { Double(clientCount) / Double(periodSeconds) }

    func paced() throws -> [Row] {
        let other = otherLauncher
        var rows: [Row] = []
        if Launcher.hasNginx {
            rows += try selected("paced heartbeats, one node against nginx") {
                try pacedAgainstNginx { [try launcher.node()] }
                    .costRow($0, Self.names.nginx, atMost: 1.3)
            }
            rows += try selected("paced heartbeats, three nodes against nginx") {
                try pacedAgainstNginx { try threeNodes(launcher) }.costRow($0, Self.names.nginx)
            }
        }
        if options.other.isEmpty {
            return try rows + selected("paced polls, one node") { try polls($0, [launcher], 1) }
        }
        rows += try selected("paced heartbeats, one node against the other build") {
            try comparePaced { try (heartbeats([launcher.node()]), heartbeats([other.node()])) }
                .costRow($0, Self.names.other)
        }
        rows += try selected("paced heartbeats, three nodes against the other build") {
            try comparePaced {
                try (heartbeats(threeNodes(launcher)), heartbeats(threeNodes(other)))
            }.costRow($0, Self.names.other)
        }
        for (name, count) in [("one node", 1), ("three nodes", Cluster.nodeCount)] {
            rows += try selected("paced polls, \(name) against the other build") {
                try polls($0, [launcher, other], count)
            }
        }
        return rows
    }

    private func threeNodes(_ launcher: Launcher, settings: String = "") throws -> [Server] {
        try Cluster(launcher, settings: settings).nodes
    }

    // MARK: Heartbeats

    private func pacedAgainstNginx(_ start: () throws -> [Server]) throws -> Comparison {
        try comparePaced {
            let nodes = try heartbeats(start())
            let body = try Control(port: nodes.server.port).succeed(Self.usual.renew).body
            return (nodes, try pacedSide([launcher.nginx(body: body)]))
        }
    }

    /// A slice is longer than a batch of replication, which would otherwise be half empty.
    private func comparePaced(_ start: () throws -> (Side, Side)) throws -> Comparison {
        var comparison = Comparison()
        for _ in 0..<options.starts {
            let (first, second) = try start()
            // The first request on a connection costs more than the later ones.
            for side in [first, second] { _ = try side.load(0) }
            try comparison.alternate(
                first, second, seconds: options.seconds / 2, connections: 0,
                slice: options.roundSeconds / 2)
            for server in first.servers + second.servers { server.crash() }
        }
        return comparison
    }

    private func heartbeats(_ nodes: [Server]) throws -> Side {
        try fillAll(nodes)
        return try pacedSide(nodes)
    }

    private func fillAll(_ nodes: [Server]) throws {
        try fill(nodes[0], Self.usual, count: clientCount)
        let last = SDK.get(Self.target("fetch", app: (clientCount - 1) / Self.usual.perApp))
        for node in nodes.dropFirst() {
            let control = Control(port: node.port)
            try Waiters.wait("the registry at every node") {
                try control.exchange(last).body.occurrences(of: "\"hostname\":") > 0
            }
        }
    }

    private static func target(_ route: String, app: Int) -> String {
        "/discovery/\(route)?appid=\(usual.appName(app))&env=dev&status=1"
    }

    /// A slice of no time uses every connection once, as fast as the servers answer.
    private func pacedSide(_ servers: [Server]) throws -> Side {
        let numbers = Numbers(count: clientCount, stride: Numbers.scattered)
        let generator = try Generator(servers, connections: clientCount, numbers)
        let (request, rate) = (Self.usual.renew, rate)
        var sent = 0
        return Side(server: servers[0], companions: Array(servers.dropFirst())) { seconds in
            if seconds == 0 {
                return try generator.closedLoop(
                    request, until: .requests(generator.connections.count))
            }
            let outcome = try generator.openLoop(request, from: sent, rate: rate, seconds: seconds)
            sent += outcome.answers
            return outcome
        }
    }

    // MARK: Polls

    /// A held poll cannot wait for a slice, so all builds work at the same time.
    private func polls(_ what: String, _ builds: [Launcher], _ nodeCount: Int) throws -> Row {
        let settings = "[polls]\nhold_seconds = \(periodSeconds)\n"
        var windows: [[Double]] = builds.map { _ in [] }
        var lateness = builds.map { _ in Histogram() }
        for start in 0..<(options.starts + 1) / 2 {
            // The builds take turns in getting each pair of polls first.
            let order = start.isMultiple(of: 2) ? Array(builds.indices) : builds.indices.reversed()
            let sides = try order.map { builds[$0] }.map {
                nodeCount == 1
                    ? [try $0.node(settings: settings)] : try threeNodes($0, settings: settings)
            }
            for nodes in sides { try fillAll(nodes) }
            var pollers = try Pollers(sides, count: clientCount, holdSeconds: periodSeconds)
            try pollers.begin()
            for _ in 0..<Int(options.seconds.rounded(.up)) {
                for (index, cost) in zip(order, try pollers.run(seconds: 1)) {
                    windows[index].append(cost)
                }
            }
            for (index, late) in zip(order, pollers.lateness) { lateness[index].add(late) }
            for node in sides.joined() { node.crash() }
        }
        var row = Row(
            what: what, reach: "-", measured: "node \(duration(median(windows[0]))) CPU each",
            latency: "\(percentiles(lateness[0])) late", verdict: .shown)
        guard builds.count > 1 else { return row }
        row.measured += ", other \(duration(median(windows[1])))"
        row.ratio = "CPU " + Estimate(zip(windows[0], windows[1]).map { $0 / $1 }).text
        row.latency += " (other \(percentiles(lateness[1])))"
        return row
    }
}
