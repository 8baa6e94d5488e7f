internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery evacuate`: keeps all instances of a zone or a machine out of traffic.
struct EvacuateCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "evacuate",
        abstract: "Keep all instances of a zone or a machine out of traffic for a while.",
        discussion: """
            An evacuation applies to all apps of all envs, and also to instances that register \
            later. An app is exempt for as long as it has no healthy instance elsewhere that takes \
            traffic. discovery rules shows the evacuations in force.

            Only operators may evacuate. \(RuleOptions.whoMay)

            EXAMPLES
              $ discovery evacuate --zone sh001 --for 1h --reason "power" --dry-run
              $ discovery evacuate --machine 10.0.0.7 --end

            \(CommandFailure.exitCodes)
            """)

    // A target that a second value replaced would keep its traffic.
    @Option(
        "name", "Zone to evacuate. With --machine, only the machine in this zone is evacuated.",
        repetition: .refused)
    var zone: String?

    @Option(
        "host",
        """
        Machine to evacuate: the host in its instances' addresses, their hostname, or the name \
        of their Consul or Kubernetes node.
        """,
        repetition: .refused)
    var machine: String?

    @Option("time", "How long, like 30m or 2d, or until which date. At most a week.", name: "for")
    var length: MomentArgument?

    @Flag("End the evacuation now.") var end = false

    @Flag("Evacuate even if the node knows no such zone or machine.") var force = false

    @OptionGroup var options: RuleOptions

    @OptionGroup var removal: RemovalOptions

    func validate() throws {
        // An unset shell variable must not turn the evacuation of a machine into that of a zone.
        if zone == "" || machine == "" || (zone ?? machine) == nil {
            throw ValidationError("Give --zone or --machine, with a name.")
        }
        try NameArgument.check([("--zone", zone), ("--machine", machine)])
        try length?.checkEnd()
        if end ? length != nil : length == nil || options.reason == nil {
            throw ValidationError("Give either --for and --reason, or --end.")
        }
    }

    func carryOut() throws(CommandFailure) {
        let fields: [(String, String?)] = [
            ("zone", zone), ("machine", machine), ("seconds", length?.ahead.seconds),
            ("revoke", "\(end)"), ("force", "\(force)"),
        ]
        let registry = try options.nodes.connect()
        guard end else { return try options.send(.evacuate, fields, to: registry) }
        try options.end(
            .evacuate, fields, at: registry, removal, nothing: "no such evacuation is in force")
    }
}
