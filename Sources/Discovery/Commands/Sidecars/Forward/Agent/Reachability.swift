internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The cluster that a write is meant for, or that the agent calls.
struct ClusterHome: Sendable {
    /// Nil until a node has stated it.
    let cluster: ClusterIdentity?
    /// The given addresses.
    let servers: [String]

    func admits(_ other: ClusterHome) -> Bool {
        if let cluster, let other = other.cluster { return cluster.admits(other) }
        return servers.contains(where: other.servers.contains)
    }
}

/// Decides once, for all requests, which node to ask and whether there is an outage.
///
/// A failed or overdue request begins a round, in which all nodes are probed at once. A round
/// without any response is an outage, and rounds go on until a response ends it.
struct Reachability {
    private enum State {
        /// At the start, and after a request has failed at all addresses.
        case unknown
        case up(since: Instant)
        /// `hangs`: whether asking the nodes would keep a client waiting.
        case outage(since: Instant, hangs: Bool)
    }

    private struct Round {
        let began: Instant
        var responsive: [ServerAddress] = []
        /// The nodes that have neither responded to anything nor failed quickly.
        var hanging: Set<ServerAddress>
    }

    /// A probe outlasts its round, so that slow nodes show.
    static let probeTimeout = 10 * TimeSpan.second
    /// With the second until a request is overdue, a program starts within 3 s.
    private static let usualLimit = 1_500 * TimeSpan.millisecond
    private static let interval = TimeSpan.second
    private static let quickFailure = 250 * TimeSpan.millisecond

    /// The given addresses, and one learnt node while none of them responds.
    var failover: Failover<ServerAddress>
    var learnt: LearntNodes
    var clocks = NodeClocks()
    /// That of the given address which has responded last.
    private(set) var zone: String?
    private(set) var lastResponse = Instant.longAgo
    var isSuspected = true
    /// The addresses whose last sign of a node had no statement.
    private(set) var bilibiliNodes: Set<ServerAddress> = []
    /// The addresses whose last response has not stated `honoursAge`.
    private var ageless: Set<ServerAddress> = []
    private let servers: [String]
    private var state = State.unknown
    private var failure = ""
    private var limit = Self.usualLimit
    private var round: Round?
    private var lastProbes = Instant.longAgo

    init(_ learnt: LearntNodes) {
        (self.learnt, failover) = (learnt, Failover(learnt.given))
        servers = learnt.given.map { "\($0)" }
    }

    var home: ClusterHome { ClusterHome(cluster: learnt.choice.cluster, servers: servers) }
    var upSince: Instant? { if case .up(let since) = state { since } else { nil } }
    var outageBegan: Instant? { if case .outage(let since, _) = state { since } else { nil } }
    var areHanging: Bool { if case .outage(_, let hangs) = state { hangs } else { false } }
    var isOutage: Bool { outageBegan != nil }
    var cause: String { "no node of the registry responds: \(failure)" }

    /// Whether a node that is in use would take a kept write for a new one.
    var ignoreAge: Bool { upSince != nil && failover.order.contains(where: ageless.contains) }

    /// No call that hangs is given up sooner.
    var hangTime: TimeSpan { Agent.patience + limit }

    func next(after tried: [ServerAddress]) -> ServerAddress? {
        failover.order.first { !tried.contains($0) }
    }

    func source(of response: AgentResponse, to request: AgentRequest, from node: ServerAddress)
        -> AgentResponse.Source
    {
        let isGiven = learnt.given.contains(node)
        if let statement = response.statement {
            return !statement.isWaiting && (isGiven || learnt.choice.admits(statement.cluster))
                ? .node : .notOurNode
        }
        if isGiven, response.code != nil { return .node }
        // In an outage, the probes have just shown that a success is a proxy's own page.
        let isLikely =
            request.route == nil && response.isSuccess
            ? isGiven && !isOutage : bilibiliNodes.contains(node) && !response.isUnable
        return isLikely ? .probablyNode : .notOurNode
    }

    // MARK: Rounds

