package import DiscoveryCore

/// One HTTP request to another node.
package struct PeerRequest: Equatable, Sendable {
    package enum Content: Equatable, Sendable {
        /// GET nodes: asks whether the node is reachable. A header of the answer shows which kind
        /// of node it is.
        case nodes
        /// POST `exchange`: only to nodes of this project.
        case exchange(Exchange)
        /// GET fetch/all: only to bilibili nodes.
        case fetchAll
        /// POST `register`, `renew` or `cancel`, as bilibili nodes send each other.
        case write(BilibiliWrite)
    }

    package let id: UInt64
    /// host:port.
    package let address: String
    package let content: Content
    /// How long the request may go without any byte getting through.
    package let timeout: TimeSpan
    /// As in `PeerCall`.
    package var isCompressed = false

    package init(id: UInt64, address: String, content: Content, timeout: TimeSpan) {
        self.id = id
        self.address = address
        self.content = content
        self.timeout = timeout
    }
}

/// A write in the form in which bilibili nodes tell each other.
package struct BilibiliWrite: Equatable, Sendable {
    package enum Action: Equatable, Sendable {
        case register(Record.State)
        case renew
        case cancel
    }

    package var key: InstanceKey
    /// The sender's region. A registration carries the region of its instance instead.
    package var region: [UInt8]
    /// `dirty_timestamp`. bilibili nodes send a deregistration without one, and ignore it in a
    /// deregistration that they receive.
    package var version: RecordVersion
    package var action: Action
    /// `replication`: whether the receiver is in the sender's zone, so that it passes the write on
    /// to no other node.
    package var isSameZone: Bool

    package init(
        key: InstanceKey, region: [UInt8] = [], version: RecordVersion, action: Action,
        isSameZone: Bool
    ) {
        self.key = key
        self.region = region
        self.version = version
        self.action = action
        self.isSameZone = isSameZone
    }
}

/// The result of a `PeerRequest`.
package struct PeerAnswer: Equatable, Sendable {
    package enum Outcome: Equatable, Sendable {
        /// There was no answer. The sentence is for the log.
        case noAnswer(String)
        /// The node cannot answer (HTTP 5xx), or its answer makes no sense.
        case unable(String)
        /// The node refused the request itself.
        case refused(String)
        /// The peer answers that this node is not in its cluster (code -403).
        case notAdmitted(String)
        /// The answer to `nodes` or `write`: its `code`, and the instance in `data` if there was
        /// one.
        case answered(code: Int, Record?)
        case all(BilibiliHoldings)
        case exchanged(ExchangeReply)
    }

    /// The process that answered, if the answer names it. Answers of bilibili nodes and proxies do
    /// not, nor do refusals.
    package var node: NodeID?
    /// The wall time that the answer tells, nanoseconds.
    package var wall: WallTime?
    package var outcome: Outcome

    package init(node: NodeID? = nil, wall: WallTime? = nil, outcome: Outcome) {
        self.node = node
        self.wall = wall
        self.outcome = outcome
    }
}
