internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryStore
internal import DiscoveryWire

/// `discovery downgrade-store --store FOLDER`: rewrites a store for the release before.
struct DowngradeStoreCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "downgrade-store",
        abstract: "Rewrite the store of a stopped node for release 1.0.",
        discussion: """
            Use this command before you go back to release 1.0, which would otherwise set the \
            store aside and start without it. Health states, health events and traffic rules are \
            left out. The former store stays in the folder under another name.

            EXAMPLE
              $ discovery downgrade-store --store /var/lib/discovery

            EXIT CODES
              0 done   4 a file is wrong, or the node runs   64 wrong usage
            """)

    @Option(help: ArgumentHelp("The node's store.folder.", valueName: "folder"))
    var store: String

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let outcome: Backup.Outcome?
        do { outcome = try Backup.downgrade(store) } catch { throw .broken("\(error)") }
        guard let outcome else {
            let note = "release 1.0 reads this store as it is"
            if format.json { return try format.show(.record(["notes": .texts([note])])) }
            return try CommandOutput.write(line: note)
        }
        try outcome.show("rewritten for release 1.0", in: store, hasActions: false, format)
        if let actions = outcome.stored?.trafficRuleCount, actions > 0 {
            StandardStream.error.write(
                line: "warning: release 1.0 has no traffic rules, so these are left out: \(actions)"
            )
        }
        let permanent = (outcome.stored?.rows ?? []).count { row in
            row.record?.state.map { Declarations($0.content).lifetime } == .permanent
        }
        guard permanent > 0 else { return }
        StandardStream.error.write(
            line: "warning: the store has permanent instances: \(permanent). Release 1.0 evicts "
                + "them when no later node is left, and Consul's services are among them")
    }
}
