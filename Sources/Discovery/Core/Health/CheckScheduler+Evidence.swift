/// Reports and merges the evidence of checks. Silence is never replicated.
///
/// A `Health` travels and is stored with the record of its instance, but has a version of its own,
/// so it never competes with a client's write. The later one wins. The owner compares each result
/// with the state that it holds, and so corrects whatever another owner has left.
extension CheckScheduler {
    /// How the evidence in a record compares with what is held.
    enum Comparison { case same, newer, older }

    /// Older evidence was delayed by a partition, and may be outdated.
    private static let timelyAgeMax = 2 * Duration.second

    /// The least time between two reports that differ only in their reasons.
    private static let refreshInterval = 5 * Duration.second

    /// The instance has the worst state of its checks. It gets better only when all have answered.
    mutating func reportEvidence(of index: Int, _ heartbeats: Heartbeats, in step: inout Step) {
        guard isReporter(of: index) else { return }
        let entry = table[index]
        if entry.isImplicit { return reportPort(of: index, in: &step) }
        let answers = entry.progress.filter { $0.outcome != nil && $0.outcome != .silent }
        guard let state = answers.compactMap(\.outcome?.severity).max(),
            let worst = answers.first(where: { $0.outcome?.severity == state })
        else { return }
        let held = entry.latestState
        // A check that cannot be made lets nothing in.
        let isKept = held == .critical && answers.contains { $0.outcome == .skipped }
        let isComplete = answers.count == entry.progress.count && !isKept
        let results = zip(entry.progress, entry.results).map { progress, held in
            guard let outcome = progress.outcome, outcome != .silent else { return held }
            let isKept = outcome == .skipped && held.state == .critical
            return CheckResult(isKept ? .critical : outcome.severity, progress.reason)
        }
        // The first result replaces the reason of a start, although the state stays.
        if entry.latest?.health.reason == .awaitingFirstPass, state == .critical || isKept {
            return report(.critical, worst.reason, results, of: index, in: &step)
        }
        if state > held || (state < held && isComplete) {
            return report(state, worst.reason, results, of: index, in: &step)
        }
        if isNews(results, to: entry, at: step.now), let shown = results.worst {
            return report(held, shown.reason, results, of: index, in: &step)
        }
        guard worst.finding == .failing, entry.acceptedState == .critical,
            let limit = entry.removeAfter,
            step.now - max(entry.failingSince, heartbeats.listeningSince) >= limit
        else { return }
        let length = DurationText.text(milliseconds: Int(limit / Duration.millisecond))
        removeForGood(index, because: "it was critical for \(length)", in: &step)
    }

    /// Whether to report results that leave the state of the instance as it is.
    private func isNews(_ results: [CheckResult], to entry: CheckedInstance, at now: Instant)
        -> Bool
    {
        guard let latest = entry.latest, latest.health.state != .passing,
            results.worst?.state == latest.health.state, !entry.hasUnconfirmedEvidence
        else { return false }
        if results.map(\.state) != entry.results.map(\.state) { return true }
        return results != entry.results && now - latest.reported >= Self.refreshInterval
    }

    mutating func removeForGood(_ slot: Slot, because reason: String, in step: inout Step) {
        if let index = table.index(of: slot) { removeForGood(index, because: reason, in: &step) }
    }

    mutating func removeForGood(_ index: Int, because reason: String, in step: inout Step) {
        let (slot, key) = (table[index].slot, table[index].key)
        forget(slot)
        step.log(.removed(key))
        request(.remove(slot, because: reason))
    }

    mutating func report(
        _ state: Health.State, _ reason: Reason, _ results: [CheckResult] = [], of index: Int,
        in step: inout Step
    ) {
        let known = table[index].latest?.health.since
        let version = step.nextVersion(after: known.flatMap { step.isTooFarAhead($0) ? nil : $0 })
        var health = Health(state, reason: reason, observer: origin, since: version)
        health.setResults(results)
        hold(.init(health: health, reported: step.now), for: index)
        acceptLatest(of: index, in: &step)
        request(.replicate(table[index].slot))
    }

