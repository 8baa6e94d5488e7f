internal import DiscoveryCommandLine
internal import DiscoveryWire

/// The options of all commands that set or end a traffic rule.
struct RuleOptions: ParsableArguments {
    @Option("text", "The reason, shown with the traffic rule.") var reason: String?

    @Flag("Change nothing, and print the shares before and after.") var dryRun = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    static let whoMay = """
        Set DISCOVERY_TOKEN to an operator's token. The cluster.token works too. No token is \
        needed at an address in cluster.allow, or by default on a node's machine.
        """

    /// Ends a rule. `nothing`: the message if there is none.
    func end(
        _ route: Route, _ fields: [(String, String?)], at registry: RegistryConnection,
        _ removal: RemovalOptions, nothing: String
    ) throws(CommandFailure) {
        try removal.run(format) { () throws(CommandFailure) in
            try send(route, fields, to: registry, nothing: "\(nothing); see discovery rules")
        }
    }

    func ask(
        _ route: Route, _ fields: [(String, String?)], isDryRun: Bool,
        at registry: RegistryConnection,
        nothing: String = ""
    ) throws(CommandFailure) -> NodeResponse {
        let all = (fields + [("reason", reason), ("dry_run", "\(isDryRun)")])
            .compactMap { name, value in value.map { (name, $0) } }
        return try registry.ask(route, all).checked(nothing)
    }

    /// Sends the rule, and prints its effect. `nothing`: the message if there is no rule to end.
    func send(
        _ route: Route, _ fields: [(String, String?)], to registry: RegistryConnection,
        nothing: String = ""
    ) throws(CommandFailure) {
        let response = try ask(route, fields, isDryRun: dryRun, at: registry, nothing: nothing)
        if format.json { return try format.show(response.rawData) }
        var report = try response.data(API.RuleReport.self)
        // bilibili nodes follow a split that only excludes.
        if !report.unable.isEmpty, report.rule.onlyExcludes,
            Set(report.unable).isSubset(of: registry.bilibiliNodes())
        {
            report.unable = []
        }
        try CommandOutput.show(
            report.lines + (dryRun ? [] : report.delivery.lines(isStored: report.isStored)))
        try CommandOutput.show(ConsumerAdvice.lines(for: report, at: registry))
    }
}

extension EnvOptions {
    /// The parameters that name the subject of a rule: one app, or without `appID` the whole env.
    func ruleFields(_ appID: String?, at registry: RegistryConnection) throws(CommandFailure)
        -> [(String, String?)]
    {
        guard let appID else { return [("env", try value(at: registry)), ("all_apps", "true")] }
        let app = try app(appID, at: registry)
        app.warnOfCase(at: registry)
        return [("env", app.env), ("appid", app.appid)]
    }
}
