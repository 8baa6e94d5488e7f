/// Gathers the observations of each instance, and commits its `Liveness` when they change.
extension Node {
    /// So many instances are looked at in a step, so that renewals get in between.
    private static let livenessReviewsPerStep = 512

    /// `conditions`: those that the instance is about to have.
    mutating func liveness(of slot: Slot, _ conditions: Conditions, at now: Instant) -> Liveness {
        var seen = Liveness.Observations()
        let entry = checks.isEmpty ? nil : checks.entries.entry(of: slot)
        seen.probing = entry?.probing ?? .impossible
        seen.hasCrashed = conditions.crash != nil
        seen.hasLeaseEnded = leases[slot].lateness == .ended
        seen.isOutOfReach =
            leases[slot].isOutOfReach || (!lostZones.isEmpty && isOutOfReach(slot, entry, at: now))
        for record in conditions.machine?.records ?? [] {
            seen.machine = max(seen.machine, record.liveness)
            if record.isCritical { seen.isMachineOut = true }
        }
        return Liveness(seen)
    }

    /// The client of an instance in a lost zone may have failed over to a node of another.
    private mutating func isOutOfReach(_ slot: Slot, _ entry: CheckedInstance?, at now: Instant)
        -> Bool
    {
        let key = registry[slot].key
        guard let since = lostZones.since(Roster.zone(key.packed.span.extracting(key.zone.range)))
        else { return false }
        let heartbeats = leases.heartbeats
        if let entry, entry.hasTTL {
            return entry.hasExpiredTTL(heartbeats, at: now)
                || !entry.wasHeard(within: now - since, heartbeats, now)
        }
        return !heartbeats[slot].isTracked || heartbeats[slot].time <= since
            || leases[slot].lateness != .timely
    }

    /// Called when an observation has changed that is no condition of the instance.
    mutating func reviewLiveness(of slot: Slot, in step: inout Step) {
        reviewPort(of: slot, in: &step)
        commitConditions(of: slot, in: &step)
    }

    /// Called when the lease of the instance is new, or has been renewed.
    mutating func regrade(_ slot: Slot, in step: inout Step) {
        _ = leases.grade(slot, at: step.now)
        reviewLiveness(of: slot, in: &step)
    }

    mutating func reviewStaleLiveness(in step: inout Step) {
        for _ in 0..<Self.livenessReviewsPerStep {
            guard let slot = leases.nextRegraded() ?? nextOfSweep() else { return }
            if registry.slots[Int(slot)].instance != nil { reviewLiveness(of: slot, in: &step) }
        }
    }

    /// The origin of a record may have become a member after the record has arrived.
    private mutating func nextOfSweep() -> Slot? {
        guard let slot = livenessSweep.next().map({ Slot(UInt32($0)) }) else { return nil }
        if leases[slot].state != .none { placeLease(of: slot) }
        return slot
    }

    mutating func reviewLostZones(in step: inout Step) {
        let zones = cluster.unreachedZones()
        // The responses say which zones the peers miss.
        if !cluster.unreachableZones.isEmpty {
            cluster.pingCheckers(idleFor: HealthMonitor.pingInterval, in: &step)
        }
        if lostZones.update(zones, hasUnreachablePeer: cluster.hasUnreachablePeer, at: step.now) {
            livenessSweep.begin(count: registry.slots.count)
        }
    }

    // MARK: The ports of instances with a lease

    /// The nodes probe a port that once accepted for as long as heartbeats are overdue.
    private mutating func reviewPort(of slot: Slot, in step: inout Step) {
        let lateness = leases[slot].lateness
        if lateness != .timely, crashes.reports.shown(of: slot) == nil,
            registry[slot].declared.checksToRun.isEmpty, let port = openPorts[slot]
        {
            checks.watchPort(
                port, of: registry[slot], at: slot, lease: leases.length(of: slot),
                hasEnded: lateness == .ended, in: &step)
        } else if !checks.isEmpty {
            checks.unwatchPort(of: slot, in: &step)
        }
        carryOutCheckActions(in: &step)
    }

    /// Called when a probe of this node has found a port open for the first time.
    mutating func notePortOpen(_ port: OpenPort, of slot: Slot, in step: inout Step) {
        let instance = registry[slot]
        guard instance.declared.checksToRun.isEmpty, !instance.key.isOfNode,
            openPorts.add(port, of: slot)
        else { return }
        registry.markUnsaved(slot)
        cluster.replicateToCheckers(slot, at: step.now)
        reviewLiveness(of: slot, in: &step)
    }

    /// Takes the port of a record that is about the same process, whatever its version.
    /// `isNew`: the record has brought the instance.
    mutating func mergePort(
        of record: Record, _ state: Record.State, isNew: Bool, in step: inout Step
    ) {
        guard let port = state.openPort,
            let slot = registry.find(record.key), case let held = registry[slot],
            held.registered == state.registered, held.content.hasSameAddresses(as: state.content),
            held.declared.checksToRun.isEmpty
        else { return }
        if openPorts.add(port, of: slot) {
            registry.markUnsaved(slot)
            reviewLiveness(of: slot, in: &step)
        }
        guard state.timeoutReport != nil else { return }
        _ = checks.merge(state, into: slot, held: state.content, isNew: isNew, in: &step)
        carryOutCheckActions(in: &step)
    }

    /// Called when the instance has gone, or may be another process.
    mutating func forgetPorts(of slot: Slot) {
        crashes.forgetPorts(of: slot)
        openPorts.forget(slot)
    }
}
