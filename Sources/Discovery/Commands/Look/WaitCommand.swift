internal import DiscoveryCommandLine
internal import DiscoveryWire
import Glibc

/// `discovery wait APPID`: returns when enough instances are healthy.
struct WaitCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait",
        abstract: "Wait until an app has enough serving instances.",
        discussion: """
            Use this command between the steps of a deployment. An instance counts if it is \
            serving, or if only a split of 0 % keeps it from that. The checks of a new instance \
            must have passed. At the time-out, the command says which instances do \
            not count, and why.

            EXAMPLE
              $ discovery wait demo.hello --healthy 3 --app-version 2 --timeout 5m

            EXIT CODES
              0 done   1 time-out   2 refused by the registry   3 no node responds
              4 a setting is wrong   64 wrong usage
            """)

    @OptionGroup var app: AppOptions

    @Option(help: ArgumentHelp("How many instances must count.", valueName: "count"))
    var healthy = 1

    @Option(help: ArgumentHelp("Count only instances of this version.", valueName: "version"))
    var appVersion: String?

    @Option(help: ArgumentHelp("Count only instances in this zone.", valueName: "name"))
    var zone: String?

    @Option(help: ArgumentHelp("The longest wait, like 30s or 5m.", valueName: "time"))
    var timeout = TimeArgument(milliseconds: 300_000)

    @OptionGroup var env: EnvOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    /// A poll sees nothing of instances that stay out of traffic, so none is held for longer.
    private static let holdMilliseconds = 2_000
    /// Keeps an app that changes all the time from being fetched without a pause.
    private static let pauseMicroseconds: UInt32 = 200_000
    /// For the last look, which begins at the time-out.
    private static let graceMilliseconds = 3_000

    func validate() throws {
        if healthy < 1 { throw ValidationError("--healthy must be 1 or more.") }
        if appVersion == "" || zone == "" {
            throw ValidationError("--app-version and --zone need a value.")
        }
        try timeout.check("--timeout", in: 0...604_800_000)
        try NameArgument.check([("the appid", app.appID), ("--env", env.env), ("--zone", zone)])
    }

    func carryOut() throws(CommandFailure) {
        let end = Deadline.after(milliseconds: timeout.milliseconds)
        let registry = try RegistryConnection(
            try nodes.addresses,
            until: .after(milliseconds: timeout.milliseconds + Self.graceMilliseconds))
        let app = try env.app(app.appID, at: registry)
        app.warnOfCase(at: registry)
        var latest: [String: Int64] = [:]
        while true {
            do throws(CommandFailure) {
                let count = try HealthyCount(of: app, zone: zone, version: appVersion, at: registry)
                let left = end.millisecondsLeft
                if count.healthy.count >= healthy { return try finish(count) }
                // The first look has begun their checks, and a passing check ends no poll.
                if count.healthy.count + count.uncheckedCount >= healthy,
                    registry.deadline.millisecondsLeft > Self.graceMilliseconds / 3
                {
                    usleep(Self.pauseMicroseconds)
                    continue
                }
                if left == 0 { return try finish(count) }
                let response = try registry.ask(
                    .polls, seconds: 10, hold: min(left, Self.holdMilliseconds)
                ) {
                    app.fields + [
                        ("zone", zone ?? ""), ("latest_timestamp", "\(latest["\($0)"] ?? 0)"),
                    ]
                }
                if response.code == 0,
                    let news = try response.data(JSONMap<API.App>.self)[app.appid]
                {
                    latest["\(response.node)"] = news.latest
                }
            } catch {
                if end.millisecondsLeft == 0 || !error.mayPass { throw error }
                sleep(1)
            }
            usleep(Self.pauseMicroseconds)
        }
    }

    private func finish(_ count: HealthyCount) throws(CommandFailure) {
        let name = app.appID + (appVersion.map { " with version \($0)" } ?? "")
        let summary = "instances of \(name): \(count.text), wanted: \(healthy)"
        if format.json { try format.show(count.tree) }
        guard count.healthy.count < healthy else {
            if !format.json { try CommandOutput.show([summary]) }
            return
        }
        throw .negative((["time-out; \(summary)"] + count.explanation).joined(separator: "\n"))
    }
}

extension CommandFailure {
    /// Whether the same request may succeed later.
    fileprivate var mayPass: Bool {
        switch self {
        case .inconclusive: true
        case .refused: !endsFollower(hasWorked: false)
        case .negative, .broken, .ended: false
        }
    }
}
