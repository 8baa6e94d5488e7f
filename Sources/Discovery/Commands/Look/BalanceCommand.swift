internal import DiscoveryCommandLine
internal import DiscoveryCore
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
        let app = try env.app(app.appID, at: registry)
        let response = try registry.ask(.balance, app.fields + [("zone", zone)])
        if response.code == .notFound { app.suggestOthers(at: registry) }
        try response.checked("no instances of \(app.appid) in env \(app.env)")
        if format.json { return try format.show(response.rawData) }
        let balance = try response.data(API.Balance.self)
        if balance.targets.isEmpty {
            try StateCounts.explainMissing([app.appid], env: app.env, at: registry).tell()
        }
        var table = TextTable("ZONE", "HOSTNAME", "WEIGHT", "SHARE", "ADDRS")
        for row in balance.targets {
            table.add(
                row.zone, row.hostname, "\(row.weight)",
                Self.percent(row.weight, of: balance.totalWeight), row.addrs.joined(separator: " "))
        }
        try table.show()
        try CommandOutput.show(try RuleList.sentences(of: app, caller: zone, at: registry))
    }

    /// The percentage with one decimal place.
    static func percent(_ part: Int64, of whole: Int64) -> String {
        // Anything may have answered, so neither a zero nor a huge number may crash the command.
        let total = Int128(max(1, whole))
        let tenths = (min(Int128(max(0, part)), total) * 1000 + total / 2) / total
        return "\(tenths / 10).\(tenths % 10) %"
    }
}
