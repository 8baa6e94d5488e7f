/// Drains: an operator keeps an instance out of traffic, whatever its program does.
///
/// A drain is a record of its own beside the instance. So registering, renewing and cancelling the
/// instance leave it alone, and peers and the store get it like any other record.
extension Node {
    mutating func drain(_ id: RequestID, _ request: DrainRequest, in step: inout Step) {
        let key: InstanceKey
        var drain: Drain
        switch registry.plan(request, at: step.now) {
        case .rejected(.notFound) where cluster.missesPeer:
            return step.respond(to: id, .mayBeElsewhere)
        case .rejected(let rejection): return step.respond(to: id, rejection)
        case .made(let instance, let planned): (key, drain) = (instance, planned)
        }
        let known = registry.drains.record(of: key.drain, at: step.now)
        // Peers cut a longer time to the maximum, and would then hold another record.
        drain.remembered = min(drain.length + Drain.grace, Drain.lengthMax)
        if let known, let old = known.drain {
            drain.remembered = max(drain.remembered, old.remembered - known.silence)
        }
        let record = Record(
            key: key.drain, version: step.nextVersion(after: known?.version), kind: .drained(drain),
            origin: own.origin)
        _ = mergeDrain(record, drain, in: &step)
        let report = DrainReport(
            key: key, end: (step.wall + drain.length).nanoseconds,
            isStored: store.isOn ? false : nil)
        let waiting = cluster.replicate(report, for: id, in: &step)
        if store.isOn { store.append(key.drain, waiting: waiting, since: step.now) }
    }

    mutating func mergeDrain(_ record: Record, _ drain: Drain, in step: inout Step) -> Merged {
        var record = record
        // The input's age is not added: nobody knows for how much of a pause the record has waited.
        // So its drain may end late here, but never early.
        record.silence = max(0, record.silence)
        if record.silence >= drain.remembered { return .same }
        let begin = step.beginning(of: record)
        if let known = registry.drains.record(of: record.key, at: step.now) {
            if (known.version, known.digest) == (record.version, record.digest) {
                if let begin = registry.drains.beginning(of: record.key)?.settled(by: begin) {
                    registry.drains.put(known, drain, from: begin, at: step.now)
                    applyDrain(of: record.key.instance, in: &step)
                }
                return .same
            }
            if (known.version, known.digest) > (record.version, record.digest) {
                return .stale(known)
            }
        } else if registry.drains.isFull {
            return .refused(.refused(.overloaded, "too many drains"))
        }
        registry.drains.put(record, drain, from: begin, at: step.now)
        let isOldNews = step.input.isCatchUp && drain.isEnded
        if !isOldNews { step.log(.drained(record.key.instance, drain)) }
        step.record(
            drain.isEnded ? .undrained : .drained, record.key.instance, version: record.version,
            origin: record.origin, text: drain.reason,
            at: step.wall - record.silence)
        applyDrain(of: record.key.instance, in: &step)
        return .taken
    }

    /// Ends the drains whose time is over.
    mutating func endDrains(in step: inout Step) {
        for key in registry.drains.end(at: step.now) {
            if !registry.drains.holds(key) { legacy.forgetDrain(of: key.instance) }
            guard let slot = registry.find(key.instance), registry[slot].isDrained else { continue }
            step.log(.drainEnded(key.instance))
            applyDrain(of: key.instance, in: &step)
            // All nodes give the instance the same version, so this is one event.
            step.record(.drainEnded, key.instance, version: registry[slot].version)
        }
    }

    /// Gives the instance the condition that its drain says.
    mutating func applyDrain(of key: InstanceKey, in step: inout Step) {
        guard let slot = registry.find(key) else { return }
        let (held, isOn) = (registry[slot], registry.drains.isOn(key))
        // A drain that replaces another one has another mark.
        if held.isDrained == isOn, legacy.isAnnotated(held, registry.drains) { return }
        commit(.drain(isOn: isOn), to: slot, in: &step)
    }

    /// Listed once in a step, because hundreds may ask at once.
    mutating func listDrains(in step: inout Step) -> [DrainEntry] {
        let drains = step.listedDrains ?? registry.drainEntries(at: step.moment)
        step.listedDrains = drains
        return drains
    }
}
