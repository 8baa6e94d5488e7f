internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery upgrade-check`: whether a node may be restarted now.
struct UpgradeCheckCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade-check",
        abstract: "Say whether the next node may be restarted.",
        discussion: """
            Use this command between two restarts, when you upgrade the nodes of a cluster one \
            after the other. It shows those problems of discovery status that make a restart \
            unsafe, such as a node that is not ready, or that would not start again.

            Give the size of the cluster with --count. A stopped node is not registered, so the \
            command would not otherwise notice that it is missing.

            EXAMPLE
              $ discovery upgrade-check --count 5 && ssh node2 systemctl restart discovery

            EXIT CODES
              0 a node may be restarted   1 wait   3 no node responds   4 a setting is wrong
              64 wrong usage
            """)

    @Option("count", "The expected number of nodes. Default: as many as are registered.")
    var count: Int?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let status = try ClusterStatus(at: try nodes.connect(), count: count)
        var obstacles = status.problems.filter(\.blocksRestart)
        if status.mayOmitObstacle, obstacles.isEmpty {
            obstacles.append(
                ClusterProblem.of(
                    .problemsOmitted, "registry", "a node lists only some of its problems",
                    remedy: "mend those in discovery status"))
        }
        if status.registeredCount < 2 {
            obstacles.append(
                ClusterProblem.of(
                    .singleNode, "registry", "there is only one node",
                    remedy: "add a node, or the registry is down while it restarts"))
        }
        if format.json {
            try format.show(
                .record([
                    "may_restart": .boolean(obstacles.isEmpty),
                    "problems": .list(obstacles.map(\.listed)),
                ]))
        }
        if !obstacles.isEmpty {
            let lines = ["wait:"] + obstacles.map(\.line)
            throw .negative(format.json ? "" : lines.joined(separator: "\n"))
        }
        if format.json { return }
        try CommandOutput.write(
            line: "all \(status.registeredCount) nodes are healthy: the next one may be restarted")
    }
}
