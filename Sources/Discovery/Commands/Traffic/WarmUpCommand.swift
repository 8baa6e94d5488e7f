internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// `discovery warm-up`: how slowly a new instance reaches its share of the requests.
struct WarmUpCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "warm-up",
        abstract: "Raise the weight of new instances step by step.",
        discussion: """
            Send the command to any node, and all nodes apply it. discovery warm-up list shows \
            the warm-ups in force.

            EXAMPLE
              $ discovery warm-up set demo.hello --over 3m

            \(CommandFailure.exitCodes)
            """,
        subcommands: [Set.self, Clear.self, List.self])

    /// One app, or all apps of an env.
    struct Scope: ParsableArguments {
        @Argument("appid", "Name of the app.") var appID: String?

        @Flag("All apps of the env that have no warm-up of their own.") var allApps = false

        @OptionGroup var env: EnvOptions

        func validate() throws {
            if allApps == (appID != nil) {
                throw ValidationError("Give the name of one app, or --all-apps.")
            }
            try NameArgument.check([("the appid", appID), ("--env", env.env)])
        }
    }

    struct Set: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Set how long new instances warm up.",
            discussion: """
                An instance that starts from now on has an eighth of its weight, then a quarter, \
                and then a half. Each step takes a third of --over, but the first step may take \
                twice as long.

                \(RuleOptions.whoMay) For one app, the token of the app's team is enough.

                EXAMPLES
                  $ discovery warm-up set demo.hello --over 3m
                  $ discovery warm-up set --all-apps --over 1m

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var scope: Scope

        @Option("time", "From 30s to 1h. 0s exempts an app from the warm-up of its env.")
        var over: TimeArgument

        @Flag("Set the warm-up even if the node knows no such app or env.") var force = false

        @OptionGroup var options: RuleOptions

        func validate() throws {
            if over.milliseconds != 0 { try over.check("--over", in: 30_000...3_600_000) }
        }

        func carryOut() throws(CommandFailure) {
            let registry = try options.nodes.connect()
            let fields: [(String, String?)] = [("seconds", over.seconds), ("force", "\(force)")]
            try options.send(
                .warmUp, try scope.env.ruleFields(scope.appID, at: registry) + fields, to: registry)
        }
    }

    struct Clear: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "clear",
            abstract: "End the warm-up of an app or of an env.",
            discussion: """
                Instances that are warming up get their whole weight at once.

                EXAMPLE
                  $ discovery warm-up clear demo.hello

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var scope: Scope

        @OptionGroup var options: RuleOptions

        @OptionGroup var removal: RemovalOptions

        func carryOut() throws(CommandFailure) {
            let registry = try options.nodes.connect()
            try options.end(
                .warmUp, try scope.env.ruleFields(scope.appID, at: registry) + [("revoke", "true")],
                at: registry,
                removal, nothing: "no such warm-up is in force")
        }
    }

    struct List: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "Show the warm-ups in force.",
            discussion: """
                EXAMPLE
                  $ discovery warm-up list

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var options: RuleListOptions

        func carryOut() throws(CommandFailure) {
            try options.list([.warmUp, .envWarmUp], "warm-up")
        }
    }
}
