internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryStore
internal import DiscoveryWire

/// `discovery backup FILE`: a consistent copy of a running node.
struct BackupCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy all records of a running node into a file.",
        discussion: """
            The file has the instances, drains, traffic rules, tombstones and events as they were \
            at one moment. The node goes on serving, and needs no store for this. An existing file \
            is replaced when the new file is complete. discovery restore makes the file the store \
            of a node.

            A node may lack records if it started empty less than 35 s ago, or cannot read its \
            store, or has lost it. The command copies such a node only if no other node responds, \
            never replaces an existing file with that copy, and exits with 3.

            EXAMPLE
              $ discovery backup registry-backup.db

            EXIT CODES
              0 done   3 no node gives a complete copy   4 the file cannot be written
              64 wrong usage
            """)

    @Argument("file", "File to write.") var file: String

    @Option(
        "host:port",
        """
        Admin port of the node, or several separated by commas. The first node that responds \
        is used. Default: the environment variable DISCOVERY_ADMIN, else 127.0.0.1:7172.
        """)
    var admin: String?

    @OptionGroup var format: OutputOptions

    /// Room for some ten million instances.
    private static let (seconds, bytesMax) = (300, 1 << 32)

    func validate() throws {
        if file.isEmpty || file == "-" { throw ValidationError("Give the name of a file.") }
    }

    func carryOut() throws(CommandFailure) {
        let caller = try RegistryConnection(
            try NodeOptions.adminAddresses(admin), until: try .usual(seconds: nil))
        let (stored, address) = try snapshot(from: caller)
        let node = SavedNode(admin: address, caller)
        if let warning = node.warning { CommandOutput.note(warning) }
        let kept: String?
        let earlier = FileOwnership(of: file)
        do { kept = try Backup.write(stored, to: file) } catch { throw .broken("\(error)") }
        if try earlier?.give(to: OutputFile(file).target) == false {
            throw .broken("\(file) is replaced, but its owner or group could not be kept")
        }
        if let kept {
            CommandOutput.note(
                "warning: the node lacks permanent instances, drains or traffic rules of the "
                    + "earlier backup, which is kept as \(kept)")
        }
        if format.json {
            try format.show(stored.counts.adding(["file": .text(file), "node": node.tree]))
        } else {
            CommandOutput.note("saved from \(node.title)")
            try CommandOutput.write(line: "\(file): \(stored.summary)")
        }
        // The cause has been printed with the choice of the node.
        if stored.missing > 0 { throw .inconclusive("") }
    }

    private func snapshot(from caller: RegistryConnection) throws(CommandFailure)
        -> (Transaction, ServerAddress)
    {
        var failures: [String] = []
        var partial: (Transaction, ServerAddress)?
        for address in caller.nodes {
            do {
                let body = try caller.download(
                    "/backup", at: address, seconds: Self.seconds, bytesMax: Self.bytesMax)
                let stored = try SnapshotCoding.read(body.span)
                if stored.missing == 0 { return (stored, address) }
                partial = (stored, address)
                failures.append(
                    "\(address): the node may lack records: it has just started, "
                        + "or has not read its store, or has lost it")
            } catch let error as Rejection {
                failures.append("\(address): \(error.message); use the program of this node")
            } catch {
                failures.append("\(error)")
            }
        }
        let problem = CommandFailure.inconclusive(failures.joined(separator: "\n"))
        guard let partial else { throw problem }
        if Backup.exists(file) { throw .inconclusive("\(problem)\n\(file) stays as it is") }
        problem.tell()
        return partial
    }
}

extension Transaction {
    private var tally: [(count: Int, kind: String)] {
        let tombstones = rows.count { $0.record?.kind == .cancelled || $0.record?.kind == .evicted }
        return [
            (rows.count { $0.record?.state != nil }, "instance"),
            (rows.count { $0.record?.drain?.isEnd == false }, "drain"),
            (rows.count { $0.record?.trafficRule?.isEnd == false }, "traffic rule"),
            (tombstones, "tombstone"), (events.count, "event"),
        ]
    }

    /// How many records of each kind there are, for programs and for people.
    var counts: JSONTree {
        let pairs = tally.map { ($1.replacing(" ", with: "_") + "s", JSONTree.count($0)) }
        return .record(Dictionary(pairs) { $1 })
    }

    var summary: String {
        tally.filter { $0.count > 0 || $0.kind != "traffic rule" }
            .map { many($0, $1) }.joined(separator: ", ")
    }
}
