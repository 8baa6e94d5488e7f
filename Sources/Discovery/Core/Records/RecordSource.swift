/// Makes records of what a node holds: those of `StoredRecords`, and what only peers get.
///
/// It shares the arrays of the node's parts. So it must be gone before one of them changes, or that
/// part is copied.
struct RecordSource {
    let registry: Registry
    let leases: Leases
    let verdicts: Verdicts
    let stored: StoredRecords

    var checks: CheckTable { stored.checks }
    var removals: Removals { stored.removals }

    /// Nil if the node knows nothing of the key, or only of an eviction.
    func record(of key: InstanceKey, at now: Instant) -> Record? {
        if key.isRule { return registry.traffic.rules[key]?.record(at: now) }
        if key.isHealth {
            return registry.find(key.instance).flatMap {
                verdicts.record(on: registry[$0], at: $0, now: now)
            }
        }
        return registry.find(key).map { record(at: $0, now) } ?? removals.cancel(of: key, at: now)
    }

    func record(at slot: Slot, _ now: Instant) -> Record {
        let instance = registry[slot]
        let hasOtherUp = instance.isWithdrawn && registry.upCount(beside: slot) > 0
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

    /// The keys of the instances with evidence against them.
    var failingKeys: [InstanceKey] {
        checks.entries.compactMap { $0?.latestState ?? .passing == .passing ? nil : $0?.key }
    }

    /// The instances with an open port that this node is to tell a new peer of: those whose
    /// heartbeats come here, or nowhere.
    var openPortKeys: [InstanceKey] {
        stored.openPorts.slots.filter { leases.heartbeats[$0].isHere || leases.isOverdue($0) }
            .map { registry[$0].key }
    }

    var verdictKeys: [InstanceKey] { verdicts.slots.map { registry[$0].key.health } }

    /// The instances whose TTL checks pass by their last heartbeat.
    func slotsWithinTTL(at now: Instant) -> [Slot] {
        checks.entries.compactMap {
            $0?.isWithinTTL(leases.heartbeats, at: now) == true ? $0?.slot : nil
        }
    }
}
