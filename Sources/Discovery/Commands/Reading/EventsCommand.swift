internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// `discovery events [APPID]`: what has changed in the cluster.
struct EventsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "events",
        abstract: "Show what has changed in the cluster, and who changed it.",
        discussion: """
            Use this command to learn what happened before an incident, or to feed changes to \
            another program. It shows the registrations, updates, removals, changes of health, \
            drains and traffic rules of all nodes. Each change appears once, with its author.

            A node remembers the latest 50,000 events. A line on the standard error says when \
            events may be missing. With --json each event is one line, and a line {"gap":true} \
            shows where events may be missing.

            EXAMPLE
              $ discovery events --since 1h
              $ discovery events demo.hello --kind removal,health --follow

            \(CommandFailure.exitCodes)
            """)

    @Argument(help: ArgumentHelp("Only events of this app. Default: all apps.", valueName: "appid"))
    var app: String?

    @Option(
        help: ArgumentHelp(
            "Only events of this env. Default: all envs, or DEPLOY_ENV if an app is given.",
            valueName: "name"))
    var env: String?

    @Option(
        help: ArgumentHelp(
            "How far back to start, like 10m or 1d, or a date. Default: 1h; now with --follow.",
            valueName: "time"))
    var since: MomentArgument?

    @Option(
        help: ArgumentHelp(
            """
            Only these events, separated by commas: registration, update, removal, health, drain, \
            rule, or a kind that --json shows. Default: all.
            """, valueName: "kinds"))
    var kind: [String] = []

    @Flag(help: "Keep printing events as they happen. Press Ctrl-C to stop.")
    var follow = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    /// Longer than a node holds the request, and then waits for its peers.
    private static let callSeconds = 60
    /// Enough for all that a node remembers. New events could otherwise keep the list going.
    private static let pagesMax = Event.countMax / HistoryPage.eventsMax + 1
    private static let holdMilliseconds = 20_000

    func validate() throws {
        try NameArgument.check([("the appid", app), ("--env", env)])
        try since?.checkStart()
        for name in kind.flatMap({ $0.split(separator: ",") }) {
            do throws(Rejection) {
                _ = try Event.Kind.named(String(name))
            } catch {
                throw ValidationError("--\(error.message)")
            }
        }
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        var filter = kind.map { ("kind", $0) }
        if let app {
            let env = try EnvOptions.value(env, at: registry)
            filter += [("appid", app), ("env", env)]
            AppSpelling.warn(about: app, env: env, at: registry)
        } else if let env {
            filter.append(("env", env))
        }
        let length = since?.behind.milliseconds ?? (follow ? nil : 3_600_000)
        var pages = [try ask(registry, filter + (length.map { [("since", "\($0)ms")] } ?? []))]
        while let last = pages.last, last["more"] == .boolean(true), pages.count < Self.pagesMax {
            pages.append(try ask(registry, filter + [("cursor", last["cursor"].text)], hold: 1))
        }
        var printer = EventPrinter(isJSON: format.json)
        if let length { printer.warnIfForgotten(milliseconds: length, by: pages[0]) }
        try printer.show(pages)
        if follow { try follow(pages[pages.count - 1]["cursor"].text, filter, registry, &printer) }
        if pages[0]["events"].items.isEmpty, !format.json {
            let time = DurationText.text(milliseconds: length ?? 0)
            StandardStream.error.write(line: "no such events in the last \(time)")
        }
    }

    private func follow(
        _ first: String, _ filter: [(String, String)], _ registry: RegistryConnection,
        _ printer: inout EventPrinter
    ) throws(CommandFailure) {
        var (cursor, isLost) = (first, false)
        while true {
            let page: JSONTree
            do throws(CommandFailure) {
                page = try ask(registry, filter + [("cursor", cursor)], hold: Self.holdMilliseconds)
            } catch {
                if error.endsFollower(hasWorked: true) { throw error }
                if !exchange(&isLost, with: true) {
                    error.tell()
                    StandardStream.error.write(line: "trying again")
                }
                sleep(1)
                continue
            }
            (cursor, isLost) = (page["cursor"].text, false)
            try printer.show([page])
        }
    }

    private func ask(_ registry: RegistryConnection, _ fields: [(String, String)], hold: Int? = nil)
        throws(CommandFailure) -> JSONTree
    {
        try registry.get(since13: .events, fields, seconds: Self.callSeconds, hold: hold)
    }
}

/// Prints events, and says when some may be missing.
struct EventPrinter {
    private let isJSON: Bool
    private var unheard: [String] = []
    private var printed = PrintedEvents()

    init(isJSON: Bool) { self.isJSON = isJSON }

    func warnIfForgotten(milliseconds: Int, by page: JSONTree) {
        let asked = time(nil) - milliseconds / 1_000
        let begin = Int(page["remembered_since"].integer / 1_000_000_000)
        if begin > asked { warn("the nodes remember nothing from before \(LocalTime.text(begin))") }
        let complete = Int(page["complete_since"].integer / 1_000_000_000)
        guard complete > max(asked, begin) else { return }
        warn(
            "events and authors from before \(LocalTime.text(complete)) may be missing, because a "
                + "node has left, or has started without its history")
    }

    mutating func show(_ pages: [JSONTree]) throws(CommandFailure) {
        if pages.contains(where: { $0["gap"] == .boolean(true) }) {
            warn("events may be missing or repeated here")
            if isJSON { try CommandOutput.write(line: #"{"gap":true}"#) }
        }
        for event in printed.take(pages) {
            try CommandOutput.write(
                line: isJSON ? event.json : Message.shown(EventText(event).line))
        }
        let nodes = Set(pages.flatMap { $0["unheard"].items.map(\.text) }).sorted()
        guard exchange(&unheard, with: nodes) != nodes else { return }
        warn(
            nodes.isEmpty
                ? "all nodes answer again"
                : "events and authors may be missing, because these nodes do not answer or are "
                    + "older than release 1.3: \(nodes.joined(separator: ", "))")
    }

    private func warn(_ text: String) { StandardStream.error.write(line: Message.shown(text)) }
}

extension RegistryConnection {
    /// The data of a route that bilibili nodes and releases before 1.3 lack.
    func get(since13 route: Route, _ fields: [(String, String)], seconds: Int, hold: Int? = nil)
        throws(CommandFailure) -> JSONTree
    {
        do throws(CommandFailure) {
            return try get(route, fields, seconds: seconds, hold: hold).checked("").data
        } catch .refused(404, let message) {
            throw .refused(
                code: 404, message: "\(route.name) needs a node of release 1.3 (\(message))")
        }
    }
}
