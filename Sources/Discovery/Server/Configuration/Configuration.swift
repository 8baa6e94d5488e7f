internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// All settings of a node: who it is, where it listens, how much it may hold.
///
/// A value: read at the start and at each reload, then shared by every thread. `load` is the only
/// way to get one from outside, so every value in it has passed its rule.
struct Configuration: Sendable, Equatable {
    var identity: NodeIdentity
    /// Where the registry is served. Port 0 lets the system choose (tests do).
    var listen = ServerAddress.defaultNode
    /// The address that clients and other nodes are told to call. Never a wildcard address. Port 0
    /// stands for the port that `listen` got.
    var advertise = ServerAddress.defaultNode
    /// Where `/metrics`, `/livez` and `/readyz` are served. Nil serves them nowhere. Loopback by
    /// default because they tell a stranger too much.
    var admin: ServerAddress? = ServerAddress(host: "127.0.0.1", port: 7172)
    var adminAccess = AdminSettings()
    /// Empty: none; see `ClusterIdentity`.
    var clusterName = ""
    /// How many event loops share the listening port.
    var loops = 1
    var engine = HTTPEngine.evhttp
    /// Their `X-Forwarded-For` names the client.
    var trustedProxies: [AddressRange] = []
    /// The configured nodes of this zone. This node may be among them.
    var nodes: [ServerAddress] = []
    /// The nodes of the other zones, ordered by zone name.
    var zones: [RemoteZone] = []
    /// What the other modules are started with. Their own settings have the defaults.
    var node = NodeSettings()
    var bilibiliNodes = BilibiliSettings()
    var wire = WireSettings()
    var http = HTTPLimits()
    /// Megabytes that instances, answers and unfinished requests may take.
    var memoryMegabytes = 0
    var clients = ClientSettings()
    var checks = CheckSettings()
    var admission = NodeAdmission()
    var auth = AuthSettings()
    var tls = TLSSettings()
    var protocols = Protocols()
    var scheduler = SchedulerSettings()
    var store = StoreSettings()
    /// Where `AuditLog` writes. Empty: nowhere.
    var auditFile = ""
    var log = LogSettings()
    /// How many apps `/metrics/apps` shows.
    var metricsAppsMax = 10_000

    /// More loops would only wait for the one serial queue.
    static let loopsRange = 1...64
    /// The highest default: the serial queue keeps up with about this many loops.
    static let loopsDefaultMax = 4
    /// How many other zones there may be. Each costs a contact and an outbox.
    static let zonesMax = 64
    /// Addresses in `nodes`, and in each entry of `zones`.
    static let nodesMax = 64
    /// Addresses in `nodes` and `zones` together. Each of them is called for ever, even without an
    /// answer.
    static let seedsMax = 256

    /// The files with credentials that the node reads.
    var paths: [String] { admission.paths + auth.paths + tls.paths }

    /// One sentence for each setting that is allowed but unwise. Logged as warnings at the start.
    var advice: [String] {
        let isExposed = adminAccess.needsToken && !adminAccess.usesTLS && admin?.isLoopback == false
        let exposure = "admin.auth sends tokens over the network in plain text: set admin.tls"
        return registryAdvice + admission.advice + (isExposed ? [exposure] : [])
    }
}

/// Name and place of the node: the `[env]` table, as in the file of a bilibili node.
struct NodeIdentity: Sendable, Equatable {
    /// The region of the data centre, such as `sh`. Only passed on to others. May be empty.
    var region = ""
    /// The data centre. Instances are grouped and replicated by it, so it is never guessed.
    var zone: String
    /// The deployment environment: `dev`, `uat`, `prod`. Never guessed either.
    var env: String
    /// The hostname that this node registers itself with. Unique among the nodes.
    var host: String

    fileprivate static let trial = [
        ("zone", DefaultZoneAndEnv.zone), ("DeployEnv", DefaultZoneAndEnv.env),
    ].map {
        SettingEntry(
            origin: SettingReader.builtIn, spelling: "env.\($0)", table: "env", key: $0,
            value: .string($1))
    }

    /// Names are copied into every answer. Longer ones are mistakes.
    static let nameBytesMax = 255
}

/// Another data centre and the nodes that are known in it.
struct RemoteZone: Sendable, Equatable {
    var name: String
    var nodes: [ServerAddress]
}

