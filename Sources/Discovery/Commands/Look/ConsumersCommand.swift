internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery consumers APPID`: who reads an app, or what an app reads.
struct ConsumersCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "consumers",
        abstract: "Show the consumers of an app, or the apps that it reads.",
        discussion: """
            Use this command before you retire an app. It asks all nodes which clients have read \
            the app in the last 24 hours, in any protocol. CALLER is the client's own app. It is \
            shown if exactly one app has an instance with the client's name or address. The real \
            last read may be up to a minute later than LAST READ.

            An empty list does not always prove that an app is unused. The lines after the table \
            say why a list may be incomplete.

            EXAMPLE
              $ discovery consumers demo.hello
              $ discovery consumers --of demo.web

            \(CommandFailure.exitCodes)
            """)

    @Argument("appid", "Name of the app.") var app: String?

    @Option("appid", "Show the apps that this app reads, instead of consumers. Default: none.")
    var of: String?

    @OptionGroup var env: EnvOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        if (app == nil) == (of == nil) {
            throw ValidationError("Give the name of one app, or --of.")
        }
        try NameArgument.check([("the appid", app ?? of), ("--env", env.env)])
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(seconds: 120)
        let name = try env.app(app ?? of ?? "", at: registry)
        let response = try registry.ask(
            .consumers, [("env", name.env), (app == nil ? "of" : "appid", name.appid)])
        let list = try response.data(API.Consumers.self)
        let text = app == nil ? "no read by an instance of" : "no consumer of"
        let none = "the nodes have seen \(text) \(name.appid) in env \(name.env)"
        if format.json {
            try format.show(response.rawData)
        } else {
            try CommandOutput.show((list.rows.isEmpty ? [none] : list.table.lines) + list.caveats)
        }
        try Coverage(isTruncated: list.isTruncated).require("consumers")
        if !list.unheard.isEmpty { throw .inconclusive("") }
    }
}

extension API.Consumers {
    fileprivate var table: TextTable {
        var table = TextTable(
            "READS", "CALLER", "HOST", "ADDRESS", "PROTOCOL", "PRINCIPAL", "LAST READ", "NODE")
        for row in rows {
            let names = [row.caller, row.host, row.address, row.protocolName, row.principal]
            table.add(
                [row.readsAllApps ? "all apps" : row.appid] + names.map(\.orDash)
                    + [LocalTime.text(row.lastRead), row.node])
        }
        return table
    }

    /// Why the list may be incomplete.
    fileprivate var caveats: [String] {
        if isComplete { return [] }
        var causes = ["the nodes know only the reads since \(LocalTime.text(watchedSince))"]
        if rows.contains(where: \.readsAllApps) {
            causes.append("a client that reads all apps may call any of them")
        }
        if isTruncated { causes.append("a limit or an ACL has left consumers out") }
        if !unheard.isEmpty {
            causes.append(
                "these nodes do not answer, or are bilibili nodes: "
                    + unheard.joined(separator: ", "))
        }
        return ["The list may be incomplete:"] + causes.map { "- \($0)" }
    }
}
