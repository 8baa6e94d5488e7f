internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery schedule`: how the requests for an app are shared among zones.
struct ScheduleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule",
        abstract: "Share the requests for an app among zones.",
        discussion: """
            Send the command to any node, and all nodes apply it. A rule from this command \
            replaces a scheduler file's rule for the same callers.

            EXAMPLE
              $ discovery schedule set demo.hello --from sh001 --to sh001=3,sh002=1

            \(CommandFailure.exitCodes)
            """,
        subcommands: [Set.self, Clear.self, List.self])

    /// One app, or all apps of an env.
    struct Scope: ParsableArguments {
        @Argument("appid", "Name of the app.") var appID: String?

        @Flag("All apps of the env that have no spill-over of their own.") var allApps = false

        @OptionGroup var env: EnvOptions

        @Option("zone", "The zone of the callers.") var from: String?

        func validate() throws {
            if allApps == (appID != nil) {
                throw ValidationError("Give the name of one app, or --all-apps.")
            }
            if allApps, from != nil { throw ValidationError("--from needs the name of an app.") }
            if from == "" { throw ValidationError("--from needs the name of a zone.") }
            try NameArgument.check([("the appid", appID), ("--env", env.env), ("--from", from)])
        }

        func fields(at registry: RegistryConnection) throws(CommandFailure) -> [(String, String?)] {
            try env.ruleFields(appID, at: registry) + [("callers", from)]
        }
    }

    struct Set: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Set where the callers in one zone send their requests, or set a spill-over.",
            discussion: """
                A spill-over moves requests away from a zone that has too few healthy instances. A \
                node adds up the weights of the app's healthy instances in each zone, and averages \
                over the zones that have any. With --spill-over 50, the threshold is 50 % of that \
                average. The further a zone falls below the threshold, the more of its requests go \
                to the other zones.

                \(RuleOptions.whoMay) For one app, the token of the app's team is enough.

                EXAMPLES
                  $ discovery schedule set demo.hello --from sh001 --to sh001=3,sh002=1
                  $ discovery schedule set --all-apps --spill-over 50 --dry-run

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var scope: Scope

        @Option("shares", "Each zone's share of the requests, like sh001=3,sh002=1.")
        var to: [String] = []

        @Option("percent", "The threshold, from 1 to 100. 0 turns the spill-over off.")
        var spillOver: String?

        @Option(
            "time", "How long, like 2h, or until which date. At most a week. Default: no end.",
            name: "for")
        var length: MomentArgument?

        @Flag(
            """
            Set the traffic rule even if the node knows no such app, env or zone, or if consumers \
            would miss it because scheduler.shape is not set.
            """)
        var force = false

        @OptionGroup var options: RuleOptions

        func validate() throws {
            try length?.checkEnd()
            let isRule = scope.from != nil && !to.isEmpty && spillOver == nil
            guard isRule || (scope.from == nil && to.isEmpty && percent?.isEmpty == false) else {
                throw ValidationError("Give either --from and --to, or --spill-over.")
            }
        }

        private var percent: String? { spillOver.map { String($0.prefix { $0 != "%" }) } }

        func carryOut() throws(CommandFailure) {
            let registry = try options.nodes.connect()
            let fields: [(String, String?)] = [
                ("shares", to.isEmpty ? nil : to.joined(separator: ",")), ("spill_over", percent),
                ("seconds", length?.ahead.seconds), ("force", "\(force)"),
            ]
            let all = try scope.fields(at: registry) + fields
            if !force, !options.dryRun { try checkShape(of: all, at: registry) }
            try options.send(.schedule, all, to: registry)
        }

        /// Throws if the rule would move requests, and a consumer would be sent no schedule.
        private func checkShape(of fields: [(String, String?)], at registry: RegistryConnection)
            throws(CommandFailure)
        {
            let plan = try options.ask(.schedule, fields, isDryRun: true, at: registry).data(
                API.RuleReport.self)
            guard plan.shape == SchedulerShape.auto.rawValue else { return }
            for effect in plan.apps where effect.callers.contains(where: { $0.before != $0.after })
            {
                if let objection = ConsumerAdvice(of: effect.app, at: registry)?
                    .objectionWithoutShape
                {
                    throw .refused(code: .invalid, message: objection)
                }
            }
        }
    }

    struct Clear: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "clear",
            abstract: "End the schedule of an app, one of its rules, or its spill-over.",
            discussion: """
                If the app has a scheduler file, the file applies again. The app's split and \
                warm-up stay in force.

                EXAMPLE
                  $ discovery schedule clear demo.hello --from sh001

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var scope: Scope

        @Flag("End only the spill-over.") var spillOver = false

        @OptionGroup var options: RuleOptions

        @OptionGroup var removal: RemovalOptions

        func validate() throws {
            if spillOver, scope.from != nil {
                throw ValidationError("Give --from or --spill-over.")
            }
        }

        func carryOut() throws(CommandFailure) {
            let registry = try options.nodes.connect()
            let fields: [(String, String?)] = [
                ("revoke", "true"), ("spill_over", spillOver ? "0" : nil),
            ]
            try options.end(
                .schedule, try scope.fields(at: registry) + fields, at: registry, removal,
                nothing: "no such traffic rule is in force")
        }
    }

    struct List: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Show the schedules, splits, warm-ups and evacuations that were set.",
            discussion: """
                discovery rules also lists drains and scheduler files.

                EXAMPLE
                  $ discovery schedule list

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var options: RuleListOptions

        func carryOut() throws(CommandFailure) {
            if try options.show(nil) == 0 { throw .negative("no traffic rule is in force") }
        }
    }
}
