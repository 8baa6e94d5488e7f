/// Another node of the cluster as this node sees it, or an address that has never answered.
///
/// `Node` reports events to the peer (`answered`, `failed`, `refusedAll`, `hungUp`). The peer
/// derives its state from them, and the time of the next question. Three calls to a peer may be
/// under way: changes, a question, and inquiries. So a long answer delays no write.
struct Peer {
    enum State: Equatable {
        /// No node has answered at the address yet.
        case unknown
        case reachable
        /// The node has answered before, but the last call failed. Changes for it wait in the
        /// outbox.
        case unreachable
        /// The peer answers, but takes no message of this node. Changes wait in the outbox.
        case refusing(Objection)
        /// The address is this node's own.
        case thisNode
    }

    enum Objection {
        /// This node is not in the peer's cluster.
        case notAdmitted
        /// The peer, or a proxy before it, does not understand this node's exchanges.
        case notUnderstood
    }

    /// Why the peer is told of every write made here.
    enum Target {
        /// The peer is in this node's zone.
        case ownZone
        /// The peer is the contact of its zone, and tells the other nodes there.
        case contact
    }

    /// What an answer or a failure changed.
    enum Transition: Equatable {
        /// The node answered for the first time.
        case found
        /// A different process answers at the address than before.
        case restarted
        case recovered
        case lost
        case refusing(Objection)
        case recognisedItself
    }

    /// Identifies the peer. Numbers are never used again.
    let number: UInt32
    /// host:port.
    let address: String
    var zone: String
    /// Whether the peer is in the configuration. Such a peer is never removed.
    var isConfigured: Bool
    /// The version of the peer's instance in `infra.discovery`; nil while there is none.
    var announced: Int64?

    private(set) var state = State.unknown
    /// Set by `Node.chooseTargets`; nil if the peer is not told of any write.
    var target: Target?
    /// The process that answered last; nil for a Go node, which does not send a `NodeID`.
    private(set) var node: NodeID?
    /// The exchange version of the last response. Means nothing without `node`.
    var version = ExchangeVersion.v1
    var capabilities: Capabilities = []
    /// Whether the peer has said that its calls to this node fail.
    var missesThisNode = false
    /// When the peer last had the occasion to say so, monotonic.
    var lastChangesReply: Int64?
    /// Whether the peer has started since it was last sent the heartbeats of all TTL checks.
    var lacksHeartbeats = true
    /// Failed calls in a row.
    private(set) var failures = 0
    /// When the peer answered last, monotonic.
    private(set) var lastAnswered: Int64?
    /// When the next question is due, monotonic.
    private(set) var questionDue: Int64
    private var questionAsked = Int64.min / 2
    /// The difference between the peer's wall clock and this node's monotonic clock.
    var clockOffset: Int64?

    /// What the peer still has to be told.
    var outbox = Outbox()
    /// Keys whose health is sent again. They wait here, so that they cannot overflow the outbox.
    var resends = Outbox()
    /// Changes that were sent to the peer and are not acknowledged yet.
    var delivery: Delivery?
    var question: Question?
    var inquiries = InquiryQueue()
    /// The comparison that is under way.
    var comparison: Comparison?
    var statistics = PeerStatistics()

    /// The shortest pause between two questions, except within a comparison.
    private static let questionPause = 100 * Duration.millisecond

    init(number: UInt32, address: String, zone: String, isConfigured: Bool, at now: Int64) {
        self.number = number
        self.address = address
        self.zone = zone
        self.isConfigured = isConfigured
        questionDue = now
    }

    var isReachable: Bool { state == .reachable }

    /// Whether the last call has failed.
    var isMissed: Bool { failures > 0 }

    var isRefusing: Bool { if case .refusing = state { true } else { false } }

    /// Whether the peer still belongs to the cluster.
    var isMember: Bool { isConfigured || announced != nil }

    /// Whether changes are kept for the peer. At an address that has never answered there may be no
    /// node, so changes are kept only until the first call fails.
    var isWorthTelling: Bool {
        switch state {
        case .unknown: isMember && failures == 0
        case .reachable, .unreachable, .refusing: isMember
        case .thisNode: false
        }
    }

    /// False as long as it is not known, as for a node that does not admit this one.
    var isGoNode: Bool { node == nil && lastAnswered != nil && !isRefusing }

