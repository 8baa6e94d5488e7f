internal import CDiscoveryCrash
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire
internal import Dispatch
internal import Glibc
internal import Synchronization

/// A running node, from its configuration to the end of the process.
///
/// The loops start first, with the public port still closed. Then the node judges and loads its
/// store, and asks the other nodes what they hold. After that it opens the port and announces
/// itself. After a signal it tells the other nodes that it leaves, serves for one more second, and
/// ends.
struct Daemon {
    let loaded: Configuration.Loaded
    /// The path of the configuration, if it has one.
    let file: String?
    let logger: Logger
    /// Where `logger` writes to.
    let log: LogQueue
    /// Reads the configuration again.
    let load: @Sendable () throws(ConfigurationProblems) -> Configuration.Loaded
    private let manager = ServiceManager()

    private var configuration: Configuration { loaded.configuration }

    /// How long the node may take between the sync at the start and listening.
    private static let opening = 30 * TimeSpan.second
    /// How long the node goes on serving after the signal. Clients that were answered -503 ask once
    /// more before they go to another node.
    private static let farewell = TimeSpan.second
    /// How much longer the node may take to send writes that other nodes have not acknowledged.
    private static let flush = TimeSpan.second
    /// How long the node may take to write the rest of its records to the store. For the writes of
    /// clients, the time begins anew whenever the store gets on.
    private static let save = 10 * TimeSpan.second
    private static let flushCheckMicroseconds: UInt32 = 10_000

    /// Runs until SIGTERM or SIGINT. Throws if the node cannot start, and `WritesNotStored` if it
    /// ends before its store has everything. Main thread only.
    func run() throws {
        discovery_trace_crashes()
        let signals = blockSignals()
        let terminal = InputTerminal()
        LoopLog.redirect(to: logger)
        #if DEBUG
        logger.notice(
            "this build is not optimised: use it neither for benchmarks nor in production")
        #endif
        let services = try NodeServices(loaded, logger: logger)
        let reloader = SettingsReloader(loaded, services: services, logger: logger, load: load)
        let opener = ListenerOpener()
        let context = makeContext(services, reloader: reloader, onOpening: opener.begin)
        let group = try startLoops(services, context)
        // The ports are bound by now, so a start on a taken port leaves no folder behind.
        try services.store.open(clusterName: configuration.clusterName)
        allowProbes(ownPorts: group.ports, context)
        services.watchFiles()
        opener.prepare { cause, isFirst in
            guard openListeners(context) else { return false }
            if cause == .waiting { tellWaiting() } else { announce(group, context) }
            if isFirst { showLife(context) }
            return true
        }
        services.scheduler?.start { tellNode(.scheduled($0), context) }
        services.audit.note("started", ["version": Version.number])
        if !configuration.node.cluster.configured.isEmpty {
            // The seeds may be asked twice: about the store, and for the registry.
            let startupSync = 2 * configuration.node.cluster.joinTimeout + Daemon.opening
            manager.askForTime(seconds: startupSync / TimeSpan.second)
        }
        services.store.start { tellNode($0, context) }

        let signal = wait(for: signals, terminal, reloader)

        opener.cancel()
        services.scheduler?.stop()
        manager.tellStopping()
        logger.notice("stopping", metadata: ["signal": "\(signal)"])
        services.audit.note("stopping", ["signal": signal])
        services.store.hurry()
        stop(group, context, services.store)
        services.store.close()
        services.audit.flush()
        let unstored = context.queue.look { $0.countUnstored() }
        guard unstored == 0 else {
            logger.error(
                "stopped, but acknowledged writes were not stored",
                metadata: ["writes": "\(unstored)", "folder": "\(configuration.store.folder)"])
            throw WritesNotStored()
        }
        logger.notice("stopped")
    }

    // MARK: The start

