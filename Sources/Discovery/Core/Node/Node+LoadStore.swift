/// What a node takes back from its store at a start.
extension Node {
    /// The rows go through the same merge as the records of peers, and each instance has one lease
    /// to renew.
    mutating func load(_ part: Transaction, in step: inout Step) {
        let (now, wall) = (step.now, cluster.machineTime(at: step.wall))
        let away = wall - part.time
        step.input.isCatchUp = true
        // No row is refused for its version: this machine's clock may be the wrong one.
        let skewMax = exchange(&step.skewMax, with: .max)
        defer { (step.input.isCatchUp, step.skewMax) = (false, skewMax) }
        // A store that is read late adds only dead instances to a node that knows all living ones.
        let isComplete = cluster.hasStarted && watches.readiness.holdsAll(at: now)
        // A clock that is behind says nothing of the store's age, so only the distance counts.
        let takesInstances = away.magnitude <= Transaction.awayMax && !isComplete
        if !isComplete { leases.stability.noteGap(of: max(.zero, away), at: now) }
        var refused: Set<InstanceKey> = []
        for index in part.mergeOrder {
            let record = part.record(
                at: index, overdueAfter: settings.overdueAfter, wall: wall)
            guard let record else { continue }
            cluster.noteStored(version: record.version, at: now)
            prolongIfNeeded(record, in: &step)
            if let state = record.state, !takesInstances,
                settings.spec(of: record.key, state).declared.lifetime != .permanent
            {
                let heard = part.rows[index].heard ?? part.time
                if part.time - heard < settings.lease { noteLeftOut(record.key) }
                guard away.magnitude < settings.protectionCeiling else { continue }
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
        // The ages of these rows must not jump when the store gets its next time.
        for row in part.rows where part.pausedAge(of: row, at: wall) != nil {
            store.append(urgent: [row.key], since: now)
        }
        if part.isContinued { return }
        finish(after: part, tookInstances: takesInstances, in: &step)
        step.log(.restored(instances: restoration.instanceCount, away: away))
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
        removals.noteForgotten(until: last.forgottenUntil)
        if last.label?.hasKnownPeer == true { restoration.hasKnownPeer = true }
        if let env = last.label?.env, env != settings.env { restoration.formerEnv = env }
        // A store that was killed while it was filled holds too little to respond from.
        let count = restoration.instanceCount
        if tookInstances, count > 0, last.missing <= count / 20 {
            watches.readiness.take(.filled, in: &step)
        }
        guard last.isRestoredBackup || last.label?.unconfirmedSince == nil else { return }
        restoration.hasOwnHistory = true
        if last.missing == 0, !last.isRestoredBackup, !restoration.isStoreLost {
            cluster.noteTombstonesKnown(until: last.knownUntil)
        }
    }
}
