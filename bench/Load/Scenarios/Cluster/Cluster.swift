import BenchSupport
import Glibc

/// Nodes of one zone that know each other.
struct Cluster {
    static let nodeCount = 3
    /// Renewals are gathered for 200 ms; so much later the last of them has been passed on.
    static let settleMicroseconds: UInt32 = 300_000

    let nodes: [Server]
    private let admins: [Control]

    /// Each node is told of those before it and hears of the others from them, so no port has to be
    /// known before its node listens. `counters`: of allocations, for the first nodes.
    init(_ launcher: Launcher, counters: [TemporaryFile] = [], settings: String = "") throws {
        var nodes: [Server] = []
        for index in 0..<Self.nodeCount {
            nodes.append(
                try launcher.node(
                    counter: index < counters.count ? counters[index] : nil,
                    host: "bench-\(index + 1)", seeds: nodes.map(\.port), shared: true,
                    settings: settings))
        }
        self.nodes = nodes
        admins = try nodes.map { try $0.admin }
        for admin in admins {
            for gauge in ["discovery_peer_up", "discovery_peer_target"] {
                try Waiters.wait("the nodes to meet") {
                    try Gauge.sum(of: gauge, admin) == Self.nodeCount - 1
                }
            }
        }
    }

    /// Waits until everybody has been told everything.
    func settle() throws {
        // First, because renewals under way are in no queue; and each look costs a node something.
        usleep(Self.settleMicroseconds)
        for admin in admins {
            try Waiters.wait("nothing to be told") {
                try Gauge.sum(of: "discovery_peer_queue", admin) == 0
            }
        }
    }

    /// Renewals that nodes have told each other.
    func renewalsSent() throws -> Int {
        try admins.reduce(0) {
            try $0 + Gauge.sum(of: "discovery_peer_sent_total", with: "kind=\"renewal\"", $1)
        }
    }

    func stop() throws { try Server.stop(nodes) }
}

/// Scenarios of several nodes of one zone.
extension Bench {
    private static let perApp = 20
    private static let visibleNanosecondsMax = 10e6
    private static let replicationRatioMax = 1.5
    private static let startSecondsMax = 1.0
    /// Instances by those of `renew`: so many that none renews twice within one batch, which would
    /// be passed on once.
    private static let costInstancesFactor = 20

    func cluster() throws -> [Row] {
        [try visibility(), try replication(), try startFromPeer()]
    }

    /// How long a change takes to reach a consumer at each node, as `discovery bench` measures it.
    private func visibility() throws -> Row {
        let cluster = try Cluster(launcher)
        let nodes = cluster.nodes.map { "127.0.0.1:\($0.port)" }.joined(separator: ",")
        let common =
            "bench --json --server \(nodes) --instances 400 --for \(options.smoke ? 1 : 10)s"
            + " --heartbeat-p99 10s --heartbeat-max 10s --change-p99 10s --change-max 10s"
        // The first run only writes. A replacement is two writes.
        let runs = try [(options.smoke ? 10 : 450, 0), (options.smoke ? 10 : 50, 60)].map {
            let words = "\(common) --changes \($0) --consumers \($1)".split(separator: " ")
            let launch = Server.Launch(
                name: "bench", arguments: [options.server] + words.map(String.init))
            let output = try TemporaryFile()
            return (try Server.spawn(launch, output: output.descriptor), output)
        }
        var report: [UInt8] = []
        for (process, output) in runs {
            var status: Int32 = 0
            let hasPassed = unsafe bench_reap(process, 60_000, &status) == 1 && status == 0
            report = contents(of: output.path)
            if !hasPassed { throw BenchError(String(decoding: report, as: UTF8.self)) }
        }
        // The members are sorted, so the percentiles of changes come before those of heartbeats.
        let times = ["p50", "p99", "p99.9"].compactMap { report.number(after: "\"\($0)\":") }
            .map { Double($0) * 1e3 }
        guard times.count == 3 else { throw BenchError("discovery bench gave no percentiles") }
        try cluster.stop()
        return Row(
            what: "change visible on the \(Cluster.nodeCount) nodes of a zone",
            reach: "p99 <= 10 ms under 1,000 writes/s",
            measured: "p99 \(duration(times[1]))"
                + (launcher.cores.fit(servers: Cluster.nodeCount) ? "" : "; nodes on one core"),
            latency: times.map(duration).joined(separator: ", "),
            verdict: times[1] <= Self.visibleNanosecondsMax ? .reached : .missed)
    }

