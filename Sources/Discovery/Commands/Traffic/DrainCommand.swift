internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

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
            \(RuleOptions.whoMay)

            EXAMPLE
              $ discovery drain demo.hello host-3 --for 2h --reason "new disk"

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: DrainOptions

    @Option("time", "How long, like 30m or 2d, or until which date. At most a week.", name: "for")
    var end: MomentArgument

    @Option("text", "The reason, shown by discovery rules.") var reason: String

    @Flag("Drain the instance even if no other instance of its app takes traffic.")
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
        let response = try registry.ask(.drain, named + own)
        if response.code == .invalid, instance.zone == nil, names.isAbsent {
            throw .negative(response.message + names.hint)
        }
        let report = try response.data(API.DrainReport.self)
        if format.json { return try format.show(response.rawData) }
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
