/// An instance in a newer version, from a client, a peer or the store.
struct VersionedWrite {
    let record: Record
    let state: Record.State
    let spec: InstanceSpec
    /// What the write shows of the provider.
    let call: LastHeartbeat
}

extension VersionedWrite {
    init(_ record: Record, _ state: Record.State, _ settings: NodeSettings) {
        let spec = settings.spec(of: record.key, state)
        self.init(record: record, state: state, spec: spec, call: LastHeartbeat(in: record))
    }
}

/// Stores a write, and puts what it declares into effect.
extension Node {
    /// Returns a rejection if a limit is reached.
    mutating func put(_ write: VersionedWrite, in step: inout Step) -> Outcome? {
        guard let slot = registry.find(write.record.key) else { return add(write, in: &step) }
        if write.spec.content.packed.count > registry[slot].content.packed.count,
            let rejection = rejectForMemory(write.record.key.app, in: &step)
        {
            return rejection
        }
        replace(slot, by: write, in: &step)
        noteLastCall(write.call, of: slot, in: &step)
        placeLease(of: slot)
        // A peer that has restarted registers the same content in a newer version. Consumers see
        // no change, but this node may call it again at once.
        noteChange(of: registry.app(of: slot))
        return nil
    }

    private mutating func add(_ write: VersionedWrite, in step: inout Step) -> Outcome? {
        let (record, state, spec, key) = (write.record, write.state, write.spec, write.record.key)
        let packed = key.packed.span
        let appKey = packed.extracting(key.application.range)
        let zone = packed.extracting(key.zone.range)
        let known = registry.findApp(appKey)
        if let rejection = rejectForMemory(key.app, in: &step) { return rejection }
        if let rejection = rejectForZones(in: known, zone: zone) { return rejection }
        let app = known ?? registry.ensureApp(appKey)
        let slot = insert(record, state, spec, into: app, in: &step)
        let instance = registry[slot]
        // Among the events, the return of an old registration comes after its eviction.
        let isReturning = removals.evictionVersion(of: key, at: step.now) ?? .min >= record.version
        if spec.declared.lifetime != .permanent,
            let cancel = removals.cancel(of: key, at: step.now), cancel.isLasting
        {
            noteEndOfPermanence(of: key, until: cancel.version, age: cancel.age, at: step.now)
        }
        removals.forget(key)
        noteLastCall(write.call, of: slot, in: &step)
        placeLease(of: slot)
        if !spec.declaresNothing {
            checks.update(slot, key, spec.declared, state, isNewProcess: false, in: &step)
        }
        noteArrival(of: key, state, in: step)
        publish(app, version: record.version, in: &step)
        noteRegistration(of: slot, in: step)
        regrade(slot, in: &step)
        step.log(.added(instance))
        if !step.input.isCatchUp { step.logSlips(of: instance) }
        step.record(
            .registered, key, version: record.version, origin: record.origin,
            at: isReturning ? nil : state.registered)
        return nil
    }

    /// Takes the write for no heartbeat.
    mutating func replace(_ slot: Slot, by write: VersionedWrite, in step: inout Step) {
        let (record, state, spec) = (write.record, write.state, write.spec)
        let old = registry[slot]
        let (before, declared) = (old.declared, spec.declared)
        let start = servingSince(of: old, after: record, state, in: step)
        // A registration may come from a new process, of which nothing is known.
        let isNewProcess = state.registered != old.registered
        let hasNewLease =
            before.lifetime != declared.lifetime
            || before.renewalInterval != declared.renewalInterval
        let isSameProcess = !isNewProcess && old.content.hasSameAddresses(as: spec.content)
        let crash = isSameProcess ? shownCrash(of: slot) : nil
        if !isSameProcess { hold(nil, on: slot, in: &step) }
        if !isSameProcess || declared.lifetime == .permanent { forgetPorts(of: slot) }
        let hasNewChecks = before.checksToRun != declared.checksToRun
        if hasNewChecks || !openPorts.holds(slot) { checks.unwatchPort(of: slot, in: &step) }
        let ages = hasNewChecks ? leases.heartbeats.checkAges(of: slot, at: step.now) : []
        let endsPermanence = before.lifetime == .permanent && declared.lifetime != .permanent
        if endsPermanence {
            noteEndOfPermanence(of: old.key, until: record.version.advanced(by: -1), at: step.now)
        }
        if hasNewLease {
            leases.regrant(slot, of: old.key, declared, at: step.now)
            updateUncounted(slot)
        }
        if hasNewChecks {
            let mapping = CheckRenumbering(from: before.checksToRun, to: declared.checksToRun)
            checks.change(slot, to: declared.checksToRun, by: mapping, in: &step)
            leases.forgetCheckHeartbeats(of: slot)
            let kept = mapping.sources.map { $0.flatMap { $0 < ages.count ? ages[$0] : nil } }
            noteHeartbeats(of: slot, ages: kept, in: &step)
        }
        checks.update(slot, old.key, declared, state, isNewProcess: isNewProcess, in: &step)
        carryOutCheckActions(in: &step)
        // As an update, the write would lose against the tombstone of the permanent instance.
        registry.setAmendment(endsPermanence ? nil : state.amendment, of: slot)
        commit(.write(record, state, spec, servingSince: start), to: slot, in: &step)
        if isNewProcess { noteRegistration(of: slot, in: step) }
        guard hasNewLease || hasNewChecks else { return }
        if let crash { carryOver(crash, to: slot, in: &step) }
        if declared.lifetime == .permanent { hold(nil, on: slot, in: &step) }
        regrade(slot, in: &step)
    }
}
