internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery rules [APPID]`: all that operators have decided about traffic.
struct RulesCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "rules",
        abstract: "Show all drains and traffic rules, also those of scheduler files.",
        discussion: """
            Use this command to see why requests go where they go. A warning names each rule that \
            does not do what it says. The scheduler files are those of the node that responds. \
            Machines in Consul's maintenance are listed too.

            EXAMPLE
              $ discovery rules
              $ discovery rules demo.hello --json

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var options: RuleListOptions

    func carryOut() throws(CommandFailure) {
        let registry = try options.nodes.connect()
        let list = try options.read(at: registry)
        let (drains, coverage) = try drains(of: list, at: registry)
        if options.format.json {
            try options.format.show(list.body.tree.adding(["drains": drains.tree]).sorted)
            return try coverage.require("drains")
        }
        let replaced = Set(list.body.rules.map(\.name))
        let files = list.body.files.map { file in
            let note = replaced.contains(file.name) ? "not in effect: a rule replaces it" : ""
            return [file.name, file.shares.text, "no end", "a scheduler file", note]
        }
        let rows =
            drains.map(Self.row(of:)) + list.body.maintenances.map(Self.row(of:))
            + list.body.rules.map(\.row) + files
        try list.show(rows)
        try coverage.require("drains")
        if rows.isEmpty { CommandOutput.note("no drain or traffic rule is in force") }
    }

    private func drains(of list: RuleList, at registry: RegistryConnection) throws(CommandFailure)
        -> ([API.Drain], Coverage)
    {
        let response = try registry.ask(
            .drains, [("env", list.env ?? ""), ("appid", list.appID ?? "")])
        if response.code == .forbidden { return ([], .cut) }
        // Without an app, a node gives the drains of all envs.
        let drains = try response.data([API.Drain].self)
        return (drains.filter { $0.key.env == list.env ?? $0.key.env }, .whole)
    }

    private static func row(of drain: API.Drain) -> [String] {
        let key = drain.key
        return [
            "drain of \(key.env)/\(key.appid) \(key.hostname) in \(key.zone)", "1 instance out",
            LocalTime.text(drain.end), drain.author, drain.reason,
        ]
    }

    private static func row(of entry: API.Maintenance) -> [String] {
        [
            "maintenance of \(entry.machine) in \(entry.zone)",
            "\(many(entry.excluded, "instance")) out", "no end", "Consul's API", entry.reason,
        ]
    }
}
