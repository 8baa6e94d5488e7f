/// Keeps the states of an instance's checks when some of them change.
extension CheckScheduler {
    /// Replaces the entry of an instance whose checks have changed. `update` must follow.
    mutating func change(
        _ slot: Slot, to checks: [Check], by mapping: CheckMapping, in step: inout Step
    ) {
        guard let old = table.entry(of: slot) else { return }
        forget(slot)
        guard !checks.isEmpty else { return request(.show(slot, nil, isHidden: false)) }
        let index = table.insert(
            CheckedInstance(slot: slot, key: old.key, checks: checks, at: step.now))
        func carry(_ evidence: CheckedInstance.Evidence?) -> CheckedInstance.Evidence? {
            guard let evidence, let health = mapping.carry(evidence.health) else { return nil }
            return .init(health: health, reported: evidence.reported)
        }
        if let latest = carry(old.latest) { hold(latest, for: index) }
        var silence: Silence?
        if let known = old.silence, let health = mapping.carry(known.health),
            let check = checks.indices.first(where: { health.result(of: $0).state == health.state })
        {
            silence = Silence(health: health, check: check, since: known.since)
        }
        table.update(index) {
            ($0.accepted, $0.silence) = ($0.latest == nil ? nil : carry(old.accepted), silence)
        }
        changeHealth(of: index, in: &step) { $0.failingSince = old.failingSince }
        if silence != nil || table[index].hasUnconfirmedEvidence { suspect(index, at: step.now) }
    }

    /// The headers that a register keeps. To another source, `localhost` is another target.
    func headers(of slot: Slot, keptBy registration: Registration, from source: Source)
        -> [CheckHeader]
    {
        guard !registration.keptChecks.isEmpty, let entry = table.entry(of: slot) else { return [] }
        let new = Declarations(registration.content).checks
        return headers(of: entry, in: new) { old in
            let kept = registration.keptChecks.first { $0.old == old }?.new
            let isElsewhere = entry.checks[old].host == "localhost" && source != entry.source
            return isElsewhere ? nil : kept
        }
    }

    func headers(of slot: Slot, keptIn new: [Check]) -> [CheckHeader] {
        guard let entry = table.entry(of: slot), !entry.headers.isEmpty else { return [] }
        return headers(of: entry, in: new, CheckMapping(from: entry.checks, to: new).target)
    }

    /// Only an unchanged check keeps its headers. Otherwise a `set` could send the secrets of one
    /// check to the target of another.
    private func headers(of entry: CheckedInstance, in new: [Check], _ target: (Int) -> Int?)
        -> [CheckHeader]
    {
        entry.headers.compactMap { header in
            guard entry.checks.indices.contains(header.check), let position = target(header.check),
                new.indices.contains(position), new[position] == entry.checks[header.check]
            else { return nil }
            return CheckHeader(check: position, name: header.name, value: header.value)
        }
    }
}
