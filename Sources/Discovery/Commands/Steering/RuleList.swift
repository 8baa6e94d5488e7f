internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// Which traffic rules a command lists.
struct RuleListOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("Only those of this app.", valueName: "appid"))
    var appID: String?

    @Option(
        help: ArgumentHelp(
            "Only those of this env. Default: all envs, or DEPLOY_ENV if an app is given.",
            valueName: "name"))
    var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func read(at registry: RegistryConnection) throws(CommandFailure) -> RuleList {
        var (env, fields) = (env, [(String, String)]())
        if let appID {
            let own = try EnvOptions.value(env, at: registry)
            (env, fields) = (own, [("env", own), ("appid", appID)])
            AppSpelling.warn(about: appID, env: own, at: registry)
        }
        let answer = try OrderReport.explainingOldNodes(of: .orders) { () throws(CommandFailure) in
            try registry.get(.orders, fields)
        }
        return RuleList(try answer.checked("").data, env: env)
    }

    func show(_ kinds: [OperatorRule.Subject.Kind]) throws(CommandFailure) {
        var list = try read(at: try nodes.connect())
        list.orders.removeAll { !kinds.map(\.rawValue).contains($0["kind"].text) }
        if format.json { return try format.show(list.tree) }
        try list.show(list.orders.map(RuleList.row(ofOrder:)))
    }
}

/// The response of the route `orders`, for one env or for all.
struct RuleList {
    /// Nil: all.
    let env: String?
    var orders: [JSONTree]
    let files: [JSONTree]
    private let data: JSONTree

    /// An evacuation has no env, and concerns all.
    init(_ data: JSONTree, env: String?) {
        func fits(_ rule: JSONTree) -> Bool {
            env == nil || [nil, env].contains(rule["env"].textIfAny)
        }
        (self.data, self.env) = (data, env)
        (orders, files) = (data["orders"].items.filter(fits), data["files"].items.filter(fits))
    }

    var tree: JSONTree { data.adding(["orders": .list(orders), "files": .list(files)]) }

    static func row(ofOrder order: JSONTree) -> [String] {
        let text = OrderText(order: order)
        return [text.name, text.content, text.end, order["author"].text, order["reason"].text]
    }

    func show(_ rows: [[String]]) throws(CommandFailure) {
        var table = TextTable("RULE", "EFFECT", "UNTIL", "BY", "REASON")
        for row in rows { table.add(row) }
        if !rows.isEmpty { try table.show() }
        let zones = data["spilling"].items.map(\.text).joined(separator: ", ")
        let spilling = zones.isEmpty ? [] : ["requests spill over from \(zones)"]
        for line in spilling + OrderText.warnings(in: data) {
            try CommandOutput.write(line: Message.shown(line))
        }
    }
}
