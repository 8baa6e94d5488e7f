/// Renewals, and the evictions that follow without them.
extension Node {
    /// The hot path.
    mutating func renew(_ key: Span<UInt8>, _ renewal: Renewal, in step: inout Step) -> Outcome {
        step.journal.statistics.renewals += 1
        guard let slot = registry.find(key) else {
            if renewal.sender.isClient { noteUnknown(key, at: step.now) }
            return .notFound(hasSiblings: registry.hasSiblings(of: key))
        }
        if !renewal.sender.isClient,
            let conflict = renewal.conflict(
                with: registry[slot], renewed: registry.slots[Int(slot)].renewed)
        {
            noteConflictingRenewal(of: slot, from: renewal.sender, in: &step)
            return conflict
        }
        if let source = renewal.unauthorizedSource, !mayRenew(slot, withoutRightFrom: source) {
            return .notFound()
        }
        let isForeign = renewal.check == nil && isForeign(renewal.channel, to: slot)
        // The client registers again, and so takes the place of a dead instance with its name.
        if isForeign, isDead(slot, at: step.now) { return .notFound() }
        if let check = renewal.check {
            noteHeartbeat(of: slot, check: Int(check), in: &step)
        } else {
            let source: LastCall.Source =
                isForeign ? .otherMachine : renewal.sender.isClient ? .provider : .olderPeer
            noteHeartbeat(of: slot, by: source, from: renewal.sender, in: &step)
        }
        if !successors.isIdle { findPredecessors(of: slot, in: &step) }
        if isForeign {
            crashes.suspectForOtherMachine(registry[slot], at: slot, openPorts[slot], now: step.now)
        } else if let channel = renewal.channel {
            watchPorts(of: slot, on: channel, at: step.now)
        }
        return .renewed(registry[slot], renewed: step.wall)
    }

    mutating func findPredecessors(of slot: Slot, in step: inout Step) {
        successors.noteRenewal(
            of: slot, registry, &leases, hasUnreachablePeer: cluster.hasUnreachablePeer, in: &step)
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

    /// Takes a heartbeat that was sent `age` ago, and passes it on if it is news.
    @inline(__always)
    mutating func noteHeartbeat(
        of slot: Slot, by source: LastCall.Source, age: TimeSpan = .zero, from sender: Sender,
        in step: inout Step
    ) {
        let call = LastCall(source, age: step.aged(age))
        guard let known = noteLastCall(call, of: slot, in: &step) else { return }
        // The checking node of a TTL may be in another zone, and waits only half a second.
        let slack = checks.hasTTL(slot) ? .zero : leases.overdueAfter(of: slot) - known
        cluster.replicateRenewal(of: slot, from: sender, slack: slack, at: step.now)
    }

    /// The only function that gives or renews a lease. Returns the age of the heartbeat that was
    /// known, if the call is later.
    @discardableResult
    mutating func noteLastCall(_ call: LastCall, of slot: Slot, in step: inout Step) -> TimeSpan? {
        guard leases.heartbeats[slot].isTracked else {
            if slot != own.slot, !leases.isPermanent(slot) { grantLease(to: slot, call, in: step) }
            return nil
        }
        let (age, known) = (call.age, leases.heartbeats.age(of: slot, at: step.now))
        if age < known {
            registry.renew(slot, wall: step.wall - age)
            // The store has the time of a heartbeat that was this old, or that is a machine's.
            if known >= settings.overdueAfter || leases.isOverdue(slot)
                || leases.isPermanent(slot) && registry[slot].key.isOfMachine
            {
                let isInTime = age < min(settings.overdueAfter, leases.overdueAfter(of: slot))
                if !store.noteHeartbeat(of: slot, isInTime: isInTime) { registry.markUnsaved(slot) }
            }
        }
        leases.renew(slot, at: step.now - age, by: call.source)
        if age < known { noteSignOfLife(of: slot, in: &step) }
        if !crashes.reports.isEmpty { reviewCrash(of: slot, after: call, in: &step) }
        return age < known ? known : nil
    }

    private mutating func grantLease(to slot: Slot, _ call: LastCall, in step: borrowing Step) {
        let instance = registry[slot]
        // An instance that starts in the future has the time of a clock that is ahead.
        let isAhead = instance.upSince > step.wall + 2 * TimeSpan.second
        // A new registration arrives within a second, so the provider of an older one has renewed.
        leases.grant(
            slot, of: instance.key, instance.declared, at: step.now - call.age, by: call.source,
            hasRenewed: call.age >= TimeSpan.second, claim: isAhead ? .nothing : .addressOrPlace)
        if instance.key.isOfNode { updateUncounted(slot) }
    }

    /// Called when a lease is new, and when its instance crashes or recovers.
    mutating func updateUncounted(_ slot: Slot) {
        if leases.isPermanent(slot) { return }
        let ofNode: UncountedReason? = registry[slot].key.isOfNode ? .node : nil
        leases.setUncounted(crashes.reports.shown(of: slot) == nil ? ofNode : .crashed, of: slot)
    }

    /// The client has renewed one check here. Of several TTLs each has its own clock, and those
    /// travel in the record.
    mutating func noteHeartbeat(of slot: Slot, check: Int, in step: inout Step) {
        guard registry[slot].declared.checks.count(where: { $0.kind == .ttl }) > 1,
            check < Declarations.checksMax, leases.isPermanent(slot)
        else { return noteHeartbeat(of: slot, by: .provider, from: .client, in: &step) }
        guard leases.renew(slot, check: check, at: step.now) else { return }
        noteSignOfLife(of: slot, in: &step)
        cluster.replicateRenewal(of: slot, at: step.now)
    }

    /// `ages`: one for each check, as `Heartbeats.checkAges` gives them.
    mutating func noteHeartbeats(of slot: Slot, ages: [TimeSpan?], in step: inout Step) {
        var isNews = false
        for case (let check, let age?) in ages.prefix(Declarations.checksMax).enumerated() {
            isNews = leases.renew(slot, check: check, at: step.now - max(.zero, age)) || isNews
        }
        if isNews { noteSignOfLife(of: slot, in: &step) }
    }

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
}

extension Instance {
    /// Tells machines apart, by the host of the first address.
    fileprivate var machineHash: UInt64 {
        let address = content.addresses.first ?? key.packed
        let host = URLParts(address).map { Array($0.host) } ?? address
        return ByteHash.common.wide(host.span)
    }
}
