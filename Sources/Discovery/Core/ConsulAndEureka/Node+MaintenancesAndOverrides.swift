/// Keeps maintenance and overrides through the writes that have missed them; see `ActionLog`.
extension Node {
    private mutating func actionLog(at slot: Slot) -> ActionLog {
        protocolRules.overrides.log(of: registry[slot], at: slot)
    }

    /// What this node knows of the operator actions of an instance, also of one that has gone.
    mutating func actionLog(of key: InstanceKey, _ slot: Slot?, at now: Instant) -> ActionLog {
        if let slot { return actionLog(at: slot) }
        var log = removals.cancelVersion(of: key, at: now).map(ActionLog.init) ?? ActionLog()
        if let last = removals.lastRecord(of: key, at: now), let state = last.state {
            var kept = ActionLog(state, version: last.version, known: ActionLog())
            kept.dropOwnOverride()
            log.merge(kept)
        }
        return log
    }

    /// Gives a client's registration the operator actions that hold. It may bring an action of a
    /// kind that has none, as an import does. Returns false if they do not fit.
    mutating func keepActions(
        in state: inout Record.State, of registration: Registration, at slot: Slot?,
        version: RecordVersion, now: Instant
    ) -> Bool {
        var (log, brought) = (actionLog(of: registration.key, slot, at: now), state.actions)
        if slot == nil, let cancel = cancelByID(of: registration.key, state.content, at: now) {
            log.merge(ActionLog(cancelled: cancel.version))
        }
        if log.isEmpty, !registration.content.hasReservedKey { return true }
        for kind in OperatorActions.Kind.allCases
        where log.actions[kind] == nil && brought[kind] != nil {
            log.give(kind, as: brought, version: version)
        }
        if registration.endsMaintenance { log.end(.maintenance, version: version) }
        return log.isEmpty || state.setActions(log, clientStatus: state.clientStatus, settings)
    }

    /// The same for a client's update, which gives or ends the actions that it names.
    mutating func giveActions(
        _ change: SetRequest.Change, at slot: Slot, version: RecordVersion,
        to state: inout Record.State
    ) -> Bool {
        var log = actionLog(at: slot)
        if case .merged(let entries) = change.metadata {
            for entry in entries {
                guard let kind = OperatorActions.Kind(entry) else { continue }
                let given = change.isOwnReport ? ownReportVersion(at: slot) : version
                let actions = entry.value.isEmpty ? OperatorActions() : state.actions
                log.give(kind, as: actions, version: given)
            }
        }
        let status = change.status ?? registry[slot].clientStatus
        return log.isEmpty || state.setActions(log, clientStatus: status, settings)
    }

    /// An instance's own report outdoes only the operator actions that its node knows of, so its
    /// version comes from theirs and not from the clock. Setting the lowest bit changes nothing the
    /// second time: all reports after one action get the same version, and the newest record
    /// decides between them. The bit marks nothing, as an operator's version can be odd too.
    private mutating func ownReportVersion(at slot: Slot) -> RecordVersion {
        let (held, known) = (registry[slot], actionLog(at: slot).versions.override)
        let isOperators = held.actions.override != nil && !held.content.hasOwnOverride
        return RecordVersion((isOperators ? known.next : known).rawValue | 1)
    }

    /// Completes a newer record with the operator actions that it has missed. Returns true if there
    /// were any: the record then has the next version, and must be replicated.
    mutating func addMissedActions(
        to record: inout Record, _ state: inout Record.State, _ slot: Slot?, at now: Instant
    ) -> Bool {
        var held = actionLog(of: record.key, slot, at: now)
        if let slot, registry[slot].upSince != state.upSince { held.dropOwnOverride() }
        let isMarked = state.content.hasReservedKey
        if slot == nil, isMarked, let cancel = cancelByID(of: record.key, state.content, at: now) {
            held.merge(ActionLog(cancelled: cancel.version))
        }
        if held.isEmpty, !isMarked || state.actions.isEmpty { return false }
        var log = ActionLog(state, version: record.version, known: held)
        guard log.merge(held) else {
            // The content stays byte for byte, because it is in the digest.
            let isClientWaiting = state.actions.isClientWaiting
            state.actionVersions = log.versions
            state.actionVersions?.isClientWaiting = isClientWaiting
            return false
        }
        var completed = state
        guard completed.setActions(log, clientStatus: state.clientStatus, settings) else {
            return false
        }
        (state, record.version) = (completed, record.version.next)
        return true
    }

