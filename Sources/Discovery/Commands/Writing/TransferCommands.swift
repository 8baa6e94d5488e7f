internal import ArgumentParser
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// `discovery export`: all instances as lines of JSON.
struct ExportCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all instances, one JSON object per line.",
        discussion: """
            Use this command to copy instances to another registry with discovery import. For a \
            backup, use discovery backup. The output has the instances of all apps and envs, \
            including waiting instances, but not the nodes of the registry (infra.discovery). \
            Drains, evacuations and health are left out: each instance has the status that its \
            program gave it. One export can have about three million instances.

            EXAMPLE
              $ discovery export --server 10.0.0.1:7171 > registry.ndjson

            \(CommandFailure.exitCodes)
            """)

    @Option(help: ArgumentHelp("Only instances of this env. Default: all.", valueName: "name"))
    var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        // Nodes before 1.3 ignore the format, so their drains and marks are taken out here.
        let drained = try ownStatuses(registry)
        let all = try HeldInstances(registry, fields: [("format", "registered")]).all
        for held in all where env == nil || held["env"].text == env {
            let isMarked = !held["metadata"][Health.markKey].text.isEmpty
            let status = isMarked ? .integer(1) : drained[HeldInstances.key(of: held)]
            let members = held.members.map { member in
                let value: JSONTree =
                    switch member.name {
                    case "status": status ?? member.value
                    case "metadata" where !member.value.members.isEmpty:
                        .object(
                            member.value.members.filter {
                                ![Health.markKey, DrainMark.key].contains($0.name)
                            })
                    default: member.value
                    }
                return JSONTree.Member(name: member.name, value: value)
            }
            try CommandOutput.write(line: JSONTree.object(members).json)
        }
    }

    /// The status that the program of each drained instance has given it.
    private func ownStatuses(
        _ registry: RegistryConnection
    ) throws(CommandFailure) -> [[String]: JSONTree] {
        do throws(CommandFailure) {
            let drains = try registry.get(.drains, []).data.items
            return Dictionary(drains.map { (HeldInstances.key(of: $0), $0["status"]) }) { $1 }
        } catch {
            // A Go node knows no drains.
            if case .refused = error { return [:] }
            throw error
        }
    }
}

/// All instances that a node holds, in an order that all nodes share. The nodes themselves are left
/// out unless `withNodes` is set.
struct HeldInstances {
    let all: [JSONTree]

    /// Reading some million instances takes a while.
    private static let seconds = 120

    init(_ registry: RegistryConnection, withNodes: Bool = false, fields: [(String, String)] = [])
        throws(CommandFailure)
    {
        let answer = try registry.get(.fetchAll, fields, seconds: HeldInstances.seconds)
            .checked("nothing")
        all = answer.data.members.flatMap { app in
            app.name == "infra.discovery" && !withNodes ? [] : app.value.items
        }
    }

    static func key(of instance: JSONTree) -> [String] {
        ["env", "appid", "zone", "hostname"].map { instance[$0].text }
    }

    /// The instance's name in the lines of `diff` and in errors.
    static func name(of instance: JSONTree) -> String {
        key(of: instance).joined(separator: " ")
    }
}

