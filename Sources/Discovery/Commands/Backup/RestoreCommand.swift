internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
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
            store stays in the folder under another name. If a node has refused the restored file, \
            the command renames that file to registry.restored.db, which ends the node's problem.

            The file is a backup, or the registry.db of a stopped node, of this release or an \
            earlier release. If the file is older than ten minutes, the node restores everything \
            but the instances with a lease: their providers register again by themselves.

            EXAMPLE
              $ discovery restore registry-backup.db --store /var/lib/discovery

            EXIT CODES
              0 done   4 a file is wrong, or the node runs   64 wrong usage
            """)

    @Argument("file", "File that discovery backup has written.") var file: String

    @Option("folder", "The node's store.folder.") var store: String

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let outcome: Backup.Outcome
        let isNew = !Backup.exists(store)
        do { outcome = try Backup.restore(file, into: store) } catch { throw .broken("\(error)") }
        var notes = outcome.kept.map { ["the former store is \(store)/\($0)"] } ?? []
        if let name = outcome.renamed { notes.append("\(file) is renamed to \(name)") }
        if outcome.unreadableCount > 0 {
            notes.append(
                "\(outcome.unreadableCount) rows are damaged or of a later release, "
                    + "and kept in the table unreadable")
        }
        if isNew { notes.append("\(store) is new: the user of the node has to own it") }
        if let time = outcome.stored?.time, Clocks.now.wall - time > Transaction.awayMax {
            notes.append(
                "the backup is older than ten minutes, so the node will leave out its instances, "
                    + "except permanent ones")
        }
        let stored = outcome.stored ?? Transaction(time: .epoch)
        if format.json { return try format.show(stored.counts.adding(["notes": .texts(notes)])) }
        for line in ["restored: \(stored.summary)"] + notes { try CommandOutput.write(line: line) }
    }
}