    /// Takes the later operator actions of an older record.
    mutating func takeActions(of older: Record, for slot: Slot, in step: inout Step) {
        guard let state = older.state, state.actionVersions?.isEmpty == false else { return }
        var log = ActionLog(state, version: older.version, known: ActionLog())
        if state.upSince != registry[slot].upSince { log.dropOwnOverride() }
        take(log, for: slot, in: &step)
    }

    /// Lets the operator actions and the drain of a service follow it to its new key.
    /// `registration`: the client's, if that is being carried out: the actions then count as given
    /// with it.
    mutating func handOverActions(
        from old: Slot, to new: Slot, with registration: Registration? = nil, in step: inout Step
    ) {
        var held = actionLog(at: old)
        if registration?.endsMaintenance == true { held.end(.maintenance, version: .zero) }
        let version = registration.map { _ in registry[new].version }
        let (from, to) = (registry[old].key, registry[new].key)
        let isMove = registration?.replaces.contains(from) ?? true
        handOverDrain(from: from, to: to, isMove: isMove, in: &step)
        handOver(held, to: new, version: version, in: &step)
    }

    /// Called before a peer's deregistration removes an instance. A service that moves is
    /// deregistered at its old address and registered at its new one, by a node that may have
    /// missed its maintenance, override or drain. That registration may arrive later, so the last
    /// record is kept for it.
    mutating func keepActions(of slot: Slot, cancelled version: RecordVersion, in step: inout Step)
    {
        let old = registry[slot]
        guard old.isDrained || !old.actions.isEmpty,
            let name = IDTombstone.serviceName(of: old.key, old.content)
        else { return }
        let last = records.record(at: slot, step.now).unmarked
        removals.keep(last, as: name, version: version, at: step.now)
        if let new = successor(of: slot, inAnyZone: true) {
            takeCancelledActions(for: new, in: &step)
        }
    }

    /// Called when a peer's record has added an instance.
    mutating func takeCancelledActions(for slot: Slot, in step: inout Step) {
        let new = registry[slot]
        guard let name = IDTombstone.serviceName(of: new.key, new.content),
            let old = removals.service(name, movedAt: new.registered, now: step.now),
            old.key != new.key, let state = old.state
        else { return }
        handOverDrain(from: old.key, to: new.key, isMove: true, in: &step)
        let actions = ActionLog(state, version: old.version, known: ActionLog())
        handOver(actions, to: slot, version: nil, in: &step)
    }

    /// `version`: nil keeps the version of each action.
    private mutating func handOver(
        _ held: ActionLog, to slot: Slot, version: RecordVersion?, in step: inout Step
    ) {
        var passed = ActionLog()
        for kind in OperatorActions.Kind.allCases where held.actions[kind] != nil {
            passed.give(kind, as: held.actions, version: version ?? held.versions[kind])
        }
        take(passed, for: slot, in: &step)
    }

    /// If that changes the actions in force, the instance gets the next version, and is replicated.
    private mutating func take(_ actions: ActionLog, for slot: Slot, in step: inout Step) {
        var log = actionLog(at: slot)
        guard log.merge(actions) else { return protocolRules.overrides.set(log.versions, of: slot) }
        var record = records.record(at: slot, step.now).unmarked
        guard var state = record.state,
            state.setActions(log, clientStatus: state.clientStatus, settings)
        else { return }
        record.version = record.version.next
        replace(slot, by: VersionedWrite(record, state, settings), in: &step)
        step.log(.reinstated(registry[slot]))
        cluster.replicate([record.key], at: step.now)
    }
}

extension ActionLog {
    /// An override that an instance has set for itself is not passed on to a successor.
    fileprivate mutating func dropOwnOverride() {
        if actions.isOwnOverride { end(.override, version: .zero) }
    }
}
