/// The reports of checks: passes, warnings and failures. A time-out is never a report.
///
/// A report travels and is stored with the record of its instance, but has a version of its own, so
/// it never competes with a client's write. The later report wins. The checking node compares each
/// result with the report that it holds, and so corrects whatever another node has left.
extension CheckTable {
    /// The least time between two reports that differ only in their reasons.
    private static let refreshInterval = 5 * TimeSpan.second

    /// Reports this node's results if they are news. The instance has the worst state of its
    /// checks, and gets better only when all have answered. Returns whether it is known to fail.
    mutating func reportResults(
        _ all: [DirectChecker.Progress], of index: Int, in step: inout Step
    ) -> Bool {
        let entry = self[index]
        let answers = all.filter { $0.outcome != nil && $0.outcome != .timedOut }
        guard let state = answers.compactMap(\.outcome?.severity).max(),
            let worst = answers.first(where: { $0.outcome?.severity == state })
        else { return false }
        let held = entry.latestState
        // A check that cannot be made lets nothing in.
        let isKept = held == .critical && answers.contains { $0.outcome == .skipped }
        let isComplete = answers.count == all.count && !isKept
        let results = zip(all, entry.results).map { progress, held in
            guard let outcome = progress.outcome, outcome != .timedOut else { return held }
            let isKept = outcome == .skipped && held.state == .critical
            return CheckResult(isKept ? .critical : outcome.severity, progress.reason)
        }
        // The first result replaces the reason of a start, although the state stays.
        if entry.latest?.health.reason == .awaitingFirstPass, state == .critical || isKept {
            report(.critical, worst.reason, results, of: index, in: &step)
        } else if state > held || (state < held && isComplete) {
            report(state, worst.reason, results, of: index, in: &step)
        } else if isNews(results, to: entry, at: step.now), let shown = results.worst {
            report(held, shown.reason, results, of: index, in: &step)
        } else {
            return worst.status == .failing && entry.acceptedState == .critical
        }
        return false
    }

    /// Whether to report results that leave the state of the instance as it is.
    private func isNews(_ results: [CheckResult], to entry: CheckedInstance, at now: Instant)
        -> Bool
    {
        guard let latest = entry.latest, latest.health.state != .passing,
            results.worst?.state == latest.health.state, !entry.hasUnconfirmedReport
        else { return false }
        if results.map(\.state) != entry.results.map(\.state) { return true }
        return results != entry.results && now - latest.reported >= Self.refreshInterval
    }

    /// Takes a result of the implicit check of a permanent instance. The first report, of a pass,
    /// lets all nodes know that the port has accepted. `isOff`: the port may not be called.
    mutating func takePortOutcome(_ outcome: CheckOutcome?, isOff: Bool, of index: Int) {
        let entry = self[index]
        switch (outcome, entry.latest?.health.state) {
        case (.passed, nil), (.passed, .critical): request(.note(.portAccepts, entry.slot))
        case (.failed, .passing): noteRefusal(of: entry)
        // Nothing else would end the crash.
        case (.skipped, .critical) where !entry.source.isOfOtherNode(than: origin) && isOff:
            request(.note(.portAccepts, entry.slot))
        default: break
        }
    }

    mutating func noteRefusal(of entry: CheckedInstance) {
        request(.note(.portRefuses(entry.checks[0].port), entry.slot))
    }

    /// Called with a client's registration. The report travels in the same record as the instance,
    /// so no node lists the instance before; see `Check.startsCritical`. `passed`: nil for a new
    /// instance or program.
    mutating func holdUntilFirstPass(_ index: Int, except passed: [Check]?, in step: inout Step) {
        let entry = self[index]
        guard passed == nil || entry.latest == nil || entry.created == step.now else { return }
        let results = zip(entry.checks, entry.results).map { check, held in
            let isNew =
                passed?.contains(where: check.hasSameTarget) != true && held.state != .critical
            return check.startsCritical && isNew ? CheckResult(.critical, .awaitingFirstPass) : held
        }
        guard results != entry.results, let worst = results.worst else { return }
        report(.critical, worst.reason, results, of: index, in: &step)
    }

    mutating func report(
        _ state: Health.State, _ reason: Reason, _ results: [CheckResult] = [], of index: Int,
        in step: inout Step
    ) {
        let known = self[index].latest?.health.since
        let version = step.nextVersion(after: known.flatMap { step.isTooFarAhead($0) ? nil : $0 })
        var health = Health(state, reason: reason, observer: origin, since: version)
        health.setResults(results)
        hold(.init(health: health, reported: step.now), for: index)
        acceptLatest(of: index, in: &step)
        request(.replicate(self[index].slot))
    }