extension Configuration {
    /// A configuration, with what is printed and logged about it.
    struct Loaded: Sendable, Equatable {
        var configuration: Configuration
        /// Every key with the value in effect, as a line of TOML, in the order of the sections.
        var effective: [EffectiveSetting]
        /// Keys of bilibili/discovery that were found in the file and mean nothing here.
        var ignoredKeys: [String]
        /// Every key that may stand in a file, spelled as documented.
        var knownKeys: [String]
        /// The keys that are not left to their defaults, in lower case.
        var givenKeys: Set<String>
        /// Whether neither a file nor a zone, an env or `--node` is given. Such a node is for
        /// trying things out, and stays on its own.
        var isTrial: Bool { circumstances.isTrial }
        fileprivate var entries: [SettingEntry]
        fileprivate var circumstances: Circumstances

        /// These settings where `isTaken` is true for the key in lower case, and otherwise those of
        /// `running`. Throws if the two do not fit together.
        func taking(over running: Loaded, where isTaken: (String) -> Bool)
            throws(ConfigurationProblems) -> Loaded
        {
            var reader = SettingReader(origin: circumstances.file ?? SettingReader.builtIn)
            for entry in entries where isTaken(entry.path.lowercased()) { reader.add(entry) }
            for entry in running.entries where !isTaken(entry.path.lowercased()) {
                reader.add(entry)
            }
            let protocols = configuration.protocols.all.map { type(of: $0) }
            return try Configuration.load(&reader, in: circumstances, protocols: protocols)
        }
    }

    /// What the defaults depend on.
    fileprivate struct Circumstances: Sendable, Equatable {
        let file: String?
        let stateHome: String
        let machine: Machine
        let isTrial: Bool
    }

    /// Reads and checks all settings. Flags win over the file, the file over the environment, and
    /// the environment over the defaults.
    ///
    /// All mistakes are reported at once, so that a start is not repeated for each of them.
    static func load(
        file: ConfigurationFile?, flags: ConfigurationFlags, environment: ConfigurationEnvironment,
        machine: Machine, protocols: [any RegistryProtocol.Type] = Protocols.builtIn
    ) throws(ConfigurationProblems) -> Loaded {
        var reader = SettingReader(origin: file?.path ?? SettingReader.builtIn)
        if let file {
            for entry in file.entries { reader.add(entry) }
            for table in file.tables { reader.add(table: table) }
        }
        for entry in flags.entries { reader.override(with: entry) }
        // A client's variables must not make a laptop's node join. A node that others can reach is
        // meant to join, and lacks its zone by mistake.
        let isExposed = flags.listen.flatMap { ServerAddress($0) }?.isLoopback == false
        let isTrial =
            file == nil && flags.isPlaceless && environment.isPlaceless
            && !(isExposed && environment.hasNodes)
        for entry in environment.entries where !isTrial || entry.key != "nodes" {
            reader.fillGap(with: entry)
        }
        for entry in isTrial ? NodeIdentity.trial + Protocols.trial : [] {
            reader.fillGap(with: entry)
        }
        let circumstances = Circumstances(
            file: file?.path, stateHome: environment.stateHome, machine: machine, isTrial: isTrial)
        return try load(&reader, in: circumstances, protocols: protocols)
    }

    private static func load(
        _ reader: inout SettingReader, in circumstances: Circumstances,
        protocols: [any RegistryProtocol.Type]
    ) throws(ConfigurationProblems) -> Loaded {
        var configuration = Configuration(
            reading: &reader, file: circumstances.file, stateHome: circumstances.stateHome,
            machine: circumstances.machine, protocols: protocols)
        let isLocalTrial = circumstances.isTrial && configuration.listen.isLoopback
        if isLocalTrial { configuration.checks.allowLoopback() }
        configuration.node.withholdsShortApps = !isLocalTrial
        reader.rejectUnknown()
        if !reader.problems.isEmpty {
            throw ConfigurationProblems(all: reader.problems)
        }
        return Loaded(
            configuration: configuration, effective: reader.effective,
            ignoredKeys: reader.ignoredKeys,
            knownKeys: reader.knownKeys, givenKeys: reader.givenKeys,
            entries: reader.givenEntries, circumstances: circumstances)
    }

