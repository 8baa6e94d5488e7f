/// A store that may be outdated or of another cluster, and that no peer with history has judged.
package struct UnconfirmedStore: Equatable, Sendable {
    /// Until when the store has followed its cluster.
    package var since: WallTime
    /// The store has missed no removal up to this version.
    package var knownUntil: RecordVersion

    package init(since: WallTime, knownUntil: RecordVersion) {
        (self.since, self.knownUntil) = (since, knownUntil)
    }
}

/// What a node tells its peers of where its records come from.
package struct Lineage: Equatable, Sendable {
    /// See `Removals.forgottenUntil`. Nil if the message lacks the field.
    package var forgottenUntil: RecordVersion?
    /// The cluster's name in the store that the records come from, if the node has another name.
    /// Peers whose stores have that name are being renamed too.
    package var formerName: String?
    /// See `Knowledge`.
    package var lacksHistory = false
    /// The node holds records of this store. It then lacks history.
    package var unconfirmed: UnconfirmedStore?

    package init() {}

    /// Why a node with this lineage keeps the unconfirmed store of `other` out; nil if it does not.
    ///
    /// A store that is unconfirmed for its age cannot refuse a newer store, because each counts
    /// what its own node has forgotten as known. A foreign store can fail at any age.
    func refusal(of other: Lineage, at wall: WallTime) -> Transaction.Refusal? {
        guard let store = other.unconfirmed, !lacksHistory || unconfirmed != nil else { return nil }
        // This node's own store may be foreign. If both stores may be, the older one fails.
        if let own = unconfirmed, let name = formerName, name != other.formerName {
            let isOlder = other.formerName.map { (store.since, $0) < (own.since, name) }
            return isOlder == true ? .foreign : nil
        }
        if let name = other.formerName, name != formerName { return .foreign }
        // Nodes that share a store have followed each other since.
        if store == unconfirmed { return nil }
        let forgotten = forgottenUntil ?? Transaction.forgottenByEarlierRelease(at: wall)
        return forgotten > max(store.knownUntil, other.forgottenUntil ?? .zero) ? .outdated : nil
    }
}
