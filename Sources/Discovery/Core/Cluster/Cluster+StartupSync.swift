/// The sync at the start: a node fetches the registry from one seed before it listens. If no seed
/// can send everything, or the deadline has passed, the node starts to listen anyway.
enum StartupSync {
    /// No peer is called yet.
    case notBegun
    /// The seeds are only asked for their `RemovalHistory`.
    case asking
    /// `waiting`: the numbers of the seeds that may still send everything.
    case running(deadline: Instant, waiting: [UInt32])
    case over

    var isRunning: Bool { deadline != nil }

    @inline(__always)
    var deadline: Instant? { if case .running(let deadline, _) = self { deadline } else { nil } }

    /// Whether a round of anti-entropy may begin with the peer of this number.
    @inline(__always)
    func admits(_ number: UInt32) -> Bool {
        switch self {
        case .notBegun: false
        case .running(_, let waiting): waiting.contains(number)
        case .asking, .over: true
        }
    }

    mutating func wait(for number: UInt32) {
        guard case .running(let deadline, let waiting) = self else { return }
        self = .running(deadline: deadline, waiting: waiting + [number])
    }

    mutating func stopWaiting(where isDone: (UInt32) -> Bool) {
        guard case .running(let deadline, let waiting) = self else { return }
        self = .running(deadline: deadline, waiting: waiting.filter { !isDone($0) })
    }
}

extension Cluster {
    @inline(__always)
    var hasStarted: Bool {
        switch startupSync {
        case .notBegun, .asking: false
        case .running, .over: true
        }
    }

    /// Begins to wait for the seeds. All are called, and the first to respond sends the registry.
    /// `canServe`: the store had everything, so the node waits only briefly.
    mutating func start(canServe: Bool, at now: Instant) {
        let wait = canServe ? min(settings.joinTimeout, TimeSpan.second) : settings.joinTimeout
        startupSync = .running(deadline: now.addingSaturated(wait), waiting: peers.map(\.number))
        if !peers.isEmpty { knowsPeersSince = now }
        resumeStartupSync(at: now)
    }

    /// Returns true in the step in which the sync ends.
    @inline(__always)
    mutating func finishStartupSync(instances: Int, in step: inout Step) -> Bool {
        guard case .running(let deadline, let waiting) = startupSync,
            waiting.isEmpty || deadline <= step.now
        else { return false }
        startupSync = .over
        if !settings.configured.isEmpty {
            let reachable = peers.count { $0.isConfigured && $0.isReachable }
            step.log(.joined(nodes: reachable, of: settings.configured.count, instances: instances))
        }
        step.effects.append(.joined)
        // The other peers may know more than the one that has sent everything.
        for peer in peers.indices { peers[peer].syncSoon(at: step.now) }
        return true
    }

    /// A starting node learns from one seed at a time.
    func isSyncingFromOther(than peer: Int) -> Bool {
        startupSync.isRunning && peers.indices.contains { $0 != peer && peers[$0].round != nil }
    }

    /// Called when the peer cannot send everything. A starting node then waits only for the others.
    mutating func stopWaiting(for peer: Int, at now: Instant) {
        peers[peer].round = nil
        let number = peers[peer].number
        startupSync.stopWaiting { $0 == number }
        resumeStartupSync(at: now)
    }

    /// Called when a response was lost, or a round ended without bringing everything. A starting
    /// node turns again to all seeds that it still waits for.
    mutating func resumeStartupSync(at now: Instant) {
        guard startupSync.isRunning else { return }
        for peer in peers.indices
        where peers[peer].sync == nil && peers[peer].round == nil
            && startupSync.admits(peers[peer].number)
        {
            peers[peer].syncSoon(at: now)
        }
    }
}
