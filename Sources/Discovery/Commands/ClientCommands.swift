package import DiscoveryCommandLine

/// The commands that need no server in their own process, as `discovery --help` lists them.
package enum ClientCommands {
    package static let reload: any ParsableCommand.Type = ReloadCommand.self
    package static let forward: any ParsableCommand.Type = ForwardCommand.self

    package static let groups = [
        CommandGroup(
            name: "Reading",
            subcommands: [
                StatusCommand.self, AppsCommand.self, FetchCommand.self, WatchCommand.self,
                WaitCommand.self,
                BalanceCommand.self,
                WhyCommand.self, EventsCommand.self, ConsumersCommand.self, NodesCommand.self,
                TopCommand.self, UpgradeCheckCommand.self,
                DrainsCommand.self, DiffCommand.self, ExportCommand.self, XDSBootstrapCommand.self,
            ]),
        CommandGroup(
            name: "Writing",
            subcommands: [
                RunCommand.self, RegisterCommand.self, SetCommand.self, CancelCommand.self,
                DrainCommand.self, UndrainCommand.self, ImportCommand.self, KubernetesCommand.self,
                MirrorCommand.self,
            ]),
        CommandGroup(
            name: "Traffic",
            subcommands: [
                RulesCommand.self, ScheduleCommand.self, SplitCommand.self, WarmUpCommand.self,
                EvacuateCommand.self,
            ]),
        CommandGroup(
            name: "Store",
            subcommands: [BackupCommand.self, RestoreCommand.self, DowngradeStoreCommand.self]),
    ]
}
