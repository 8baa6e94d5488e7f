/// A place in the events of one node.
package struct EventPosition: Equatable, Sendable {
    /// Differs for each node, and whenever a node numbers its events anew.
    package var run: UInt64
    /// The number of the next event.
    package var number: Int

    package init(run: UInt64, number: Int) { (self.run, self.number) = (run, number) }
}

/// The next events of a peer.
package struct PeerEventPage: Equatable, Sendable {
    package static let eventsMax = 1_000

    package var events: [Event] = []
    package var end: EventPosition
    /// Whether earlier events are left out that the asking node has not had.
    package var hasGap = false
    package var hasMore = false
    /// As in `FeedPage`.
    package var completeSince = WallTime.epoch

    package init(end: EventPosition) { self.end = end }
}

/// How far a reader has read the events of the cluster.
package struct FeedCursor: Equatable, Sendable {
    package var position: EventPosition
    /// The node's count of events that may be missing.
    package var losses: Int
    /// While the reader pages through the past, it wants no event up to this time.
    package var since: WallTime
    /// The reader has the events up to about this time. Another node resumes from it.
    package var time: WallTime

    package init(position: EventPosition, losses: Int, since: WallTime, time: WallTime) {
        (self.position, self.losses, self.since, self.time) = (position, losses, since, time)
    }
}

package struct FeedQuery: Sendable {
    package enum Start: Equatable, Sendable {
        /// The response has no events, only a cursor.
        case end
        case since(WallTime)
        /// So long before the response.
        case ago(TimeSpan)
        /// The response waits for an event, at most for `hold`.
        case cursor(FeedCursor, hold: TimeSpan)
    }

    package var filter: EventFilter
    package var start: Start

    package init(_ filter: EventFilter, from start: Start) {
        (self.filter, self.start) = (filter, start)
    }
}

package struct FeedPage: Sendable {
    /// The oldest first.
    package var events: [Event]
    package var cursor: FeedCursor
    /// Whether the reader may have missed events before these.
    package var hasGap: Bool
    package var hasMore: Bool
    /// The addresses of the nodes whose events and authors may be missing.
    package var unheard: [String]
    /// The nodes remember nothing from before this time.
    package var rememberedSince: WallTime
    /// Before this time, events and authors may be missing that only one node has had.
    package var completeSince = WallTime.epoch
}
