internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryStore
internal import DiscoveryWire

/// `discovery restore FILE --store FOLDER`: makes a backup the store of a stopped node.
struct RestoreCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make a backup the store of a stopped node.",
        discussion: """
            Stop the node, run this command, and start the node again. The node passes the records \
            on to its peers. Where a peer has a newer record, the newer record wins. The former \
            store stays in the folder under another name.

            The file is a backup, or the registry.db of a stopped node, of this release or an \
            earlier release. If the file is older than ten minutes, the node restores everything \
            but the instances with a lease: their providers register again by themselves.

            EXAMPLE
              $ discovery restore registry-backup.db --store /var/lib/discovery

            EXIT CODES
              0 done   4 a file is wrong, or the node runs   64 wrong usage
            """)

    @Argument(help: ArgumentHelp("File that discovery backup has written.", valueName: "file"))
    var file: String

    @Option(help: ArgumentHelp("The node's store.folder.", valueName: "folder"))
    var store: String

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let outcome: Backup.Outcome
        let isNew = !Backup.exists(store)
        do { outcome = try Backup.restore(file, into: store) } catch { throw .broken("\(error)") }
        var notes = isNew ? ["\(store) is new: the user of the node has to own it"] : []
        if let time = outcome.stored?.time, Clocks.now.wall - time > Transaction.awayMax {
            notes.append(
                "the backup is older than ten minutes, so the node will leave out its instances, "
                    + "except permanent ones")
        }
        try outcome.show("restored", in: store, notes: notes, format)
    }
}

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
        try outcome.show("rewritten for release 1.0", in: store, hasOrders: false, format)
        if let orders = outcome.stored?.trafficRuleCount, orders > 0 {
            StandardStream.error.write(
                line: "warning: release 1.0 has no traffic rules, so these are left out: \(orders)"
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

extension Backup.Outcome {
    fileprivate func show(
        _ what: String, in folder: String, hasOrders: Bool = true, notes further: [String] = [],
        _ format: OutputOptions
    ) throws(CommandFailure) {
        var written = stored ?? Transaction(time: .epoch)
        if !hasOrders { written.rows.removeAll { $0.record?.trafficRule != nil } }
        var notes = kept.map { ["the former store is \(folder)/\($0)"] } ?? []
        if unreadableCount > 0 {
            notes.append(
                "\(unreadableCount) rows are damaged or of a later release, "
                    + "and kept in the table unreadable")
        }
        notes += further
        if format.json { return try format.show(written.counts.adding(["notes": .texts(notes)])) }
        for line in ["\(what): \(written.summary)"] + notes { try CommandOutput.write(line: line) }
    }
}
