/// What follows once a check is silent to all witnesses: the instance is out, after `remove_after`
/// it is hidden, and only after the ceiling it is removed. Until then an answer brings it back.
extension CheckScheduler {
    /// Shows the latest reason too. `isDoubted`: the instance only gets a warning.
    mutating func conclude(
        _ agreement: Suspicion.Agreement, of index: Int, isDoubted: Bool, in step: inout Step
    ) {
        let state: Health.State = isDoubted ? .warning : .critical
        let old = table[index].silence.flatMap { $0.health.state == state ? $0 : nil }
        var health = Health(
            state, reason: isDoubted ? agreement.reason.doubted : agreement.reason,
            observer: Array(agreement.witness.utf8), since: old?.health.since ?? step.version)
        health.setResults(results(of: index, silent: agreement.check, health, after: old))
        let since = old?.since ?? (isDoubted ? nil : agreement.outSince) ?? step.now
        let silence = Silence(
            health: health, check: agreement.check, since: since, hiddenAt: old?.hiddenAt)
        if old == nil {
            setSilence(silence, of: index, in: &step)
        } else if old?.health != health {
            changeHealth(of: index, in: &step) { $0.silence = silence }
        }
        // A node that is no witness asks none either, and takes an instance out only on a report.
        // Such a node ignores the checks of machines, whose removal a report would prevent.
        let entry = table[index]
        guard entry.isOwned, !isDoubted, entry.latestState != .critical, !entry.key.isOfMachine,
            roster.members.contains(where: { !$0.isWitness })
        else { return }
        let results = zip(entry.results, entry.checks.indices).compactMap {
            [health.result(of: $1), $0].worst
        }
        report(.critical, health.reason, results, of: index, in: &step)
    }

    /// Each check that is silent to all witnesses has the state of `health`. One that is being run
    /// again stays as it was.
    private func results(of index: Int, silent first: Int, _ health: Health, after old: Silence?)
        -> [CheckResult]
    {
        let findings = suspicions[index]?.findings ?? []
        return table[index].checks.enumerated().map { position, check in
            if position == first { return CheckResult(health.state, health.reason) }
            switch position < findings.count ? findings[position] : .pending {
            case .silent: return CheckResult(health.state, .silent(check))
            case .pending, .unable: return old?.health.result(of: position) ?? .passing
            case .passing, .failing: return .passing
            }
        }
    }

    /// Takes over what another node, or this node before its restart, has concluded.
    mutating func adopt(_ report: SilenceReport, for index: Int, in step: inout Step) {
        let entry = table[index]
        guard entry.silence == nil, !entry.isImplicit, entry.checks.indices.contains(report.check),
            report.health.state == .critical
        else { return }
        let since = step.now - min(max(0, report.age), Silence.ageMax)
        changeHealth(of: index, in: &step) {
            $0.silence = Silence(health: report.health, check: report.check, since: since)
        }
        hideIfDue(index, in: &step)
    }

    /// Each node concludes by itself, so only the owner records the event.
    private mutating func setSilence(_ silence: Silence?, of index: Int, in step: inout Step) {
        let old = table[index]
        forgetHidden(index)
        changeHealth(of: index, in: &step) { $0.silence = silence }
        announceFindings(of: index, at: step.now)
        let new = table[index]
        guard old.isOwned, new.state != old.state else { return }
        let health = Health(
            new.state, reason: new.health?.reason ?? .none,
            observer: silence?.health.observer ?? origin, since: step.version)
        step.record(health, of: old.key)
    }

