/// A drain is a record of its own beside its instance. So a registration, a heartbeat and a
/// deregistration leave the drain alone.
extension Node {
    mutating func drain(_ id: RequestID, _ request: DrainRequest, in step: inout Step) {
        let key: InstanceKey
        do throws(TrafficRejection) {
            key = try registry.instance(meantBy: request)
        } catch {
            guard case .notFound = error.outcome, cluster.hasUnreachablePeer else {
                return step.respond(to: id, error.outcome)
            }
            return step.respond(to: id, .mayBeElsewhere)
        }
        let (known, length) = (registry.traffic.rules.drain(of: key), request.length ?? .zero)
        // Peers cut a longer lifetime to the maximum, and would then hold another record.
        let usual = min(length + OperatorRule.drainGrace, OperatorRule.drainLengthMax)
        let left = known.map { $0.rule.lifetime - $0.record(at: step.now).age }
        let drain = OperatorRule.drain(
            length: length, lifetime: max(usual, left ?? .zero),
            reason: request.length == nil ? known?.rule.reason ?? [] : request.reason,
            author: request.ruleAuthor)
        let record = Record(
            key: key.drain, version: step.nextVersion(after: known?.record.version),
            kind: .rule(drain), origin: own.origin)
        var report = DrainReport(key: key, end: step.wall + length)
        if !drain.isEnd, registry.isLastHealthy(key) {
            report.warnings = ["this was the app's last healthy instance that took traffic"]
        }
        if !drain.isEnd, let slot = registry.find(key), registry[slot].status == .up {
            let zone = key.packed.copy(key.zone)
            if registry.upCount(beside: slot) == 0 {
                report.warnings.append(KnownClient.warningOfEmptyApp)
                report.emptied = .app
            } else if registry.apps[Int(registry.app(of: slot))].count(
                in: zone, InstanceStatus.up.mask) == 1
            {
                report.warnings.append(KnownClient.warning(emptying: zone))
                report.emptied = .zone
            }
        }
        give(record, drain, report, for: id, in: &step)
    }

    /// Called when a drain has ended by itself, or has been forgotten.
    mutating func noteExpired(drain: Record, wasOn: Bool, in step: inout Step) {
        let key = drain.key.instance
        if let slot = registry.find(key), registry[slot].isDrained {
            step.log(.ruleExpired(.drain(key)))
            applyDrain(of: key, in: &step)
            // All nodes give the instance the same version, so this is one event.
            step.record(.drainEnded, key, version: registry[slot].version)
        } else if wasOn {
            step.log(.ruleExpired(.drain(key)))
            step.record(.drainEnded, key, version: drain.version)
        }
        prolongIfNeeded(drain, in: &step)
        if registry.traffic.rules.drain(of: key) == nil { bilibili.forgetDrain(of: key) }
    }

    /// Remembers a drain beyond its lifetime if a peer may have missed it. That peer may hold an
    /// earlier and longer drain, which would otherwise come back. All nodes make the same record.
    mutating func prolongIfNeeded(_ record: Record, in step: inout Step) {
        guard var drain = record.drain, record.age >= drain.lifetime,
            registry.traffic.rules.drainCount < RuleTable.prolongedMax,
            cluster.mayHaveMissed(record.key, writtenAt: step.now - record.age)
        else { return }
        drain.length = .zero
        drain.lifetime = OperatorRule.drainLengthMax
        // The lower version loses to the drain itself, which a wrong clock may have ended here.
        reissue(record, as: drain, versionChange: -1, in: &step)
    }

    /// Takes another version of a drain's record, and replicates it. Returns false without room.
    @discardableResult
    private mutating func reissue(
        _ record: Record, as drain: OperatorRule, versionChange: Int64 = 1, in step: inout Step
    )
        -> Bool
    {
        var record = record
        record.version = record.version.advanced(by: versionChange)
        record.kind = .rule(drain)
        let merged = mergeRule(record, drain, in: &step)
        if case .taken = merged { cluster.replicate([record.key], at: step.now) }
        if case .refused = merged { return false }
        return true
    }

    /// Gives the instance the condition that its drain says.
    mutating func applyDrain(of key: InstanceKey, in step: inout Step) {
        if let slot = registry.find(key) { commitConditions(of: slot, in: &step) }
    }

    /// Gives the drain of a service to the service's new key. `isMove`: the old key has no instance
    /// any more, so its drain ends. Otherwise it would outlast an undrain at the new key. It stays
    /// during a partition, because the service may have the old key on the other side.
    mutating func handOverDrain(
        from old: InstanceKey, to new: InstanceKey, isMove: Bool, in step: inout Step
    ) {
        guard let entry = registry.traffic.rules.drain(of: old), entry.isOn else { return }
        var (copy, end) = (entry.record(at: step.now), entry.rule)
        copy.key = new.drain
        guard reissue(copy, as: entry.rule, in: &step), isMove, !cluster.hasUnreachablePeer else {
            return
        }
        (end.length, end.reason) = (.zero, Array("the drain has moved with its service".utf8))
        reissue(entry.record(at: step.now), as: end, in: &step)
    }

    /// The drains are listed once in a step, because hundreds of clients may ask at once.
    mutating func listDrains(in step: inout Step) -> [DrainEntry] {
        let drains = step.listedDrains ?? registry.drainEntries(at: step.moment)
        step.listedDrains = drains
        return drains
    }
}
