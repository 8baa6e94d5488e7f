internal import DiscoveryClientRules

#if Integrations
public import AsyncHTTPClient
public import Logging
public import ServiceLifecycle
#endif

/// A client of the registry: keeps this program registered, and finds the instances of other apps.
///
/// Create one for the whole program, and run it as a service of its `ServiceGroup`. When the group
/// shuts down, the client deregisters the program. While the registry is unreachable, the last
/// known lists of instances stay in use.
public actor RegistryClient: Service {
    public nonisolated let configuration: ClientConfiguration
    nonisolated let logger: Logger
    let api: RegistryAPI

    var nodes: NodeChoice<String>
    /// The learnt node that has shown its cluster last, until a request to that node fails.
    var verifiedNode: String?
    var random: any RandomNumberGenerator & Sendable

    /// The instances that this client keeps registered, by appid.
    var registrations: [String: KeptRegistration] = [:]
    /// Apps with a register or a cancel that was not answered. A node may hold their instances, so
    /// they are cancelled when the client ends.
    var possiblyRegistered: Set<String> = []
    /// The names of the instances that a node may hold, by appid. A name outlasts a change of the
    /// addresses, so that the new registration replaces the old.
    var hostnames: [String: String] = [:]
    /// Apps with a write under way.
    var busy: Set<String> = []
    /// Writes that wait until the one under way has ended, by appid.
    var turns: [String: [Turn]] = [:]
    var turnCount = 0
    let newRegistrations = AsyncStream<NewRegistration>.makeStream()
    var registrationCount = 0

    /// The apps that are polled for, by appid.
    var apps: [String: App]
    /// The index is the number of the poll, so none is ever removed. One may be without apps.
    var polls: [Poll]
    let startedPolls = AsyncStream<Int>.makeStream()
    private var watcherCount = 0
    var isLeaving = false
    /// Whether the last poll was not answered.
    var isRegistryUnreachable = false
    var isRunning = false
    /// The time when the client switches to another node.
    var switchAt: ContinuousClock.Instant
    /// The time when nodes of the client's own zone are tried again. Nil while one is in use.
    var homeAt: ContinuousClock.Instant?
    var homePause: Duration

    /// A registration that the client renews.
    struct KeptRegistration {
        var registration: Registration
        /// Whether all of it has to be sent again: no node has it yet, or a node may have taken a
        /// change whose answer was lost.
        var needsRegister = false
        /// Distinguishes the registration from an earlier one of the same app.
        let number: Int
    }

    struct NewRegistration {
        let appID: String
        let number: Int
    }

    /// A write that waits for its turn.
    struct Turn {
        let number: Int
        let continuation: CheckedContinuation<Void, any Error>
    }

    struct App {
        var snapshot: Snapshot?
        var watchers: [(number: Int, continuation: AsyncStream<Snapshot>.Continuation)] = []
        fileprivate var pickers: [WeakPicker] = []
        var lastUse = ContinuousClock.now
        /// Whether a node has refused a poll for this app alone. This is logged once.
        var isRefused = false

        var isUnused: Bool { watchers.isEmpty && pickers.allSatisfy { $0.picker == nil } }

        /// Gives a snapshot to pickers and watchers. Returns false if they have the same one
        /// already.
        mutating func publish(_ snapshot: Snapshot) -> Bool {
            // After a switch, the new node sends the same list with another timestamp.
            let isNews = snapshot.differs(from: self.snapshot)
            self.snapshot = snapshot
            if !isNews { return false }
            // Pickers come first: a watcher may pick as soon as it has the list.
            for held in pickers { held.picker?.update(snapshot) }
            for watcher in watchers { watcher.continuation.yield(snapshot) }
            return true
        }
    }

    fileprivate struct WeakPicker {
        weak var picker: Picker?
    }

    static let nodesAppID = "infra.discovery"

    #if Integrations
    /// Creates a client. Throws `DiscoveryError.misconfigured` if a setting is missing or wrong.
    ///
    /// Without an `httpClient` all clients of the program share one. If you pass your own, shut it
    /// down after the service has ended. Turn its `retryConnectionEstablishment` off, or a request
    /// to an unreachable node takes its whole timeout. If it has a read timeout, that must be
    /// longer than `pollTimeout`. Set its `tracing.tracer` to nil, or every poll is traced. If
    /// it follows redirects, the token goes only to the node's own origin.
    public init(
        _ configuration: ClientConfiguration, httpClient: HTTPClient? = nil,
        logger: Logger = Logger(label: "discovery.client")
    ) throws {
        try self.init(
            configuration,
            transport: AsyncHTTPTransport(
                client: httpClient ?? AsyncHTTPTransport.shared,
                answerBytesMax: configuration.answerBytesMax,
                token: ClientConfiguration.trimmed(configuration.token),
                usesTLS: configuration.usesTLS),
            random: SystemRandomNumberGenerator(), logger: logger)
    }
    #else
    /// Creates a client that sends with libcurl, and writes warnings to the standard error.
    /// Throws `DiscoveryError.misconfigured` if a setting is missing or wrong.
    public init(_ configuration: ClientConfiguration) throws {
        try self.init(
            configuration, transport: CurlTransport(configuration: configuration),
            random: SystemRandomNumberGenerator(), logger: .standardError)
    }
    #endif

    package init(
        _ configuration: ClientConfiguration, transport: any Transport,
        random: any RandomNumberGenerator & Sendable, logger: Logger
    ) throws {
        try configuration.check()
        self.configuration = configuration
        self.logger = logger
        self.random = random
        api = RegistryAPI(transport: transport, configuration: configuration)
        nodes = NodeChoice(given: configuration.nodes, favouring: .ownZone, random: random)
        apps = [RegistryClient.nodesAppID: App()]
        polls = [Poll(appIDs: [RegistryClient.nodesAppID])]
        let factor = Double.random(in: 0.9...1.1, using: &self.random)
        switchAt = .now + configuration.switchInterval * factor
        homePause = RegistryClient.homePauseFirst
    }

    // MARK: Service

    /// Keeps the program registered and follows apps, until the service group shuts down or the
    /// task is cancelled.
    ///
    /// Then deregisters the program, and returns after `gracePeriod`. Run a client only once.
    public func run() async {
        isRunning = true
        for registration in configuration.registrations
        where registrations[registration.appID] == nil {
            // No node knows it yet.
            keepRegistered(registration, needsRegister: true)
        }
        start(0)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.keepRegistrations() }
            group.addTask { await self.keepPolling() }
            group.addTask {
                do { try await gracefulShutdown() } catch {}
            }
            _ = await group.next()
            isLeaving = true
            group.cancelAll()
        }
        // In a new task, because this one may be cancelled, and the cancels have to be sent anyway.
        await Task { await self.leave() }.value
    }

    // MARK: Consumers

    private func keepPolling() async {
        await withDiscardingTaskGroup { group in
            for await number in startedPolls.stream {
                group.addTask { await self.pollForEver(number) }
            }
        }
    }

    /// The instances of an app over time: the current list first, then each new one.
    ///
    /// A slow reader gets only the latest list. The sequence ends when the task that iterates it is
    /// cancelled. It does not end with the client: services that end later go on with the last
    /// list.
    public nonisolated func instances(of appID: String) -> Snapshots {
        Snapshots(client: self, appID: appID)
    }

    /// The last known list of an app. Nil if the registry has not answered yet, or if the app is
    /// not followed: only a picker or an iteration of `instances(of:)` starts that.
    public func snapshot(of appID: String) -> Snapshot? {
        apps[appID]?.lastUse = .now
        return apps[appID]?.snapshot
    }

    /// Returns a picker, which picks an instance of the app for each request.
    ///
    /// The client follows the app for as long as the program holds the picker. The picker is empty
    /// until the registry has answered.
    public func picker(for appID: String, _ options: Picker.Options = Picker.Options()) -> Picker {
        let picker = Picker(appID: appID, zone: configuration.zone, options: options)
        follow(appID)
        apps[appID]?.lastUse = .now
        apps[appID]?.pickers.removeAll { $0.picker == nil }
        apps[appID]?.pickers.append(WeakPicker(picker: picker))
        if let snapshot = apps[appID]?.snapshot { picker.update(snapshot) }
        return picker
    }

    /// Returns a picker as soon as it has an instance. Throws `Picker.NoInstance` if that takes
    /// longer than `time`. Call this while `run()` is running: before, the client asks no registry.
    public func picker(
        for appID: String, _ options: Picker.Options = Picker.Options(), within time: Duration
    ) async throws -> Picker {
        let picker = picker(for: appID, options)
        let lists = watch(appID)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                // A new list reaches the picker before it reaches `lists`.
                for await _ in lists where !picker.endpoints.isEmpty { return }
                throw CancellationError()
            }
            group.addTask {
                try await Task.sleep(for: time)
                if await self.isRunning { throw Picker.NoInstance(appID: appID) }
                throw DiscoveryError.misconfigured(
                    "the registry client does not run, so it cannot wait for \(appID): "
                        + "start it first, or call picker(for:) without within:")
            }
            defer { group.cancelAll() }
            try await group.next()
        }
        return picker
    }

    func watch(_ appID: String) -> AsyncStream<Snapshot> {
        let (stream, continuation) = AsyncStream<Snapshot>.makeStream(
            bufferingPolicy: .bufferingNewest(1))
        follow(appID)
        watcherCount += 1
        let number = watcherCount
        continuation.onTermination = { _ in
            Task { await self.forget(number, of: appID) }
        }
        apps[appID]?.watchers.append((number, continuation))
        if let snapshot = apps[appID]?.snapshot { continuation.yield(snapshot) }
        return stream
    }

    private func forget(_ watcher: Int, of appID: String) {
        apps[appID]?.watchers.removeAll { $0.number == watcher }
        apps[appID]?.lastUse = .now
    }
}

extension RegistryClient {
    /// The lists of an app over time, as `RegistryClient.instances(of:)` returns them.
    public struct Snapshots: AsyncSequence, Sendable {
        public typealias Element = Snapshot
        let client: RegistryClient
        let appID: String

        public struct AsyncIterator: AsyncIteratorProtocol {
            let client: RegistryClient
            let appID: String
            var stream: AsyncStream<Snapshot>.AsyncIterator?

            public mutating func next() async -> Snapshot? {
                if stream == nil { stream = await client.watch(appID).makeAsyncIterator() }
                return await stream?.next()
            }
        }

        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(client: client, appID: appID)
        }
    }
}