    mutating func hold(_ report: CheckedInstance.CheckReport, for index: Int) {
        let (key, health) = (self[index].key, report.health)
        let stamp = ByteHash.join(
            UInt64(bitPattern: health.since.rawValue), UInt64(health.state.rawValue))
        update(index) { $0.latest = report }
        if health.state == .passing {
            reports.remove(self[index].slot)
        } else {
            reports.insert(self[index].slot, digest: ByteHash.join(key.digest, stamp))
        }
        request(.persist(self[index].slot))
    }

    mutating func acceptLatest(of index: Int, in step: inout Step) {
        let (old, now) = (self[index], step.now)
        guard let health = old.latest?.health else { return }
        let isSameFailure =
            health.state == old.acceptedState && old.accepted?.health.reason != .awaitingFirstPass
        show(index, in: &step) {
            ($0.accepted, $0.failingSince) = ($0.latest, isSameFailure ? $0.failingSince : now)
        }
    }

    /// A report that a partition has delayed moves no traffic until a new run agrees. If a run
    /// disagrees, its node makes a newer report. `mayGiveUp`: the peers have had time to reconnect.
    mutating func confirmReport(
        of index: Int, by round: IndirectChecker.Round, mayGiveUp: Bool, _ heartbeats: Heartbeats,
        in step: inout Step
    ) {
        let entry = self[index]
        let claim: CheckStatus = entry.latestState == .critical ? .failing : .passing
        // Without a probe there is no run, so the heartbeats decide.
        let byTTL: CheckStatus = entry.hasExpiredTTL(heartbeats, at: step.now) ? .failing : .passing
        switch entry.hasProbe ? round.newStatus(of: entry.checks) : byTTL {
        case claim: acceptLatest(of: index, in: &step)
        case .passing, .failing: break
        case .timedOut where claim == .passing: break
        // No run can tell. Then the report that was made last counts, whatever its version.
        case .timedOut, .pending, .unable:
            guard mayGiveUp, round.isAllNew,
                entry.latest?.reported ?? .min >= entry.accepted?.reported ?? .min
            else { return }
            acceptLatest(of: index, in: &step)
        }
    }

    // MARK: Other checks for the same instance

    /// Adds the entry of an instance whose checks have changed, with what still holds of `old`.
    mutating func insert(
        _ checks: [Check], after old: CheckedInstance, by mapping: CheckRenumbering,
        in step: inout Step
    ) -> Int {
        let index = insert(
            CheckedInstance(slot: old.slot, key: old.key, checks: checks, at: step.now))
        func carry(_ report: CheckedInstance.CheckReport?) -> CheckedInstance.CheckReport? {
            guard let report, let health = mapping.carry(report.health) else { return nil }
            return .init(health: health, reported: report.reported)
        }
        if let latest = carry(old.latest) { hold(latest, for: index) }
        var timeout: Timeout?
        if let known = old.timeout, let health = mapping.carry(known.health),
            let check = checks.indices.first(where: { health.result(of: $0).state == health.state })
        {
            timeout = Timeout(
                health: health, check: check, listing: known.listing, began: known.began,
                firstOut: known.firstOut, isOfMass: known.isOfMass)
        }
        update(index) {
            $0.accepted = $0.latest == nil ? nil : carry(old.accepted)
            $0.timeout = $0.canTimeOut ? timeout : nil
        }
        show(index, in: &step) { $0.failingSince = old.failingSince }
        return index
    }

    /// The checks that need not pass anew after a registration.
    func passedChecks(of slot: Slot) -> [Check] {
        guard let entry = entry(of: slot), !entry.isImplicit else { return [] }
        let health = entry.health
        return entry.checks.indices.filter { health?.result(of: $0).state != .critical }.map {
            entry.checks[$0]
        }
    }

    /// The headers that a registration keeps. To another source, `localhost` is another target.
    func headers(of slot: Slot, keptBy registration: Registration, from source: Source)
        -> [CheckHeader]
    {
        guard !registration.keptChecks.isEmpty, let entry = entry(of: slot) else { return [] }
        let new = Declarations(registration.content).checks
        return headers(of: entry, in: new) { old in
            let kept = registration.keptChecks.first { $0.old == old }?.new
            let isElsewhere = entry.checks[old].host == "localhost" && source != entry.source
            return isElsewhere ? nil : kept
        }
    }

    func headers(of slot: Slot, keptIn new: [Check]) -> [CheckHeader] {
        guard let entry = entry(of: slot), !entry.headers.isEmpty else { return [] }
        return headers(of: entry, in: new, CheckRenumbering(from: entry.checks, to: new).target)
    }

    /// Only an unchanged check keeps its headers. Otherwise an update could send the secrets of one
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