    /// CPU of all nodes per renewal against that of a node alone. Three nodes that do not know each
    /// other tell which part of it is no replication: more processes serve fewer requests per turn.
    private func replication() throws -> Row {
        let fleet = Fleet(app: "cost", host: "host", perApp: Self.perApp)
        let count = options.instances * Self.costInstancesFactor
        let alone = try launcher.node(shared: true)
        let apart = try (0..<Cluster.nodeCount).map { _ in try launcher.node(shared: true) }
        for node in [alone] + apart { try fill(node, fleet, count: count) }
        let cluster = try Cluster(launcher)
        try fill(cluster.nodes[0], fleet, count: count)
        try cluster.settle()
        for node in cluster.nodes { try verify(fleet, holds: Self.perApp, in: node) }
        let sent = try cluster.renewalsSent()
        var (answers, costs) = (0, [(one: Double, apart: Double, joined: Double)]())
        for _ in 0..<options.rounds {
            let one = try renew(fleet, count, at: [alone])
            let three = try renew(fleet, count, at: apart)
            let joined = try renew(fleet, count, at: cluster.nodes)
            answers += joined.answers
            costs.append((one.cost, three.cost, joined.cost))
        }
        let passed = Double(try cluster.renewalsSent() - sent) / Double(answers)
        try Server.stop([alone] + apart + cluster.nodes)
        let ratio = Estimate(costs.map { $0.joined / $0.one })
        let byStrangers = Estimate(costs.map { $0.joined / $0.apart })
        return Row(
            what: "replication, \(Cluster.nodeCount) nodes together against one alone",
            reach: "<= 1.5x the CPU per client renew",
            measured: "\(duration(median(costs.map(\.joined)))) together,"
                + " \(duration(median(costs.map(\.one)))) alone,"
                + " \(duration(median(costs.map(\.apart)))) as \(Cluster.nodeCount) strangers;"
                + " \(decimal(passed)) passed on for each",
            ratio: "\(ratio.text); by strangers \(byStrangers.text)",
            verdict: ratio.verdict(atMost: Self.replicationRatioMax))
    }

    /// The CPU of the nodes for a renewal, with what follows the last answer. The round is longer
    /// than a batch of replication, which slices would leave half empty.
    private func renew(
        _ fleet: Fleet, _ count: Int, at nodes: [Server]
    ) throws -> (answers: Int, cost: Double) {
        let generator = try Generator(
            nodes, connections: options.connections,
            Numbers(count: count, stride: Numbers.scattered))
        let before = nodes.cpuNanoseconds
        let answers = try generator.closedLoop(fleet.renew, until: .seconds(options.roundSeconds))
            .answers
        usleep(Cluster.settleMicroseconds)
        let cpu = nodes.cpuNanoseconds - before
        return (answers, Double(max(1, cpu)) / Double(answers))
    }

    /// From the start of a process until it answers for the first and the last app of its peer.
    private func startFromPeer() throws -> Row {
        let fleet = Fleet(app: "start", host: "host", perApp: Self.perApp)
        let count = min(options.scale, 100_000)
        let peer = try launcher.node(host: "bench-1", shared: true)
        try fill(peer, fleet, count: count)
        let start = now()
        let node = try launcher.node(host: "bench-2", seeds: [peer.port], shared: true)
        for app in [0, count / Self.perApp - 1] {
            try verify(fleet, number: app, holds: Self.perApp, in: node)
        }
        let seconds = Double(now() - start) / nanosecondsPerSecond
        let cpu = Double(node.cpuNanoseconds()) / nanosecondsPerSecond
        try Server.stop([node, peer])
        return Row(
            what: "start with \(count) instances on a peer", reach: "serving within 1 s",
            measured: "\(decimal(seconds)) s (\(decimal(cpu)) s CPU)",
            verdict: seconds <= Self.startSecondsMax ? .reached : .missed)
    }
}
