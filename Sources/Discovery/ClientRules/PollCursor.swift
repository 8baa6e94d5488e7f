package import DiscoveryJSONAndForms

/// The timestamps and cursors that a consumer got with its last polls, and sends with the next one.
///
/// They are valid only for the node that gave them. Another node is asked for everything, so that
/// it answers at once.
package struct PollCursor: Sendable {
    /// The node that gave the timestamps, host:port; nil: there are none.
    package private(set) var node: String?
    private var latest: [ExactName: Int64] = [:]
    private var bases: [ExactName: DeltaBase] = [:]
    /// When this node gave its first answer.
    private var nodeSince: ContinuousClock.Instant?

    package init() {}

    /// The timestamp to send for an app in the next poll. `hasList`: whether the consumer knows
    /// instances of the app. If it does, the node says if none are left.
    package func latest(
        of app: String, at node: String?, hasList: Bool, now: ContinuousClock.Instant
    ) -> Int64 {
        guard node == self.node, let nodeSince else { return 0 }
        // Providers that have renewed only at the former node come to this one with their next
        // renewal, and until then it must not say that the app has no instances.
        let mayLack = now < nodeSince + PollCursor.renewalInterval
        return latest[app.exact] ?? (hasList && !mayLack ? PollCursor.older : 0)
    }

    /// The `cursor` to send for an app in the next poll.
    package func cursor(of app: String, at node: String?) -> String {
        (node == self.node ? bases[app.exact]?.cursor : nil) ?? "0"
    }

    /// The `data` of a response to `polls`, with whole lists in place of deltas. An app whose delta
    /// does not fit is left out, and asked for anew.
    package mutating func expand(_ data: JSONTree) -> JSONTree {
        var lists: [JSONTree.Member] = []
        for app in data.members {
            let isDelta = app.value["base"] != .null
            bases[app.name.exact] =
                isDelta ? bases[app.name.exact]?.applying(app.value) : DeltaBase(app.value)
            if !isDelta {
                let members = app.value.members.filter { $0.name != "cursor" }
                lists.append(
                    .init(name: app.name, value: members.isEmpty ? app.value : .object(members)))
            } else if let list = bases[app.name.exact]?.list(latest: app.value["latest_timestamp"])
            {
                lists.append(.init(name: app.name, value: list))
            } else {
                forget(app.name)
            }
        }
        return .object(lists)
    }

    package mutating func forget(_ app: String) {
        (latest[app.exact], bases[app.exact]) = (nil, nil)
    }

    /// Older than any timestamp, but not 0: nodes take 0 for "knows nothing".
    private static let older: Int64 = 1
    /// One period of heartbeats and a margin, for which a node also refills after its start.
    private static let renewalInterval = Duration.seconds(35)

    /// To be called after every answer. If another node gave the timestamps, they are forgotten.
    package mutating func answered(by node: String, now: ContinuousClock.Instant) {
        if node != self.node { (self.node, latest, bases, nodeSince) = (node, [:], [:], now) }
    }

    /// Stores the timestamp of an app. Returns false if the app had the same one already.
    package mutating func heard(_ timestamp: Int64, of app: String) -> Bool {
        latest.updateValue(timestamp, forKey: app.exact) != timestamp
    }

    /// To be called if the node does not answer. It may have restarted and lost everything, so its
    /// timestamps are forgotten.
    package mutating func forgetTimestamps(of node: String?) {
        if node == self.node { self = PollCursor() }
    }
}
