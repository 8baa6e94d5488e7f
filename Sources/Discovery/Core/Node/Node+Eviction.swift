/// Evicts the instances whose heartbeats have ended, unless self-preservation keeps them.
extension Node {
    /// Removes instances whose lease has ended. `Leases` says which, and how many at once.
    mutating func evictLapsed(in step: inout Step) {
        findOverdue(in: &step)
        var budget = settings.evictionsPerStepMax
        while budget > 0, let slot = leases.nextEviction(at: step.now) {
            budget -= 1
            let (instance, age) = (registry[slot], leases.heartbeats.age(of: slot, at: step.now))
            step.log(.evicted(instance.key, age: age, uncounted: leases[slot].uncounted))
            evict(slot, version: instance.version, in: &step)
        }
        leases.endEvictions(isInterrupted: budget == 0)
        // The last evictions may have ended a self-preservation.
        findOverdue(in: &step)
    }

    private mutating func findOverdue(in step: inout Step) {
        let now = step.now
        noteHorizons(at: now)
        leases.check(at: now, notes: &step.effects) { [slots = registry.slots] in
            slots[Int($0)].instance?.machineHash ?? 0
        }
        // A start must not take these for alive.
        for slot in leases.newlyQuiet + leases.newlyOverdue where !store.presumesAlive(slot) {
            registry.markUnsaved(slot)
        }
        if leases.newlyOverdue.isEmpty { return }
        cluster.queryRenewals(of: leases.newlyOverdue, leases, at: now)
        for slot in leases.newlyOverdue {
            leases.noteOverdue(registry[slot].key, at: slot)
            // Beside a made-up time, any instance that has registered since would look newer.
            if leases.heartbeats.isPresumed(slot) { continue }
            let lastHeard = leases.heartbeats[slot].time
            successors.noteOverdue(registry[slot], at: slot, lastHeard: lastHeard, now: now)
        }
    }

    mutating func evict(_ slot: Slot, version: RecordVersion, in step: inout Step) {
        let (key, now) = (registry[slot].key, step.now)
        if !key.app.isOfLoadTest { step.journal.statistics.evictions += 1 }
        let isReplaced = leases[slot].uncounted == .replaced
        step.record(
            .evicted, key, version: version,
            origin: leases.heartbeats[slot].isDirect ? own.origin : [],
            age: leases.heartbeats.age(of: slot, at: now),
            text: isReplaced ? Array("a newer instance has replaced it".utf8) : [])
        let keepsRecord =
            !key.isOfNode && (cluster.mayHaveMissed(key) || !registry[slot].actions.isEmpty)
        let last = keepsRecord ? records.record(at: slot, now).unmarked : nil
        remove(slot, cancelled: nil, in: &step)
        removals.addEviction(key, version: version, last: last, at: now)
    }

    /// Gives the lease the zone whose link its heartbeats depend on, for its horizon and for
    /// self-preservation: the zone of the record's origin, if that is another zone than this
    /// node's. Otherwise only the way from the zone where the instance is listed can break. The
    /// origin of an update says nothing, because an operator may act in any zone.
    mutating func placeLease(of slot: Slot) {
        guard cluster.hasOtherZone, registry.amendments[slot] == nil,
            case let held = registry[slot],
            let origin = cluster.zone(ofOrigin: registry.origins[held.origin])
        else { return }
        let zone =
            origin == settings.zone ? held.key.packed.copy(held.key.zone) : Array(origin.utf8)
        leases.move(slot, of: held.key, to: zone.span)
    }

    mutating func noteHorizons(at now: Instant) {
        leases.stability.noteHorizons(cluster.horizons(at: now))
    }

    /// Called when a lease is new, and when its instance crashes or recovers.
    mutating func updateUncounted(_ slot: Slot) {
        if leases.isPermanent(slot) { return }
        let ofNode: UncountedReason? = registry[slot].key.isOfNode ? .node : nil
        leases.setUncounted(crashes.reports.shown(of: slot) == nil ? ofNode : .crashed, of: slot)
    }

    mutating func findPredecessors(of slot: Slot, in step: inout Step) {
        successors.noteRenewal(
            of: slot, registry, &leases, hasUnreachablePeer: cluster.hasUnreachablePeer, in: &step)
    }
}

extension Instance {
    /// Tells machines apart, by the host of the first address.
    fileprivate var machineHash: UInt64 {
        let address = content.addresses.first ?? key.packed
        let host = URLParts(address).map { Array($0.host) } ?? address
        return ByteHash.common.wide(host.span)
    }
}
