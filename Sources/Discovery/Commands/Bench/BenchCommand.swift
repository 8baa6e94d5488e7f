internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
import Glibc

/// `discovery bench`: a load test of a temporary node, or of a running cluster.
struct BenchCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Load-test a temporary node or your cluster.",
        discussion: """
            With --instances, this command imitates a fleet of that size at production's pace: \
            providers send heartbeats, consumers hold long polls, and instances are replaced. A \
            latency counts from when the request was due. Without --instances, it saturates the \
            nodes to find their highest rates, and then wakes all consumers with one change.

            The report gives each node's use of CPU, memory and files, with its headroom, and one \
            line for each criterion of the verdict. A critical problem of a tested node fails the \
            verdict, unless it is an unreachable peer.

            The run stops at the first error or wrong list. It uses a new env whose name begins \
            with bench-, and deregisters its instances at the end and at Ctrl-C.

            EXAMPLE
              $ discovery bench
              $ discovery bench --server node1:7171,node2:7171 --instances 20000 --consumers 5000

            EXIT CODES
              0 pass   1 fail   2 fail, refused by the registry
              3 could not tell: the generator was the limit, or a node does not respond at the start
              4 too few open files or ports, or a setting is wrong   64 wrong usage
            """)

    @Option(
        "host:port",
        """
        Nodes to spread the clients over, separated by commas. For TLS, write \
        https://host:port. Default: a temporary node, whatever DISCOVERY_NODES says.
        """)
    var server: String?

    @Option("count", "Instances to imitate, in apps of 20.") var instances: Int?

    @Option("count", "Long polls to hold. Default: a tenth of --instances, else 10,000.")
    var consumers: Int?

    @Option("count", "Instances to replace in each second.") var changes = 20

    @Option("time", "Time between an instance's heartbeats.")
    var renewEvery = TimeArgument(milliseconds: 30_000)

    @Option(
        "time", "Time to measure. Default: 60s with --instances, else 3s for each rate.",
        name: "for")
    var length: TimeArgument?

    @OptionGroup var limits: VerdictLimits

    @OptionGroup var format: OutputOptions

    func validate() throws {
        let counts = [("instances", instances, 1), ("consumers", consumers, 0)]
        for case (let flag, let count?, let least) in counts + [("changes", changes, 0)]
        where !(least...10_000_000).contains(count) {
            throw ValidationError("--\(flag) must be from \(least) to 10000000.")
        }
        try renewEvery.check("--renew-every", in: 10...1_200_000)
        try length?.check("--for", in: 100...(instances == nil ? 600_000 : 86_400_000))
    }

    func carryOut() throws(CommandFailure) {
        let signals = SignalQueue()
        let plan = LoadPlan(
            instances: instances ?? 1_000,
            consumers: consumers ?? max(1, (instances ?? 100_000) / 10),
            changesPerSecond: changes, renewal: renewEvery.span,
            duration: length?.span ?? (instances == nil ? 3 * TimeSpan.second : .minute),
            saturates: instances == nil)
        var nodes: [ServerAddress] = []
        if let server { nodes = try NodeOptions.addresses(server, of: "--server") }
        try plan.checkMachine(nodeCount: max(1, nodes.count))
        let temporary = server == nil ? try TemporaryNode() : nil
        defer { temporary?.stop() }
        let registry = try RegistryConnection(temporary.map { [$0.address] } ?? nodes)
        var zone = ""
        for node in registry.nodes.reversed() { zone = try registry.at(node).nearestZone(nil) }

        if temporary != nil, !format.json {
            try CommandOutput.show(["testing a temporary node; --server tests your cluster", ""])
        }

        let isTerminal = !format.json && isatty(STDOUT_FILENO) == 1
        let client = try LoadClient(registry, signals, showsProgress: isTerminal)
        let test = LoadTest(plan, limits, zone: zone, client)
        let report = test.run()
        if temporary == nil { test.deregister() }
        client.show(progress: "")
        if format.json {
            try format.show(report.tree)
        } else {
            try CommandOutput.show(report.lines(hasHistogram: isTerminal))
        }
        if report.exitCode != 0 { throw .ended(report.exitCode) }
    }
}

/// What a fleet must get from the nodes for the verdict "pass".
struct VerdictLimits: ParsableArguments {
    @Option("time", "Limit for 99 % of the heartbeats.")
    var heartbeatP99 = TimeArgument(milliseconds: 100)

    @Option("time", "Limit for the slowest heartbeat.")
    var heartbeatMax = TimeArgument(milliseconds: 1_000)

    @Option("time", "Limit for 99 % of the times from a change to a consumer.")
    var changeP99 = TimeArgument(milliseconds: 1_000)

    @Option("time", "Limit for the slowest change.")
    var changeMax = TimeArgument(milliseconds: 5_000)

    func validate() throws {
        // A write times out after 10 s.
        for limit in [heartbeatP99, heartbeatMax, changeP99, changeMax] {
            try limit.check("A limit of the verdict", in: 1...10_000)
        }
    }
}
