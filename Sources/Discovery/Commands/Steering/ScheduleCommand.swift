internal import ArgumentParser
internal import DiscoveryShared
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
        @Argument(help: ArgumentHelp("Name of the app.", valueName: "appid"))
        var appID: String?

        @Flag(help: "All apps of the env that have no spill-over of their own.")
        var allApps = false

        @OptionGroup var env: EnvOptions

        @Option(help: ArgumentHelp("The zone of the callers.", valueName: "zone"))
        var from: String?

        func validate() throws {
            if allApps == (appID != nil) {
                throw ValidationError("Give the name of one app, or --all-apps.")
            }
            if allApps, from != nil { throw ValidationError("--from needs the name of an app.") }
            if from == "" { throw ValidationError("--from needs the name of a zone.") }
            try NameArgument.check([("the appid", appID), ("--env", env.env), ("--from", from)])
        }

        func fields(at registry: RegistryConnection) throws(CommandFailure) -> [(String, String?)] {
            [
                ("env", try env.value(at: registry)), ("appid", appID), ("all_apps", "\(allApps)"),
                ("callers", from),
            ]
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

                \(OrderOptions.whoMay) For one app, the token of the app's team is enough.

                EXAMPLES
                  $ discovery schedule set demo.hello --from sh001 --to sh001=3,sh002=1
                  $ discovery schedule set --all-apps --spill-over 50 --dry-run

                \(CommandFailure.exitCodes)
                """)

        @OptionGroup var scope: Scope

        @Option(
            help: ArgumentHelp(
                "Each zone's share of the requests, like sh001=3,sh002=1.", valueName: "shares"))
        var to: [String] = []

        @Option(
            help: ArgumentHelp(
                "The threshold, from 1 to 100. 0 turns the spill-over off.", valueName: "percent"))
        var spillOver: String?

        @Option(
            name: .customLong("for"),
            help: ArgumentHelp(
                "How long, like 30m or 2h; at most 168h. Default: until it is cleared.",
                valueName: "time"))
        var length: TimeArgument?

        @Flag(help: "Set the traffic rule even if the node knows no such app, env or zone.")
        var force = false

        @OptionGroup var order: OrderOptions

        func validate() throws {
            try length?.check("--for", in: 1_000...604_800_000)
            let isRule = scope.from != nil && !to.isEmpty && spillOver == nil
            guard isRule || (scope.from == nil && to.isEmpty && percent?.isEmpty == false) else {
                throw ValidationError("Give either --from and --to, or --spill-over.")
            }
        }

        private var percent: String? { spillOver.map { String($0.prefix { $0 != "%" }) } }

        func carryOut() throws(CommandFailure) {
            let registry = try order.nodes.connect()
            let fields: [(String, String?)] = [
                ("shares", to.isEmpty ? nil : to.joined(separator: ",")), ("spill_over", percent),
                ("seconds", length?.seconds), ("force", "\(force)"),
            ]
            try order.send(.schedule, try scope.fields(at: registry) + fields, to: registry)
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

        @Flag(help: "End only the spill-over.")
        var spillOver = false

        @OptionGroup var order: OrderOptions

        func validate() throws {
            if spillOver, scope.from != nil {
                throw ValidationError("Give --from or --spill-over.")
            }
        }

        func carryOut() throws(CommandFailure) {
            let registry = try order.nodes.connect()
            let fields: [(String, String?)] = [
                ("revoke", "true"), ("spill_over", spillOver ? "0" : nil),
            ]
            try order.send(
                .schedule, try scope.fields(at: registry) + fields, to: registry,
                nothing: "no such traffic rule is in force; see discovery schedule list")
        }
    }

    struct List: ClientCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Show all traffic rules in force, also splits, warm-ups and evacuations.",
            discussion: """
                Scheduler files are not listed. A warning names each split and each file that does \
                not do what it says.

                EXAMPLE
                  $ discovery schedule list

                \(CommandFailure.exitCodes)
                """)

        @Argument(help: ArgumentHelp("Only the traffic rules of this app.", valueName: "appid"))
        var appID: String?

        @OptionGroup var env: EnvOptions

        @OptionGroup var nodes: NodeOptions

        @OptionGroup var format: OutputOptions

        func validate() throws {
            if appID == nil, env.env != nil {
                throw ValidationError("--env needs the name of an app.")
            }
        }

        func carryOut() throws(CommandFailure) {
            let registry = try nodes.connect()
            var fields: [(String, String)] = []
            if let appID { fields = [("env", try env.value(at: registry)), ("appid", appID)] }
            let data = try OrderReport.explainingOldNodes(of: .orders) {
                () throws(CommandFailure) in
                try registry.get(.orders, fields)
            }.checked("").data
            if format.json { try format.show(data) }
            if !format.json { try show(data) }
            if data["orders"].items.isEmpty { throw .nothing("no traffic rule is in force") }
        }

        private func show(_ data: JSONTree) throws(CommandFailure) {
            var table = TextTable("RULE", "EFFECT", "UNTIL", "BY", "REASON")
            for order in data["orders"].items {
                let text = OrderText(order: order)
                table.add(
                    text.name, text.content, text.end, order["author"].text, order["reason"].text)
            }
            if !data["orders"].items.isEmpty { try table.show() }
            let zones = data["spilling"].items.map(\.text).joined(separator: ", ")
            let spilling = zones.isEmpty ? [] : ["requests spill over from \(zones)"]
            for line in spilling + OrderText.warnings(in: data) {
                try CommandOutput.write(line: Message.shown(line))
            }
        }
    }
}
