internal import DiscoveryClient
internal import DiscoveryCore
internal import DiscoveryWire

/// A node of the registry that clients reach without a network. Requests and answers are the bytes
/// of the real API, and a real `Node` answers them.
actor InMemoryNode: Transport {
    static let env = "test"
    static let zone = "local"

    struct Unreachable: Error, CustomStringConvertible {
        var description: String { "setReachable(false) has made the registry unreachable" }
    }

    private var node: Node
    private var reader = RequestReader()
    private var isReachable = true
    /// Requests that are not answered yet.
    private var waiting: [RequestID: CheckedContinuation<Outcome, any Error>] = [:]
    private var lastID: UInt64 = 0
    /// Runs the node when something is due.
    private var timer: Task<Void, Never>?
    private static let start = ContinuousClock.now
    /// Any time works that is not near 0.
    private static let startWall = WallTime(1_700_000_000_000_000_000)

    init() {
        var settings = NodeSettings()
        settings.env = Self.env
        settings.zone = Self.zone
        settings.hostname = "in-memory"
        // Instances that a test registers are not renewed, so their lease is longer than any test.
        settings.lease = 365 * TimeSpan.day
        settings.overdueAfter = settings.lease
        settings.protectionCeiling = settings.lease
        // A node says that an app has no instances left only when it has run for a lease.
        var began = Self.now
        began.monotonic = began.monotonic - settings.lease
        node = Node(settings: settings, id: NodeID(1), seed: 1, now: began)
    }

    deinit { timer?.cancel() }

    private static var now: Moment {
        let passed = Int64((ContinuousClock.now - start) / .nanoseconds(1))
        return Moment(wall: startWall + TimeSpan(nanoseconds: passed), monotonic: Instant(passed))
    }

    func setReachable(_ isReachable: Bool) {
        self.isReachable = isReachable
        if isReachable { return }
        for id in Array(waiting.keys) { giveUp(id, Unreachable()) }
    }

    // MARK: Requests

    func send(
        _ request: RegistryRequest, to node: String, within time: Duration
    ) async throws -> [UInt8] {
        guard isReachable else { throw Unreachable() }
        return try await answer(request)
    }

    nonisolated var anonymous: any Transport { self }

    private func answer(_ request: RegistryRequest) async throws -> [UInt8] {
        lastID += 1
        let id = RequestID(lastID)
        var batch = Batch()
        let (operation, format): (Operation, ResponseFormat)
        do {
            (operation, format) = try read(request, into: &batch)
        } catch {
            return Self.bytes(error.outcome, as: .plain)
        }
        batch.inputs.append(.requested(id, operation))
        let outcome = try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                waiting[id] = continuation
                run(batch)
                if Task.isCancelled { giveUp(id, CancellationError()) }
            }
        } onCancel: {
            Task { await self.giveUp(id, CancellationError()) }
        }
        return Self.bytes(outcome, as: format)
    }

    private func read(
        _ request: RegistryRequest, into batch: inout Batch
    ) throws(Rejection) -> (operation: Operation, format: ResponseFormat) {
        guard let route = Route.allCases.first(where: { $0.name == request.route }) else {
            preconditionFailure("the in-memory registry has no route \(request.route)")
        }
        let form = Array(request.form.utf8)
        let hold = request.holdMilliseconds.map { Array("\($0)".utf8) } ?? []
        let (query, body) = route.isPost ? ([], form) : (form, [])
        return try reader.read(
            route: route, query: query.span, body: body.span, contentType: nil,
            holdHeader: hold.isEmpty ? nil : hold.span, into: &batch)
    }

    /// Ends a request with an error, and tells the node that its client has left.
    private func giveUp(_ id: RequestID, _ error: any Error) {
        guard let continuation = waiting.removeValue(forKey: id) else { return }
        continuation.resume(throwing: error)
        var batch = Batch()
        batch.inputs.append(.clientLeft(id))
        run(batch)
    }

    // MARK: The node

    private func run(_ batch: Batch) {
        var effects: [Effect] = []
        node.step(batch, at: Self.now, effects: &effects)
        for case .answer(let id, let outcome) in effects {
            waiting.removeValue(forKey: id)?.resume(returning: outcome)
        }
        timer?.cancel()
        guard let due = node.nextDeadline else { return }
        let pause = Duration.nanoseconds(
            max(0, due.nanoseconds.subtractingSaturated(Self.now.monotonic.nanoseconds)))
        timer = Task { [weak self] in
            do { try await Task.sleep(for: pause) } catch { return }
            await self?.tick()
        }
    }

    private func tick() {
        var batch = Batch()
        batch.inputs.append(.ticked)
        run(batch)
    }

    private static func bytes(_ outcome: Outcome, as format: ResponseFormat) -> [UInt8] {
        var bytes: [UInt8] = []
        ResponseWriter.append(outcome, as: format, to: &bytes)
        return bytes
    }

    // MARK: Other programs

    private func client(_ hostname: String) -> RegistryAPI {
        RegistryAPI(
            transport: self,
            configuration: ClientConfiguration(
                nodes: [], env: Self.env, zone: Self.zone, hostname: hostname))
    }

    func register(
        _ appID: String, _ address: String, hostname: String, metadata: [String: String]
    ) async throws {
        let registration = DiscoveryClient.Registration(
            appID: appID, addresses: [address], metadata: metadata)
        try check(await client(hostname).register(registration, at: ""))
    }

    func deregister(_ appID: String, hostname: String) async throws {
        try check(await client(hostname).cancel(appID, at: ""))
    }

    private func check(_ answer: RegistryAnswer) throws {
        if answer.code != .success { throw answer.error }
    }

    /// Returns an empty list if the app is not registered.
    func instances(of appID: String) async throws -> [DiscoveryClient.Instance] {
        try await client("test").fetch(appID, at: "")
    }
}
