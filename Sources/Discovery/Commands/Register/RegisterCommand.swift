internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// `discovery register`: registers an instance once, for scripts.
struct RegisterCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "register",
        abstract: "Register an instance once, without renewing it.",
        discussion: """
            Use this command in scripts, or to try the registry. The registry evicts the instance \
            when its lease ends, by default after 90 s, unless it is registered again. With \
            --permanent the instance stays until it is deregistered, which suits a database. To \
            keep a program registered for as long as it runs, start the program with discovery \
            run. If a check calls another machine, the nodes' checks.allow must list that \
            machine's address.

            EXAMPLE
              $ discovery register demo.hello --addr http://10.0.0.1:8080
              $ discovery register demo.hello host-1 --env prod --zone sh001 \\
                  --addr http://10.0.0.1:8080 --meta weight=20
              $ discovery register demo.db db-1 --addr tcp://10.0.0.9:5432 --permanent --check tcp

            \(CommandFailure.exitCodes)
            """,
        hints: ["--weight": "--meta weight=N"])

    @OptionGroup var instance: InstanceOptions

    @Option("http://host:port", "Address with its scheme. Repeat the flag for each address.")
    var addr: [String]

    @Option("status", "Status of the instance: up takes traffic, waiting does not.")
    var status = StatusArgument.up

    @OptionGroup var registration: RegistrationOptions

    @Flag("Keep the instance without renewals, until it is deregistered.") var permanent = false

    @Option(
        "time",
        "With --permanent and --check: deregister the instance when its checks have failed "
            + "for this long, from 5s to 720h. If the checks time out for this long, the "
            + "instance is unlisted. It is deregistered only once the time-outs have also "
            + "lasted for registry.protection_ceiling_seconds.")
    var removeAfter: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        try Pair.check(registration.meta)
        try instance.checkNewName()
        if permanent, registration.lease != nil {
            throw ValidationError("Give either --permanent or --lease.")
        }
        if removeAfter != nil, !permanent || registration.check.isEmpty {
            throw ValidationError("--remove-after needs --permanent and --check.")
        }
    }

    func carryOut() throws(CommandFailure) {
        var given: [Pair] = []
        if permanent {
            given.append(Pair(key: Declarations.leaseKey, value: Declarations.permanent))
        }
        if let removeAfter {
            given.append(
                Pair(key: Declarations.removeAfterKey, value: TimeArgument.forNodes(removeAfter)))
        }
        let meta = try registration.declare(given, addresses: addr).metadata
        let registry = try nodes.connect()
        let key = try instance.key(at: registry)
        let own = [
            ("status", status.value), ("version", registration.version),
            ("metadata", Pair.json(meta)),
        ]
        let response = try registry.ask(.register, key.fields + own + addr.map { ("addrs", $0) })
        try format.confirm(try response.checked(), "registered \(key.title)")
    }
}
