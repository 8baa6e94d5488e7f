/// Commits what `Bilibili/` decides for bilibili nodes.
extension Node {
    /// Called when an app has changed. `commitConsequences` must follow.
    mutating func reissueOutdated(in app: AppIndex, in step: inout Step) {
        if registry.traffic.rules.hasDrains {
            for slot in bilibili.outdatedDrains(in: app, registry, hasPeer: cluster.hasBilibiliPeer)
            {
                apply(.reissue(for: .action), to: slot, in: &step)
            }
        }
        guard hasHealthWork,
            !crashes.reports.isEmpty || checks.entries.criticalCount > 0 || bilibili.hasEmptyApps
        else { return }
        for slot in bilibili.outdatedHealth(in: app, registry, hasPeer: cluster.hasBilibiliPeer) {
            apply(.reissue(for: .health), to: slot, in: &step)
        }
    }

    /// A bilibili node passes on its client's request, and not a record.
    mutating func mergeRelayed(_ registration: Registration, in step: inout Step) -> Outcome {
        let key = registration.key
        let record = registration.relayedRecord(held: registry.instance(key), at: step.wall)
        let merged = merge(record, in: &step)
        if case .refused(let rejection) = merged { return rejection }
        // The relaying node does not say when it got the client's heartbeat, so the same version
        // renews nothing.
        if case .taken = merged {
            overruleBilibiliWrite(of: key, in: &step)
            cluster.replicate([key], from: registration.sender, at: step.now)
        }
        return .done()
    }

    /// Called when a write from a bilibili node has been taken.
    mutating func overruleBilibiliWrite(of key: InstanceKey, in step: inout Step) {
        if let slot = registry.find(key) { overrule(slot, in: &step) }
        if key.isOfNode { reissueLastInstances(in: &step) }
    }

    /// A bilibili node registers itself when it has read `fetch/all`. That route shows an app's
    /// last instances as out of traffic, which such a node must not hold; see `BilibiliPeers`.
    private mutating func reissueLastInstances(in step: inout Step) {
        for slot in bilibili.criticalInstancesOfEmptyApps(registry) {
            commit(.reissue(for: .health), to: slot, in: &step)
        }
        for drain in registry.traffic.rules.drains {
            guard let slot = registry.find(drain.record.key.instance), registry[slot].isDrained,
                registry.upCount(beside: slot) == 0
            else { continue }
            commit(.reissue(for: .action), to: slot, in: &step)
        }
    }

    private mutating func overrule(_ slot: Slot, in step: inout Step) {
        let held = registry[slot]
        guard BilibiliPeers.needsOverruling(held) else { return }
        commit(.reissue(for: .action), to: slot, in: &step)
        bilibili.noteOverruled(held.key, at: step.now)
    }

    /// Called when a bilibili node has renewed another version. With a drain or an evacuation, this
    /// node's own reissues cause that. The client is alive all the same, and only a living one is
    /// sent.
    mutating func noteConflictingRenewal(of slot: Slot, from sender: Sender, in step: inout Step) {
        let key = registry[slot].key
        guard registry.holds(key.drain) || registry.traffic.rules.knowsExclusions else {
            return
        }
        noteHeartbeat(of: slot, by: .olderPeer, from: sender, in: &step)
        cluster.replicateToBilibili(key, at: step.now)
    }

    mutating func repeatOverrulings(in step: inout Step) {
        while let key = bilibili.nextRepeat(at: step.now) {
            cluster.replicateToBilibili(key, at: step.now)
        }
    }

    mutating func beginMarkingDrains(in step: inout Step) {
        guard bilibili.beginMarkingDrains() else { return }
        for drain in registry.traffic.rules.drains {
            applyDrain(of: drain.record.key.instance, in: &step)
        }
        if registry.traffic.isExcluding { reviews.addAll() }
    }

    /// Called once a second while there is health work.
    mutating func reviewBilibiliPeers(in step: inout Step) {
        bilibili.note(hasPeer: cluster.hasBilibiliPeer)
        for slot in bilibili.takeNeedOfReview() ? crashes.reports.slots + checks.slots : [] {
            if BilibiliPeers.isOutdated(slot, registry, hasPeer: cluster.hasBilibiliPeer) {
                commit(.reissue(for: .health), to: slot, in: &step)
            }
            consequences.append(.projections(registry.app(of: slot)))
            commitConsequences(in: &step)
        }
        guard bilibili.takeRenewalsDue(lease: settings.lease, at: step.now) else { return }
        cluster.renewAtBilibili(leases.unrenewed, at: step.now)
    }

    /// Whether two versions of an instance come from one write of its client. Only beside bilibili
    /// nodes does a change of health reissue an instance.
    func isSameWrite(_ one: RecordVersion, _ other: RecordVersion) -> Bool {
        one == other || one.isOfSameWrite(as: other) && cluster.hasBilibiliPeer
    }

    /// Merges an instance that has come back with the mark of a drain.
    mutating func merge(
        _ record: Record, _ state: Record.State, _ mark: DrainMark, in step: inout Step
    ) -> Merged {
        beginMarkingDrains(in: &step)
        let decoded = DrainDecoding(record, state, mark, held: registry.instance(record.key))
        let merged = merge(decoded.record, in: &step)
        guard let slot = registry.find(record.key), registry[slot].version == record.version else {
            return merged
        }
        if let lost = decoded.lostDrain(origin: own.origin, in: step) { _ = merge(lost, in: &step) }
        if decoded.needsReissue(of: registry[slot]) {
            commit(.reissue(for: .action), to: slot, in: &step)
        }
        return merged
    }
}
