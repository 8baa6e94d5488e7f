/// Self-registration: the node registers, renews and deregisters its `OwnInstance` in the app
/// `infra.discovery`, where clients and peers find it.
extension Node {
    mutating func announce(_ address: String, secure: String?, in step: inout Step) {
        own.announce(address, secure: secure)
        cluster.announce(address)
        checks.announce(address)
        if own.slot == nil {
            // Peers may have sent the instance, or its deregistration, from before a restart.
            let stored = registry.find(own.key)
            let version = step.nextVersion(
                after: stored.map { registry[$0].version },
                removals.cancelVersion(of: own.key, at: step.now))
            if let stored { remove(stored, cancelled: nil, in: &step) }
            registerSelf(version: version, in: &step)
            cluster.retryUnknownPeers(at: step.now)
            logSplitProblems(in: &step)
        }
        checks.noteNodes(checkers(), at: step.now)
    }

    private mutating func registerSelf(version: RecordVersion, in step: inout Step) {
        let (record, state) = own.record(version: version, at: step.wall)
        let appKey = watches.nodesAppKey.packed
        let app = registry.ensureApp(appKey.span)
        removals.forgetCancel(of: own.key)
        let spec = InstanceSpec(state.content, state.status)
        if let slot = own.slot {
            commit(.write(record, state, spec, servingSince: state.upSince), to: slot, in: &step)
        } else {
            let slot = insert(record, state, spec, into: app, in: &step)
            own.noteRegistered(at: slot, now: step.now)
        }
        publish(app, version: version, in: &step)
        cluster.replicate([own.key], at: step.now)
    }

    mutating func renewSelf(in step: inout Step) {
        guard let slot = own.takeRenewalDue(at: step.now) else { return }
        registry.renew(slot, wall: step.wall)
        cluster.replicateRenewal(of: slot, at: step.now)
    }

    /// Only this node decides about its instance. So a newer record of it, from before a restart
    /// with the clock set back, is outdone by a yet newer version.
    mutating func mergeSelf(_ record: Record, _ slot: Slot, in step: inout Step) -> Merged {
        let held = registry[slot]
        if let state = record.state, record.version == held.version,
            held.holdsSame(state.content, state.status)
        {
            return .same
        }
        if record.kind != .evicted, record.version >= held.version {
            guard own.contest(at: step.now) else { return .same }
            step.log(.nameContested(held.key))
            registerSelf(version: step.nextVersion(after: record.version), in: &step)
        }
        return .stale(records.record(at: slot, step.now))
    }

    /// Cancels the instance, so that peers remove it at once and not at the end of a lease.
    mutating func leave(in step: inout Step) {
        cluster.expireAcks(until: .max, in: &step)
        guard let slot = own.slot else { return }
        remove(slot, cancelled: step.nextVersion(after: registry[slot].version), in: &step)
        cluster.replicate([own.key], at: step.now)
    }
}
