/// A place in the log of one node's results for the instances of its zone.
package struct ZoneResultPosition: Equatable, Sendable {
    /// Names the log. It changes when the node starts, and when it compacts the log.
    package var epoch: UInt64 = 0
    package var count = 0

    package init() {}
}

package struct ZoneResultQuery: Equatable, Sendable {
    package var sender: NodeID
    /// Nil makes this a notice: the sender's own log has grown since the receiver read it.
    package var after: ZoneResultPosition?
    /// A page that has reached this size takes no further result.
    package var bytesMax = 0

    package init(sender: NodeID) { self.sender = sender }
}

/// The result of the indirect checks of one instance.
package struct ZoneResult: Equatable, Sendable {
    package var key: InstanceKey
    /// As in `IndirectCheckRequest`.
    package var signature: UInt64 = 0
    /// Whether the instance times out, or refuses connections while its heartbeats are overdue.
    package var isDown = false
    /// What the nodes find together; nil if the reader has to ask them.
    package var response: IndirectCheckResponse?

    package init(key: InstanceKey) { self.key = key }

    var sizeEstimate: Int { key.packed.count + 32 + (response?.reason.text.count ?? 0) }
}

/// If the epoch is not the one that was asked for, the page is the beginning of the log.
package struct ZoneResultPage: Equatable, Sendable {
    package var zoneResults: [ZoneResult] = []
    package var end = ZoneResultPosition()
    package var hasMore = false
    /// The exclusive or of the IDs of the nodes that the responder reaches in its zone.
    package var panel: UInt64 = 0

    package init() {}
}