    /// Makes the node, its queue, and the pages that show it.
    private func makeContext(
        _ services: NodeServices, reloader: SettingsReloader,
        onOpening: @escaping @Sendable (ListenerOpener.Cause) -> Void
    ) -> LoopDriver.Context {
        let loops = services.loops
        let id = NodeID(UInt64.random(in: UInt64.min...UInt64.max))
        let memory = services.memory
        var settings = configuration.node
        settings.hasStore = services.store.isOpen
        settings.clusterName = configuration.clusterName
        let lists = ListCache(in: memory)
        let node = Node(
            settings: settings, id: id,
            seed: UInt64.random(in: UInt64.min...UInt64.max), now: Clocks.now,
            makeAttachment: { BodyCache(rowCount: $0, in: memory, lists: lists) },
            scheduleFormat: ScheduleFormat(configuration.scheduler.shape))
        let queue = NodeQueue(
            node: node, log: NodeLog(logger: logger, dialedPort: settings.dialedPort),
            memory: memory,
            store: services.store,
            onOpening: onOpening)
        repeatEvery(milliseconds: 1_000, "lists") {
            lists.sweep(retiredBytes: queue.look { $0.retiredBytes })
        }
        let problems = ProblemList(
            name: configuration.identity.host, services: services,
            start: file.flatMap { StartCheck(file: $0, running: configuration, load: load) },
            logger: logger)
        problems.watch(queue)
        let counts = loops.map { _ in RequestCounts() }
        let metrics = MetricsPage(
            identity: configuration.identity, queue: queue, counts: counts, services: services,
            reloader: reloader, problems: problems, log: log, libevent: LoopLog.libeventVersion)
        let large = LargeResponses(memory: memory) { response, ticket in
            loops[ticket.loop].tell { $0.deliver(large: response, to: ticket) }
        }
        var protocolContext = ProtocolContext(
            id: id, node: settings, wire: configuration.wire,
            host: configuration.advertise.isLoopback ? nil : configuration.advertise.host)
        protocolContext.hosts = ResolvedHosts { loops[0].tell { $0.hostFollower?.review() } }
        protocolContext.cluster = configuration.clusterIdentity
        protocolContext.isStoreFailing = { [store = services.store] in
            !store.isWorking || store.isHung
        }
        let limits = (
            cores: min(loops.count, Machine.current().cores),
            bytes: configuration.memoryMegabytes << 20
        )
        protocolContext.status = { facts in
            var status = problems.status(facts)
            status.usage = ProcessFigures.read().usage(facts, limits: limits)
            return status
        }
        protocolContext.needsOperatorToken = { [rights = services.rights] in rights.namesOperators }
        let gateway = GatewayContext(
            protocols: configuration.protocols, protocolContext: protocolContext,
            audiences: configuration.audiences, queue: queue,
            admin: AdminPages(
                metrics: metrics, appsMax: configuration.metricsAppsMax,
                backup: BackupPage(queue: queue, store: services.store, memory: memory),
                login: AdminLogin(
                    rights: services.rights, audit: services.audit,
                    isRequired: configuration.adminAccess.needsToken)),
            adminListener: configuration.adminListener,
            localListeners: configuration.localListeners, hostNames: configuration.hostNames,
            peers: services.peers.status.value,
            resolveSeeds: {
                loops[LoopDriver.callingLoop].tell { $0.caller?.refreshNames(isUrgent: true) }
            },
            cluster: configuration.clusterIdentity,
            shared: services.shared, rights: services.rights, audit: services.audit, memory: memory,
            large: large,
            counts: counts, rates: services.rates)
        return LoopDriver.Context(queue: queue, loops: loops, gateway: gateway) {
            [configuration] loop in
            PeerCaller(loop: loop, node: id, services: services, configuration: configuration)
        }
    }