/// `discovery import`: registers what `export` has printed.
struct ImportCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Register all instances of an export.",
        discussion: """
            Use this command to copy the output of discovery export into another registry. The \
            registry evicts each instance when its lease ends, unless it is permanent or its \
            program renews it. Instances that are already registered are skipped. If one line of \
            the file cannot be read, no instance is registered. If an instance has checks, the \
            nodes' checks.allow must list its address.

            EXAMPLE
              $ discovery import registry.ndjson --server 10.0.0.2:7171

            \(CommandFailure.exitCodes)
            """)

    @Argument(
        help: ArgumentHelp(
            "File with the output of discovery export, or - for the standard input.",
            valueName: "file"))
    var file: String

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
        let held = try held(of: Set(instances.map { App(of: $0.instance) }), by: registry)
        let missing = instances.filter { !held.contains(HeldInstances.key(of: $0.instance)) }
        var refused = 0
        for (done, (line, instance)) in missing.enumerated() {
            do throws(CommandFailure) {
                _ = try registry.post(.register, Self.fields(instance)).checked("")
            } catch {
                let name = HeldInstances.name(of: instance)
                // The address that allowed the check was that of its program, not of this command.
                if case .refused(-400, let message) = error, message.hasPrefix("the check ") {
                    StandardStream.error.write(
                        line: Message.shown("\(file): line \(line): \(name): \(message)"))
                    refused += 1
                    continue
                }
                StandardStream.error.write(
                    line: "\(file): line \(line): the import stopped at \(Message.shown(name)); "
                        + "instances registered before it: \(done - refused)")
                throw error
            }
        }
        if refused > 0 {
            let message =
                "\(refused) instances have checks that are not allowed; the others are registered"
            throw .refused(code: -400, message: message)
        }
        let known = instances.count - missing.count
        if format.json {
            let line = #"{"registered":\#(missing.count),"already_there":\#(known)}"#
            return try CommandOutput.write(line: line)
        }
        let rest = known == 0 ? "" : "; skipped \(known) that were already registered"
        try CommandOutput.write(line: "registered \(missing.count) instances\(rest)")
    }

    private struct App: Hashable {
        let env: String
        let appID: String

        init(of instance: JSONTree) {
            (env, appID) = (instance["env"].text, instance["appid"].text)
        }
    }

    /// The instances that the registry has already. Asks for each app, because a token may be good
    /// for some apps only.
    private func held(
        of apps: Set<App>, by registry: RegistryConnection
    ) throws(CommandFailure) -> Set<[String]> {
        var held: Set<[String]> = []
        for app in apps {
            let fields = [("env", app.env), ("appid", app.appID), ("status", "3")]
            let answer = try registry.get(.fetch, fields)
            if answer.code == -404 { continue }
            for zone in try answer.checked("").data.instancesByZone {
                held.formUnion(zone.value.items.map(HeldInstances.key))
            }
        }
        return held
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

/// `discovery diff NODE NODE`: what two nodes disagree on.
struct DiffCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "Show which instances differ between two nodes.",
        discussion: """
            Use this command when consumers of two nodes see different instances. A line with - is \
            an instance that only the first node has. A line with + is an instance that only the \
            second node has. A line with ~ is an instance that both nodes have, and shows the \
            fields that differ.

            The times of registration and renewal are not compared. While instances change, \
            differences of a second or two are normal: run the command again to see which \
            differences stay.

            EXAMPLE
              $ discovery diff 10.0.0.1:7171 10.0.0.2:7171

            EXIT CODES
              0 no difference   1 the nodes differ   2 refused by a node
              3 a node does not respond   4 an address is wrong   64 wrong usage
            """)

    @Argument(help: ArgumentHelp("Address of the first node.", valueName: "host:port"))
    var first: String

    @Argument(help: ArgumentHelp("Address of the second node.", valueName: "host:port"))
    var second: String

    @Flag(help: "Print JSON, one object per difference, with both instances.")
    var json = false

    private static let compared = [
        "region", "version", "addrs", "metadata", "status", "dirty_timestamp",
    ]

    func carryOut() throws(CommandFailure) {
        let (left, right) = (
            try held(first, "the first argument"), try held(second, "the second argument")
        )
        var differences = 0
        let keys = Set(left.keys).union(right.keys).sorted { $0.lexicographicallyPrecedes($1) }
        for key in keys {
            let (one, other) = (left[key], right[key])
            let fields = DiffCommand.compared.filter { field in
                one.map { DiffCommand.value(field, $0) }
                    != other.map { DiffCommand.value(field, $0) }
            }
            if one != nil, other != nil, fields.isEmpty { continue }
            differences += 1
            if json {
                let members = [("first", one), ("second", other)].map {
                    JSONTree.Member(name: $0, value: $1 ?? .null)
                }
                try CommandOutput.write(line: JSONTree.object(members).json)
            } else {
                try CommandOutput.write(
                    line: Message.shown(
                        DiffCommand.line(
                            key.joined(separator: " "), one, other, fields)))
            }
        }
        if differences > 0 { throw .nothing("") }
    }

    /// Go nodes write null for empty metadata and addrs.
    private static func value(_ field: String, _ instance: JSONTree) -> JSONTree {
        switch (field, instance[field]) {
        case ("metadata", .null): .object([])
        case ("addrs", .null): .list([])
        case (_, let value): value
        }
    }

    private static func line(
        _ name: String, _ one: JSONTree?, _ other: JSONTree?, _ fields: [String]
    ) -> String {
        guard let one else { return "+ \(name)" }
        guard let other else { return "- \(name)" }
        let details = fields.map { "\($0) \(one[$0].json) \(other[$0].json)" }
        return "~ \(name): \(details.joined(separator: ", "))"
    }

    private func held(
        _ node: String, _ argument: String
    ) throws(CommandFailure) -> [[String]: JSONTree] {
        let nodes = try NodeOptions.addresses(node, of: argument)
        let all = try HeldInstances(try RegistryConnection(nodes)).all
        return Dictionary(all.map { (HeldInstances.key(of: $0), $0) }) { $1 }
    }
}
