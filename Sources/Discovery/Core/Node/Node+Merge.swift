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
    mutating func merge(_ record: Record, in step: inout Step) -> Merged {
        if step.isTooFarAhead(record.version), !record.key.isHealth {
            step.journal.statistics.refusedVersions += 1
            step.log(.versionRefused(record.key, version: record.version), throttledAs: "version")
            return .refused(.tooFarAhead("dirty_timestamp"))
        }
        if let slot = own.slot, record.key == own.key { return mergeSelf(record, slot, in: &step) }
        let slot = registry.find(record.key)
        guard let state = record.state else { return mergeByVersion(record, slot, in: &step) }
        let isRegistration = slot.map { registry[$0].registered } != state.registered
        defer {
            mergePort(of: record, state, isNew: slot == nil, in: &step)
            if let crash = state.crash {
                _ = merge(crash, in: record, isNew: slot == nil, in: &step)
            }
            mergeStart(of: record.key, state, at: slot, in: &step)
            if isRegistration { removeMovedServices(shownBy: record.key, state.content, in: &step) }
        }
        if let mark = state.content.drainMark { return merge(record, state, mark, in: &step) }
        guard state.content.hasReservedKey || slot.map({ registry[$0].isCritical }) == true
        else { return mergeByVersion(record, slot, in: &step) }
        return mergeWithHealth(record, state, slot, in: &step)
    }

    /// The record has two halves with a version each: the instance, and the report of its checks.
    /// Either half may be newer than this node's, so they are merged one after the other.
    private mutating func mergeWithHealth(
        _ record: Record, _ state: Record.State, _ known: Slot?, in step: inout Step
    ) -> Merged {
        let wasEvicted =
            known == nil && removals.evictionVersion(of: record.key, at: step.now) != nil
        guard
            let decoded = HealthDecoding(
                record, state, held: known.map { registry[$0] }, wasEvicted: wasEvicted)
        else { return .same }
        let merged = mergeByVersion(decoded.record, known, in: &step)
        guard let slot = known ?? registry.find(record.key) else { return merged }
        // A delayed record from before a deregistration has the results of an earlier process.
        let isOfEarlierProcess =
            record.version < registry[slot].version && state.upSince != registry[slot].upSince
        let report =
            isOfEarlierProcess ? .same : mergeReport(decoded.state, into: slot, in: &step)
        let joined = join(merged, report, of: record.key, at: slot, in: step)

        // The sender has lost the report with an eviction, and so would report no recovery.
        let lacksReport = state.health == nil && !state.source.isEmpty
        if case (.taken, .same) = (merged, report), lacksReport, registry[slot].isCritical {
            cluster.replicateToCheckers(slot, at: step.now)
        }
        // This node has dropped the reports of the evicted instance. The peers send them back.
        if wasEvicted, checks.isChecked(slot) { cluster.replicate([record.key], at: step.now) }
        // A bilibili node knows no reports, and has to be shown the failure as a status.
        if decoded.needsReissue(of: registry[slot]), cluster.hasBilibiliPeer {
            commit(.reissue(for: .health), to: slot, in: &step)
        }
        if known == nil { takeCancelledActions(for: slot, in: &step) }
        return joined
    }

    /// The result for the whole record. The instance decides it, unless only the reports differ.
    private mutating func join(
        _ instance: Merged, _ report: HealthMonitor.Comparison, of key: InstanceKey, at slot: Slot,
        in step: borrowing Step
    ) -> Merged {
        switch (instance, report) {
        case (.same, .newer): return .taken
        case (.same, .older): return .stale(records.record(at: slot, step.now))
        // Each of the two nodes had one newer half, so no peer has both yet.
        case (.stale, .newer), (.taken, .older): cluster.replicate([key], at: step.now)
        default: break
        }
        return instance
    }

    private mutating func mergeReport(_ state: Record.State, into slot: Slot, in step: inout Step)
        -> HealthMonitor.Comparison
    {
        defer { carryOutCheckActions(in: &step) }
        let held = registry[slot]
        if !state.heartbeatAges.isEmpty, Declarations(state.content).checks == held.declared.checks
        {
            let ages: [TimeSpan?] = state.heartbeatAges.map { step.aged($0) }
            noteHeartbeats(of: slot, ages: ages, in: &step)
        }
        return checks.merge(state, into: slot, held: held.content, isNew: false, in: &step)
    }

    private mutating func mergeByVersion(_ record: Record, _ slot: Slot?, in step: inout Step)
        -> Merged
    {
        if let slot, registry[slot].version > record.version, !cancels(record, slot) {
            takeActions(of: record, for: slot, in: &step)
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
            applyCancelByID(record.key, in: &step)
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
        keepActions(of: slot, cancelled: record.version, in: &step)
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
            if !spec.declaresNothing { takeCancelByID(of: record, spec, at: step.now) }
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
        if addMissedActions(to: &record, &state, slot, at: step.now) {
            record.kind = .instance(state)
            if let merged = reinstate(record, in: &step) { return merged }
            spec = settings.spec(of: record.key, state)
        }
        if let rejection = put(record, state, spec, LastCall(in: record), in: &step) {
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

    /// Turns a deregistration by ID that came after the record's registration into a deregistration
    /// of its key.
    private mutating func takeCancelByID(of record: Record, _ spec: InstanceSpec, at now: Instant) {
        guard let cancel = cancelByID(of: record.key, spec.content, at: now),
            cancel.version >= record.registerVersion
        else { return }
        removals.addCancel(
            record.key, version: cancel.version, age: cancel.age,
            isLasting: spec.declared.lifetime == .permanent, at: now)
        cluster.replicate([record.key], at: now)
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
        guard let state = record.state else { return nil }
        let spec = settings.spec(of: record.key, state)
        guard put(record, state, spec, LastCall(in: record), in: &step) == nil,
            let slot = registry.find(record.key)
        else {
            return nil
        }
        _ = mergeReport(state, into: slot, in: &step)
        step.log(.reinstated(registry[slot]))
        cluster.replicate([record.key], at: step.now)
        return .stale(records.record(at: slot, step.now))
    }
}
