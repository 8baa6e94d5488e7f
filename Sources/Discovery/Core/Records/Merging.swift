/// Takes in the records of other nodes. There is no other way in for them.
///
/// The higher version wins, whatever the order in which records arrive, and however often. Where
/// that would be wrong, a node issues a version above both, and tells all nodes of it.
extension Node {
    enum Merged {
        /// The record was newer, and is stored now.
        case taken
        case same
        /// This node holds something newer: this record.
        case stale(Record)
        case refused(Outcome)
    }

    mutating func merge(_ record: Record, at now: Moment) -> Merged {
        if isTooFarAhead(record.version, now), !record.key.isHealth {
            statistics.refusedVersions += 1
            if limitNotes.admits("version", at: now.monotonic) {
                effects.append(.note(.versionRefused(record.key, version: record.version)))
            }
            return .refused(Node.tooFarAhead("dirty_timestamp"))
        }
        if let selfSlot, record.key == selfKey {
            return mergeSelf(record, selfSlot, at: now)
        }
        if let state = record.state, let mark = state.content.drainMark {
            return merge(record, state, drained: mark, at: now)
        }
        let slot = registry.find(record.key.packed.span)
        if let state = record.state, settings.isHealthAware,
            state.content.hasReservedKey
                || slot.map({ registry.instance(at: $0).isCritical }) == true
        {
            return mergeWithHealth(record, state, slot, at: now)
        }
        return merge(record, slot, at: now)
    }

    /// Merges an instance that may have checks or a mark; see `Showing.swift`.
    private mutating func mergeWithHealth(
        _ record: Record, _ state: Record.State, _ known: UInt32?, at now: Moment
    ) -> Merged {
        var (record, state) = (record, state)
        let status = state.status
        let marked = state.removeMark()
        // A Go node takes a register for a renewal, so what it gives back is no sign of life.
        if marked == .critical, state.health?.state != .critical, state.silenceReport == nil {
            if let known, registry.instance(at: known).isCritical {
                (record.silence, state.registered) = (
                    Duration.day, registry.instance(at: known).registered
                )
            } else if known == nil, evictions.version(of: record.key, at: now.monotonic) != nil,
                Declarations(state.content).lifetime != .permanent
            {
                return .same
            }
        }
        record.kind = .instance(state)
        let wasEvicted = known == nil && evictions.version(of: record.key, at: now.monotonic) != nil
        var merged = merge(record, known, at: now)
        guard let slot = known ?? registry.find(record.key.packed.span) else { return merged }
        switch (merged, mergeHealth(state, into: slot, at: now)) {
        case (.same, let other): merged = other
        case (.stale, .taken), (.taken, .stale):
            tell([record.key], from: .client, at: now.monotonic)
        default: break
        }
        // Evidence that came while the instance was evicted was dropped. The peers send it back.
        if wasEvicted, checks.index(of: slot) != nil {
            tell([record.key], from: .client, at: now.monotonic)
        }
        let held = registry.instance(at: slot)
        // An older node keeps the mark if a client sets the status there. And a Go node takes the
        // mark from any response, also for an instance that it is not told of.
        let isOut = marked == .critical && status == .waiting
        let isAsTold = isOut ? held.isCritical : marked == nil && !held.isToldAsCritical
        if held.version == record.version, !isAsTold, hasOlderPeers {
            retell(slot, at: now.monotonic)
        }
        return merged
    }

    private mutating func merge(_ record: Record, _ slot: UInt32?, at now: Moment) -> Merged {
        if let slot, registry.instance(at: slot).version > record.version {
            return .stale(self.record(at: slot, now.monotonic))
        }
        switch record.kind {
        case .cancelled: return mergeCancel(record, slot, at: now)
        case .evicted: return mergeEviction(record, slot, at: now)
        case .instance(let state):
            return mergeInstance(record, state, slot, at: now)
        case .drained(let drain): return mergeDrain(record, drain, at: now)
        case .critical(let reason): return mergeVerdict(record, reason, at: now)
        }
    }

