internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery nodes`: the nodes of the registry.
struct NodesCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "nodes",
        abstract: "Show the nodes of a zone.",
        discussion: """
            Use this command to check whether a node reaches the peers of its zone. discovery \
            status shows the nodes of all zones.

            EXAMPLE
              $ discovery nodes --server 10.0.0.1:7171

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let response = try nodes.connect().ask(.nodes).checked("no nodes")
        if format.json { return try format.show(response.rawData) }
        var table = TextTable("ADDR", "ZONE", "REACHED")
        for node in try response.data([API.Node].self) {
            table.add(node.address, node.zone, node.status == 0 ? "yes" : "no")
        }
        try table.show()
    }
}
