/// Stores a newer version of an instance, from a client, a peer or the store, and puts what it
/// declares into effect.
extension Node {
    /// Returns a rejection if a limit is reached. `call`: what the write shows of the provider.
    mutating func put(
        _ record: Record, _ state: Record.State, _ spec: InstanceSpec, _ call: LastCall,
        in step: inout Step
    ) -> Outcome? {
        guard let slot = registry.find(record.key) else {
            return add(record, state, spec, call, in: &step)
        }
        if spec.content.packed.count > registry[slot].content.packed.count,
            let rejection = rejectForMemory(record.key.app, in: &step)
        {
            return rejection
        }
        replace(slot, record, state, spec, in: &step)
        noteLastCall(call, of: slot, in: &step)
        placeLease(of: slot)
        // A peer that has restarted registers the same content in a newer version. Consumers see
        // no change, but this node may call it again at once.
        noteChange(of: registry.app(of: slot))
        return nil
    }

    private mutating func add(
        _ record: Record, _ state: Record.State, _ spec: InstanceSpec, _ call: LastCall,
        in step: inout Step
    ) -> Outcome? {
        let key = record.key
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
        noteLastCall(call, of: slot, in: &step)
        placeLease(of: slot)
        if !spec.declaresNothing {
            checks.update(slot, key, spec.declared, state, isNewProcess: false, in: &step)
        }
        noteArrival(of: key, state, in: step)
        publish(app, version: record.version, in: &step)
        noteRegistration(of: slot, in: step)
        regrade(slot, in: &step)
        queueCopies(of: instance, in: app)
        commitConsequences(in: &step)
        step.log(.added(instance))
        if !step.input.isCatchUp { step.logSlips(of: instance) }
        step.record(
            .registered, key, version: record.version, origin: record.origin,
            at: isReturning ? nil : state.registered)
        return nil
    }

    /// Takes the write for no heartbeat.
    mutating func replace(
        _ slot: Slot, _ record: Record, _ state: Record.State, _ spec: InstanceSpec,
        in step: inout Step
    ) {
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
            let mapping = CheckMapping(from: before.checksToRun, to: declared.checksToRun)
            checks.change(slot, to: declared.checksToRun, by: mapping, in: &step)
            leases.forgetCheckHeartbeats(of: slot)
            let kept = mapping.sources.map { $0.flatMap { $0 < ages.count ? ages[$0] : nil } }
            noteHeartbeats(of: slot, ages: kept, in: &step)
        }
        checks.update(slot, old.key, declared, state, isNewProcess: isNewProcess, in: &step)
        carryOutCheckActions(in: &step)
        registry.indexIDs(of: slot, from: old.content, to: spec.content, at: step.wall)
        // As an update, the write would lose against the tombstone of the permanent instance.
        registry.setAmendment(endsPermanence ? nil : state.amendment, of: slot)
        registry.setActionVersions(state.actionVersions, of: slot)
        commit(.write(record, state, spec, servingSince: start), to: slot, in: &step)
        if isNewProcess { noteRegistration(of: slot, in: step) }
        guard hasNewLease || hasNewChecks else { return }
        if let crash { carryOver(crash, to: slot, in: &step) }
        if declared.lifetime == .permanent { hold(nil, on: slot, in: &step) }
        regrade(slot, in: &step)
    }

    // MARK: Limits

    /// What counts towards `NodeSettings.instanceBytesMax`.
    var instanceBytes: Int {
        registry.byteCount + registry.populatedCount * App.byteCount + checks.declaredBytes
            + registry.externalIDs.byteCount + registry.machines.byteCount
    }

    /// Once the instances take all the memory that they may, nothing is added and nothing grows.
    /// Renewals still work. A load test leaves the last quarter to the other envs.
    mutating func rejectForMemory(_ app: @autoclosure () -> AppKey, in step: inout Step) -> Outcome?
    {
        let (byteCount, bytesMax) = (instanceBytes, settings.instanceBytesMax)
        if byteCount < bytesMax / 4 * 3 { return nil }
        if byteCount < bytesMax, !app().isOfLoadTest { return nil }
        step.journal.statistics.refusedForMemory += 1
        let limit = "\(bytesMax >> 20) MB, half of limits.memory_megabytes"
        let message =
            byteCount < bytesMax
            ? "a load test may fill only three quarters of the memory for instances: \(limit)"
            : "the instances on this node take all the memory that they may: \(limit)"
        return .refused(.overloaded, message)
    }

    /// `app`: that of a new instance, if the registry knows it.
    private func rejectForZones(in app: AppIndex?, zone: Span<UInt8>) -> Outcome? {
        guard let app, registry.apps[Int(app)].zones.count >= NodeSettings.zonesPerAppMax,
            registry.apps[Int(app)].zoneIndex(zone) == nil
        else { return nil }
        return .refused(
            .invalid,
            "an application may be in at most \(NodeSettings.zonesPerAppMax) zones: use the name "
                + "of the data centre as zone")
    }
}
