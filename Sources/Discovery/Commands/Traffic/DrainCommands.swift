internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// Names the instance of a drain: `demo.hello host-3`.
struct DrainOptions: ParsableArguments {
    @OptionGroup var app: AppOptions

    @OptionGroup var host: HostOptions

    @OptionGroup var env: EnvOptions

    @Option(
        help: ArgumentHelp(
            """
            Zone of the instance. Needed only if the hostname is in several zones, or not \
            registered yet.
            """, valueName: "name"))
    var zone: String?

    func validate() throws {
        if host.hostname == nil { throw ValidationError("Give the name of the instance, too.") }
    }

    var hostname: String { host.hostname ?? "" }

    func fields(at registry: RegistryConnection) throws(CommandFailure) -> (
        fields: Fields, names: InstanceNames
    ) {
        let app = try env.app(app.appID, at: registry)
        let names = try InstanceNames(hostname, of: app, zone: zone, at: registry)
        return (app.fields + [("hostname", try names.hostname), ("zone", zone ?? "")], names)
    }
}

/// `discovery drain APPID HOSTNAME`: keeps an instance out of traffic for a while.
struct DrainCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Keep one instance out of traffic for a while.",
        discussion: """
            Use this command before you work on one instance. To take all instances of a machine \
            out of traffic, use discovery evacuate --machine instead.

            Consumers do not see the instance until the drain expires or you run discovery \
            undrain. The drain lasts even if the program restarts or registers again. It survives \
            a restart of the nodes if they restart one at a time, or if they have a store.

            The command says which nodes have told their consumers. Wait 5 s before you stop the \
            program, because some clients call once more.

            To drain an instance, you must be an operator, or in a team that may write the app. \
            \(OrderOptions.whoMay)

            EXAMPLE
              $ discovery drain demo.hello host-3 --for 2h --reason "new disk"

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: DrainOptions

    @Option(
        name: .customLong("for"),
        help: ArgumentHelp(
            "How long, like 30m or 2d, or until which date. At most a week.", valueName: "time"))
    var end: MomentArgument

    @Option(help: ArgumentHelp("The reason, shown by discovery rules.", valueName: "text"))
    var reason: String

    @Flag(help: "Drain the instance even if no other instance of its app takes traffic.")
    var force = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        try end.checkEnd()
        try NameArgument.check([
            ("the appid", instance.app.appID), ("the hostname", instance.hostname),
            ("--env", instance.env.env), ("--zone", instance.zone),
        ])
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let (named, names) = try instance.fields(at: registry)
        let own = [("seconds", end.ahead.seconds), ("reason", reason), ("force", "\(force)")]
        let answer = try registry.ask(.drain, named + own)
        if answer.code == -400, instance.zone == nil, names.isAbsent {
            throw .nothing(answer.message + names.hint)
        }
        let report = try answer.data(API.DrainReport.self)
        if format.json { return try format.show(answer.rawData) }
        let time = DurationText.text(milliseconds: end.ahead.milliseconds)
        try CommandOutput.show(
            ["\(instance.hostname) takes no traffic for \(time)"]
                + report.warnings.map { "warning: \($0)" }
                + report.delivery.lines(isStored: report.isStored))
        let app = API.AppName(env: report.key.env, appid: report.key.appid)
        guard let emptied = report.empties, let advice = ConsumerAdvice(of: app, at: registry)
        else { return }
        try CommandOutput.show(
            emptied == DrainReport.Emptied.app.rawValue
                ? advice.linesOnEmptyList : advice.lines(emptying: [report.key.zone]))
    }
}

/// `discovery undrain APPID HOSTNAME`: ends a drain early.
struct UndrainCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "undrain",
        abstract: "Let a drained instance take traffic again.",
        discussion: """
            Use this command when the work is done before the drain expires.

            EXAMPLE
              $ discovery undrain demo.hello host-3

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: DrainOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    @OptionGroup var removal: RemovalOptions

    func carryOut() throws(CommandFailure) { try removal.run(format, undrain) }

    private func undrain() throws(CommandFailure) {
        let registry = try nodes.connect()
        let answer = try registry.ask(.undrain, try instance.fields(at: registry).fields)
            .checked("\(instance.hostname) is not drained; see discovery rules")
        if format.json { return try format.show(answer.rawData) }
        let report = try answer.data(API.DrainReport.self)
        try CommandOutput.show(
            ["\(instance.hostname) is no longer drained"]
                + report.delivery.lines(isStored: report.isStored))
    }
}
