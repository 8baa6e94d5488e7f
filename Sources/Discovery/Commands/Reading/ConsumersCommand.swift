internal import DiscoveryCommandLine
internal import DiscoveryShared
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

    @Argument(help: ArgumentHelp("Name of the app.", valueName: "appid"))
    var app: String?

    @Option(
        help: ArgumentHelp(
            "Show the apps that this app reads, instead of consumers. Default: none.",
            valueName: "appid"))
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
        let registry = try nodes.connect()
        let (env, name) = (try env.value(at: registry), app ?? of ?? "")
        let data = try registry.get(
            since13: .consumers, [("env", env), (app == nil ? "of" : "appid", name)], seconds: 30)
        if format.json { return try format.show(data) }
        let list = ConsumerList(data)
        if list.isEmpty {
            let text = app == nil ? "no read by an instance of" : "no consumer of"
            try CommandOutput.write(
                line: Message.shown("the nodes have seen \(text) \(name) in env \(env)"))
        } else {
            try list.table.show()
        }
        for line in list.caveats { try CommandOutput.write(line: Message.shown(line)) }
    }
}

/// The response to consumers, in words.
struct ConsumerList {
    private let data: JSONTree

    init(_ data: JSONTree) { self.data = data }

    private var rows: [JSONTree] { data["consumers"].items }

    var isEmpty: Bool { rows.isEmpty }

    var table: TextTable {
        var table = TextTable(
            "READS", "CALLER", "HOST", "ADDRESS", "PROTOCOL", "PRINCIPAL", "LAST READ", "NODE")
        for row in rows {
            let names = ["caller", "host", "address", "protocol", "principal"].map { row[$0].text }
            table.add(
                [row["all_apps"] == .boolean(true) ? "all apps" : row["appid"].text]
                    + names.map { $0.isEmpty ? "-" : $0 }
                    + [Self.time(row["last_read"]), row["node"].text])
        }
        return table
    }

    /// Why the list may be incomplete.
    var caveats: [String] {
        if data["complete"] == .boolean(true) { return [] }
        var causes = ["the nodes know only the reads since \(Self.time(data["watched_since"]))"]
        if rows.contains(where: { $0["all_apps"] == .boolean(true) }) {
            causes.append("a client that reads all apps may call any of them")
        }
        if data["truncated"] == .boolean(true) {
            causes.append("a limit or an ACL has left consumers out")
        }
        if case let nodes = data["unheard"].items.map(\.text), !nodes.isEmpty {
            causes.append(
                "these nodes do not answer, or are older than release 1.3: "
                    + nodes.joined(separator: ", "))
        }
        return ["The list may be incomplete:"] + causes.map { "- \($0)" }
    }

    private static func time(_ nanoseconds: JSONTree) -> String {
        LocalTime.text(Int(nanoseconds.integer / 1_000_000_000))
    }
}