    /// Starts the loops. Only the admin port is open after this.
    private func startLoops(_ services: NodeServices, _ context: LoopDriver.Context) throws
        -> LoopGroup
    {
        var loops = configuration.loopConfiguration(services.tls?.status.value)
        loops.memory = services.memory
        let group = try LoopGroup.start(context.loops, loops) { loop in
            LoopDriver(loop: loop, context: context)
        }
        if var admin = configuration.admin, let position = configuration.adminListener {
            admin.port = group.ports[position]
            logger.notice("admin on \(admin)")
        }
        return group
    }

    private func allowProbes(ownPorts: [UInt16], _ context: LoopDriver.Context) {
        let policy = ProbePolicy(
            allow: configuration.checks.allow,
            ownAddresses: Machine.current().addresses.compactMap(IPAddress.init),
            ownPorts: ownPorts, allowsUnsafeMethods: configuration.checks.allowsUnsafeMethods)
        context.loops[LoopDriver.callingLoop].tell { $0.allowChecks(policy) }
        tellNode(.checksAllowed { policy.objection(to: $0, source: $1) }, context)
        guard configuration.checks.detectsCrashes else { return }
        tellNode(.probesAllowed { policy.permission(toProbe: $0) }, context)
    }

    /// Runs the node once, outside of the loops' turns.
    private func tellNode(_ input: Input, _ context: LoopDriver.Context) {
        var turn = Turn(loop: -1, loopCount: context.loops.count)
        turn.batch.inputs.append(input)
        _ = context.queue.run(&turn, at: Clocks.now)
        turn.post(to: context.loops)
        context.loops[LoopDriver.callingLoop].tell { [networkWork = turn.networkWork] driver in
            driver.start(networkWork)
            driver.runNode()
        }
    }

    /// Opens the listeners of all loops, and waits until each has answered. Returns false if one
    /// cannot be opened.
    private func openListeners(_ context: LoopDriver.Context) -> Bool {
        let told = DispatchSemaphore(value: 0)
        let failures = Atomic(0)
        for loop in context.loops {
            loop.openListeners { areOpen in
                if !areOpen { failures.add(1, ordering: .relaxed) }
                told.signal()
            }
        }
        for _ in context.loops { told.wait() }
        return failures.load(ordering: .relaxed) == 0
    }

    /// Shows systemd regularly that all loops and the node's queue still work. If one of them
    /// hangs, this hangs too, and systemd restarts the node.
    private func showLife(_ context: LoopDriver.Context) {
        guard let interval = manager.watchdogMilliseconds else { return }
        repeatEvery(milliseconds: interval, "watchdog") { [self] in
            // All listeners are open already. This only waits until each loop has answered.
            _ = openListeners(context)
            context.queue.look { _ in }
            manager.tellAlive()
        }
    }

    private func tellWaiting() {
        logger.warning("the store is old, so this node waits for its seeds: see discovery status")
        manager.tellWaiting()
    }

    private func announce(_ group: LoopGroup, _ context: LoopDriver.Context) {
        var listen = configuration.listen
        if let position = configuration.plainListener { listen.port = group.ports[position] }
        var advertise = configuration.advertise
        if advertise.port == 0 { advertise.port = listen.port }
        context.gateway.peers.known.ownAddress = advertise.description
        var served = listen
        var secure: ServerAddress?
        if let position = configuration.secureListener, var listen = configuration.tls.listen {
            listen.port = group.ports[position]
            secure = ServerAddress(host: advertise.host, port: listen.port)
            logger.notice("TLS on \(listen)")
            if configuration.tls.isOnly { served = listen }
        }
        logProtocolPorts(group.ports)
        if served.isName { logResolution(of: served) }
        tellNode(.announced(address: advertise.description, secure: secure?.description), context)
        logger.notice(
            "listening on \(served)",
            metadata: [
                "advertise": "\(advertise)", "zone": "\(configuration.identity.zone)",
                "env": "\(configuration.identity.env)", "loops": "\(configuration.loops)",
                "engine": "\(configuration.engine.rawValue)",
            ])
        manager.tellReady()
    }

