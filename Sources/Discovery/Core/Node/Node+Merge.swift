/// Takes in the records of peers and of the store. There is no other way in for them.
///
/// Merging is not commutative: it reads the clock, the leases and the tombstones, and may issue a
/// version. Nodes converge all the same. Of two records of a key, all nodes prefer the same one:
/// the higher version, then a deregistration, then a fixed order of contents. Where that would be
/// wrong, a node issues a version above both and replicates it like a client's write. It does so
/// only for a registration that the other record has missed, so that ends. Anti-entropy then brings
/// every node the greatest record. Evictions are not agreed on: each node evicts by its own
/// `Heartbeats`.
extension Node {
    /// `Cluster+Relay.swift` decides by the sender which nodes get the record next.
    mutating func mergeAndPassOn(_ record: Record, from sender: Sender, in step: inout Step)
        -> Merged
    {
        let merged = merge(record, in: &step)
        switch merged {
        case .taken:
            let priority: Outbox.Priority = record.state == nil ? .withdrawal : .registration
            cluster.replicate([record.key], as: priority, from: sender, at: step.now)
        case .same where record.kind != .evicted:
            // If this node knows the record from anti-entropy, its zone has not got it yet.
            cluster.replicate([record.key], from: sender, at: step.now)
            // The record also has the age of the last heartbeat, which may be a later one.
            if record.state != nil, !record.isAgeEstimated, let slot = registry.find(record.key) {
                noteHeartbeat(of: slot, by: .record, age: record.age, from: sender, in: &step)
            }
        case .same, .stale, .refused: break
        }
        return merged
    }

    mutating func merge(_ record: Record, in step: inout Step) -> Merged {
        if step.isTooFarAhead(record.version), !record.key.isHealth {
            step.journal.statistics.refusedVersions += 1
            step.log(.versionRefused(record.key, version: record.version), throttledAs: "version")
            return .refused(.tooFarAhead("dirty_timestamp"))
        }
        if let slot = own.slot, record.key == own.key { return mergeSelf(record, slot, in: &step) }
        let slot = registry.find(record.key)
        guard let state = record.state else { return mergeByVersion(record, slot, in: &step) }
        let registered = slot.map { registry[$0].registered }
        let merged =
            mergeMarked(record, state, slot, in: &step) ?? mergeByVersion(record, slot, in: &step)
        mergeObservations(in: record, state, known: slot, in: &step)
        follow(record.key, state, registered: registered, in: &step)
        return merged
    }

    /// The higher version wins. The sender of an older record gets the newer one back.
    mutating func mergeByVersion(_ record: Record, _ slot: Slot?, in step: inout Step)
        -> Merged
    {
        if let slot, registry[slot].version > record.version, !cancels(record, slot) {
            complete(slot, from: record, in: &step)
            return .stale(records.record(at: slot, step.now))
        }
        switch record.kind {
        case .cancelled: return mergeCancel(record, slot, in: &step)
        case .evicted: return slot.map { mergeEviction(record, $0, in: &step) } ?? .same
        case .instance(let state): return mergeInstance(record, state, slot, in: &step)
        case .rule(let rule): return mergeRule(record, rule, in: &step)
        case .crash(let report): return merge(report, in: record, isNew: false, in: &step)
        }
    }

    // MARK: Instances

    private mutating func mergeInstance(
        _ record: Record, _ state: Record.State, _ slot: Slot?, in step: inout Step
    ) -> Merged {
        if let slot, case let old = registry[slot], old.version == record.version {
            if old.holdsSame(state.content, state.status) { return .same }
            // A bilibili node gives back the status of a projection. A node that has learned the
            // instance from it takes over the client's status from the others.
            if old.status != old.ownStatus, old.content == state.content { return .same }
            if !old.loses(to: state.content, state.status) {
                return .stale(records.record(at: slot, step.now))
            }
        }
        var spec = settings.spec(of: record.key, state)
        if slot == nil {
            prepareAdmission(of: record, spec, at: step.now)
            if spec.declared.lifetime == .permanent {
                takeEndOfPermanence(of: record, at: step.now)
            }
            let rejected = rejectRemoved(
                record.key, version: record.version, registerVersion: record.registerVersion,
                heartbeatAge: record.age, spec.declared, in: step)
            if let rejected { return rejected }
        }
        var (record, state) = (record, state)
        record.age = step.aged(record.age)
        if let missed = registerMissed(by: record, slot, at: step.now),
            let merged = reinstate(missed, in: &step)
        {
            return merged
        }
        if complete(&record, &state, at: slot, now: step.now) {
            record.kind = .instance(state)
            if let merged = reinstate(record, in: &step) { return merged }
            spec = settings.spec(of: record.key, state)
        }
        let write = VersionedWrite(
            record: record, state: state, spec: spec, call: LastHeartbeat(in: record))
        if let rejection = put(write, in: &step) {
            if case .refused(.overloaded, let message) = rejection {
                step.log(.limitReached(message))
            }
            return .refused(rejection)
        }
        // The peers have ignored the heartbeats that this node sent with its older version.
        if let slot, leases.heartbeats[slot].called > step.now - record.age {
            cluster.replicateRenewal(of: slot, at: step.now)
        }
        return .taken
    }

