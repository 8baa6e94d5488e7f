import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryShared

/// The program: `discovery`, with its subcommands.
@main
struct DiscoveryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "discovery",
        abstract: "A service registry: services find each other by name.",
        discussion: """
            The HTTP API, the configuration file and the cluster protocol are the same as in \
            bilibili/discovery. bilibili's clients and nodes work with this program unchanged. \
            This program also serves the clients of Consul and Eureka, DNS, Envoy, gRPC and \
            Prometheus, and imports the pods of Kubernetes.

            TRY IT: run each command in its own terminal
              $ discovery serve
              $ discovery watch demo.hello
              $ discovery register demo.hello --addr http://10.0.0.1:8080
            """,
        version: "discovery \(Version.number)",
        subcommands: [
            ServeCommand.self, CheckConfigCommand.self, ClientCommands.reload, TokenCommand.self,
            ClientCommands.forward,
        ],
        groupedSubcommands: ClientCommands.groups, aliases: Aliases.flags,
        hints: [
            "deregister": "cancel", "unregister": "cancel", "remove": "cancel", "delete": "cancel",
            "update": "set", "list": "apps", "services": "apps", "instances": "fetch",
            "search": "fetch", "get": "fetch", "history": "events", "problems": "status",
            "health": "status", "members": "nodes", "start": "serve", "agent": "serve",
            "rollback": "split update", "version": "--version",
        ])
}
