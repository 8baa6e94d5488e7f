internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// The parts of a running node that are made before its registry and its loops.
struct NodeServices: Sendable {
    /// nil: without a folder.
    let scheduler: FileWatcher<SchedulerFolder>?
    let store: StoreWriter
    let audit: AuditLog
    let rights: Rights
    let peers: FileWatcher<FileSet<PeerGuard>>
    let shared: SharedSettings
    let peerProblems: PeerProblems
    let loss = PacketLoss()
    /// nil: without TLS.
    let tls: FileWatcher<FileSet<NodeTLS>>?
    let memory: MemoryBudget
    let loops: [LoopHandle]
    /// One for each loop.
    let rates: [RateLimiter]
    private let logger: Logger

    /// Throws if a file that the configuration names cannot be used.
    init(_ loaded: Configuration.Loaded, logger: Logger) throws {
        let configuration = loaded.configuration
        self.logger = logger
        scheduler = SchedulerFolder(
            settings: configuration.scheduler, env: configuration.identity.env, logger: logger
        )
        .map(FileWatcher.init)
        store = StoreWriter(settings: configuration.store, logger: logger)
        audit = AuditLog(path: configuration.auditFile, logger: logger)
        rights = Rights(try Rights.read(configuration.auth), logger: logger, audit: audit)
        try rights.principals?.requireUnknown(
            clusterTokens: try configuration.admission.readTokens())
        let admission = try PeerGuard.read(configuration.admission)
        admission.value.known.ownAddress = configuration.advertise.description
        peers = FileWatcher(FileSet(admission, logger: logger, audit: audit))
        shared = SharedSettings(loaded, rights: rights, scheduler: scheduler)
        peerProblems = PeerProblems(shared: shared)
        tls = try NodeTLS.read(configuration.tls, atStart: true).map { [audit] in
            if let problem = $0.value.problem {
                logger.error("[tls]: \(problem)")
            }
            return FileWatcher(FileSet($0, logger: logger, audit: audit))
        }
        // A quarter is left for the program, for gaps between allocated blocks, and for evhttp.
        memory = MemoryBudget(bytesMax: (configuration.memoryMegabytes << 20) / 4 * 3)
        loops = LoopGroup.makeHandles(count: configuration.loops)
        rates = loops.map { _ in RateLimiter(settings: configuration.clients) }
    }

    /// Takes new tokens, rights and certificates from their files from now on.
    func watchFiles() {
        peers.start { peers in
            for loop in loops { loop.tell { $0.take(peers) } }
        }
        rights.watch()
        tls?.start { tls in
            for loop in loops {
                loop.replaceCertificate(by: tls.certificate, reserved: tls.adminCertificate)
            }
        }
    }

    /// Puts the settings into effect that can change while the node runs. `keys` have changed.
    /// Throws, and changes nothing, if a file that these settings name cannot be used.
    /// Returns warnings about files that are wrong, but would not stop a start.
    func apply(
        _ configuration: Configuration, changed keys: Set<String>,
        certificates: FileReading<NodeTLS>?
    )
        throws(ConfigurationProblems) -> [String]
    {
        func hasChanged(_ table: String) -> Bool { keys.contains { $0.hasPrefix(table) } }
        // The rights are read even if they stay as they are: the next start needs them.
        let rules = try Rights.read(configuration.auth, replacing: rights.rules)
        try rules.value.principals?.requireUnknown(
            clusterTokens: try configuration.admission.readTokens())
        let admission = try PeerGuard.read(configuration.admission, known: peers.status.value.known)
        // The last step that can fail, and the first that changes something.
        if hasChanged("audit.") { try audit.move(to: configuration.auditFile) }

        peers.update { $0.replace(by: admission) }
        if hasChanged("auth.") { rights.replace(by: rules) }
        if hasChanged("tls."), let certificates { tls?.update { $0.replace(by: certificates) } }
        for loop in loops {
            loop.replaceLimits(by: configuration.http)
            loop.tell { $0.take(configuration) }
        }
        for rate in rates { rate.change(to: configuration.clients) }
        logger.setLevel(configuration.log.level)
        shared.follow(configuration)

        var warnings: [String] = []
        if let problem = certificates?.value.problem {
            warnings.append("[tls]: \(problem)")
        }
        if let scheduler, scheduler.status.problems > 0 {
            warnings.append("[scheduler]: a file cannot be used; the log says why")
        }
        return warnings
    }
}
