package import DiscoveryCommandLine

/// The commands that need no server in their own process, as `discovery --help` lists them.
package enum ClientCommands {
    /// The commands that belong beside `serve`.
    package static let forNodes: [any ParsableCommand.Type] = [
        ReloadCommand.self, UpgradeCheckCommand.self, BenchCommand.self,
    ]

    package static let groups = [
        CommandGroup(
            name: "Look",
            subcommands: [
                StatusCommand.self, AppsCommand.self, FetchCommand.self, WhyCommand.self,
                WaitCommand.self, EventsCommand.self, ConsumersCommand.self, BalanceCommand.self,
                TopCommand.self, DiffCommand.self, NodesCommand.self,
            ]),
        CommandGroup(
            name: "Register",
            subcommands: [RegisterCommand.self, SetCommand.self, CancelCommand.self]),
        CommandGroup(
            name: "Steer traffic",
            subcommands: [
                RulesCommand.self, DrainCommand.self, UndrainCommand.self, EvacuateCommand.self,
                SplitCommand.self, WarmUpCommand.self, ScheduleCommand.self,
            ]),
        CommandGroup(
            name: "Run beside a program",
            subcommands: [
                RunCommand.self, WatchCommand.self, ForwardCommand.self, XDSBootstrapCommand.self,
            ]),
        CommandGroup(
            name: "Import",
            subcommands: [
                MirrorCommand.self, KubernetesCommand.self, ImportCommand.self, ExportCommand.self,
            ]),
        CommandGroup(
            name: "Back up",
            subcommands: [BackupCommand.self, RestoreCommand.self]),
        CommandGroup(
            name: "Covered by rules", subcommands: [DrainsCommand.self], isListed: false),
    ]
}
