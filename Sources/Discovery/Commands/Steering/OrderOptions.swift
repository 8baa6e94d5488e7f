internal import DiscoveryCommandLine
internal import DiscoveryShared
internal import DiscoveryWire

/// What all commands have that give or end a traffic order.
struct OrderOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The reason, shown with the traffic rule.", valueName: "text"))
    var reason: String?

    @Flag(help: "Change nothing, and print the shares before and after.")
    var dryRun = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    static let whoMay = """
        Run the command on a node's machine or at an address in cluster.allow, or set \
        DISCOVERY_TOKEN to the cluster.token of the nodes.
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

    /// Sends the order, and prints its effect. `nothing`: the message if there is none to end.
    func send(
        _ route: Route, _ fields: [(String, String?)], to registry: RegistryConnection,
        nothing: String = ""
    ) throws(CommandFailure) {
        let all = fields + [("reason", reason), ("dry_run", "\(dryRun)")]
        let named = Dictionary(fields) { $1 }
        if let app = named["appid"] ?? nil, let env = named["env"] ?? nil {
            AppSpelling.warn(about: app, env: env, at: registry)
        }
        let answer = try OrderReport.explainingOldNodes(of: route) { () throws(CommandFailure) in
            try registry.post(route, all.compactMap { name, value in value.map { (name, $0) } })
        }
        if answer.code == -400 {
            throw .refused(
                code: -400, message: answer.message.replacing("force=true", with: "--force"))
        }
        let data = try answer.checked(nothing).data
        if format.json { return try format.show(data) }
        for line in OrderReport(data).lines { try CommandOutput.write(line: Message.shown(line)) }
        if !dryRun { try DrainCommand.show(data) }
        for line in WeightAdvice(for: data["order"], at: registry)?.lines ?? [] {
            try CommandOutput.write(line: Message.shown(line))
        }
    }
}
