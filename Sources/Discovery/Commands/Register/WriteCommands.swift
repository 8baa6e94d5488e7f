internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// Pairs on the command line: `--meta key=value`.
struct Pair: ExpressibleByArgument {
    let key: String
    let value: String

    init(key: String, value: String) { (self.key, self.value) = (key, value) }

    init?(argument: String) {
        guard let sign = argument.firstIndex(of: "="), sign > argument.startIndex else {
            return nil
        }
        key = String(argument[..<sign])
        value = String(argument[argument.index(after: sign)...])
    }

    /// Throws a usage error for a padded key, or a weight that clients would replace.
    static func check(_ pairs: [Pair]) throws {
        try NameArgument.check(pairs.map { ("a key of --meta", $0.key) })
        for pair in pairs where pair.key == "weight" {
            guard Balancing.validWeight(pair.value.utf8.span) == nil else { continue }
            throw ValidationError(
                "Clients treat weight=\(Message.shown(pair.value)) as the default weight, 10: "
                    + "give a whole number above 0. To stop traffic to an instance, use discovery "
                    + "drain.")
        }
    }

    /// The pairs as JSON, which is how the registry takes metadata.
    static func json(_ pairs: [Pair]) -> String {
        JSONTree.record(Dictionary(pairs.map { ($0.key, .text($0.value)) }) { $1 }).json
    }
}

enum StatusArgument: String, ExpressibleByArgument, CaseIterable {
    case up, waiting

    var value: String { self == .up ? "1" : "2" }
}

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

    @Option(
        help: ArgumentHelp(
            "Address with its scheme. Repeat the flag for each address.",
            valueName: "http://host:port"))
    var addr: [String]

    @Option(help: "Status of the instance: up takes traffic, waiting does not.")
    var status = StatusArgument.up

    @Option(
        name: .customLong("app-version"),
        help: ArgumentHelp("Version of the program. Default: none.", valueName: "text"))
    var version = ""

    @Option(
        help: ArgumentHelp(
            "Metadata, like weight=20. Repeat the flag for each key. Default: none.",
            valueName: "key=value"))
    var meta: [Pair] = []

    @OptionGroup var declarations: DeclarationOptions

    @Flag(help: "Keep the instance without renewals, until it is deregistered.")
    var permanent = false

    @Option(
        help: ArgumentHelp(
            "With --permanent and --check: deregister the instance when its checks have failed "
                + "for this long, from 5s to 720h. If the checks time out for this long, the "
                + "instance is unlisted. It is deregistered only once the time-outs have also "
                + "lasted for registry.protection_ceiling_seconds.",
            valueName: "time"))
    var removeAfter: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        try Pair.check(meta)
        try instance.checkNewName()
        if permanent, declarations.lease != nil {
            throw ValidationError("Give either --permanent or --lease.")
        }
        if removeAfter != nil, !permanent || declarations.check.isEmpty {
            throw ValidationError("--remove-after needs --permanent and --check.")
        }
    }

    func carryOut() throws(CommandFailure) {
        var given = meta
        if permanent {
            given.append(Pair(key: Declarations.leaseKey, value: Declarations.permanent))
        }
        if let removeAfter {
            given.append(
                Pair(key: Declarations.removeAfterKey, value: TimeArgument.forNodes(removeAfter)))
        }
        let meta = try declarations.declare(given, addresses: addr).metadata
        if addr.contains(where: { !$0.contains("://") }) {
            DeprecatedUsage.warn(Aliases.addressWithoutScheme)
        }
        let registry = try nodes.connect()
        let key = try instance.key(at: registry)
        let own = [("status", status.value), ("version", version), ("metadata", Pair.json(meta))]
        let answer = try registry.ask(.register, key.fields + own + addr.map { ("addrs", $0) })
        try format.confirm(try answer.checked(), "registered \(key.title)")
    }
}

/// `discovery set`: changes the status or the metadata of an instance.
struct SetCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Change the status or the metadata of an instance.",
        discussion: """
            Use this command to change the weight or the status of an instance. The change lasts \
            until the instance's program registers again. Metadata keys that you do not name stay \
            as they are. To keep an instance out of traffic, use discovery drain.

            EXAMPLE
              $ discovery set demo.hello host-1 --status waiting
              $ discovery set demo.hello host-1 --meta weight=5

            \(CommandFailure.exitCodes)
            """,
        hints: ["--weight": "--meta weight=N"])

    @OptionGroup var instance: InstanceOptions

    @Option(help: "New status: up takes traffic, waiting does not. Default: no change.")
    var status: StatusArgument?

    @Option(
        help: ArgumentHelp(
            "Metadata to change, like weight=5. Repeat the flag for each key. Default: no change.",
            valueName: "key=value"))
    var meta: [Pair] = []

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        if status == nil, meta.isEmpty { throw ValidationError("Give --status or --meta.") }
        try Pair.check(meta)
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let (key, missing, isAbsent) = try instance.existing(at: registry)
        var fields = key.fields
        if let status { fields.append(("status", status.value)) }
        if !meta.isEmpty { fields.append(("metadata", Pair.json(meta))) }
        let answer = try registry.ask(.set, fields)
        // Nodes refuse a `set` as a whole if they do not know one of its instances.
        if answer.code == -400, isAbsent { throw .nothing(missing) }
        try format.confirm(try answer.checked(missing), "updated \(key.title)")
        if meta.contains(where: { $0.key == "weight" }) {
            MissingWeights.warn(about: API.AppName(env: key.env, appid: key.appid), at: registry)
        }
    }
}

/// `discovery cancel`: cancels an instance.
struct CancelCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel",
        abstract: "Deregister an instance.",
        discussion: """
            Use this command for an instance whose program has stopped. A program that still runs \
            registers again within 30 s. To take a running instance out of traffic, use discovery \
            drain instead.

            EXAMPLE
              $ discovery cancel demo.hello host-1

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: InstanceOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    @OptionGroup var removal: RemovalOptions

    func carryOut() throws(CommandFailure) { try removal.run(format, cancel) }

    private func cancel() throws(CommandFailure) {
        let registry = try nodes.connect()
        let (key, missing, _) = try instance.existing(at: registry)
        let answer = try registry.ask(.cancel, key.fields).checked(missing)
        try format.confirm(answer, "deregistered \(key.title)")
    }
}
