internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery export`: all instances as lines of JSON.
struct ExportCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all instances, one JSON object per line.",
        discussion: """
            Use this command to copy instances to another registry with discovery import. For a \
            backup, use discovery backup. The output has the instances of all apps and envs, \
            also waiting and unlisted ones, but not the nodes of the registry (infra.discovery). \
            Drains, evacuations and health are left out: each instance has the status that its \
            program gave it. One export can have about three million instances.

            EXAMPLE
              $ discovery export --server 10.0.0.1:7171 > registry.ndjson

            \(CommandFailure.exitCodes)
            """)

    @Option("name", "Only instances of this env. Default: all.") var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(seconds: HeldInstances.seconds)
        if let response = try registry.askIfServed(.status), response.code == .success,
            try response.data(API.Status.self).isFilling
        {
            CommandOutput.note(
                "warning: \(response.node) has just started empty, and may still lack instances")
        }
        // A bilibili node ignores the format, and shows the marks that its peers have added.
        for held in try HeldInstances.all(format: "registered", at: registry)
        where held.key.env == env ?? held.key.env {
            try format.show(held.unmarked.tree.sorted)
        }
    }
}
