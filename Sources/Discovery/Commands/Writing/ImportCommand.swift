internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// `discovery import`: registers what `export` has printed.
struct ImportCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Register all instances of an export.",
        discussion: """
            Use this command to copy the output of discovery export into another registry. The \
            registry evicts each instance when its lease ends, unless it is permanent or its \
            program renews it. Instances that are already registered are skipped, unless you give \
            --update. No instance is removed. If one line of the file cannot be read, no instance \
            is registered. If an instance has checks, the nodes' checks.allow must list its address.

            EXAMPLE
              $ discovery import registry.ndjson --server 10.0.0.2:7171
              $ discovery import --update databases.jsonl --dry-run

            \(CommandFailure.exitCodes)
            """)

    @Argument(
        help: ArgumentHelp(
            "File with the output of discovery export, or - for the standard input.",
            valueName: "file"))
    var file: String

    @Flag(help: "Also register the instances that differ from the file.")
    var update = false

    @Flag(help: "Change nothing, and print the differences.")
    var dryRun = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    private static let bytesMax = 1 << 30

    func carryOut() throws(CommandFailure) {
        let text: String
        do throws(TextFileError) {
            text =
                file == "-"
                ? try TextFile.read(descriptor: STDIN_FILENO, bytesMax: ImportCommand.bytesMax)
                : try TextFile.read(file, bytesMax: ImportCommand.bytesMax)
        } catch {
            throw .broken("\(file): cannot be read: \(error)")
        }
        let instances = try read(text)
        let registry = try nodes.connect()
        let lines = try ImportLine.compare(instances, at: registry)
        if update, let twice = ImportLine.repetition(in: lines) {
            throw .broken("\(file): \(twice)")
        }
        let due = lines.filter { $0.isNew || (update && !$0.differences.isEmpty) }
        if !dryRun { try register(due, at: registry) }
        try report(lines, due: due)
    }

    private func register(_ due: [ImportLine], at registry: RegistryConnection)
        throws(CommandFailure)
    {
        var refused = 0
        for (done, line) in due.enumerated() {
            do throws(CommandFailure) {
                _ = try registry.post(.register, Self.fields(line.instance)).checked("")
            } catch {
                let place = "\(file): line \(line.number)"
                // The address that allowed the check was that of its program, not of this command.
                if case .refused(-400, let message) = error, message.hasPrefix("the check ") {
                    StandardStream.error.write(
                        line: Message.shown("\(place): \(line.name): \(message)"))
                    refused += 1
                    continue
                }
                StandardStream.error.write(
                    line: "\(place): the import stopped at \(Message.shown(line.name)); "
                        + "instances registered before it: \(done - refused)")
                throw error
            }
        }
        guard refused > 0 else { return }
        let message =
            "\(refused) \(refused == 1 ? "instance has" : "instances have") checks that are not "
            + "allowed; the others are registered"
        throw .refused(code: -400, message: message)
    }

    private func report(_ lines: [ImportLine], due: [ImportLine]) throws(CommandFailure) {
        let (added, skipped) = (due.count(where: \.isNew), lines.count - due.count)
        let differing = lines.count { !$0.differences.isEmpty }
        if !update, differing > 0 {
            let (subject, object) =
                differing == 1 ? ("instance differs", "it") : ("instances differ", "them")
            StandardStream.error.write(
                line: "warning: \(differing) skipped \(subject) from the file; --update "
                    + "registers \(object)")
        }
        if format.json {
            var members: [(String, JSONTree)] = [
                ("registered", .count(added)), ("already_there", .count(skipped)),
            ]
            if update { members.append(("updated", .count(differing))) }
            if update || dryRun { members.append(("changes", .list(due.map(\.tree)))) }
            return try format.show(.object(members.map { .init(name: $0, value: $1) }))
        }
        for line in due where dryRun || !line.isNew {
            try CommandOutput.write(line: Message.shown(line.text))
        }
        var parts = ["registered \(OrderText.many(Int64(added), "instance"))"]
        if update { parts.append("updated \(differing)") }
        if skipped > 0 {
            parts.append(
                "skipped \(skipped) that \(skipped == 1 ? "was" : "were") already registered")
        }
        let prefix = dryRun ? "dry run, nothing is changed: would have " : ""
        try CommandOutput.write(line: prefix + parts.joined(separator: "; "))
    }

    /// The instances, with the numbers of their lines.
    private func read(
        _ text: String
    ) throws(CommandFailure) -> [(line: Int, instance: JSONTree)] {
        var instances: [(line: Int, instance: JSONTree)] = []
        // Only a line feed ends a line. The other line ends of Unicode may be part of a value.
        let lines = text.utf8.split(
            separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (index, line) in lines.enumerated() {
            if line.allSatisfy({ $0 == 0x20 || (0x09...0x0D).contains($0) }) { continue }
            do throws(Rejection) {
                let tree = try JSONTree.read(line.span, "the text", firstLine: index + 1)
                instances.append((index + 1, tree))
            } catch {
                throw .broken("\(file): \(error.message); an export has one instance per line")
            }
            if let problem = instances.last.flatMap({ ExportLine.problem(of: $0.instance) }) {
                throw .broken(
                    "\(file): line \(index + 1): \(problem); give the output of discovery export")
            }
        }
        return instances
    }

    private static func fields(_ instance: JSONTree) -> [(String, String)] {
        var fields = ["region", "zone", "env", "appid", "hostname", "version"].map {
            ($0, instance[$0].text)
        }
        let status = instance["status"].integer
        fields += [("status", "\(status)"), ("metadata", instance["metadata"].json)]
        return fields + instance["addrs"].items.map { ("addrs", $0.text) }
    }
}
