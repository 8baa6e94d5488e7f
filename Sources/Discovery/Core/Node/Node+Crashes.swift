/// Makes, merges and ends crash reports.
///
/// A node states only what it has seen: that a port refuses, or that the provider has called it.
/// A time-out, a write and a restart are no `PortFact`, so they end no report.
extension Node {
    /// Called when the provider has registered or renewed here.
    @inline(__always)
    mutating func watchPorts(of slot: Slot, on channel: Channel, at now: Instant) {
        guard crashes.needsWatch(slot, on: channel) else { return }
        crashes.watch(registry[slot], at: slot, on: channel, leases, now: now)
    }

    mutating func probed(_ id: UInt64, _ results: [Probe.Result], in step: inout Step) {
        switch crashes.probed(id, results, leases, in: &step) {
        case .open(let slot, let address, let source):
            let port = OpenPort(address: address, source: Source(source, at: own.origin).bytes)
            notePortOpen(port, of: slot, in: &step)
        case .fact(let fact, let slot): note(fact, of: slot, in: &step)
        case nil: break
        }
    }

    /// The only function that makes or ends a crash report. The checks of a permanent instance
    /// carry its report.
    mutating func note(_ fact: PortFact, of slot: Slot, in step: inout Step) {
        var (state, reason) = (Health.State.passing, Reason.none)
        if case .refuses(let cause) = fact {
            guard crash(of: slot) == nil else { return }
            step.journal.statistics.crashes += 1
            (state, reason) = (.critical, cause)
        }
        if leases.isPermanent(slot) { return checks.report(state, reason, of: slot, in: &step) }
        let version = step.nextVersion(after: crashes.reports.latest(of: slot)?.health.since)
        let health = Health(state, reason: reason, observer: own.origin, since: version)
        hold(.init(health: health, time: step.now, isShown: true), on: slot, in: &step)
        // The record brings the peers the heartbeat, without the delay of renewals.
        let key = registry[slot].key
        let keys = state == .critical ? [key.health] : [key, key.health]
        cluster.replicate(keys, as: .withdrawal, at: step.now)
    }

    /// The crash that keeps the instance out.
    func crash(of slot: Slot) -> Health? {
        guard leases.isPermanent(slot) else { return crashes.reports.shown(of: slot) }
        guard let entry = checks.entries.entry(of: slot), entry.isImplicit else { return nil }
        return entry.latestState == .critical ? entry.latest?.health : nil
    }

    /// A heartbeat that a peer passes on looks later by its time in transit, so it may be from
    /// before the crash. The peer would end the report itself, unless it is an older one.
    mutating func reviewCrash(of slot: Slot, after heard: Heard, in step: inout Step) {
        guard let crash = crashes.reports.crash(of: slot),
            case let lead = step.now - heard.age - crash.time, lead >= .zero
        else { return }
        switch heard.source {
        case .provider,
            .olderPeer where lead >= 2 * cluster.settings.callTimeout:
            note(.providerCalled, of: slot, in: &step)
        case .peer, .olderPeer: probeOnce(slot, at: step.now)
        case .otherMachine, .record, .presumed: break
        }
    }

    private mutating func probeOnce(_ slot: Slot, at now: Instant) {
        _ = crashes.suspect(registry[slot], at: slot, openPorts[slot], now: now)
    }

    /// `isNew`: the record has brought the instance, so no consumer has it from this node.
    mutating func merge(_ report: CrashReport, in record: Record, isNew: Bool, in step: inout Step)
        -> Merged
    {
        guard let slot = registry.find(record.key.instance), slot != own.slot,
            !leases.isPermanent(slot), case let instance = registry[slot]
        else { return .same }
        guard
            report.registered == instance.registered
                || isSameWrite(instance.version, record.version)
        else {
            return record.version < instance.version
                ? .stale(records.record(at: slot, step.now)) : .same
        }
        let (held, time) = (crashes.reports.latest(of: slot), step.now - min(report.age, .day))
        var health = report.health
        if health.since == .zero {
            // A node of 2.0 also withdraws a report after an edit or a time-out.
            if health.state == .passing, held?.isCrash == true { probeOnce(slot, at: step.now) }
            if health.state == .passing || held?.isCrash == true { return .same }
            if time > held?.time ?? .min {
                let dated = RecordVersion(at: step.wall - (step.now - time))
                health.since = max(dated, held?.health.since.next ?? .min)
            }
        }
        if let held, !held.health.isOlder(than: health) {
            if held.health.isSameReport(as: health) { return .same }
            return records.record(of: instance.key.health, at: step.now).map(Merged.stale) ?? .same
        }
        // A partition may have delayed the report, and must not take a living instance out.
        let heartbeat = leases.heartbeats[slot]
        let isLate = heartbeat.time >= time && !leases.heartbeats.isPresumed(slot)
        let isShown = isNew || !isLate || crash(of: slot) != nil
        hold(.init(health: health, time: time, isShown: isShown), on: slot, in: &step)
        if health.state == .critical, heartbeat.called >= time {
            note(.providerCalled, of: slot, in: &step)
        } else if health.state == .critical, !isShown {
            probeOnce(slot, at: step.now)
        }
        return .taken
    }

    /// `entry`: nil if the instance is another process now.
    mutating func hold(_ entry: CrashReports.Entry?, on slot: Slot, in step: inout Step) {
        let (key, old) = (registry[slot].key, registry[slot].conditions.crash)
        crashes.hold(entry, on: key, at: slot)
        guard case let new = crashes.reports.shown(of: slot), new != old else { return }
        if new != nil, leases[slot].uncounted == nil {
            successors.noteDeparture(of: key, at: step.moment)
        }
        updateUncounted(slot)
        commitConditions(of: slot, in: &step)
        if let new, old == nil { step.log(.critical(key, new)) }
        if new == nil { step.log(.recovered(key)) } else { reviewLiveness(of: slot, in: &step) }
    }
}