    /// A later registration than that of the record, which this node holds or has evicted. It comes
    /// with the record's sign of life, and with what an update has changed there.
    private mutating func registerMissed(by record: Record, _ slot: Slot?, at now: Instant)
        -> Record?
    {
        if let slot {
            guard record.state?.amendment != nil else { return nil }
            guard
                var rebased = record.rebased(on: records.record(at: slot, now).unmarked, settings),
                var state = rebased.state
            else { return nil }
            state.checkHeaders = checks.entries.headers(
                of: slot, keptIn: Declarations(state.content).checks)
            rebased.kind = .instance(state)
            return rebased
        }
        guard var last = removals.lastRecord(of: record.key, at: now) else { return nil }
        (last.age, last.isAgeEstimated) = (record.age, record.isAgeEstimated)
        guard last.version > record.version else { return record.rebased(on: last, settings) }
        return last
    }

    /// Stores a registration or an operator action that a peer has missed, and replicates it.
    private mutating func reinstate(_ record: Record, in step: inout Step) -> Merged? {
        guard let state = record.state,
            put(VersionedWrite(record, state, settings), in: &step) == nil,
            let slot = registry.find(record.key)
        else { return nil }
        _ = mergeReport(state, into: slot, in: &step)
        step.log(.reinstated(registry[slot]))
        cluster.replicate([record.key], at: step.now)
        return .stale(records.record(at: slot, step.now))
    }

    // MARK: Removals

    /// Whether the record is a deregistration that only an update has followed, which had missed
    /// it.
    private mutating func cancels(_ record: Record, _ slot: Slot) -> Bool {
        guard record.kind == .cancelled, let amendment = registry.amendments[slot] else {
            return false
        }
        return amendment.registerVersion <= record.version
    }

    private mutating func mergeCancel(_ record: Record, _ slot: Slot?, in step: inout Step)
        -> Merged
    {
        let age = max(.zero, record.age)
        guard let slot else {
            let known = removals.cancel(of: record.key, at: step.now)
            removals.addCancel(
                record.key, version: record.version, age: age, isLasting: record.isLasting,
                at: step.now)
            if let known, known.version >= record.version {
                return known.version == record.version ? .same : .stale(known)
            }
            follow(tombstone: record.key, in: &step)
            return .taken
        }
        // Versions do not show whether the client has registered here since the deregistration,
        // because the clocks of two nodes differ. `since` is negative if the clock was set back
        // meanwhile.
        let held = registry[slot]
        let since = step.wall - held.registered
        if !own.origin.isEmpty, registry.origins[held.origin] == own.origin,
            (.zero..<age).contains(since)
        {
            restamp(slot, to: step.nextVersion(after: record.version, held.version), in: &step)
            step.log(.survivedCancel(registry[slot]))
            return .stale(records.record(at: slot, step.now))
        }
        prepareRemoval(of: slot, by: record, in: &step)
        // A bilibili node may hold the update that has missed the deregistration, and would bring
        // it back.
        let isRaised = held.version > record.version && cluster.hasBilibiliPeer
        let version = isRaised ? held.version : record.version
        remove(slot, cancelled: version, age: age, isLasting: record.isLasting, in: &step)
        if isRaised { cluster.replicate([record.key], at: step.now) }
        step.log(.removed(record.key))
        step.record(
            .cancelled, record.key, version: record.version, at: step.wall - age
        )
        return .taken
    }

    /// A peer has evicted the instance. This node follows if the lease is over here too.
    private mutating func mergeEviction(_ record: Record, _ slot: Slot, in step: inout Step)
        -> Merged
    {
        let age = leases.heartbeats.age(of: slot, at: step.now)
        // A peer that knows only the node's lease would respond to an older heartbeat with the
        // eviction again.
        if age < min(leases.overdueAfter(of: slot), settings.overdueAfter) {
            return .stale(records.record(at: slot, step.now))
        }
        if !leases.hasEnded(slot, at: step.now) || leases.stability.isAfterPartition(at: step.now) {
            return .same
        }
        step.log(.evictedElsewhere(record.key, age: age))
        evict(slot, version: record.version, in: &step)
        return .taken
    }

    /// The response to a peer that has an instance which is gone here; nil if it may come back.
    mutating func rejectRemoved(
        _ key: InstanceKey, version: RecordVersion, registerVersion: RecordVersion? = nil,
        heartbeatAge: TimeSpan,
        _ declared: Declarations = Declarations(), in step: borrowing Step
    ) -> Merged? {
        switch removals.admit(
            key, version: version, registerVersion: registerVersion, heartbeatAge: heartbeatAge,
            declared, in: step)
        {
        case .admitted: return nil
        case .unproven: return .same
        case .cancelled(let cancel): return .stale(cancel)
        case .evicted:
            // After a pause, this node may itself be wrong about which clients are dead.
            guard !pauses.isJustOver(at: step.now),
                let eviction = removals.eviction(of: key, at: step.now)
            else { return .same }
            return .stale(eviction)
        }
    }
}
