import ArgumentParser
internal import DiscoveryServer

/// The program: `discovery`, with its subcommands.
@main
struct DiscoveryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "discovery",
        abstract: "A service registry: services find each other by name.",
        discussion: """
            The HTTP API, the configuration file and the cluster protocol are the same as in \
            bilibili/discovery. Its clients and nodes work with this program unchanged.

            TRY IT: run each command in its own terminal
              $ discovery serve
              $ discovery watch demo.hello
              $ discovery register demo.hello --addr http://10.0.0.1:8080
            """,
        version: "discovery \(Version.number)",
        subcommands: [
            ServeCommand.self, CheckConfigCommand.self, ReloadCommand.self, TokenCommand.self,
            ForwardCommand.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Reading",
                subcommands: [
                    AppsCommand.self, FetchCommand.self, WatchCommand.self, BalanceCommand.self,
                    WhyCommand.self, NodesCommand.self, TopCommand.self, UpgradeCheckCommand.self,
                    DrainsCommand.self,
                    DiffCommand.self, ExportCommand.self,
                ]),
            CommandGroup(
                name: "Writing",
                subcommands: [
                    RunCommand.self, RegisterCommand.self, SetCommand.self, CancelCommand.self,
                    DrainCommand.self, UndrainCommand.self, ImportCommand.self,
                ]),
            CommandGroup(
                name: "Store",
                subcommands: [BackupCommand.self, RestoreCommand.self, DowngradeStoreCommand.self]),
        ])

    static func main() {
        let (arguments, warnings) = DeprecatedUsage.rewrite(
            Array(CommandLine.arguments.dropFirst()))
        for warning in warnings { DeprecatedUsage.warn(warning) }
        main(arguments)
    }
}