    /// Returns the nodes to probe now. Without a suspicion, one node is asked for the others.
    mutating func takeDueProbes(at now: Instant) -> [ServerAddress] {
        let isRoutine = upSince != nil && !isSuspected
        guard round == nil, lastProbes <= now - (isRoutine ? LearntNodes.interval : Self.interval)
        else { return [] }
        (isSuspected, lastProbes) = (false, now)
        let usesGiven = upSince != nil && failover.order.count == learnt.given.count
        if isRoutine, usesGiven { return [failover.order[0]] }
        let all =
            failover.order
            + (usesGiven ? [] : learnt.choice.learnt.filter { !failover.order.contains($0) })
        round = Round(began: now, hanging: Set(all))
        failure = isOutage ? failure : "no response within \(limit / TimeSpan.millisecond) ms"
        return all
    }

    /// Returns the nodes that hang, if a round has ended.
    mutating func endRoundIfDue(at now: Instant) -> Set<ServerAddress>? {
        guard let ended = round, ended.hanging.isEmpty || now - ended.began >= limit else {
            return nil
        }
        round = nil
        if ended.responsive.isEmpty {
            state = .outage(since: outageBegan ?? now, hangs: !ended.hanging.isEmpty)
            failover.order.removeAll { [learnt] in !learnt.given.contains($0) }
        } else if upSince == nil || !ended.responsive.contains(failover.order[0]) {
            use(
                ended.responsive.first(where: learnt.given.contains) ?? ended.responsive[0], at: now
            )
        }
        return ended.hanging
    }

    /// `problem`: nil for a node's response, which has to be noted afterwards.
    mutating func noteProbe(of node: ServerAddress, problem: String?, after time: TimeSpan) {
        if let problem {
            if learnt.given.contains(node) { failure = "\(node): \(problem)" }
            if time < Self.quickFailure { round?.hanging.remove(node) }
            if round == nil, node == failover.order[0] { isSuspected = true }
            bilibiliNodes.remove(node)
            if !learnt.given.contains(node) { noteFailure(of: node) }
        } else if time < Self.usualLimit {
            limit = Self.usualLimit
        } else if isOutage {
            // Nodes that are this slow would otherwise never get a write. If they were only frozen,
            // one more round brings the usual limit back.
            (limit, isSuspected) = (2 * time, true)
        }
    }

    /// A learnt address may pass to a stranger, so only a probe brings it back.
    mutating func noteFailure(of node: ServerAddress) {
        if learnt.given.contains(node) { return failover.moveOn(from: node) }
        guard let index = failover.order.firstIndex(of: node) else { return }
        failover.order.remove(at: index)
        noteNoNodeResponded()
    }

    /// Kept writes then wait until a node responds again.
    mutating func noteNoNodeResponded() {
        if !isOutage { state = .unknown }
    }

    mutating func noteResponse(of node: ServerAddress, _ statement: NodeStatement?, at now: Instant)
    {
        lastResponse = now
        if round?.hanging.remove(node) != nil || round?.responsive.contains(node) == false {
            round?.responsive.append(node)
        }
        if statement == nil {
            bilibiliNodes.insert(node)
        } else if !bilibiliNodes.isEmpty {
            bilibiliNodes.remove(node)
        }
        if statement?.honoursAge != true {
            ageless.insert(node)
        } else if !ageless.isEmpty {
            ageless.remove(node)
        }
        if let statement {
            learnt.choice.cluster = statement.cluster
            clocks.note(statement.clock, of: node, at: now)
        }
        // A learnt node gets its turn when a round has ended without a given address.
        guard learnt.given.contains(node) else { return }
        zone = statement?.zone ?? zone
        // Otherwise the order stays: the user's first address may be the one in the own zone.
        use(
            isOutage || failover.order.count > learnt.given.count ? node : failover.order[0],
            at: now)
    }

    private mutating func use(_ node: ServerAddress, at now: Instant) {
        state = .up(since: upSince ?? now)
        if node == failover.order[0], failover.order.count == learnt.given.count { return }
        failover.order = [node] + failover.order.filter { $0 != node && learnt.given.contains($0) }
    }
}