    /// `findings`: the greatest of each check. The entry may be gone afterwards.
    mutating func reviewSilence(
        of index: Int, _ findings: [Finding], _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let (entry, now) = (table[index], step.now)
        guard let silence = entry.silence else { return }
        // A failure keeps the instance out until the evidence of it has come.
        let isAnswered = findings.allSatisfy {
            $0 == .passing || $0 == .unable || ($0 == .failing && entry.acceptedState == .critical)
        }
        if isAnswered, findings[silence.check] != .unable {
            table.update(index) { $0.failingSince = now }
            // The runs of a witness may have been slowed down.
            if silence.isHidden { requireRuns(of: index, since: now, at: now) }
            return setSilence(nil, of: index, in: &step)
        }
        hideIfDue(index, in: &step)
        guard let agreement = suspicions[index]?.agreement, agreement.isConfirmed else { return }
        if entry.isOutBySilence { conclude(agreement, of: index, isDoubted: false, in: &step) }
        guard entry.isOwned, let majority = roster.majoritySince(in: entry.zone) else { return }
        // A register from the machine's address shows that the path of heartbeats works, but not
        // that of probes. So in doubt a probe stays, unless some node has it out.
        let check = entry.checks[silence.check]
        let isOut = entry.isOutBySilence || agreement.outSince != nil
        if entry.key.isOfMachine, check.kind == .ttl || isOut {
            // A partition may put off the conclusion, or hide a short end of the silence. The last
            // heartbeat is the same at all nodes.
            let unheard = heartbeats.age(of: entry.slot, check: silence.check, at: now)
            let since = max(silence.since, agreement.lastOutSince ?? .min)
            let length = check.kind == .ttl ? unheard - check.ttl : now - since
            request(.reviewMachine(entry.slot, silentSince: step.wall - length))
        }
        guard entry.isOutBySilence, silence.isHidden, !doubt.isOn(in: entry.zone),
            now - max(silence.since, majority, heartbeats.listeningSince) >= ceiling
        else { return }
        let seconds = Int((now - silence.since) / Duration.second)
        let length = DurationText.text(milliseconds: seconds * 1_000)
        removeForGood(index, because: "it was silent for \(length)", in: &step)
    }

    // MARK: Hidden instances

    private mutating func hideIfDue(_ index: Int, in step: inout Step) {
        let entry = table[index]
        guard entry.hiding ?? .max <= step.now else { return }
        let endpoint = endpoint(of: entry.key, entry.firstAddress, entry.source)
        changeHealth(of: index, in: &step) { $0.silence?.hiddenAt = endpoint }
        hidden[endpoint, default: []].append(index)
        step.log(.hidden(entry.key))
    }

    /// Called before a hidden instance is listed again, or goes.
    mutating func forgetHidden(_ index: Int) {
        guard let endpoint = table[index].silence?.hiddenAt else { return }
        hidden[endpoint]?.removeAll { $0 == index }
        if hidden[endpoint]?.isEmpty == true { hidden[endpoint] = nil }
    }

    /// A new process has all of `remove_after` to come up.
    mutating func restartSilence(of index: Int, in step: inout Step) {
        guard table[index].isOutBySilence else { return }
        let now = step.moment
        forgetHidden(index)
        changeHealth(of: index, in: &step) {
            $0.silence?.since = now.instant
            $0.silence?.health.since = now.wall
            $0.silence?.hiddenAt = nil
        }
    }

    var hasHidden: Bool { !hidden.isEmpty }

    /// Removes the hidden instance whose address a client has given a new one. Only a node that has
    /// known for a while what most witnesses find does so. It takes the word of the same machine,
    /// and that of the same app if the newcomer would answer the probes of the hidden instance.
    mutating func removePredecessor(
        of slot: Slot, from source: Source, _ registry: Registry, isolatesApps: Bool,
        in step: inout Step
    ) {
        func endpoint(of instance: Instance, _ source: Source) -> UInt64 {
            self.endpoint(of: instance.key, instance.content.addresses.first ?? [], source)
        }
        let taken = endpoint(of: registry[slot], source)
        guard let indices = hidden[taken], indices.count == 1 else { return }
        let entry = table[indices[0]]
        let app = registry.app(of: entry.slot)
        let isProbed = entry.silence.map { entry.checks[$0.check].kind != .ttl } == true
        let isSameApp = app == registry.app(of: slot)
        let isSameMachine = source.isKnown && source == entry.source
        guard isSameApp ? isProbed || isSameMachine : isSameMachine && !isolatesApps,
            suspicions[indices[0]]?.findings.contains(.silent) == true, !doubt.isOn(in: entry.zone),
            roster.majoritySince(in: entry.zone) != nil,
            step.now - roster.lastChange(in: entry.zone) >= Self.reconnectionTime
        else { return }
        // An address that several replicas share is a gateway's.
        let isShared = registry.apps[Int(app)].zones.flatMap(\.members).contains {
            $0.slot != slot && endpoint(of: $0.instance, self.source(of: $0.slot)) == taken
        }
        if isShared { return }
        removeForGood(indices[0], because: "a newer instance has its address", in: &step)
    }

    /// The hash of zone, machine and port.
    private func endpoint(of key: InstanceKey, _ address: [UInt8], _ source: Source) -> UInt64 {
        let parts = URLParts(address)
        // Instances without a port have no address in common.
        let host = parts.map { Array($0.host) } ?? key.packed
        let zone = hash.wide(key.packed.span.extracting(key.zone.range))
        return ByteHash.join(zone &+ UInt64(parts?.port ?? 0), source.machine(host, hash))
    }
}
