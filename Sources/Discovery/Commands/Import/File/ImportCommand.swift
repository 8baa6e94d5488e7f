internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc
internal import Synchronization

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

    @Argument("file", "File with the output of discovery export, or - for the standard input.")
    var file: String

    @Flag("Also register the instances that differ from the file.") var update = false

    @Flag("Change nothing, and print the differences.") var dryRun = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    private static let bytesMax = 1 << 30

    func carryOut() throws(CommandFailure) {
        var lines = try read()
        let registry = try nodes.connect(seconds: nil)
        do throws(CommandFailure) {
            try ImportLine.compare(&lines, at: registry)
        } catch .refused(.forbidden, let message) where dryRun {
            throw .inconclusive("could not tell: \(message)")
        }
        let due = lines.filter { $0.isNew || (update && $0.differs) }
        for line in due {
            if let problem = ExportLine.obstacle(toWriting: line.instance) {
                throw malformed(line: line.number, problem)
            }
            let place = "\(file): line \(line.number)"
            if let refusal = line.refusal {
                throw .refused(code: .invalid, message: "\(place): \(refusal)")
            }
            if line.isNew, let name = line.instance.key.names.first(where: KeyField.isPadded) {
                CommandOutput.note("warning: \(place): the name \"\(name)\" has spaces around it")
            }
        }
        let known = try EnvOptions.valueIfAny(nil, at: registry) ?? ""
        for env in Set(due.map(\.instance.key.env)).sorted() {
            guard let warning = Message.caseWarning(of: env, known: known, in: file) else {
                continue
            }
            CommandOutput.note("warning: \(warning)")
        }
        if !dryRun { try register(due, at: registry) }
        try report(lines, due: due)
    }

    /// The lines of a lane are registered in their order.
    private func register(_ due: [ImportLine], at registry: RegistryConnection)
        throws(CommandFailure)
    {
        let progress = Mutex((registered: 0, refused: 0, stop: String?.none))
        let lanes = Array(Dictionary(grouping: due, by: \.lane).values)
        let (_, failure) = sideBySide(lanes, threadsMax: lanes.count) {
            [file] lane throws(CommandFailure) in
            for line in lane where progress.withLock({ $0.stop == nil }) {
                let (place, title) = ("\(file): line \(line.number)", line.instance.title)
                do throws(CommandFailure) {
                    try registry.ask(line.route, line.instance.fields).checked()
                    progress.withLock { $0.registered += 1 }
                } catch .refused(.invalid, let message) where !line.declared.checks.isEmpty {
                    // The address that allowed the check was its program's, not this command's.
                    CommandOutput.note("\(place): \(title): \(message)")
                    progress.withLock { $0.refused += 1 }
                } catch {
                    progress.withLock { $0.stop = "\(place): the import stopped at \(title)" }
                    throw error
                }
            }
        }
        let (registered, refused, stop) = progress.withLock { $0 }
        if let failure, let stop {
            CommandOutput.note("\(stop); instances registered before it: \(registered)")
            throw failure
        }
        guard refused > 0 else { return }
        let message = "refused \(many(refused, "instance")) with checks; the others are registered"
        throw .refused(code: .invalid, message: message)
    }

    private func report(_ lines: [ImportLine], due: [ImportLine]) throws(CommandFailure) {
        let (added, skipped) = (due.count(where: \.isNew), lines.count - due.count)
        let differing = lines.count { $0.differs }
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
        try CommandOutput.show(due.filter { dryRun || !$0.isNew }.map(\.text))
        var parts = ["registered \(many(added, "instance"))"]
        if update { parts.append("updated \(differing)") }
        if skipped > 0 {
            parts.append(
                "skipped \(skipped) that \(skipped == 1 ? "was" : "were") already registered")
        }
        let prefix = dryRun ? "dry run, nothing is changed: would have " : ""
        try CommandOutput.write(line: prefix + parts.joined(separator: "; "))
    }

    private func read() throws(CommandFailure) -> [ImportLine] {
        func reading<Value>(_ step: () throws(TextFileError) -> Value) throws(CommandFailure)
            -> Value
        {
            do { return try step() } catch { throw .broken("\(file): cannot be read: \(error)") }
        }
        let descriptor = try reading { () throws(TextFileError) in
            file == "-" ? STDIN_FILENO : try TextFile.open(file)
        }
        var reader = TextReader(descriptor, bytesMax: ImportCommand.bytesMax)
        var (all, numbers) = ([ImportLine](), [API.Key: Int]())
        for number in 1... {
            guard let text = try reading({ () throws(TextFileError) in try reader.line() }) else {
                break
            }
            let line = Array(text.utf8.prefix { $0 != UInt8(ascii: "\n") })
            if line.allSatisfy({ $0 == 0x20 || (0x09...0x0D).contains($0) }) { continue }
            let (tree, instance): (JSONTree, API.Instance)
            do throws(Rejection) {
                tree = try JSONTree.read(line.span, "the text", firstLine: number)
            } catch {
                throw .broken("\(file): \(error.message); an export has one instance per line")
            }
            do throws(Rejection) {
                instance = try ExportLine.read(tree)
            } catch {
                throw malformed(line: number, error.message)
            }
            // Two lines for one instance would undo each other in every update.
            if let first = numbers.updateValue(number, forKey: instance.key), update {
                throw .broken("\(file): line \(number): \(instance.title) is in line \(first) too")
            }
            all.append(ImportLine(number: number, instance: instance))
        }
        return all
    }

    private func malformed(line: Int, _ problem: String) -> CommandFailure {
        .broken("\(file): line \(line): \(problem); give the output of discovery export")
    }
}
