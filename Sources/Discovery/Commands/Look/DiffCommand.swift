internal import DiscoveryCommandLine
internal import DiscoveryWire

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

    @Argument("host:port", "Address of the first node.") var first: String

    @Argument("host:port", "Address of the second node.") var second: String

    @Flag("Print JSON, one object per difference, with both instances.") var json = false

    func carryOut() throws(CommandFailure) {
        let deadline = try Deadline.usual(seconds: HeldInstances.seconds)
        let both = try [(first, "first"), (second, "second")].map {
            text, place throws(CommandFailure) in
            try RegistryConnection(
                try NodeOptions.addresses(text, of: "the \(place) argument"), until: deadline)
        }
        // A bilibili node shows no unlisted instances, which is no difference.
        var format = "held"
        for registry in both where try registry.askIfServed(.registered) == nil { format = "" }
        let held = try both.map { registry throws(CommandFailure) in
            Dictionary(
                try HeldInstances.all(format: format, at: registry).map {
                    ($0.key.names.map(\.exact), $0)
                }
            ) { $1 }
        }
        let (left, right) = (held[0], held[1])
        var isDifferent = false
        for key in Set(left.keys).union(right.keys).sorted(by: { $0.lexicographicallyPrecedes($1) })
        {
            guard let line = Self.line(left[key], right[key]) else { continue }
            isDifferent = true
            let pair = JSONTree.record(["first": left[key].tree, "second": right[key].tree])
            try CommandOutput.write(line: json ? pair.sorted.json : Message.shown(line))
        }
        if isDifferent { throw .negative("") }
    }

    /// Nil if the instances are the same.
    private static func line(_ one: API.Instance?, _ other: API.Instance?) -> String? {
        guard let one else { return other.map { "+ \($0.title)" } }
        guard let other else { return "- \(one.title)" }
        func values(of instance: API.Instance) -> [(name: String, value: JSONTree)] {
            [
                ("region", instance.region.tree), ("version", instance.version.tree),
                ("addrs", instance.addrs.tree), ("metadata", instance.metadata.tree),
                ("status", instance.status.tree), ("dirty_timestamp", instance.dirty.tree),
            ]
        }
        let details = zip(values(of: one), values(of: other)).filter { $0.value != $1.value }
            .map { "\($0.name) \($0.value.json) \($1.value.json)" }
        return details.isEmpty ? nil : "~ \(one.title): \(details.joined(separator: ", "))"
    }
}
