internal import DiscoveryCommandLine
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery rules [APPID]`: all that operators have decided about traffic.
struct RulesCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "rules",
        abstract: "Show all drains and traffic rules, also those of scheduler files.",
        discussion: """
            Use this command to see why requests go where they go. A warning names each rule that \
            does not do what it says. The scheduler files are those of the node that responds.

            EXAMPLE
              $ discovery rules
              $ discovery rules demo.hello --json

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var options: RuleListOptions

    func carryOut() throws(CommandFailure) {
        let registry = try options.nodes.connect()
        let list = try options.read(at: registry)
        let drains = try drains(in: list.env, at: registry)
        if options.format.json {
            return try options.format.show(list.tree.adding(["drains": .list(drains)]))
        }
        let replaced = Set(list.orders.map { $0["name"].text })
        let files = list.files.map { file in
            let text = OrderText(order: file)
            let note = replaced.contains(text.name) ? "not in effect: a rule replaces it" : ""
            return [text.name, text.content, "no end", "a scheduler file", note]
        }
        let rows = drains.map(Self.row) + list.orders.map(RuleList.row(ofOrder:)) + files
        try list.show(rows)
        if rows.isEmpty { StandardStream.error.write(line: "no drain or traffic rule is in force") }
    }

    private func drains(in env: String?, at registry: RegistryConnection) throws(CommandFailure)
        -> [JSONTree]
    {
        let answer = try registry.get(.drains, [])
        if answer.code == -403 {
            StandardStream.error.write(
                line: "drains are left out, because listing them needs the right to read all apps")
            return []
        }
        return try answer.checked("").data.items.filter { drain in
            drain["env"].text == env ?? drain["env"].text
                && drain["appid"].text == options.appID ?? drain["appid"].text
        }
    }

    private static func row(of drain: JSONTree) -> [String] {
        let (app, zone) = ("\(drain["env"].text)/\(drain["appid"].text)", drain["zone"].text)
        return [
            "drain of \(app) \(drain["hostname"].text) in \(zone)", "1 instance out",
            OrderText(order: drain).end, drain["author"].text, drain["reason"].text,
        ]
    }
}
