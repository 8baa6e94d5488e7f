internal import DiscoveryHTTP
internal import DiscoveryPlatform
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// Carries out the commands `serve` and `check-config`.
package enum Server {
    /// Runs a node until it is stopped. `file` is the path of the configuration, if there is one.
    /// Throws `ConfigurationProblems`, the `LoopError` that kept the node from starting, or
    /// `WritesNotStored`. Main thread only.
    package static func run(
        file: String?, flags: ConfigurationFlags,
        protocols: [any RegistryProtocol.Type] = Protocols.builtIn
    ) throws {
        let loaded = try load(file, flags, protocols)
        let settings = loaded.configuration.log
        let log = LogQueue(settings.format, pause: LogQueue.pauseBriefly) {
            StandardStream.error.write($0)
        }
        // A second is enough for a log collector that reads. One that does not read must not delay
        // the exit.
        defer { log.flush(milliseconds: 1_000) }
        let logger = Logger(settings: settings) { log.append($0) }
        report(loaded, to: logger)
        try Daemon(loaded: loaded, file: file, logger: logger, log: log) {
            () throws(ConfigurationProblems) in
            try load(file, flags, protocols)
        }.run()
    }

    /// The settings in effect as lines of TOML, followed by comments about unwise and ignored ones.
    package static func check(file: String) throws(ConfigurationProblems) -> [String] {
        let (environment, omission) = ServiceEnvironment.environment(forChecking: file)
        let loaded: Configuration.Loaded
        do {
            loaded = try load(file, ConfigurationFlags(), Protocols.builtIn, environment)
        } catch {
            throw ConfigurationProblems(all: error.all + (omission.map { [.refused($0)] } ?? []))
        }
        // Also while rights are off: an operator checks the file before turning them on.
        var warnings = try checkACLs(loaded.configuration)
        try loaded.configuration.checkListeners(in: file)
        warnings += try checkCertificate(loaded.configuration)
        warnings += FilePermissions.warnings(about: loaded.configuration)
        return loaded.effective.map(\.description)
            + (try checkSchedules(
                loaded.configuration.scheduler, env: loaded.configuration.identity.env))
            + loaded.configuration.advice.map { "# advice: \($0)" }
            + warnings.map { "# warning: \($0)" }
            + loaded.ignoredKeys.map {
                "# ignored: \($0) is used by bilibili/discovery only"
            }
    }

    /// Returns the warnings about the certificate.
    private static func checkCertificate(_ configuration: Configuration)
        throws(ConfigurationProblems) -> [String]
    {
        let tls = try NodeTLS.read(configuration.tls)?.value
        guard let problem = tls?.problem(withAddressOf: configuration) else { return [] }
        // Without TLS between nodes, all callers may use another name, such as a load balancer's.
        if configuration.tls.coversPeers { throw ConfigurationProblems(problem) }
        return [problem]
    }

    /// Returns the warnings about the ACL file.
    private static func checkACLs(_ configuration: Configuration) throws(ConfigurationProblems)
        -> [String]
    {
        let path = configuration.auth.file
        let clusterTokens = try configuration.admission.readTokens()
        if path.isEmpty { return [] }
        let principals = try Principals(try ConfigurationFile(path: path))
        try principals.requireUnknown(clusterTokens: clusterTokens)
        let patterns = principals.all.flatMap { $0.readable ?? $0.write }
        return Set(patterns.map { String(decoding: $0.env, as: UTF8.self) }).sorted()
            .compactMap { Message.caseWarning(of: $0, known: configuration.identity.env, in: path) }
    }

    /// Returns comments on the files. Throws if a node would ignore a file.
    private static func checkSchedules(_ settings: SchedulerSettings, env: String)
        throws(ConfigurationProblems)
        -> [String]
    {
        if settings.folder.isEmpty { return [] }
        var files = settings.files
        var (problems, warnings): ([ConfigurationError], [String?]) = ([], [])
        for news in files.look().news {
            switch news {
            case .wrong(let path, let problem, _):
                problems.append(.unreadable(path: path, reason: problem))
            case .ignored(let path):
                problems.append(.unreadable(path: path, reason: "its name does not end in .json"))
            case .taken(let path, let app, _):
                warnings.append(Message.caseWarning(of: app.envName, known: env, in: path))
            case .dropped: break
            }
        }
        if !problems.isEmpty { throw ConfigurationProblems(all: problems) }
        return ["# schedules from files: \(files.inEffect.count)"]
            + warnings.compactMap { $0.map { "# warning: \($0)" } }
    }

    private static func load(
        _ file: String?, _ flags: ConfigurationFlags, _ protocols: [any RegistryProtocol.Type],
        _ environment: ConfigurationEnvironment = .current()
    ) throws(ConfigurationProblems) -> Configuration.Loaded {
        try Configuration.load(
            file: file.map { path throws(ConfigurationProblems) in
                try ConfigurationFile(path: path)
            },
            flags: flags, environment: environment, machine: .current(), protocols: protocols)
    }

    /// Logs what an operator should know before the first request. Raises the limit of open files.
    private static func report(_ loaded: Configuration.Loaded, to logger: Logger) {
        if loaded.isTrial {
            logger.notice(
                """
                no settings are given: this is a trial node. It joins no cluster and ignores \
                DISCOVERY_NODES. Start real nodes with --config
                """)
        }
        let folder = loaded.configuration.store.folder
        if folder.isEmpty {
            logger.notice("no store: the records are only in memory")
        } else {
            logger.notice("store in \(folder)")
        }
        for sentence in loaded.configuration.advice { logger.warning("\(sentence)") }
        if !loaded.ignoredKeys.isEmpty {
            logger.debug(
                "ignored settings that only bilibili/discovery uses",
                metadata: ["keys": "\(loaded.ignoredKeys.joined(separator: " "))"])
        }
        let files = Machine.raiseOpenFilesLimit()
        let wanted = loaded.configuration.http.connectionsMax
        if files < wanted {
            logger.warning(
                "the limit of open files (ulimit -n) is lower than limits.connections_max",
                metadata: ["files": "\(files)", "connections_max": "\(wanted)"])
        }
    }
}
