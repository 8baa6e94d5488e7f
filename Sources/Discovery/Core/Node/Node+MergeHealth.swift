/// Merges what a record says beside the instance itself: the results of checks, ports and crashes.
extension Node {
    /// Merges a record that may carry a report or a mark in its metadata. Nil for any other record.
    @inline(__always)
    mutating func mergeMarked(
        _ record: Record, _ state: Record.State, _ slot: Slot?, in step: inout Step
    ) -> Merged? {
        if let mark = state.content.drainMark { return merge(record, state, mark, in: &step) }
        guard state.content.hasReservedKey || slot.map({ registry[$0].isCritical }) == true
        else { return nil }
        return mergeWithHealth(record, state, slot, in: &step)
    }

    /// What a node has seen of a process may be news, whatever the version of the record.
    /// `known`: the instance before the merge.
    @inline(__always)
    mutating func mergeObservations(
        in record: Record, _ state: Record.State, known: Slot?, in step: inout Step
    ) {
        mergePort(of: record, state, isNew: known == nil, in: &step)
        if let crash = state.crash { _ = merge(crash, in: record, isNew: known == nil, in: &step) }
        mergeStart(of: record.key, state, at: known, in: &step)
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

    mutating func mergeReport(_ state: Record.State, into slot: Slot, in step: inout Step)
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
}
