internal import DiscoveryClientRules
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

    @Option("count", "How many instances must count.") var healthy = 1

    @Option("version", "Count only instances of this version.") var appVersion: String?

    @Option("name", "Count only instances in this zone.") var zone: String?

    @Option("time", "The longest wait, like 30s or 5m.")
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
        var (cursor, loop) = (PollCursor(), PollLoop(advice: nil, until: end))
        var result: HealthyCount?
        while true {
            try loop.run { () throws(CommandFailure) in
                let count = try HealthyCount(of: app, zone: zone, version: appVersion, at: registry)
                // The first look has begun their checks, and a passing check ends no poll.
                let mayPass =
                    count.healthy.count + count.uncheckedCount >= healthy
                    && registry.deadline.millisecondsLeft > Self.graceMilliseconds / 3
                if count.healthy.count >= healthy || end.millisecondsLeft == 0 && !mayPass {
                    result = count
                } else if !mayPass {
                    try awaitChange(of: app, &cursor, until: end, at: registry)
                }
                return true
            }
            if let result { return try finish(result) }
            usleep(Self.pauseMicroseconds)
        }
    }

    private func awaitChange(
        of app: API.AppName, _ cursor: inout PollCursor, until end: Deadline,
        at registry: RegistryConnection
    ) throws(CommandFailure) {
        let hold = max(1, min(end.millisecondsLeft, Self.holdMilliseconds))
        let response = try registry.ask(.polls, seconds: 10, hold: hold) { [cursor] in
            let latest = cursor.latest(of: app.appid, at: "\($0)", hasList: false, now: .now)
            return app.fields + [("zone", zone ?? ""), ("latest_timestamp", "\(latest)")]
        }
        cursor.answered(by: "\(response.node)", now: .now)
        if let latest = response.rawData[app.appid]["latest_timestamp"].integerIfAny {
            _ = cursor.heard(latest, of: app.appid)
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
