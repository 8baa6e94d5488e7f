/// Another node of the cluster as this node sees it, or an address that has never responded.
///
/// The peer derives its state, and the time of its next sync, from the results of calls. Batches,
/// anti-entropy and indirect checks have calls of their own, so a long response delays no write.
struct Peer {
    enum State: Equatable {
        /// No node has responded at the address yet.
        case unknown
        case reachable
        /// The node has responded before, but the last call failed. Changes for it wait in the
        /// outbox.
        case unreachable
        /// The peer responds, but takes no message of this node. Changes wait in the outbox.
        case refusing(Objection)
        /// The address is this node's own.
        case thisNode
    }

    enum Objection {
        /// This node is not in the peer's cluster.
        case notAdmitted
        /// The peer, or a proxy before it, does not understand this node's messages.
        case notUnderstood
    }

    /// Why the peer is sent every write made here.
    enum Target {
        /// The peer is in this node's zone.
        case ownZone
        /// The peer is the relay of its zone, and passes changes on there.
        case relay
    }

    /// What a response or a failure changed.
    enum Transition: Equatable {
        /// The node responded for the first time.
        case found
        /// A different process responds at the address than before.
        case restarted
        case recovered
        case lost
        case refusing(Objection)
        case recognisedItself
    }

    /// What the peer has said of its own links, in its last response to `changes`.
    struct LinkStatus {
        let time: Instant
        /// Whether its calls to this node fail.
        let cannotReachThisNode: Bool
        /// The zones of which it reaches no node.
        let unreachableZones: [String]
        /// The addresses of the nodes to which its links are not steady.
        let unsteady: [String]
        let isStuttering: Bool
        /// The zones between which and the peer many records are still on their way.
        let backlogZones: [String]
    }

    /// Identifies the peer. Numbers are never used again.
    let number: UInt32
    /// host:port.
    let address: String
    var zone: String
    /// Whether the peer is in the configuration. Such a peer is never removed.
    var isConfigured: Bool
    /// The version of the peer's instance in `infra.discovery`; nil while there is none.
    var announced: RecordVersion?

    private(set) var state = State.unknown
    /// Set by `Cluster.chooseTargets`; nil if the peer is not sent any write.
    var target: Target?
    /// The process that responded last; nil for a peer without the replication protocol.
    private(set) var node: NodeID?
    /// Nil after a failed call, because what the peer has said before is outdated when it returns.
    var linkStatus: LinkStatus?
    /// What the peer has said last. A failed call does not take that back.
    var past: RemovalHistory?
    /// Whether the peer has started since it was last sent the heartbeats of all TTL checks.
    var lacksHeartbeats = true
    var link = PeerLink()
    /// When the next sync is due.
    private(set) var syncDue: Instant
    private(set) var lastSync = Instant.longAgo
    /// The difference between the peer's wall clock and this node's monotonic clock.
    var clockOffset: TimeSpan?

    /// What the peer still has to be sent.
    var outbox = Outbox()
    var renewals = RenewalQueue()
    var resends = Resends()
    /// Changes that were sent to the peer and are not acknowledged yet.
    var batches: [InFlightBatch] = []
    /// The calls of the latest batches that were queued again while they were under way.
    var abandonedCalls: [UInt64] = []
    var sync: SyncRequest?
    /// The `DigestGroups` that have differed in the running comparison, and when to ask for them.
    var differing: (groups: UInt64, due: Instant)?
    var checkRequest: (flight: PeerLink.Flight, size: Int)?
    var round: SyncRound?
    var pacing = RepairPacing()
    var statistics = PeerStatistics()

    /// The shortest pause between two syncs, except within a round.
    private static let syncPause = 100 * TimeSpan.millisecond

    var isReachable: Bool { state == .reachable }

    /// Whether the last call has failed.
    var hasFailedCall: Bool { link.failures > 0 }
    var lastAnswered: Instant? { link.lastAnswered }
    var cannotReachThisNode: Bool { linkStatus?.cannotReachThisNode == true }

    /// When the oldest open query for a heartbeat was queued.
    var queriesSince: Instant? {
        batches.reduce(renewals.queriesSince) { earlier($0, $1.queriesSince) }
    }

