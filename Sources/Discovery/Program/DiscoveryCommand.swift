import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryPlatform

/// The program: `discovery`, with its subcommands.
@main
struct DiscoveryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "discovery",
        abstract: "A service registry: services find each other by name.",
        discussion: """
            Programs register their addresses, and their consumers get the instances that are \
            serving. The registry speaks its own HTTP API, and also serves the clients of Consul \
            and Eureka, DNS, Envoy, gRPC and Prometheus. It works with the clients and nodes of \
            bilibili/discovery too.

            TRY IT: run each command in its own terminal
              $ discovery serve
              $ discovery watch demo.hello
              $ discovery register demo.hello --addr http://10.0.0.1:8080
            """,
        version: "discovery \(Version.number)",
        groupedSubcommands: [
            CommandGroup(
                name: "Run a node",
                subcommands: [
                    ServeCommand.self, InitCommand.self, CheckConfigCommand.self, TokenCommand.self,
                ] + ClientCommands.forNodes)
        ] + ClientCommands.groups,
        hints: [
            "deregister": "cancel", "unregister": "cancel", "remove": "cancel", "delete": "cancel",
            "update": "set", "list": "apps", "services": "apps", "instances": "fetch",
            "search": "fetch", "get": "fetch", "history": "events", "problems": "status",
            "health": "status", "members": "status", "start": "serve", "agent": "serve",
            "rollback": "split update", "version": "--version",
        ])
}
