internal import DiscoveryCommandLine
internal import DiscoveryCore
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

            A node remembers 50,000 events. A line on the standard error says when \
            events may be missing. With --json each event is one line, and a line {"gap":true} \
            shows where events may be missing.

            EXAMPLE
              $ discovery events --since 1h
              $ discovery events demo.hello --kind removal,health --follow

            \(CommandFailure.exitCodes)
            """)

    @Argument("appid", "Only events of this app. Default: all apps.") var app: String?

    @Option("name", "Only events of this env. Default: all envs, or DEPLOY_ENV if an app is given.")
    var env: String?

    @Option(
        "time", "How far back to start, like 10m or 1d, or a date. Default: 1h; now with --follow.")
    var since: MomentArgument?

    @Option("time", "Where to end, like --since, whose default is then 1h earlier. Default: now.")
    var until: MomentArgument?

    @Option(
        "kinds",
        """
        Only these events, separated by commas: registration, update, removal, health, drain, \
        rule, or a kind that --json shows. Default: all.
        """)
    var kind: [String] = []

    @Flag("Keep printing events as they happen. Press Ctrl-C to stop.") var follow = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    /// Enough for all that a node remembers. New events could otherwise keep the list going.
    private static let pagesMax = Event.countMax / PeerEventPage.eventsMax + 1
    private static let holdMilliseconds = 20_000

    func validate() throws {
        try NameArgument.check([("the appid", app), ("--env", env)])
        try since?.checkPast("--since")
        try until?.checkPast("--until")
        if until != nil, follow { throw ValidationError("Give --until or --follow, not both.") }
        if let since, let until, since.pastSecond > until.pastSecond {
            throw ValidationError("--until must not lie before --since.")
        }
        for name in kind.flatMap({ $0.split(separator: ",") }) {
            do throws(Rejection) {
                _ = try Event.Kind.named(String(name))
            } catch {
                throw ValidationError("--\(error.message)")
            }
        }
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(isFollowing: follow, seconds: 3 * Route.events.seconds)
        var filter = kind.map { ("kind", $0) }
        if let app {
            let name = try API.AppName(app, env: env, at: registry)
            filter += name.fields
            name.warnOfCase(at: registry)
        } else if let env {
            filter.append(("env", env))
        }
        let usualLength = 3_600_000 + (until?.behind.milliseconds ?? 0)
        let length = since?.behind.milliseconds ?? (follow ? nil : usualLength)
        let start = length.map { [("since", "\($0)ms")] } ?? []
        var last: API.EventPage = try registry.ask(.events, filter + start).data()
        var pages = [last]
        while last.hasMore, pages.count < Self.pagesMax {
            last = try registry.ask(.events, filter + [("cursor", last.cursor)], hold: 1).data()
            pages.append(last)
        }
        if let end = until?.pastSecond {
            for index in pages.indices {
                pages[index].events.removeAll { $0.time.milliseconds / 1_000 > end }
            }
        }
        var printer = EventPrinter(isJSON: format.json)
        if let length { printer.warnIfForgotten(milliseconds: length, by: pages[0]) }
        try printer.show(pages)
        if follow { try follow(last.cursor, filter, registry, &printer) }
        if last.hasMore {
            throw .inconclusive("further events are left out: give a shorter --since")
        }
        if case let unheard = Set(pages.flatMap(\.unheard)), !unheard.isEmpty {
            // A bilibili node has no events.
            if !unheard.isSubset(of: registry.bilibiliNodes()) { throw .inconclusive("") }
        }
        if pages.allSatisfy(\.events.isEmpty), !format.json {
            let time = DurationText.text(milliseconds: length ?? 0)
            CommandOutput.note(
                "no such events in " + (until == nil ? "the last \(time)" : "that time"))
        }
    }

    private func follow(
        _ first: String, _ filter: NameValuePairs, _ registry: RegistryConnection,
        _ printer: inout EventPrinter
    ) throws(CommandFailure) {
        var (cursor, loop) = (first, PollLoop(advice: "trying again", hasWorked: true))
        while true {
            try loop.run { () throws(CommandFailure) in
                let fields = filter + [("cursor", cursor)]
                let page = try registry.ask(.events, fields, hold: Self.holdMilliseconds)
                    .data(API.EventPage.self)
                try printer.show([page])
                return exchange(&cursor, with: page.cursor) != page.cursor
            }
        }
    }
}

/// Prints events, and says when some may be missing.
struct EventPrinter {
    private let isJSON: Bool
    private var unheard: [String] = []
    private var printed = PrintedEvents()

    init(isJSON: Bool) { self.isJSON = isJSON }

    func warnIfForgotten(milliseconds: Int, by page: API.EventPage) {
        let asked = time(nil) - milliseconds / 1_000
        let begin = Int(page.rememberedSince.nanoseconds / 1_000_000_000)
        if begin > asked {
            CommandOutput.note("the nodes remember nothing from before \(LocalTime.text(begin))")
        }
        let complete = Int(page.completeSince.nanoseconds / 1_000_000_000)
        guard complete > max(asked, begin) else { return }
        CommandOutput.note(
            "events and authors from before \(LocalTime.text(complete)) may be missing, because a "
                + "node has left, or has started without its history")
    }

    mutating func show(_ pages: [API.EventPage]) throws(CommandFailure) {
        if pages.contains(where: \.hasGap) {
            CommandOutput.note("events may be missing or repeated here")
            if isJSON { try CommandOutput.write(line: #"{"gap":true}"#) }
        }
        for event in printed.take(pages) {
            try CommandOutput.write(
                line: isJSON ? event.tree.sorted.json : Message.shown(event.line))
        }
        let nodes = Set(pages.flatMap(\.unheard)).sorted()
        guard exchange(&unheard, with: nodes) != nodes else { return }
        CommandOutput.note(
            nodes.isEmpty
                ? "all nodes answer again"
                : "events and authors may be missing, because these nodes do not answer or are "
                    + "bilibili nodes: \(nodes.joined(separator: ", "))")
    }
}
