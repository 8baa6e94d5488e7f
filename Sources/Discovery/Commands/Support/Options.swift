internal import DiscoveryClientRules
internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Which nodes a command asks.
struct NodeOptions: ParsableArguments {
    @Option(
        "host:port",
        """
        Address of a registry node, or several separated by commas. The first node that \
        responds is used. The address of a node behind a proxy may end with a path. For TLS, \
        write https://host:port; discovery help forward lists the TLS variables. Default: the \
        environment variable DISCOVERY_NODES, else 127.0.0.1:7171.
        """)
    var server: String?

    /// `seconds`: see `Deadline.usual`.
    func connect(seconds: Int? = 30) throws(CommandFailure) -> RegistryConnection {
        try RegistryConnection(try addresses, until: try .usual(seconds: seconds))
    }

    /// For a command that runs until it is stopped.
    func connect(isFollowing: Bool, seconds: Int = 30) throws(CommandFailure) -> RegistryConnection
    {
        try isFollowing ? RegistryConnection(try addresses) : connect(seconds: seconds)
    }

    var addresses: [ServerAddress] {
        get throws(CommandFailure) {
            let given = server ?? Environment["DISCOVERY_NODES"]
            // People derive this name from the flag. The default node may be of another cluster.
            if given == nil, Environment["DISCOVERY_SERVER"] != nil {
                throw .broken("DISCOVERY_SERVER is no variable of discovery; use DISCOVERY_NODES")
            }
            return try NodeOptions.addresses(
                given ?? "\(ServerAddress.defaultNode)", of: "--server or DISCOVERY_NODES")
        }
    }

    /// The admin addresses that `--admin` names.
    static func adminAddresses(_ text: String?) throws(CommandFailure) -> [ServerAddress] {
        try addresses(
            text ?? Environment["DISCOVERY_ADMIN"] ?? "127.0.0.1:7172",
            of: "--admin or DISCOVERY_ADMIN")
    }

    /// Reads addresses with commas between them. `option`: where they were given.
    static func addresses(
        _ text: String, of option: String
    ) throws(CommandFailure) -> [ServerAddress] {
        let allowed = "an address like \"10.0.0.1:7171\" or \"https://10.0.0.1:7443\""
        var nodes: [ServerAddress] = []
        for item in text.split(separator: ",") {
            let item = item.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            guard let node = ServerAddress(url: item), !node.isWildcard, node.port > 0 else {
                // What comes before an @ is a token.
                let found = item.contains("@") ? "an address with a user" : "\"\(item)\""
                let advice = item.contains("@") ? "; put the token into DISCOVERY_TOKEN" : ""
                throw .broken(Message.wrong(option, found, mustBe: allowed + advice))
            }
            nodes.append(node)
        }
        if nodes.isEmpty { throw .broken(Message.wrong(option, "empty", mustBe: allowed)) }
        return nodes
    }
}

extension RegistryConnection {
    /// The zone of the node that answers.
    func nearestZone(_ seconds: Int?) throws(CommandFailure) -> String {
        try ask(.nodes, seconds: seconds).data([API.Node].self).first?.zone ?? ""
    }
}

/// Tables for people, or JSON for programs.
struct OutputOptions: ParsableArguments {
    @Flag("Print JSON instead of text.") var json = false

    func show(_ tree: JSONTree) throws(CommandFailure) {
        try CommandOutput.write(line: tree.json)
    }

    /// Confirms a write whose response has no data.
    func confirm(_ response: NodeResponse, _ sentence: String) throws(CommandFailure) {
        if json { try show(response.tree) } else { CommandOutput.note(sentence) }
        guard response.rawData["stored"] == .boolean(false) else { return }
        CommandOutput.note("warning: \(NodeResponse.unstored)")
    }
}

/// The app that a command is about.
struct AppOptions: ParsableArguments {
    @Argument("appid", "Name of the app.") var appID: String
}

/// The instance that a command is about, behind its app: `discovery why demo.hello host-3`.
struct HostOptions: ParsableArguments {
    @Argument(
        "hostname",
        """
        Name of the instance in the app. The commands why, drain, undrain, set and cancel also \
        take the ID of a Consul service.
        """)
    var hostname: String?
}

/// The apps that a command is about: at least one.
struct AppsOptions: ParsableArguments {
    @OptionGroup var names: AppNames

    func validate() throws {
        if names.appIDs.isEmpty { throw ValidationError("Give the name of an app.") }
    }

    var appIDs: [String] { names.appIDs }
}

struct AppNames: ParsableArguments {
    @Argument("appid", "Names of the apps.") var arguments: [String] = []

    /// Each name once. No name has a comma, so commas separate names too.
    var appIDs: [String] {
        var apps: [String] = []
        for app in arguments.flatMap({ $0.split(separator: ",").map(String.init) })
        where !apps.contains(app) {
            apps.append(app)
        }
        return apps
    }
}

/// The environment that an app is in.
struct EnvOptions: ParsableArguments {
    @Option(
        "name",
        """
        Deployment environment, like dev, uat or prod. Default: the environment variable \
        DEPLOY_ENV, or dev for a trial node (discovery serve without settings).
        """)
    var env: String?

