internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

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
