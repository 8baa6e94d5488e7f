/// Keeps an outdated or foreign store out of the cluster.
///
/// A node loads such a store as *unconfirmed* and serves from it, so that a whole cluster can
/// return from its disks. The first peer with history judges the store, whichever of the two calls.
/// Until then, records pass only between nodes that hold the same unconfirmed store. A peer without
/// history that takes these records becomes unconfirmed too. If the store fails, all start over.
///
/// bilibili nodes cannot share a store's fate. They are sent the records all the same, so that no
/// service is cut off. A request without a lineage does not show whether its sender has history, so
/// it is refused, and anti-entropy fetches its writes.
extension Node {
    static let awaitsConfirmation = "one of the two nodes has a store that is not confirmed yet"

    @inline(__always)
    mutating func lineage(in step: borrowing Step) -> Lineage {
        var lineage = Lineage()
        lineage.forgottenUntil = forgottenUntil(in: step)
        lineage.formerName = restoration.formerName
        lineage.lacksHistory = !restoration.hasHistory
        lineage.unconfirmed = restoration.knowledge.unconfirmed
        return lineage
    }

    /// Judges this node's store by the peer's lineage: confirms the store, or marks it as refused.
    /// Returns whether records may pass between the two. `peer`: nil for a request without one.
    mutating func meet(_ peer: Lineage?, in step: inout Step) -> Bool {
        beginHistoryIfFirst(at: step.wall)
        let own = lineage(in: step)
        guard let peer, restoration.refusal == nil else { return own.unconfirmed == nil }
        if let refusal = peer.refusal(of: own, at: step.wall) {
            restoration.refusal = (refusal, peer)
            return false
        }
        if own.refusal(of: peer, at: step.wall) != nil { return false }
        if !peer.lacksHistory {
            confirm(by: peer)
        } else if let store = peer.unconfirmed, own.lacksHistory {
            share(store, named: peer.formerName)
            if restoration.knowledge.unconfirmed != store { return false }
        } else if own.unconfirmed != nil {
            // The peer has no history. Its `forgottenUntil` would make this store look newer.
            return true
        }
        if let until = peer.forgottenUntil {
            removals.noteForgotten(until: min(until, step.version))
        }
        return true
    }

    private mutating func confirmOwnStore() {
        if case .unconfirmed(_, isOwn: true) = restoration.knowledge, restoration.refusal == nil {
            restoration.knowledge = .loaded
        }
    }

    private mutating func confirm(by peer: Lineage) {
        confirmOwnStore()
        if restoration.hasHistory { return }
        (restoration.knowledge, restoration.formerName) = (.established, peer.formerName)
    }

    /// Two unconfirmed stores that are merged know only as much as the older.
    private mutating func share(_ store: UnconfirmedStore, named name: String?) {
        var (shared, isOwn) = (store, false)
        if case .unconfirmed(let held, let wasOwn) = restoration.knowledge {
            shared.since = min(held.since, store.since)
            (shared.knownUntil, isOwn) = (min(held.knownUntil, store.knownUntil), wasOwn)
        }
        restoration.knowledge = .unconfirmed(shared, isOwn: isOwn)
        restoration.formerName = name
    }

    /// Gives this node history if no peer has any. A new cluster waits for a majority of its nodes,
    /// or for an hour. An unconfirmed store waits for all nodes, because any one may know better.
    mutating func beginHistoryIfFirst(at wall: WallTime) {
        if restoration.hasHistory || restoration.knowledge == .empty { return }
        let (told, missing) = cluster.lineages
        if told > 0, missing == 0 { confirmOwnStore() }
        // A node without seeds is its own majority, once it has something to lose.
        let isEmpty = leases.permanents.isEmpty
        guard restoration.knowledge == .founding, !restoration.isStoreLost,
            told >= max(isEmpty ? 1 : 0, missing)
                || wall - restoration.began > Transaction.absenceMin
        else { return }
        restoration.knowledge = .established
    }

    mutating func noteStartupSyncEnded(in step: inout Step) {
        let knowledge = restoration.knowledge
        if knowledge == .empty, store.isOn, !cluster.reachesNodeOfThisProject {
            restoration.knowledge = .founding
        }
        beginHistoryIfFirst(at: step.wall)
        if knowledge.unconfirmed != nil, cluster.peerCount > 0, !cluster.reachesNodeOfThisProject {
            step.log(.restoredUnconfirmed(restoration.formerName == nil ? .outdated : .foreign))
        }
    }

    /// Called when a node of this project has sent everything.
    mutating func noteCaughtUp(with peer: PeerIndex) {
        guard restoration.knowledge.wantsTombstones else { return }
        if cluster.hasHistory(peer) {
            restoration.knowledge = .transferred
        } else if !restoration.hasHistory, store.isOn {
            restoration.knowledge = .founding
        }
    }

    /// Called when an instance with a lease replaces a permanent one, which an old store could
    /// bring back. That counts as a forgotten removal, unless this node has no history to judge by.
    mutating func noteEndOfPermanence(in version: RecordVersion) {
        if restoration.hasHistory { removals.noteForgotten(until: version) }
    }

    /// Replaces this node by a new one, which starts with the writes that this one has
    /// acknowledged. Nothing is undone in place, so no index or timer can keep a trace of the
    /// refused store.
    mutating func startOver(
        for refusal: Transaction.Refusal, by judge: Lineage, in step: inout Step
    ) {
        var held = Transaction(time: step.wall)
        snapshot(at: step.moment).forEachRow { held.rows.append($0) }
        step.log(.startingOver(refusal))
        watches.abandon(&registry, with: Self.stopping, in: &step)
        refusePreviews(because: "this node starts over", in: &step)
        self = successor(in: &step)
        store.setAside(refusal)
        (step.journal.events, step.journal.index) = (EventRing(), nil)
        feed.restart(hasStored: false, in: &step)
        cluster.startOver(in: &step)
        for input in exchange(&permissions, with: []) { apply(input, Batch(), in: &step) }
        _ = meet(judge, in: &step)
        load(held.writes(after: restoration.keptSince(refusal)), in: &step)
        start(at: step.now)
    }

    /// A new node with the parts that hold no records, and that the outside world waits for.
    private func successor(in step: inout Step) -> Node {
        var guarded = settings
        // The port cannot be closed as at a start, so reads are refused instead.
        if !isJoining {
            guarded.startupProtection = max(
                settings.startupProtection, settings.cluster.joinTimeout)
        }
        var next = Node(
            settings: guarded, id: id, run: step.random.next(), seed: step.random.next(),
            now: step.moment, makeAttachment: registry.makeAttachment,
            scheduleFormat: registry.traffic.format)
        (next.cluster, next.store, next.pauses, next.feed) = (cluster, store, pauses, feed)
        (next.workQueues, next.surveys, next.consumers) = (workQueues, surveys, consumers)
        (next.permissions, next.registry.traffic.files) = (permissions, registry.traffic.files)
        next.restoration = Restoration(began: restoration.began)
        next.restoration.writesSince = restoration.writesSince
        next.restoration.isStoreLost = restoration.isStoreLost
        return next
    }
}
