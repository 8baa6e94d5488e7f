internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// `discovery split`: how the requests for an app are shared among its versions.
struct SplitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "split",
        abstract: "Share the requests for an app among its versions.",
        discussion: """
            A split gives a version a percentage of the requests in each zone, however many \
            instances it has. Send the command to any node, and all nodes apply it. discovery \
            split list shows the splits in force.

            EXAMPLE
              $ discovery split update demo.hello --to 2=5

            \(CommandFailure.exitCodes)
            """,
        subcommands: [Update.self, Set.self, Clear.self, List.self])

    /// What `update` and `set` have in common.
    struct Shares: ParsableArguments {
        @OptionGroup var app: AppOptions

        @OptionGroup var env: EnvOptions

        @Option("shares", "Up to 8 percentages, like 2=5 or 2=5,3=1.") var to: [String] = []

        @Option(
            "key",
            """
            What tells the instances apart: version, or meta.NAME for a metadata key. A new \
            split is by version without it.
            """)
        var by: String?

        @Flag(
            """
            Set the split even if a version with a share has no instance, or if an instance \
            would get more than three times the requests that it gets without a split.
            """)
        var force = false

        @OptionGroup var options: RuleOptions

        func validate() throws {
            if to.isEmpty { throw ValidationError("Give the percentages, like --to 2=5.") }
            // An unset shell variable must not turn a split by metadata into one by version.
            if by == "" { throw ValidationError("--by needs version or meta.NAME.") }
        }

        func send(_ route: Route) throws(CommandFailure) {
            let registry = try options.nodes.connect()
            let fields: [(String, String?)] = [
                ("by", by), ("shares", to.joined(separator: ",")), ("force", "\(force)"),
            ]
            try options.send(
                route, try env.ruleFields(app.appID, at: registry) + fields, to: registry)
        }
    }

    struct Update: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "Change the percentage of a version. Give 0 to roll back.",
            discussion: """
                The largest other part of the split gives or takes the difference. A version at \
                0 % stays there unless you name it, and is left out of the lists of every client. \
                Other percentages reach clients as weights, so the command names the consumers \
                that ignore weights. An app without a split gets one.

                \(RuleOptions.whoMay) The token of the app's team is enough too.

                EXAMPLES
                  $ discovery split update demo.hello --to 2=5
                  $ discovery split update demo.hello --to 2=0,1=100 --dry-run

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var shares: Shares

        func carryOut() throws(CommandFailure) { try shares.send(.splitUpdate) }
    }

    struct Set: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Replace the split of an app.",
            discussion: """
                The instances of all versions that you do not name share the remainder, also those \
                of a version that had 0 %. For the steps of a release, use discovery split update.

                \(RuleOptions.whoMay) The token of the app's team is enough too.

                EXAMPLES
                  $ discovery split set demo.hello --to 2=5
                  $ discovery split set demo.hello --by meta.track --to green=100 --dry-run

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var shares: Shares

        func carryOut() throws(CommandFailure) { try shares.send(.split) }
    }

    struct Clear: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "clear",
            abstract: "End the split of an app.",
            discussion: """
                All instances share the requests by their own weights again. This is no rollback: \
                a version that had 0 % gets requests again.

                EXAMPLE
                  $ discovery split clear demo.hello

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var app: AppOptions

        @OptionGroup var env: EnvOptions

        @OptionGroup var options: RuleOptions

        @OptionGroup var removal: RemovalOptions

        func carryOut() throws(CommandFailure) {
            let registry = try options.nodes.connect()
            let fields = try env.ruleFields(app.appID, at: registry) + [("revoke", "true")]
            try options.end(.split, fields, at: registry, removal, nothing: "the app has no split")
        }
    }

    struct List: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the splits in force.",
            discussion: """
                EXAMPLE
                  $ discovery split list

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var options: RuleListOptions

        func carryOut() throws(CommandFailure) { try options.list([.split], "split") }
    }
}
