internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// Which nodes a command asks.
struct NodeOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Address of a registry node, or several separated by commas. The first node that \
            responds is used. The address of a node behind a proxy may end with a path. For TLS, \
            write https://host:port; discovery help forward lists the TLS variables. Default: the \
            environment variable DISCOVERY_NODES, else 127.0.0.1:7171.
            """, valueName: "host:port"))
    var server: String?

    func connect() throws(CommandFailure) -> RegistryConnection {
        try RegistryConnection(try addresses)
    }

    var addresses: [Endpoint] {
        get throws(CommandFailure) {
            let variable = server == nil ? DeprecatedUsage.nodesVariable() : nil
            return try NodeOptions.addresses(
                server ?? variable?.value ?? "127.0.0.1:7171",
                of: "--server or \(variable?.name ?? Aliases.nodesVariable.new)")
        }
    }

    /// The admin addresses that `--admin` names.
    static func adminAddresses(_ text: String?) throws(CommandFailure) -> [Endpoint] {
        try addresses(
            text ?? Environment["DISCOVERY_ADMIN"] ?? "127.0.0.1:7172",
            of: "--admin or DISCOVERY_ADMIN")
    }

    /// Reads addresses with commas between them. `option`: where they were given.
    static func addresses(
        _ text: String, of option: String
    ) throws(CommandFailure) -> [Endpoint] {
        let allowed = "an address like \"10.0.0.1:7171\" or \"https://10.0.0.1:7443\""
        var nodes: [Endpoint] = []
        for item in text.split(separator: ",") {
            let item = item.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            guard let node = Endpoint(url: item), !node.isWildcard, node.port > 0 else {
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
    fileprivate func nearestZone(_ seconds: Int) throws(CommandFailure) -> String {
        try get(.nodes, [], seconds: seconds).checked("").data.items.first?["zone"].text ?? ""
    }
}

/// Tables for people, or JSON for programs.
struct OutputOptions: ParsableArguments {
    @Flag(help: "Print JSON instead of text.")
    var json = false

    func show(_ tree: JSONTree) throws(CommandFailure) {
        try CommandOutput.write(line: tree.json)
    }
}

/// The app that a command is about.
struct AppOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("Name of the app.", valueName: "appid"))
    var argument: String?

    /// The parameter of the API has this name, so people try it.
    @Option(name: .customLong("appid"), help: .hidden)
    var option: String?

    func validate() throws {
        if (argument == nil) == (option == nil) {
            throw ValidationError("Give the name of one app.")
        }
    }

    var appID: String { argument ?? option ?? "" }
}

/// The instance that a command is about, behind its app: `discovery why demo.hello host-3`.
struct HostOptions: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            """
            Name of the instance in the app. The commands why, drain, undrain, set and cancel also \
            take the ID of a Consul service.
            """, valueName: "hostname"
        ))
    var argument: String?

    @Option(name: .customLong("hostname"), help: .hidden)
    var option: String?

    func validate() throws {
        if argument != nil, option != nil { throw ValidationError("Give one hostname.") }
    }

    var hostname: String? { argument ?? option }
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
    @Argument(help: ArgumentHelp("Names of the apps.", valueName: "appid"))
    var arguments: [String] = []

    @Option(name: .customLong("appid"), help: .hidden)
    var options: [String] = []

    /// Each name once. No name has a comma, so commas separate names too.
    var appIDs: [String] {
        var apps: [String] = []
        for app in (arguments + options).flatMap({ $0.split(separator: ",").map(String.init) })
        where !apps.contains(app) {
            apps.append(app)
        }
        return apps
    }
}

/// The environment that an app is in.
struct EnvOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Deployment environment, like dev, uat or prod. Default: the environment variable \
            DEPLOY_ENV, or dev for a trial node (discovery serve without settings).
            """, valueName: "name"))
    var env: String?

    func value(
        at registry: RegistryConnection, seconds: Int = 10
    ) throws(CommandFailure) -> String {
        try Self.value(env, at: registry, seconds: seconds)
    }

    static func value(_ env: String?, at registry: RegistryConnection, seconds: Int = 10)
        throws(CommandFailure) -> String
    {
        if let env = env ?? Environment["DEPLOY_ENV"] { return env }
        if try registry.nearestZone(seconds) == Trial.zone {
            return Trial.env
        }
        throw .broken("give --env, or set the environment variable DEPLOY_ENV")
    }
}

/// The zone that an instance or a caller is in.
struct ZoneOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Zone, like sh001. Default: the environment variable ZONE, else the zone of the node \
            that responds.
            """, valueName: "name"))
    var zone: String?

    func value(
        at registry: RegistryConnection, seconds: Int = 10
    ) throws(CommandFailure) -> String {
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

    /// The instance as parameters of a request. The registry is asked for what is not set, each
    /// node for at most `seconds`.
    func fields(
        at registry: RegistryConnection, seconds: Int = 10
    ) throws(CommandFailure) -> [(String, String)] {
        let hostname =
            host.hostname ?? Environment["HOSTNAME"] ?? Machine.current().hostName
        return [
            ("zone", try zone.value(at: registry, seconds: seconds)),
            ("env", try env.value(at: registry, seconds: seconds)),
            ("appid", app.appID), ("hostname", hostname),
        ]
    }
}

extension InstanceOptions {
    /// The same for an instance that is there, which an ID may name. Without a zone it may be in
    /// another zone, unless the usual zone has or remembers an instance of that name: a repeated
    /// deregistration must not go on to a namesake.
    func existing(at registry: RegistryConnection) throws(CommandFailure)
        -> (fields: [(String, String)], hint: String)
    {
        var value = Dictionary(try fields(at: registry)) { $1 }
        let (given, env) = (value["hostname"] ?? "", value["env"] ?? "")
        var names = try InstanceNames(
            given, of: app.appID, env: env, zone: value["zone"], at: registry)
        var hint = names.hint
        if !names.isListed, zone.zone ?? Environment["ZONE"] == nil, host.hostname != nil {
            let zones = try InstanceNames.zones(of: given, in: app.appID, env: env, at: registry)
            if names.isKnown, let other = zones.first {
                hint = Message.shown("; there is one with --zone \(other)")
            }
            if !names.isKnown, zones.count > 1 {
                let all = zones.prefix(10).joined(separator: ", ")
                throw .broken(Message.shown("\(given) is in several zones, so give --zone: \(all)"))
            }
            if !names.isKnown, let other = zones.first {
                StandardStream.error.write(line: Message.shown("\(given) is in the zone \(other)"))
                (value["zone"], hint) = (other, "")
                names = try InstanceNames(given, of: app.appID, env: env, zone: other, at: registry)
            }
        }
        value["hostname"] = try names.hostname
        return (value.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }, hint)
    }
}

/// Makes a removal repeatable.
struct RemovalOptions: ParsableArguments {
    @Flag(help: "Exit with 0 if there is nothing to remove.")
    var ifExists = false

    func run(_ format: OutputOptions, _ remove: () throws(CommandFailure) -> Void)
        throws(CommandFailure)
    {
        do throws(CommandFailure) {
            try remove()
        } catch {
            guard case .nothing = error, ifExists else { throw error }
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

extension RegistryConnection.Answer {
    /// Returns the answer if its code is 0, and throws otherwise. `what` is the message for -404,
    /// which means that nothing was found.
    func checked(_ what: String) throws(CommandFailure) -> RegistryConnection.Answer {
        switch code {
        case 0: return self
        case -404: throw .nothing(what)
        default: throw .refused(code: code, message: message)
        }
    }
}