    /// Debian's `/etc/hosts` gives a machine's own name the address 127.0.1.1.
    private func logResolution(of name: ServerAddress) {
        let host = ListenerConfiguration(host: name.host, port: name.port).resolvedHost
        let seeds = configuration.nodes + configuration.zones.flatMap(\.nodes)
        guard ServerAddress(host: host, port: name.port).isLoopback,
            seeds.contains(where: { !$0.isLoopback && $0.host != name.host })
        else { return logger.notice("\(name.host) is \(host)") }
        logger.warning(
            """
            \(name.host) is the loopback address \(host) on this machine, so no other node can \
            reach this one: listen on 0.0.0.0, and put the name into cluster.advertise
            """)
    }

    /// The ports of single protocols are the last ones.
    private func logProtocolPorts(_ ports: [UInt16]) {
        let protocols = configuration.protocols
        let served =
            protocols.ownListeners.map { protocols.all[$0.index] }
            + (protocols.messageProtocol.map { $0.listen == nil ? [] : [$0] } ?? [])
        for (served, port) in zip(served, ports.suffix(served.count)) {
            let name = "\(type(of: served))".dropLast("Protocol".count)
            logger.notice(
                "\(name) on \(ServerAddress(host: served.listen?.host ?? "", port: port))")
        }
    }

    // MARK: The end

    /// Blocks the signals here and in all threads started later, so that `wait` gets them in turn.
    private func blockSignals() -> sigset_t {
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        for signal in [SIGTERM, SIGINT, SIGHUP] { unsafe sigaddset(&signals, signal) }
        unsafe pthread_sigmask(SIG_BLOCK, &signals, nil)
        return signals
    }

    /// Returns the name of the signal that ends the node. SIGHUP makes it read its settings again.
    /// But it ends a node that was started in a terminal, if that is gone.
    private func wait(
        for signals: sigset_t, _ terminal: InputTerminal, _ reloader: SettingsReloader
    ) -> String {
        var signals = signals
        while true {
            var signal: Int32 = 0
            unsafe sigwait(&signals, &signal)
            switch signal {
            case SIGHUP where terminal.hasHungUp: return "SIGHUP"
            case SIGHUP:
                // The log says what has changed, or what is wrong.
                do { _ = try reloader.reload() } catch {}
                manager.tellReloaded(hasFailed: reloader.hasFailed)
            case SIGINT: return "SIGINT"
            default: return "SIGTERM"
            }
        }
    }

    private func stop(_ group: LoopGroup, _ context: LoopDriver.Context, _ store: StoreWriter) {
        let start = Clocks.now.monotonic
        tellNode(.stopping, context)
        while true {
            let now = Clocks.now
            let passed = now.monotonic - start
            if passed >= Daemon.farewell + Daemon.flush { break }
            if passed >= Daemon.farewell, context.queue.report(at: now).isFlushed { break }
            usleep(Daemon.flushCheckMicroseconds)
        }
        // The last responses get up to 2 s more; see `HTTPLimits.stopSecondsMax`.
        group.stop()
        group.join()
        // Nothing changes any more, so the store catches up. It may have failed since the signal.
        store.hurry()
        var (deadline, left) = (start + Daemon.save, Int.max)
        while store.isWorking {
            let (unsaved, isOwed) = context.queue.look { ($0.unsavedCount, $0.owesWritesToStore) }
            let now = Clocks.now.monotonic
            if isOwed, left != .max, unsaved < left, now + Daemon.save / 2 > deadline {
                deadline = now + Daemon.save
                manager.askForTime(seconds: 2 * Daemon.save / TimeSpan.second)
            }
            if unsaved == 0 || now >= deadline { break }
            left = unsaved
            usleep(Daemon.flushCheckMicroseconds)
        }
    }
}

/// The node has stopped, and its store lacks writes. The log says how many.
package struct WritesNotStored: Error {}