    private init(
        reading reader: inout SettingReader, file: String?, stateHome: String, machine: Machine,
        protocols: [any RegistryProtocol.Type]
    ) {
        identity = NodeIdentity(reading: &reader, machine: machine)
        nodes = reader.endpoints("nodes", countMax: Self.nodesMax)
        // The example of bilibili/discovery 1.0 has the key in this place, where no node reads it.
        reader.ignore("env.nodes")
        let protectsStart = reader.boolean("enableprotect", default: false)
        zones = reader.zones("zones", zonesMax: Self.zonesMax, nodesMax: Self.nodesMax)
        // The nodes of its own zone would be told everything twice if they were listed here too.
        if let own = zones.first(where: { $0.name == identity.zone }) {
            reader.reject(
                "zones.\(own.name)", found: "this node's own zone",
                allowed: "another zone: put the nodes of this zone into the key nodes")
        }
        let seedCount = zones.reduce(nodes.count) { $0 + $1.nodes.count }
        if seedCount > Self.seedsMax {
            let allowed = Rule.count(
                Self.seedsMax, of: "in nodes and zones together")
            reader.reject("zones", found: "\(seedCount) addresses", allowed: allowed)
        }
        listen = reader.endpoint("httpServer.addr", default: listen)
        loops = reader.integer(
            "httpServer.loops",
            default: min(max(machine.cores, 1), Self.loopsDefaultMax), in: Self.loopsRange)
        engine = reader.choice("httpServer.engine", default: engine)
        trustedProxies = reader.addressRanges("httpServer.trusted_proxies", countMax: 256)
        // The Go SDK gives up after 40 s.
        let requestMilliseconds = reader.duration(
            "httpServer.timeout", default: 40_000, in: 1000...3_600_000)
        for key in ["network", "readTimeout", "writeTimeout"] {
            reader.ignore("httpServer.\(key)")
        }
        readLimits(&reader, machine: machine, nodeCount: seedCount)
        advertise = Self.advertise(reading: &reader, listen: listen, machine: machine)
        let configuredListen = listen
        // A node serves the address that it announces, and `::` takes IPv4 too.
        if listen.host == "0.0.0.0", advertise.host.contains(":"),
            machine.addresses.contains(advertise.host)
        {
            listen.host = "::"
        }
        admin = reader.optionalEndpoint("admin.listen", default: admin)
        metricsAppsMax = reader.integer(
            "metrics.apps_max", default: metricsAppsMax, in: 0...1_000_000)
        readRegistry(&reader, protectsStart: protectsStart)
        checks = CheckSettings(reading: &reader)
        readPolls(&reader, requestSeconds: requestMilliseconds / 1000)
        readCalls(&reader)
        readCluster(&reader)
        auth = AuthSettings(reading: &reader, admission: admission)
        admission.trustsLoopback = reader.boolean(
            "auth.trust_loopback", default: auth.mode != .enforce)
        node.isolatesApps = auth.mode == .enforce
        tls = TLSSettings(reading: &reader)
        node.dialedPort = tls.isOnly ? DialedPort(tls: tls.listen?.port) : DialedPort()
        adminAccess = AdminSettings(reading: &reader, tls: tls, admission: admission, auth: auth)
        self.protocols = Protocols(protocols, reading: &reader)
        node.addressesOverlap = self.protocols.addressesOverlap
        checkTLSOnly(&reader)
        readNodeMeta(&reader)
        scheduler = SchedulerSettings(reading: &reader, file: file)
        store = StoreSettings(
            reading: &reader, home: stateHome, env: identity.env, listen: configuredListen,
            isAlone: (nodes + zones.flatMap(\.nodes)).allSatisfy { [advertise] in
                $0 == advertise || $0.leads(to: configuredListen)
            })
        auditFile = reader.path("audit.file")
        log = LogSettings(reading: &reader)
        node.region = identity.region
        node.version = Version.number
        node.zone = identity.zone
        node.env = identity.env
        node.hostname = identity.host
        bilibiliNodes.region = Array(identity.region.utf8)
    }

    /// The address that others are told: the setting, or else the listening address. Instead of a
    /// wildcard it is the machine's first address that is not loopback. A link-local address is the
    /// last resort, because some platforms give every container the same one.
    private static func advertise(
        reading reader: inout SettingReader, listen: ServerAddress, machine: Machine
    ) -> ServerAddress {
        let key = "cluster.advertise"
        if let given = reader.endpointIfPresent(key) {
            if given.isWildcard {
                reader.reject(key, found: "\"\(given)\"", allowed: Rule.reachableAddress)
            }
            return given
        }
        var chosen = listen
        if listen.isWildcard {
            let routable = machine.addresses.first { IPAddress($0)?.isLinkLocal != true }
            guard let address = routable ?? machine.addresses.first else {
                reader.reject(
                    key, found: "missing",
                    allowed: "\(Rule.reachableAddress), because httpServer.addr is \"\(listen)\" "
                        + "and the machine has only loopback addresses")
                return listen
            }
            chosen.host = address
        }
        reader.note(key, "\"\(chosen)\"")
        return chosen
    }
}

extension NodeIdentity {
    fileprivate init(reading reader: inout SettingReader, machine: Machine) {
        region = reader.name("env.region", default: "")
        zone = reader.requiredName("env.zone", elsewhere: "ZONE or --zone")
        host = reader.requiredName(
            "env.host", default: machine.hostName, elsewhere: "HOSTNAME or --host")
        env = reader.requiredName("env.DeployEnv", elsewhere: "DEPLOY_ENV or --env")
    }
}
