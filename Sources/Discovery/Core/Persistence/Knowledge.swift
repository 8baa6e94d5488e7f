/// How far back a node's records go.
///
/// A node has *history* if it knows what the cluster has stored and forgotten. Only such a node
/// confirms the store of a peer, and only a transfer of its records makes a lost store whole.
/// Whether the node also knows all instances with a lease is a matter of time; see `Readiness`.
enum Knowledge: Equatable {
    /// The node has started without history, and has met no peer with history.
    case empty
    /// The node has a store, and holds all that its peers have, but knows of no peer with history.
    case founding
    /// The node holds records of an unconfirmed store: its own, or a peer's.
    case unconfirmed(UnconfirmedStore, isOwn: Bool)
    /// The node has loaded its store.
    case loaded
    /// The node has met a peer with history, or has founded the cluster.
    case established
    /// A peer with history has sent the node everything.
    case transferred

    @inline(__always)
    var unconfirmed: UnconfirmedStore? {
        if case .unconfirmed(let store, _) = self { store } else { nil }
    }

    /// A node that has loaded no store knows no removal from before its start.
    var wantsTombstones: Bool { self != .loaded && unconfirmed == nil }
}
