/// What a node takes back from its store at a start.
extension Node {
    /// Whether the node's records go back as far as the cluster's stores, so that a copy of them
    /// makes a lost store whole. A new node that has only met the node with that store has none.
    var hasHistory: Bool {
        restoration.hasLoaded || restoration.isWhole || store.isOn && restoration.isEstablished
    }

    /// Called when a node of this project has sent everything.
    mutating func noteCaughtUp(with peer: PeerIndex) {
        (restoration.isEstablished, restoration.unconfirmedSince) = (true, nil)
        if cluster.hasHistory(peer) { restoration.isWhole = true }
    }

    /// Called when an instance with a lease takes the key of a permanent one. Its tombstone will
    /// not outlast a store that has the permanent one. A node that has begun empty, and has yet to
    /// meet a peer, must not keep that peer's store out.
    mutating func noteEndOfPermanence(in version: RecordVersion) {
        if restoration.hasLoaded || cluster.hasMetAll { removals.noteForgotten(until: version) }
    }

    /// Nil: whatever the store may hold is replaced.
    mutating func restore(_ stored: Transaction?, in step: inout Step) {
        guard var stored else {
            restoration.held = []
            return store.startOver()
        }
        if stored.doubt(settings, at: step.wall) == nil, restoration.held.isEmpty {
            return load(stored, in: &step)
        }
        if step.wall - stored.time >= max(settings.protectionCeiling, Transaction.awayMax) {
            // An instance with a lease is not restored, so its key is enough to delete its row.
            for (index, row) in stored.rows.enumerated()
            where row.record?.state != nil && !row.isPermanentInstance {
                stored.rows[index].record = nil
            }
        }
        restoration.held.append(stored)
        if stored.isContinued { return }
        advance(StoreReview(cluster.pingAll(in: &step)), in: &step)
    }

    mutating func start(at now: Instant) {
        guard restoration.review == nil else {
            restoration.review?.holdsStart = true
            return
        }
        cluster.start(canServe: watches.readiness.hasRestoredAll, at: now)
    }

    /// Returns false unless the review of the store has made the call.
    mutating func takeForRestoration(_ reply: PeerReply, to call: UInt64, in step: inout Step)
        -> Bool
    {
        guard var review = restoration.review, review.fanOut.awaits(call) else { return false }
        review.take(reply, to: call, at: step.wall)
        advance(review, in: &step)
        return true
    }

    private mutating func advance(_ review: StoreReview, in step: inout Step) {
        restoration.review = review.fanOut.isDone ? nil : review
        guard review.fanOut.isDone else { return }
        let parts = exchange(&restoration.held, with: [])
        if let refusal = review.refusal(of: parts, settings) {
            store.setAside(refusal)
            if refusal == .outdated, let since = parts.last?.label?.unconfirmedSince {
                for part in parts { load(part.writes(after: since), in: &step) }
            }
        } else {
            if review.forgottenUntil == nil, cluster.peerCount > 0,
                let last = parts.last, let doubt = last.doubt(settings, at: step.wall)
            {
                restoration.unconfirmedSince = last.informedAt
                step.log(.restoredUnconfirmed(doubt))
            }
            for part in parts { load(part, in: &step) }
        }
        if review.holdsStart { start(at: step.now) }
    }

    /// The rows go through the same merge as the records of peers, and each instance has one lease
    /// to renew.
    private mutating func load(_ part: Transaction, in step: inout Step) {
        let (now, away) = (step.now, step.wall - part.time)
        step.input.isCatchUp = true
        // No row is refused for its version: this machine's clock may be the wrong one.
        let skewMax = exchange(&step.skewMax, with: .max)
        defer { (step.input.isCatchUp, step.skewMax) = (false, skewMax) }
        // A store that is read late adds only dead instances to a node that knows all living ones.
        let isComplete = cluster.hasStarted && watches.readiness.isComplete(at: now)
        let takesInstances = away <= Transaction.awayMax && !isComplete
        if !isComplete { leases.stability.noteGap(of: max(.zero, away), at: now) }
        var refused: Set<InstanceKey> = []
        for index in part.mergeOrder {
            let record = part.record(
                at: index, overdueAfter: settings.overdueAfter, wall: step.wall)
            guard let record else { continue }
            cluster.noteStored(version: record.version, at: now)
            prolongIfNeeded(record, in: &step)
            if let state = record.state, !takesInstances,
                settings.spec(of: record.key, state).declared.lifetime != .permanent
            {
                guard away < settings.protectionCeiling else { continue }
                removals.keep(record, as: record.key, version: record.version, at: now)
            } else if record.kind == .evicted {
                // Merging an eviction is about an instance that is here.
                if !registry.holds(record.key) { removals.restoreEviction(record, at: now) }
            } else {
                switch merge(record, in: &step) {
                case .taken where record.state != nil: restoration.instanceCount += 1
                case .refused: refused.insert(record.key)
                default: break
                }
            }
        }
        step.storeTime = cluster.storeTime(at: now)
        settleRows(of: part, keeping: refused, at: now)
        if !part.isContinued { finish(after: part, tookInstances: takesInstances, in: &step) }
    }

    /// Before the start, what was restored need not be written. Later it must be, because the
    /// transaction under way may hold older records of the same keys. A row that a limit has
    /// refused stays, so that it returns when the limit is corrected.
    private mutating func settleRows(
        of part: Transaction, keeping refused: Set<InstanceKey>, at now: Instant
    ) {
        if !cluster.hasStarted { _ = registry.takeChanges() + removals.takeChanges() }
        for row in part.rows where !refused.contains(row.key) {
            if let slot = registry.find(row.key) {
                guard row.heard == nil, leases.heartbeats[slot].isTracked else { continue }
                store.presumeAlive(slot, at: now)
            } else if !registry.holds(row.key), !removals.holds(row.key, at: now) {
                store.append(row.key, since: now)
            }
        }
    }

    private mutating func finish(after last: Transaction, tookInstances: Bool, in step: inout Step)
    {
        store.restore(last.events, into: &step.journal.events)
        step.journal.index = nil
        feed.restart(hasStored: !last.events.isEmpty, in: &step)
        removals.noteForgotten(
            until: last.label?.forgottenUntil
                ?? Transaction.forgottenByEarlierRelease(at: last.time))
        if let env = last.label?.env, env != settings.env { restoration.formerEnv = env }
        restoration.formerName = last.otherName(than: settings)
        restoration.hasLoaded = true
        // A store that was killed while it was filled holds too little to respond from.
        let count = restoration.instanceCount
        watches.readiness.noteRestored(
            all: tookInstances && count > 0 && last.missing <= count / 20)
        step.log(.restored(instances: count, away: step.wall - last.time))
    }
}
