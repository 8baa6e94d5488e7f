/// The only calls by which writes, merges and commits reach the `ProtocolRules`. Each call is named
/// by its occasion, and says which rules apply then.
extension Node {
    // MARK: A client's write

    /// What the rules have to know of the registry before a registration changes it.
    struct Prospect {
        /// A copy of the instance is in traffic, so the checks count as passed.
        var isProven = false
        /// The records of an earlier machine at the instance's address.
        var leftBehind: [InstanceKey] = []
    }

    mutating func prospect(of registration: Registration, at now: Instant) -> Prospect {
        let (key, content) = (registration.key, registration.content)
        guard content.hasReservedKey else { return Prospect() }
        return Prospect(
            isProven: !protocolRules.copies.isEmpty
                && protocolRules.copies.hasServingCopy(of: key, content, registry),
            leftBehind: recordsLeftBehind(at: registration, now: now))
    }

    /// The version of the last deregistration that has meant the instance by another name.
    mutating func indirectDeregistration(of registration: Registration, at now: Instant)
        -> RecordVersion?
    {
        cancelByID(of: registration.key, registration.content, at: now)?.version
    }

    /// Returns false if the metadata has no room for what the instance keeps from earlier writes.
    mutating func complete(
        _ state: inout Record.State, of registration: Registration, at slot: Slot?,
        version: RecordVersion, now: Instant
    ) -> Bool {
        keepActions(in: &state, of: registration, at: slot, version: version, now: now)
    }

    /// The same for an update.
    mutating func complete(
        _ state: inout Record.State, of change: SetRequest.Change, at slot: Slot,
        version: RecordVersion
    ) -> Bool {
        giveActions(change, at: slot, version: version, to: &state)
    }

    /// Takes from a kept registration what has been written after `time`.
    mutating func dropOvertaken(
        from registration: inout Registration, at time: WallTime, now: Instant
    ) {
        registration.replaces.removeAll { registry.instance($0)?.registered ?? .min > time }
        for key in [registration.key] + registration.replaces + registration.follows {
            let actions = actionLog(of: key, registry.find(key), at: now)
            if actions.versions.maintenance.time > time { registration.endsMaintenance = false }
        }
    }

    /// Called when a registration is stored. Returns the instances that it has replaced.
    mutating func follow(
        _ registration: Registration, _ prospect: Prospect, at slot: Slot, in step: inout Step
    ) -> [InstanceKey] {
        for key in registration.replaces + registration.follows where key != registration.key {
            guard let old = registry.find(key) else { continue }
            handOverActions(from: old, to: slot, with: registration, in: &step)
        }
        var replaced: [InstanceKey] = []
        for key in registration.replaces where key != registration.key {
            guard let old = registry.find(key), old != own.slot else { continue }
            deregisterForClient(old, age: registration.age, in: &step)
            replaced.append(key)
        }
        for key in prospect.leftBehind {
            guard let record = registry.find(key) else { continue }
            let reason = "its machine has lost all its services, and another app has its address"
            step.log(.removed(key))
            deregister(record, because: reason, in: &step)
            replaced.append(key)
        }
        if registration.content.hasReservedKey { removeMovedServices(shownBy: slot, in: &step) }
        return replaced
    }

    /// Called with a new tombstone of a key that has no instance, from a client or a peer.
    mutating func follow(tombstone key: InstanceKey, in step: inout Step) {
        applyCancelByID(key, in: &step)
    }

    // MARK: A peer's record

    /// Called before the tombstones are asked about an instance that is not here.
    mutating func prepareAdmission(of record: Record, _ spec: InstanceSpec, at now: Instant) {
        if !spec.declaresNothing { takeCancelByID(of: record, spec, at: now) }
    }

    /// Called before a peer's deregistration removes an instance.
    mutating func prepareRemoval(of slot: Slot, by record: Record, in step: inout Step) {
        keepActions(of: slot, cancelled: record.version, in: &step)
    }

    /// Gives a newer record what it has missed. Returns true if the record has a new version then,
    /// which must be replicated.
    mutating func complete(
        _ record: inout Record, _ state: inout Record.State, at slot: Slot?, now: Instant
    ) -> Bool {
        addMissedActions(to: &record, &state, slot, at: now)
    }

    /// Takes what an older record has and the instance has missed.
    mutating func complete(_ slot: Slot, from older: Record, in step: inout Step) {
        takeActions(of: older, for: slot, in: &step)
    }

    /// Called when an instance's record has been merged. `registered`: the time of the registration
    /// that was here before.
    mutating func follow(
        _ key: InstanceKey, _ state: Record.State, registered: WallTime?, in step: inout Step
    ) {
        guard registered != state.registered, state.content.hasReservedKey,
            let slot = registry.find(key)
        else { return }
        if registered == nil { takeCancelledActions(for: slot, in: &step) }
        removeMovedServices(shownBy: slot, in: &step)
    }

    // MARK: A commit

    /// Called when the registry has a change of an instance. `old` is nil for a new instance, and
    /// `new` for one that has gone. `news`: where and when the change was made.
    @inline(__always)
    mutating func queueDependents(
        from old: Instance?, to new: Instance?, in app: AppIndex, news: @autoclosure () -> Health?
    ) {
        guard let one = old ?? new, let other = new ?? old else { return }
        if one.key.isOfMachine {
            let contents = [one.content, other.content]
            consequences.append(.dependents(.services(ofRecord: one.key, contents, news: news())))
        }
        if protocolRules.copies.concern(app),
            old?.version != new?.version || one.content != other.content
        {
            consequences.append(.dependents(.copies(of: [one, other], app)))
        }
    }

    /// Called when an instance has gone, `age` ago.
    @inline(__always)
    mutating func follow(removalOf old: Instance, age: TimeSpan, in step: borrowing Step) {
        if let records = old.conditions.machine {
            noteLoss(of: old, under: records, age: age, in: step)
        }
    }

    mutating func refresh(_ dependents: ProtocolRules.Dependents, in step: inout Step) {
        switch dependents {
        case .services(let record, let contents, let news):
            applyMachineRecord(record, contents, news: news, in: &step)
        case .copies(let instances, let app):
            let near = instances.flatMap {
                protocolRules.copies.counterparts(of: $0.key, $0.content, in: app, registry)
            }
            for slot in Set(near).sorted() { refresh(slot, in: &step) }
        }
    }

    // MARK: Checks and settings

    /// Called when the checks of this node have found an instance failing.
    mutating func followFailure(of slot: Slot, in step: inout Step) {
        removeIfSucceeded(slot, in: &step)
    }

    /// Called while all nodes agree that the check of a machine times out.
    mutating func followTimeout(of slot: Slot, since: WallTime, in step: inout Step) {
        removeIfLeftBehind(slot, since: since, in: &step)
    }

    mutating func setAddressesOverlap(_ overlap: Bool, in step: inout Step) {
        if exchange(&protocolRules.copies.addressesOverlap, with: overlap) == overlap { return }
        for slot in registry.allSlots where registry[slot].key.isOfCopy { refresh(slot, in: &step) }
        commitConsequences(in: &step)
    }
}