    func value(at registry: RegistryConnection, seconds: Int? = nil) throws(CommandFailure)
        -> String
    {
        try Self.value(env, at: registry, seconds: seconds)
    }

    func app(_ given: String, at registry: RegistryConnection) throws(CommandFailure) -> API.AppName
    {
        try API.AppName(given, env: env, at: registry)
    }

    static func value(_ env: String?, at registry: RegistryConnection, seconds: Int? = nil)
        throws(CommandFailure) -> String
    {
        if let env = try valueIfAny(env, at: registry, seconds: seconds) { return env }
        throw .broken("give --env, or set the environment variable DEPLOY_ENV")
    }

    static func valueIfAny(_ env: String?, at registry: RegistryConnection, seconds: Int? = nil)
        throws(CommandFailure) -> String?
    {
        if let env = env ?? Environment["DEPLOY_ENV"] { return env }
        return try registry.nearestZone(seconds) == DefaultZoneAndEnv.zone
            ? DefaultZoneAndEnv.env : nil
    }
}

/// The zone that an instance or a caller is in.
struct ZoneOptions: ParsableArguments {
    @Option(
        "name",
        """
        Zone, like sh001. Default: the environment variable ZONE, else the zone of the node \
        that responds.
        """)
    var zone: String?

    func value(at registry: RegistryConnection, seconds: Int? = nil) throws(CommandFailure)
        -> String
    {
        if let zone = zone ?? Environment["ZONE"] { return zone }
        return try registry.nearestZone(seconds)
    }
}

/// Names one instance. Without a hostname it has that of this machine.
struct InstanceOptions: ParsableArguments {
    @OptionGroup var app: AppOptions

    @OptionGroup var host: HostOptions

    @OptionGroup var env: EnvOptions

    @OptionGroup var zone: ZoneOptions

    /// Throws a usage error for a name that nobody would find. Other commands take such names, so
    /// that an instance that has one can be cancelled.
    func checkNewName() throws {
        try NameArgument.check([
            ("the appid", app.appID), ("the hostname", host.hostname), ("--env", env.env),
            ("--zone", zone.zone),
        ])
    }

    private var givenName: String? { host.hostname ?? Environment["HOSTNAME"] }
    private var hostname: String { givenName ?? Machine.current().hostName }

    /// The registry is asked for what is not set, each node for at most `seconds`. `addresses`:
    /// those of a program, which is named after them.
    func key(at registry: RegistryConnection, seconds: Int? = nil, addresses: [String] = [])
        throws(CommandFailure) -> API.Key
    {
        var key = API.Key()
        key.zone = try zone.value(at: registry, seconds: seconds)
        key.env = try env.value(at: registry, seconds: seconds)
        key.appid = app.appID
        key.hostname = givenName ?? UsualName.of(addresses: addresses, on: hostname)
        return key
    }

    /// The same for an instance that is there, which an ID may name. Without a zone it may be in
    /// another zone, unless the usual zone has or remembers an instance of that name: a repeated
    /// deregistration must not go on to a namesake. `missing`: the message if there is none.
    func existing(at registry: RegistryConnection) throws(CommandFailure)
        -> (key: API.Key, missing: String, isAbsent: Bool)
    {
        var key = API.Key()
        key.zone = try zone.value(at: registry)
        let name = try env.app(app.appID, at: registry)
        var names = try InstanceNames(hostname, of: name, zone: key.zone, at: registry)
        var hint = names.hint
        if !names.isRegistered, zone.zone ?? Environment["ZONE"] == nil, host.hostname != nil,
            let other = names.zones.first
        {
            if names.isKnown {
                hint = "; there is one with --zone \(other)"
            } else if names.zones.count > 1 {
                let all = names.zones.prefix(10).joined(separator: ", ")
                throw .broken("\(hostname) is in several zones, so give --zone: \(all)")
            } else {
                CommandOutput.note("\(hostname) is in the zone \(other)")
                (key.zone, names.zone, hint) = (other, other, "")
            }
        }
        (key.env, key.appid, key.hostname) = (name.env, name.appid, try names.hostname)
        return (key, "no such instance; check its name, --zone and --env\(hint)", names.isAbsent)
    }
}

extension API.Key {
    /// How a confirmation names the instance.
    var title: String { "\(hostname) of \(env)/\(appid) in \(zone)" }
}

/// Makes a removal repeatable.
struct RemovalOptions: ParsableArguments {
    @Flag("Exit with 0 if there is nothing to remove.") var ifExists = false

    func run(_ format: OutputOptions, _ remove: () throws(CommandFailure) -> Void)
        throws(CommandFailure)
    {
        do throws(CommandFailure) {
            try remove()
        } catch {
            guard case .negative = error, ifExists else { throw error }
            if format.json { return try format.show(.record(["existed": .boolean(false)])) }
            error.tell()
        }
    }
}

enum NameArgument {
    /// Throws a usage error for a name that would match nothing.
    static func check(_ names: [(what: String, name: String?)]) throws {
        for case (let what, let name?) in names
        where KeyField.isPadded(name) || !(name.isEmpty || KeyField.isSound(name.utf8.span)) {
            throw ValidationError(
                Message.wrong(
                    what, "\"\(Message.shown(name))\"",
                    mustBe: "\(KeyField.unpaddedRule), and without control characters."))
        }
    }
}
