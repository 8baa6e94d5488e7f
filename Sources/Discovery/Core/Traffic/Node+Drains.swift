/// A drain is a record of its own beside its instance. So a registration, a heartbeat and a
/// deregistration leave the drain alone.
extension Node {
    mutating func drain(_ id: RequestID, _ request: DrainRequest, in step: inout Step) {
        let key: InstanceKey
        do throws(TrafficRejection) {
            key = try registry.instance(meantBy: request)
        } catch {
            guard case .notFound = error.outcome, cluster.missesPeer else {
                return step.respond(to: id, error.outcome)
            }
            return step.respond(to: id, .mayBeElsewhere)
        }
        let (known, length) = (registry.traffic.rules.drain(of: key), request.length ?? 0)
        // Peers cut a longer lifetime to the maximum, and would then hold another record.
        let usual = min(length + OperatorRule.drainGrace, OperatorRule.drainLengthMax)
        let left = known.map { $0.rule.lifetime - $0.record(at: step.now).silence }
        let drain = OperatorRule.drain(
            length: length, lifetime: max(usual, left ?? 0),
            reason: request.length == nil ? known?.rule.reason ?? [] : request.reason,
            author: request.author)
        let record = Record(
            key: key.drain, version: step.nextVersion(after: known?.record.version),
            kind: .rule(drain), origin: own.origin)
        let report = DrainReport(key: key, end: (step.wall + length).nanoseconds)
        give(record, drain, report, for: id, in: &step)
    }

    /// Called when the instance's drain has ended by itself, or has been forgotten.
    mutating func noteExpiredDrain(of key: InstanceKey, in step: inout Step) {
        if registry.traffic.rules.drain(of: key) == nil { legacy.forgetDrain(of: key) }
        guard let slot = registry.find(key), registry[slot].isDrained else { return }
        step.log(.ruleExpired(.drain(key)))
        applyDrain(of: key, in: &step)
        // All nodes give the instance the same version, so this is one event.
        step.record(.drainEnded, key, version: registry[slot].version)
    }

    /// Gives the instance the condition that its drain says.
    mutating func applyDrain(of key: InstanceKey, in step: inout Step) {
        guard let slot = registry.find(key) else { return }
        let (held, isOn) = (registry[slot], registry.traffic.rules.isDrained(key))
        // A new drain of a drained instance changes the `DrainMark` that bilibili nodes get.
        if held.isDrained == isOn, legacy.isAnnotated(held, registry.traffic.rules) { return }
        commit(.drain(isOn: isOn), to: slot, in: &step)
    }

    /// Gives the drain of a service to the service's new key.
    mutating func handOverDrain(from old: InstanceKey, to new: InstanceKey, in step: inout Step) {
        guard let entry = registry.traffic.rules.drain(of: old), entry.isOn else { return }
        var record = entry.record(at: step.now)
        record.key = new.drain
        if case .taken = mergeRule(record, entry.rule, in: &step) {
            cluster.replicate([record.key], at: step.now)
        }
    }

    /// The drains are listed once in a step, because hundreds of clients may ask at once.
    mutating func listDrains(in step: inout Step) -> [DrainEntry] {
        let drains = step.listedDrains ?? registry.drainEntries(at: step.moment)
        step.listedDrains = drains
        return drains
    }
}
