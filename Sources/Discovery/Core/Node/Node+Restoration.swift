/// What a node takes back from its store at a start.
extension Node {
    /// Nil: whatever the store may hold is replaced.
    mutating func restore(_ stored: Transaction?, in step: inout Step) {
        guard let stored else { return store.rewriteAll() }
        if let since = stored.label?.unconfirmedSince { restoration.writesSince = since }
        guard var unconfirmed = stored.unconfirmed(settings, at: step.wall) else {
            return load(stored, in: &step)
        }
        // A store that is read late comes in one part, and the node may have history by then.
        var judged = Lineage()
        (judged.unconfirmed, judged.formerName) = (unconfirmed, stored.otherName(than: settings))
        if !restoration.hasHistory {
            let earlier = restoration.knowledge.unconfirmed
            unconfirmed.knownUntil = max(unconfirmed.knownUntil, earlier?.knownUntil ?? .zero)
            restoration.knowledge = .unconfirmed(unconfirmed, isOwn: true)
        } else if let refusal = lineage(in: step).refusal(of: judged, at: step.wall) {
            store.setAside(refusal)
            return load(stored.writes(after: restoration.keptSince(refusal)), in: &step)
        }
        load(stored, in: &step)
    }

    /// With an unconfirmed store, the node waits for its seeds as long as an empty node does.
    mutating func start(at now: Instant) {
        let isConfirmed = restoration.knowledge.unconfirmed == nil
        cluster.start(canServe: isConfirmed && watches.readiness.hasRestoredAll, at: now)
    }

    /// The rows go through the same merge as the records of peers, and each instance has one lease
    /// to renew.
    mutating func load(_ part: Transaction, in step: inout Step) {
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
        if restoration.knowledge.unconfirmed == nil, last.label?.unconfirmedSince == nil {
            restoration.knowledge = .loaded
        }
        // A store that was killed while it was filled holds too little to respond from.
        let count = restoration.instanceCount
        watches.readiness.noteRestored(
            all: tookInstances && count > 0 && last.missing <= count / 20)
        step.log(.restored(instances: count, away: step.wall - last.time))
    }
}
