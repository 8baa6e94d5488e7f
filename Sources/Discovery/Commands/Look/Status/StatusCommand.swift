internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery status`: the nodes of the cluster, and all that is wrong.
struct StatusCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the nodes of the cluster, and its problems.",
        discussion: """
            Use this command first when something seems wrong. It asks every node for its list of \
            problems, and each problem says what to do and when it ends. Under ACLs it shows only \
            the apps that the token may read.

            EXAMPLE
              $ discovery status

            EXIT CODES
              0 no problem   1 a problem   2 refused by the registry
              3 no node responds, or the token may not read every app
              4 a setting is wrong   64 wrong usage
            """)

    @Option("count", "The expected number of nodes. Default: as many as are registered.")
    var count: Int?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let status = try ClusterStatus(at: try nodes.connect(), count: count)
        if format.json {
            try format.show(
                .record([
                    "nodes": .list(status.nodes.map(\.tree)),
                    "problems": .list(status.problems.map(\.listed)),
                    "more_problems": .count(status.omittedCount),
                    "limited": .boolean(status.isLimited),
                ]))
        } else {
            try show(status)
        }
        if !status.problems.isEmpty { throw .negative("") }
        if status.isLimited { throw .inconclusive("") }
    }

    private func show(_ status: ClusterStatus) throws(CommandFailure) {
        var table = TextTable("NODE", "ADDRESS", "ZONE", "VERSION", "RESPONDS", "LAG")
        for node in status.nodes {
            table.add(
                node.name.orDash, node.shownAddress, node.zone, node.version.orDash,
                node.responds ? "yes" : "no", node.responds ? "\(node.lagMilliseconds) ms" : "-")
        }
        var lines = status.problems.flatMap {
            ["\($0.severity): \($0.line)"] + ($0.ends.isEmpty ? [] : ["  It ends when \($0.ends)."])
        }
        if status.omittedCount > 0 { lines.append("and at least \(status.omittedCount) more") }
        if status.isLimited {
            let found = lines.isEmpty ? "no problems among" : "these are the problems of"
            lines.append("\(found) the nodes and the apps that this token may read")
        }
        try CommandOutput.show(table.lines + [""] + (lines.isEmpty ? ["no problems"] : lines))
    }
}