    var isRefusing: Bool { if case .refusing = state { true } else { false } }

    /// Whether the peer still belongs to the cluster.
    var isMember: Bool { isConfigured || announced != nil }

    /// Whether changes are kept for the peer. At an address that has never responded there may be
    /// no node, so changes are kept only until the first call fails.
    var keepsChanges: Bool {
        switch state {
        case .unknown: isMember && !hasFailedCall
        case .reachable, .unreachable, .refusing: isMember
        case .thisNode: false
        }
    }

    /// Whether the last response came from a node of this project.
    var hasProtocol: Bool { node != nil }

    /// False while it is unknown what the peer is, as for a peer that has rejected every call.
    var isBilibili: Bool { lastAnswered != nil && node == nil && !isRefusing }

    var checksIndirectly: Bool { isReachable && hasProtocol }

    func awaits(_ call: UInt64) -> Bool {
        batches.contains { $0.flight.call == call } || sync?.flight.call == call
            || checkRequest?.flight.call == call || round?.awaits(call) == true
    }

    /// Whether the call is a ping or a digest, in which a peer can find nothing to object to.
    func hasNoContent(_ call: UInt64) -> Bool {
        sync?.flight.call == call
            || batches.contains { $0.flight.call == call && $0.rejection != nil }
    }

    /// Whether the peer has not acknowledged the last write of the key.
    func isPending(_ key: InstanceKey) -> Bool {
        outbox.holds(key) || batches.contains { $0.writes.contains { $0.key == key } }
    }

    @inline(__always)
    var hasResends: Bool { resends.count > 0 }

    /// Whether clients get their responses only once the peer has their writes.
    var isAwaited: Bool { target == .ownZone && isReachable }

    // MARK: Transitions

    /// `node`: the process that responded; `own`: this one.
    mutating func answered(as node: NodeID?, own: NodeID, at now: Instant) -> Transition? {
        let (oldState, oldNode) = (state, self.node)
        link.noteResponse(at: now)
        self.node = node
        if node == own {
            state = .thisNode
            return oldState == .thisNode ? nil : .recognisedItself
        }
        state = .reachable
        switch oldState {
        case .unknown: return .found
        // Behind a load balancer, this node and others may respond at the same address in turn.
        case .thisNode: return .restarted
        case .unreachable, .refusing: return .recovered
        case .reachable: return node == oldNode ? nil : .restarted
        }
    }

    /// The peer is not reachable until it responds again. The next sync is due at `nextTry`.
    mutating func failed(nextTry: Instant, refusedAt: Instant? = nil) -> Transition? {
        (syncDue, linkStatus, differing) = (nextTry, nil, nil)
        link.noteFailure(nextTry: nextTry, refusedAt: refusedAt)
        let oldState = state
        state = oldState == .unknown || oldState == .thisNode ? .unknown : .unreachable
        let isNews = oldState == .reachable || (oldState == .unknown && link.failures == 1)
        return isNews ? .lost : nil
    }

    /// The peer has responded with a refusal that holds for every message.
    mutating func refusedAll(_ objection: Objection, nextTry: Instant, at now: Instant)
        -> Transition?
    {
        let isNews = state != .refusing(objection)
        _ = failed(nextTry: nextTry, refusedAt: now)
        state = .refusing(objection)
        return isNews ? .refusing(objection) : nil
    }

    /// The peer closed a connection: it may be gone, so it is asked at once.
    mutating func hungUp(at now: Instant) {
        if state == .reachable { syncSoon(at: now) }
    }

    // MARK: Syncs

    /// Brings the next sync forward to `now`, or as near to it as `syncPause` allows.
    /// Called when one of the two nodes may have missed something.
    mutating func syncSoon(at now: Instant) {
        let earliest = lastSync.addingSaturated(Peer.syncPause)
        syncDue = min(syncDue, max(now, earliest))
    }

    mutating func beganSync(_ request: SyncRequest, next: Instant, at now: Instant) {
        sync = request
        lastSync = now
        syncDue = next
    }
}