    /// Whether the peer is a Go node or of release 1.0, and so knows nothing of health.
    var isOlderRelease: Bool { isGoNode || (node != nil && version == .v1 && state != .thisNode) }

    /// Whether the peer answers, and is of this release or a later one.
    var isCurrentRelease: Bool { isReachable && capabilities.contains(.witness) }

    /// Whether the peer has not acknowledged what it was to be told of the key.
    func isOwed(_ key: InstanceKey) -> Bool {
        outbox.holds(key) || delivery?.writes.contains { $0.key == key } == true
    }

    /// Whether clients are answered only once the peer has their writes.
    var isAwaited: Bool { target == .ownZone && isReachable }

    /// Whether this node passes on to the peer what the sender has told. Changes from another zone
    /// are passed on within this zone only, and changes from a node of this zone are not passed on.
    /// So no change travels in circles.
    func isToHear(from sender: Sender) -> Bool {
        switch sender {
        case .client: target != nil
        case .otherZone: target == .ownZone
        case .ownZone: false
        }
    }

    // MARK: Transitions

    /// `node`: the process that answered; `own`: this one.
    mutating func answered(as node: NodeID?, own: NodeID, at now: Int64) -> Transition? {
        let (oldState, oldNode) = (state, self.node)
        lastAnswered = now
        failures = 0
        self.node = node
        if node == own {
            state = .thisNode
            return oldState == .thisNode ? nil : .recognisedItself
        }
        state = .reachable
        switch oldState {
        case .unknown: return .found
        // Behind a load balancer, this node and others may answer at the same address in turn.
        case .thisNode: return .restarted
        case .unreachable, .refusing: return .recovered
        case .reachable: return node == oldNode ? nil : .restarted
        }
    }

    /// The peer is not reachable until it answers again. The next question is due at `nextTry`,
    /// monotonic.
    mutating func failed(nextTry: Int64) -> Transition? {
        questionDue = nextTry
        failures += 1
        let oldState = state
        state = oldState == .unknown || oldState == .thisNode ? .unknown : .unreachable
        let isNews = oldState == .reachable || (oldState == .unknown && failures == 1)
        return isNews ? .lost : nil
    }

    /// The peer has answered with a refusal that holds for every message.
    mutating func refusedAll(_ objection: Objection, nextTry: Int64, at now: Int64) -> Transition? {
        let isNews = state != .refusing(objection)
        _ = failed(nextTry: nextTry)
        lastAnswered = now
        state = .refusing(objection)
        return isNews ? .refusing(objection) : nil
    }

    /// The peer closed a connection: it may be gone, so it is asked at once.
    mutating func hungUp(at now: Int64) {
        if state == .reachable { askSoon(at: now) }
    }

    // MARK: Questions

    /// Brings the next question forward to `now`, or as near to it as `questionPause` allows.
    /// Called when one of the two nodes may have missed something.
    mutating func askSoon(at now: Int64) {
        let earliest = questionAsked.addingSaturated(Peer.questionPause)
        questionDue = min(questionDue, max(now, earliest))
    }

    mutating func asked(_ question: Question, next: Int64, at now: Int64) {
        self.question = question
        questionAsked = now
        questionDue = next
    }
}

/// Changes on their way to a peer, kept so that they can be sent again if they do not arrive.
struct Delivery {
    var call: UInt64
    let writes: [(key: InstanceKey, write: Outbox.Write)]
    let changes: Changes
    /// Why the peer has refused the changes. Then `call` is a ping, which shows whether it objects
    /// to them or to every message.
    var refusal: String?
}

/// Counters of one peer. All of them only grow, except those of the last comparison.
package struct PeerStatistics: Equatable, Sendable {
    package var writesSent = 0
    package var renewalsSent = 0
    package var calls = 0
    package var callsFailed = 0
    /// Writes that had to be sent again because the peer did not answer.
    package var retries = 0
    /// Writes that the peer did not take.
    package var refused = 0
    /// How many times the outbox was emptied because it was full.
    package var overflows = 0
    /// Records that comparisons brought from the peer or sent to it.
    package var repairs = 0
    package var comparisons = 0
    /// Records of the last comparison that this node could not take over.
    package var skipped = 0
    /// Instances that differed in the last comparison and were not brought to this node.
    package var divergent = 0
}
