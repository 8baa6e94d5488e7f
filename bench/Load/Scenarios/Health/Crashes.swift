import BenchLatencies
import BenchSupport
import Glibc

/// A process that holds what providers with the Go SDK hold: for each of them a listener, and the
/// connection of its last renewal.
private final class Providers {
    private let process: pid_t

    /// Registers and renews these instances of the fleet.
    init(_ numbers: Range<Int>, of fleet: Fleet, at node: Server) throws {
        var (listeners, connections) = ([Int32](), [Control]())
        defer { for listener in listeners { close(listener) } }
        for number in numbers {
            var port: UInt16 = 0
            let listener = unsafe bench_listen(&port)
            guard listener >= 0 else { throw BenchError("cannot listen: errno \(-listener)") }
            listeners.append(listener)
            let connection = Control(port: node.port)
            _ = try connection.succeed(fleet.register(port: port), number)
            _ = try connection.succeed(fleet.renew, number)
            connection.share()
            connections.append(connection)
        }
        let launch = Server.Launch(name: "providers", arguments: ["/bin/sleep", "600"])
        process = try withExtendedLifetime(connections) {
            try Server.spawn(launch, output: STDERR_FILENO)
        }
    }

    func crash() { kill(process, SIGKILL) }

    deinit {
        crash()
        var status: Int32 = 0
        _ = unsafe bench_reap(process, 5_000, &status)
    }
}

/// Scenarios of providers that end without a cancel.
extension Bench {
    private static let knownNanosecondsMax = 1e9
    private static let renewalNanosecondsMax = 100e6

    func crash() throws -> [Row] {
        try (isSelected("kill -9") ? [singleCrashes()] : []) + massCrashes()
    }

    private func singleCrashes() throws -> Row {
        let cluster = try Cluster(launcher)
        let fleet = Fleet(app: "crash", host: "host")
        var histogram = Histogram()
        for round in 0..<(options.smoke ? 2 : 100) {
            // Instance 0 stays, so that no list is empty.
            _ = try Control(port: cluster.nodes[0].port).succeed(fleet.register())
            let node = cluster.nodes[round % Cluster.nodeCount]
            let before = try openProbes(node)
            let provider = try Providers(round + 1..<round + 2, of: fleet, at: node)
            try Waiters.wait("the first probe") { try openProbes(node) > before }
            let consumers = try cluster.nodes.map { try hold(fleet, at: $0) }
            let start = now()
            provider.crash()
            for consumer in consumers
            where try consumer.receive().body.occurrences(of: "\"hostname\":") != 1 {
                throw BenchError("a consumer was woken with another list than that of the survivor")
            }
            histogram.record(UInt64(now() - start))
        }
        try cluster.stop()
        let tail = Double(histogram.valueAtPercentile(99))
        return Row(
            what: "kill -9 of a provider, until consumers at \(Cluster.nodeCount) nodes know",
            reach: "p99 <= 1 s", measured: "p99 \(duration(tail)) of \(histogram.totalCount) kills",
            latency: percentiles(histogram),
            verdict: tail <= Self.knownNanosecondsMax ? .reached : .missed)
    }

    private func massCrashes() throws -> [Row] {
        let runs = try (0..<options.starts).map { _ in try massCrash() }
        let (count, times) = (options.waiters, runs.map(\.known))
        let worst = runs.map(\.worstRenewal).max() ?? 0
        return [
            Row(
                what: "\(count) of \(2 * count) instances crash at once, until all nodes know",
                reach: "<= 1 s",
                measured: "median \(duration(median(times))), "
                    + "at most \(duration(times.max() ?? 0))",
                verdict: median(times) <= Self.knownNanosecondsMax ? .reached : .missed),
            Row(
                what: "worst renewal meanwhile", reach: "<= 100 ms", measured: duration(worst),
                verdict: worst <= Self.renewalNanosecondsMax ? .reached : .missed),
        ]
    }

    /// All that crash are clients of one node, which is the worst case.
    private func massCrash() throws -> (known: Double, worstRenewal: Double) {
        let cluster = try Cluster(launcher)
        let (node, count) = (cluster.nodes[0], options.waiters)
        let dying = Fleet(app: "dying", host: "host", perApp: 20)
        let living = Fleet(app: "living", host: "host", perApp: 20)
        try fill(node, living, count: count)
        // Two processes, because each provider takes two of the 20,000 files.
        let providers = try [0..<count / 2, count / 2..<count].map { numbers in
            let providers = try Providers(numbers, of: dying, at: node)
            try Waiters.wait("the first probes") { try openProbes(node) >= numbers.upperBound }
            return providers
        }
        let (client, admins) = (Control(port: node.port), try cluster.nodes.map { try $0.admin })
        var (renewals, worst) = (0, Int64(0))
        let start = now()
        for process in providers { process.crash() }
        try Waiters.wait("all nodes to know of all crashes") {
            for _ in 0..<20 {
                let sent = now()
                _ = try client.succeed(living.renew, renewals % count)
                (renewals, worst) = (renewals + 1, max(worst, now() - sent))
                usleep(500)
            }
            return try admins.allSatisfy {
                try Gauge.sum(of: "discovery_instances_critical", $0) == count
            }
        }
        let known = Double(now() - start)
        try verify(living, holds: 20, in: node)
        try cluster.stop()
        return (known, Double(worst))
    }

    private func openProbes(_ node: Server) throws -> Int {
        try Gauge.sum(of: "discovery_probes_total", with: "result=\"open\"", node.admin)
    }

    /// A connection with a poll for the next change of the fleet's app.
    private func hold(_ fleet: Fleet, at node: Server) throws -> Control {
        let consumer = Control(port: node.port)
        let list = try consumer.succeed(fleet.polls(since: 0)).body
        guard let latest = list.number(after: "},\"latest_timestamp\":") else {
            throw BenchError("a list has no timestamp")
        }
        try consumer.send(fleet.polls(since: latest))
        return consumer
    }
}
