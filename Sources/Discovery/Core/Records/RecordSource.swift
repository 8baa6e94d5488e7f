/// Makes records of what a node holds: those of `StoredRecords`, and what only peers get.
///
/// It shares the arrays of the node's parts. So it must be gone before one of them changes, or that
/// part is copied.
struct RecordSource {
    let registry: Registry
    let leases: Leases
    let stored: StoredRecords

    var checks: CheckTable { stored.checks }
    var crashReports: CrashReports { stored.crashReports }
    var removals: Removals { stored.removals }

    /// Nil if the node knows nothing of the key, or only of an eviction.
    func record(of key: InstanceKey, at now: Instant) -> Record? {
        if key.isRule { return registry.traffic.rules[key]?.record(at: now) }
        if key.isHealth {
            return registry.find(key.instance).flatMap {
                crashReports.record(on: registry[$0], at: $0, now: now)
            }
        }
        return registry.find(key).map { record(at: $0, now) } ?? removals.cancel(of: key, at: now)
    }

    func record(at slot: Slot, _ now: Instant) -> Record {
        let instance = registry[slot]
        let hasOtherUp = instance.isOutByOperator && registry.upCount(beside: slot) > 0
        var record = stored.record(of: instance, at: slot, hasOtherUp: hasOtherUp, now)
        guard instance.exclusion != nil || registry.traffic.rules.drain(of: instance.key) != nil,
            var state = record.state
        else { return record }
        state.listeningFor = now - leases.stability.listeningSince
        if state.drainedContent != nil {
            let keys = [instance.exclusion, instance.isDrained ? instance.key.drain : nil]
            let rules = keys.compactMap { $0.flatMap { registry.traffic.rules[$0] } }
            state.withdrawnFor = rules.map { now - $0.begin.instant }.min()
        }
        record.kind = .instance(state)
        return record
    }

    /// What the store holds of the key when it has caught up.
    func storedRecord(of key: InstanceKey, at now: Instant) -> Record? {
        registry.find(key).map { stored.record(of: registry[$0], at: $0, now) }
            ?? stored.recordWithoutInstance(of: key, at: now)
    }

    /// Whether the instance has an open port that this node is to tell a new peer of, because its
    /// heartbeats come here, or nowhere.
    func tellsOfPort(_ slot: Slot) -> Bool {
        stored.openPorts.holds(slot) && (leases.heartbeats[slot].isDirect || leases.isOverdue(slot))
    }

    /// Whether a TTL check of the instance passes by its last heartbeat.
    func isWithinTTL(_ slot: Slot, at now: Instant) -> Bool {
        checks.ttlCount > 0
            && checks.entry(of: slot)?.isWithinTTL(leases.heartbeats, at: now) == true
    }
}