    /// The checks that need not pass anew after a register.
    func passedChecks(of slot: Slot) -> [Check] {
        guard let entry = table.entry(of: slot), !entry.isImplicit else { return [] }
        let health = entry.health
        return entry.checks.indices.filter { health?.result(of: $0).state != .critical }.map {
            entry.checks[$0]
        }
    }

    /// Called with a client's register. The state travels in the same record as the instance, so no
    /// node lists the instance as up before; see `Check.startsCritical`.
    mutating func holdUntilFirstPass(of slot: Slot, except passed: [Check], in step: inout Step) {
        guard let index = table.index(of: slot) else { return }
        let entry = table[index]
        guard entry.latest == nil || entry.created == step.now else { return }
        let results = zip(entry.checks, entry.results).map { check, held in
            let isNew = !passed.contains(where: check.hasSameTarget) && held.state != .critical
            return check.startsCritical && isNew ? CheckResult(.critical, .awaitingFirstPass) : held
        }
        guard results != entry.results, let worst = results.worst else { return }
        report(.critical, worst.reason, results, of: index, in: &step)
    }

    mutating func hold(_ evidence: CheckedInstance.Evidence, for index: Int) {
        let (key, health) = (table[index].key, evidence.health)
        let stamp = ByteHash.join(UInt64(bitPattern: health.since), UInt64(health.state.rawValue))
        let digest = ByteHash.join(ByteHash.common.wide(key.packed.span), stamp)
        table.update(index) {
            ($0.latest, $0.digest) = (evidence, health.state == .passing ? 0 : digest)
        }
        request(.persist(table[index].slot))
    }

    private mutating func acceptLatest(of index: Int, in step: inout Step) {
        let (old, now) = (table[index], step.now)
        guard let health = old.latest?.health else { return }
        let isSameFailure =
            health.state == old.acceptedState && old.accepted?.health.reason != .awaitingFirstPass
        changeHealth(of: index, in: &step) {
            ($0.accepted, $0.failingSince) = ($0.latest, isSameFailure ? $0.failingSince : now)
        }
        if health.state != old.acceptedState { step.record(health, of: old.key) }
        if suspicions[index] != nil { table.scheduleReview(index, at: now, now: now) }
    }

    /// Changes an entry, and has consumers see the result.
    mutating func changeHealth(
        of index: Int, in step: inout Step, _ change: (inout CheckedInstance) -> Void
    ) {
        let (old, hadFailed) = (table[index].states, table[index].hasFailed)
        table.update(index, change)
        let entry = table[index]
        if entry.isOwned, entry.hasFailed, !hadFailed { newlyFailed.append(entry.slot) }
        let shown = entry.state == .passing ? nil : entry.health
        request(.show(entry.slot, shown, isHidden: entry.silence?.isHidden == true))
        if entry.states == old { return }
        let health = entry.health ?? Health(.passing, reason: .none, observer: [], since: 0)
        step.log(.checksChanged(entry.key, health))
    }

    // MARK: Merging

    /// Merges what a record says of the checks, whatever its version, if they are the checks that
    /// are held here. `held`: the content of this node's version.
    mutating func merge(
        _ state: Record.State, into slot: Slot, held: InstanceContent, in step: inout Step
    ) -> Comparison {
        guard let index = table.index(of: slot),
            state.health != nil || state.silenceReport != nil || !state.source.isEmpty,
            state.content == held || Declarations(state.content).checksToRun == table[index].checks
        else { return .same }
        if !table[index].source.isKnown, !state.source.isEmpty {
            takeSource(from: state, for: index)
            assign(index, due: step.now, at: step.now)
            request(.persist(slot))
        }
        // No consumer has had such an instance from this node, so the sender's word does no harm.
        let isUnlisted = address.isEmpty || table[index].created == step.now
        if let report = state.silenceReport {
            if isUnlisted { adopt(report, for: index, in: &step) }
            suspect(index, at: step.now)
        }
        guard let health = state.health, !step.isTooFarAhead(health.since) else { return .same }
        if let held = table[index].latest?.health, !step.isTooFarAhead(held.since),
            !held.isOlder(than: health)
        {
            return held.isSameReport(as: health) ? .same : .older
        }
        take(health, age: step.aged(state.healthAge), isTrusted: isUnlisted, for: index, in: &step)
        // The owner has learned of the instance from a node that knows no sources.
        if state.source.isEmpty, table[index].source.isKnown { request(.replicate(slot)) }
        return .newer
    }

