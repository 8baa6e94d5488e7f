/// What a node knows of one other node, at one moment.
package struct PeerReport: Equatable, Sendable {
    package enum Kind: Sendable {
        /// The node has not responded yet, or refuses every message.
        case unknown
        case own
        /// A node of bilibili/discovery.
        case bilibili
    }

    package var address: String
    package var zone: String
    package var isReachable = false
    /// Whether the node responds, but refuses every message.
    package var isRefusing = false
    package var kind = Kind.unknown
    package var isConfigured = false
    /// Whether the node is sent writes made here: it is in this zone, or the relay of its own.
    package var isTarget = false
    package var writesQueued = 0
    /// The writes in `writesQueued` that have been sent.
    package var writesUnderWay = 0
    package var renewalsQueued = 0
    /// Results of checks and probes that wait to be sent again.
    package var resendsQueued = 0
    /// For how long the node has owed the response to a query for heartbeats.
    package var heartbeatLag: TimeSpan = .zero
    /// The age of the oldest write that the node has not acknowledged.
    package var lag: TimeSpan = .zero
    /// How long ago the node responded last; nil if it never has.
    package var age: TimeSpan?
    /// Nil until it has been measured.
    package var roundTrip: TimeSpan?
    /// Whether the node may be a checking node or a relay.
    package var isSteady = false
    /// The node's wall clock minus this machine's monotonic clock; nil until it has responded.
    package var clockOffset: TimeSpan?
    package var statistics = PeerStatistics()
}

/// Counters of one peer. All of them only grow, except those of the last round of anti-entropy.
package struct PeerStatistics: Equatable, Sendable {
    package var writesSent = 0
    package var renewalsSent = 0
    package var calls = 0
    package var callsFailed = 0
    /// Writes that had to be sent again because the peer did not respond.
    package var retries = 0
    /// Writes that the peer did not take.
    package var refused = 0
    /// How many times the outbox was emptied because it was full.
    package var overflows = 0
    /// Records that anti-entropy brought from the peer or sent to it.
    package var repairs = 0
    package var comparisons = 0
    /// Records of the last round of anti-entropy that this node could not take over.
    package var skipped = 0
    /// Instances that differed in the last round of anti-entropy and were not brought to this node.
    package var divergent = 0
}
