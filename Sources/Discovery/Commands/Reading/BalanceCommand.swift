internal import DiscoveryCommandLine
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery balance APPID`: which instances a caller in a zone uses, and how much.
struct BalanceCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "balance",
        abstract: """
            Show which instances a caller in a zone uses, and for what share of its requests.
            """,
        discussion: """
            Use this command to check weights and schedules. If the schedule of the app has a rule \
            for the zone of the caller, that rule decides. Otherwise the caller uses the instances \
            of its own zone, or all instances if its zone has none. The traffic rules that apply \
            are printed below the table.

            EXAMPLE
              $ discovery balance demo.hello --env dev --zone sh001

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var app: AppOptions

    @OptionGroup var env: EnvOptions

    @OptionGroup var zone: ZoneOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let zone = try zone.value(at: registry)
        let env = try env.value(at: registry)
        let answer = try registry.get(
            .balance, [("env", env), ("appid", app.appID), ("zone", zone)]
        ).checked("no instances of \(app.appID) in env \(env)")
        if format.json { return try format.show(answer.data) }
        if answer.data["instances"].items.isEmpty {
            try StateTally.explainMissing([app.appID], env: env, at: registry).tell()
        }
        var table = TextTable("ZONE", "HOSTNAME", "WEIGHT", "SHARE", "ADDRS")
        let total = max(1, answer.data["total_weight"].integer)
        for row in answer.data["instances"].items {
            table.add(
                row["zone"].text, row["hostname"].text, "\(row["weight"].integer)",
                Self.percent(row["weight"].integer, of: total),
                row["addrs"].items.map(\.text).joined(separator: " "))
        }
        try table.show()
        for line in try OrderText.sentences(of: app.appID, env: env, caller: zone, at: registry) {
            try CommandOutput.write(line: Message.shown(line))
        }
    }

    /// The percentage with one decimal place.
    static func percent(_ part: Int64, of whole: Int64) -> String {
        // Anything may have answered, so neither a zero nor a huge number may crash the command.
        let total = Int128(max(1, whole))
        let tenths = (min(Int128(max(0, part)), total) * 1000 + total / 2) / total
        return "\(tenths / 10).\(tenths % 10) %"
    }
}
