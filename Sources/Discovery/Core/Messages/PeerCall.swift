/// Identifies the process of a node; drawn at random when it starts. Nodes send it to each other in
/// a header. So a node recognises itself, and another node under two addresses.
package struct NodeID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// One message to another node. The owner of the `Node` sends it, and reports the result exactly
/// once: by `Input.peerReplied` with the same `id`.
package struct PeerCall: Equatable, Sendable {
    package var id: UInt64
    /// host:port, as configured or as the node announced itself.
    package var address: String
    package var exchange: Exchange
    /// How long the call may go without any byte getting through.
    package var timeout: TimeSpan
    /// Whether large messages are compressed, in both directions.
    package var isCompressed = false

    package init(id: UInt64, address: String, exchange: Exchange, timeout: TimeSpan) {
        self.id = id
        self.address = address
        self.exchange = exchange
        self.timeout = timeout
    }
}

/// The result of a `PeerCall`.
package struct PeerReply: Equatable, Sendable {
    package enum Outcome: Equatable, Sendable {
        case answered(ExchangeReply)
        /// There was no response, or none that makes sense. The sentence is for the log.
        case failed(String)
        /// The node refused the message itself. Sending it again does not help.
        case refused(String)
        /// The peer responds that this node is not in its cluster.
        case notAdmitted(String)
    }

    /// The process that responded; nil for a bilibili node, and if there was no response.
    package var node: NodeID?
    /// The wall time of the responder; nil if it did not tell.
    package var wall: WallTime?
    package var outcome: Outcome

    package init(node: NodeID? = nil, wall: WallTime? = nil, outcome: Outcome) {
        self.node = node
        self.wall = wall
        self.outcome = outcome
    }
}
