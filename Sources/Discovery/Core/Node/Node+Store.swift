/// What a node hands to its store, and takes back from it at the next start.
extension Node {
    /// Nil until the node has started, because the start reads the store first.
    @inline(__always)
    mutating func saveDue(eventCount: Int) -> Instant? {
        guard store.isOn, cluster.hasStarted else { return nil }
        return store.nextDue(eventCount: eventCount, isStopping: watches.isStopping)
    }

    mutating func save(in step: inout Step) {
        let keys = registry.takeChanges() + removals.takeChanges()
        store.append(changed: keys, instanceCount: registry.instanceCount, at: step.now)
        guard saveDue(eventCount: step.journal.events.total) ?? .max <= step.now else { return }
        store.save(
            records, time: cluster.machineTime(at: step.wall),
            holdsAll: watches.readiness.holdsAll(at: step.now), in: &step)
    }

    /// The rows go through the same merge as the records of peers, and each instance has one lease
    /// to renew. Nil: whatever the store may hold is replaced.
    mutating func restore(_ stored: Transaction?, in step: inout Step) {
        guard let stored else { return store.startOver() }
        let now = step.now
        store.restore(stored.events, into: &step.journal.events)
        step.journal.index = nil
        feed.restart(hasStored: !stored.events.isEmpty, in: &step)
        step.input.isCatchUp = true
        // No row is refused for its version: this machine's clock may be the wrong one.
        let skewMax = exchange(&step.skewMax, with: .max)
        defer { (step.input.isCatchUp, step.skewMax) = (false, skewMax) }
        let away = step.wall - stored.time
        // A store that is read late adds only dead instances to a node that knows all living ones.
        let isComplete = cluster.hasStarted && watches.readiness.isComplete(at: now)
        let takesInstances = away <= Transaction.awayMax && !isComplete
        if !isComplete { leases.stability.noteGap(of: max(.zero, away), at: now) }
        var restored = 0
        for index in stored.mergeOrder {
            let record = stored.record(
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
            } else if case .taken = merge(record, in: &step), record.state != nil {
                restored += 1
            }
        }
        step.storeTime = cluster.storeTime(at: now)
        // Before the start, what was restored need not be written. Later it must be, because the
        // transaction under way may hold older records of the same keys.
        if !cluster.hasStarted { _ = registry.takeChanges() + removals.takeChanges() }
        for key in stored.rows.lazy.map(\.key)
        where !registry.holds(key) && !removals.holds(key, at: now) {
            store.append(key, since: now)
        }
        // A store that was killed while it was filled holds too little to respond from.
        watches.readiness.noteRestored(
            all: takesInstances && restored > 0 && stored.missing <= restored / 20)
        step.log(.restored(instances: restored, away: away))
    }
}