    private mutating func mergeCancel(_ record: Record, _ slot: UInt32?, at now: Moment) -> Merged {
        let age = max(0, record.silence)
        if let slot {
            if hasRegistered(slot, since: age, at: now) {
                renumber(slot, to: nextVersion(after: record.version, at: now), at: now)
                effects.append(.note(.survivedCancel(registry.instance(at: slot))))
                return .stale(self.record(at: slot, now.monotonic))
            }
            remove(slot, cancelled: record.version, age: age, isLasting: record.isLasting, at: now)
            effects.append(.note(.removed(record.key)))
            remember(
                .cancelled, record.key, version: record.version,
                at: now.wall.subtractingSaturated(age))
            return .taken
        }
        let known = cancels.version(of: record.key, at: now.monotonic)
        if let known, known > record.version {
            return .stale(cancel(of: record.key, version: known, at: now.monotonic))
        }
        if known == record.version { return .same }
        cancels.bury(
            record.key, version: record.version, age: age, isLasting: record.isLasting,
            at: now.monotonic)
        return .taken
    }

    /// Whether the client has registered at this node since the cancel, which is `age` nanoseconds
    /// old. The versions do not tell, because the clocks of two nodes differ.
    private func hasRegistered(_ slot: UInt32, since age: Int64, at now: Moment) -> Bool {
        let instance = registry.instance(at: slot)
        // Negative if the clock was set back after the register. Then this node cannot know.
        let since = now.wall.subtractingSaturated(instance.registered)
        return !selfOrigin.isEmpty && registry.origins[instance.origin] == selfOrigin
            && since >= 0 && since < age
    }

    private mutating func mergeInstance(
        _ record: Record, _ state: Record.State, _ slot: UInt32?, at now: Moment
    ) -> Merged {
        if let slot {
            let old = registry.instance(at: slot)
            if old.version == record.version {
                if old.holdsSame(state.content, state.status) { return .same }
                // A Go node gives back the status that it was told: waiting. A node that has
                // learned the instance from it takes over the real status from the others.
                if old.status != old.ownStatus, old.content == state.content {
                    return .same
                }
                if !old.loses(to: state.content, state.status) {
                    return .stale(self.record(at: slot, now.monotonic))
                }
            }
        } else if let refused = refuseDead(
            record.key, version: record.version, silence: record.silence,
            declarations(of: record.key, state.content), at: now)
        {
            return refused
        }
        var record = record
        let silence = max(0, record.silence).addingSaturated(inputAge)
        record.silence = min(silence, Duration.day)
        if slot == nil, let revived = revive(for: record, at: now) { return revived }
        if let slot, state.amendment != nil,
            let rebased = record.rebased(
                on: self.record(at: slot, now.monotonic).unmarked, settings),
            let merged = reinstate(rebased, at: now)
        {
            return merged
        }
        guard let refusal = put(record, state, at: now) else { return .taken }
        if case .refused(.overloaded, let sentence) = refusal {
            effects.append(.note(.limitReached(sentence)))
        }
        return .refused(refusal)
    }

    // MARK: What this node holds

    /// Nil if this node knows nothing of the key.
    func record(of key: InstanceKey, at now: Int64) -> Record? {
        if key.isDrain { return registry.drains.record(of: key, at: now) }
        if key.isHealth { return verdictRecord(of: key, at: now) }
        if let slot = registry.find(key.packed.span) { return record(at: slot, now) }
        return cancels.record(of: key, .cancelled, at: now)
    }

    func record(at slot: UInt32, _ now: Int64) -> Record {
        let instance = registry.instance(at: slot)
        return Record(
            instance, origin: registry.origins[instance.origin],
            silence: leases.silence(of: slot, at: now),
            checked: checks.index(of: slot).map { checks[$0] },
            amendment: amendments.isEmpty ? nil : amendments[slot],
            isWaitingForGoNodes: instance.isDrained && upCount(beside: slot) > 0, at: now)
    }

    func cancel(of key: InstanceKey, version: Int64, at now: Int64) -> Record {
        cancels.record(of: key, .cancelled, at: now)
            ?? Record(key: key, version: version, kind: .cancelled)
    }
}
