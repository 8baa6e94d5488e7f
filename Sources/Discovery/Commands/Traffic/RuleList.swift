internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// Which traffic rules a command lists.
struct RuleListOptions: ParsableArguments {
    @Argument("appid", "Only those of this app.") var appID: String?

    @Option("name", "Only those of this env. Default: all envs, or DEPLOY_ENV if an app is given.")
    var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func read(at registry: RegistryConnection) throws(CommandFailure) -> RuleList {
        let app = try appID.map { name throws(CommandFailure) in
            try API.AppName(name, env: env, at: registry)
        }
        app?.warnOfCase(at: registry)
        return RuleList(
            try registry.ask(.rules, app?.fields ?? []).data(), env: app?.env ?? env,
            appID: app?.appid)
    }

    /// Returns how many rules it has shown. `kinds`: nil for all.
    func show(_ kinds: [OperatorRule.Subject.Kind]?) throws(CommandFailure) -> Int {
        var list = try read(at: try nodes.connect())
        list.body.rules.removeAll { kinds?.map(\.rawValue).contains($0.kind) == false }
        try format.json ? format.show(list.body.tree.sorted) : list.show(list.body.rules.map(\.row))
        return list.body.rules.count
    }

    func list(_ kinds: [OperatorRule.Subject.Kind], _ noun: String) throws(CommandFailure) {
        if try show(kinds) == 0, !format.json { CommandOutput.note("no \(noun) is in force") }
    }
}

/// The response of the route `orders`, for one env or for all.
struct RuleList {
    /// Nil: all.
    let env: String?
    let appID: String?
    var body: API.Rules
    private var maySpillElsewhere = false

    /// An evacuation has no env, and concerns all.
    init(_ all: API.Rules, env: String?, appID: String?) {
        (body, self.env, self.appID) = (all, env, appID)
        guard let env else { return }
        body.rules.removeAll { $0.env ?? env != env }
        body.files.removeAll { $0.app.env != env }
        body.maintenances.removeAll { $0.env != env }
        body.warnings = zip(all.warnings, all.warnedApps).filter { $1.env == env }.map(\.0)
        body.warnedApps.removeAll { $0.env != env }
        // A node joins the spilling zones of all envs, and only a rule makes requests spill over.
        let envs = Set(all.rules.filter { $0.spillOver ?? 0 > 0 }.map(\.env))
        if !envs.contains(env) { body.spilling = [] }
        maySpillElsewhere = envs.count > 1
    }

    func show(_ rows: [[String]]) throws(CommandFailure) {
        var table = TextTable("RULE", "EFFECT", "UNTIL", "BY", "REASON")
        for row in rows { table.add(row) }
        let zones = body.spilling.joined(separator: ", ")
        let place = maySpillElsewhere ? ", in this env or in another" : ""
        let spilling = zones.isEmpty ? [] : ["requests spill over from \(zones)\(place)"]
        try CommandOutput.show(
            (rows.isEmpty ? [] : table.lines) + spilling + body.warnings.map { "warning: \($0)" })
    }

    /// The rules that concern an app, and of a schedule those for one caller. None at a node that
    /// knows no rules.
    static func sentences(
        of app: API.AppName, caller: String? = nil, at registry: RegistryConnection
    )
        throws(CommandFailure) -> [String]
    {
        guard let response = try registry.askIfServed(.rules, app.fields), response.code == .success
        else {
            return []
        }
        let body = try response.data(API.Rules.self)
        return body.rules.filter { caller == nil || [nil, caller].contains($0.callers) }.map(
            \.sentence)
            + body.spilling.map { "\($0) is below the threshold, and spills over" }
            + body.warnings.map { "warning: \($0)" }
    }
}