    private mutating func take(
        _ health: Health, age: Int64, isTrusted: Bool, for index: Int, in step: inout Step
    ) {
        let (entry, now) = (table[index], step.now)
        for check in entry.progress.indices where health.state != entry.latestState {
            if entry.checks[check].kind == .ttl {
                table.schedule(index, check, at: now, now: now)
            } else if entry.progress[check].outcome != .silent {
                // This node needs as many results again as for any change.
                table.update(index, check) { ($0.outcome, $0.streak) = (nil, 0) }
            }
        }
        hold(.init(health: health, reported: now - age), for: index)
        let movesTraffic = (health.state == .critical) != (entry.acceptedState == .critical)
        guard movesTraffic, age > Self.timelyAgeMax, !isTrusted else {
            return acceptLatest(of: index, in: &step)
        }
        suspect(index, at: now)
        suspicions[index]?.notBefore = now
        table.scheduleReview(index, at: now, now: now)
    }

    // MARK: Late evidence

    /// Evidence that a partition has delayed moves no traffic until a new run agrees. If one
    /// disagrees, its node reports better evidence, which takes the place.
    /// `statements`: this node's own, and those of the panel. `isComplete`: none is missing.
    mutating func confirmEvidence(
        of index: Int, _ statements: [Suspicion.Statement], isComplete: Bool,
        _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let (entry, arrival) = (table[index], suspicions[index]?.notBefore ?? .min)
        let recent = statements.filter { $0.isRecent(since: arrival) }
        let claim: Finding = entry.latestState == .critical ? .failing : .passing
        let isExpired = entry.hasExpiredTTL(heartbeats, at: step.now)
        switch finding(of: entry, in: recent, hasExpiredTTL: isExpired) {
        case claim: acceptLatest(of: index, in: &step)
        case .passing, .failing: break
        case .silent where claim == .passing: break
        // No run can tell. Then the evidence that was reported last counts, whatever its version.
        case .silent, .pending, .unable:
            guard isComplete, recent.count == statements.count,
                step.now > recentSince(index, heartbeats) + Self.reconnectionTime,
                entry.latest?.reported ?? .min >= entry.accepted?.reported ?? .min
            else { return }
            acceptLatest(of: index, in: &step)
        }
    }

    /// What the probes say together. Of an instance with only TTLs, a node that is no witness
    /// reports silence as evidence, which a heartbeat refutes.
    private func finding(
        of entry: CheckedInstance, in statements: [Suspicion.Statement], hasExpiredTTL: Bool
    ) -> Finding {
        let findings = entry.checks.indices.filter { entry.checks[$0].kind != .ttl }.map { check in
            statements.map { $0.testimony[check] }.max() ?? .pending
        }
        if findings.isEmpty { return hasExpiredTTL ? .failing : .passing }
        return [.failing, .silent, .pending, .unable].first(where: findings.contains) ?? .passing
    }
}

extension Step {
    mutating func record(_ health: Health, of key: InstanceKey) {
        let kind: Event.Kind =
            switch health.state {
            case .passing: .passing
            case .warning: .warning
            case .critical: .critical
            }
        record(
            kind, key, version: health.since, origin: health.observer, text: health.reason.text,
            at: WallTime(health.since))
    }
}
