/// Makes, merges and ends crash reports.
///
/// A node states only what it has seen: that a port refuses, or that the provider has called.
/// A time-out, a write and a restart are no `Finding`, so they end no report.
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
        case .finding(let finding, let slot):
            note(finding, of: slot, in: &step)
            reviewLiveness(of: slot, in: &step)
        case nil: break
        }
    }

    /// The only function that makes a crash report, or the report of its end. The checks of a
    /// permanent instance carry its report.
    mutating func note(_ finding: Finding, of slot: Slot, in step: inout Step) {
        var (state, reason, time) = (Health.State.passing, Reason.none, step.now)
        switch finding {
        case .portRefuses(let port):
            guard shownCrash(of: slot) == nil else { return }
            step.journal.statistics.crashes += 1
            (state, reason) = (.critical, .portRefuses(port))
        case .portAccepts: break
        // With a later time, the end would outrank a crash that has followed the call.
        case .providerCalled(let called): time = called
        }
        if leases.isPermanent(slot) { return checks.report(state, reason, of: slot, in: &step) }
        let version = version(ofReportOn: slot, madeAt: time, in: step)
        let health = Health(state, reason: reason, observer: own.origin, since: version)
        hold(.init(health: health, time: time, isShown: true), on: slot, in: &step)
        // The record brings the peers the heartbeat, without the delay of renewals.
        let key = registry[slot].key
        let keys = state == .critical ? [key.health] : [key, key.health]
        cluster.replicate(keys, as: .withdrawal, at: step.now)
    }

    private func version(ofReportOn slot: Slot, madeAt time: Instant, in step: borrowing Step)
        -> RecordVersion
    {
        let held = crashes.reports.latest(of: slot)?.health.since
        return max(RecordVersion(at: step.wall - (step.now - time)), held?.next ?? .min)
    }

    /// The crash that keeps the instance out.
    mutating func shownCrash(of slot: Slot) -> Health? {
        guard leases.isPermanent(slot) else { return crashes.reports.shown(of: slot) }
        guard let entry = checks.entries.entry(of: slot), entry.isImplicit else { return nil }
        return entry.latestState == .critical ? entry.latest?.health : nil
    }

    /// Called when an update has given a crashed instance another lease or other checks.
    mutating func carryOver(_ crash: Health, to slot: Slot, in step: inout Step) {
        guard shownCrash(of: slot) == nil else { return }
        if leases.isPermanent(slot) {
            return checks.report(.critical, crash.reason, of: slot, in: &step)
        }
        let time = step.now - min(max(.zero, step.wall - crash.since.time), .day)
        hold(.init(health: crash, time: time, isShown: true), on: slot, in: &step)
    }

    /// A heartbeat that a peer passes on looks later by its time in transit, so it may be from
    /// before the crash. If it is not, the peer ends the report itself; see `LastHeartbeat.Source`.
    mutating func reviewCrash(of slot: Slot, after call: LastHeartbeat, in step: inout Step) {
        let (time, transitMax) = (step.now - call.age, 2 * cluster.settings.callTimeout)
        guard let crash = crashes.reports.crash(of: slot), time >= crash.time else { return }
        switch call.source {
        case .provider,
            .olderPeer where time - crash.time >= transitMax:
            note(.providerCalled(at: time), of: slot, in: &step)
        case .peer, .olderPeer: probeOnce(slot, at: step.now)
        case .otherMachine, .record, .presumed: break
        }
    }

    private mutating func probeOnce(_ slot: Slot, at now: Instant) {
        _ = crashes.suspect(registry[slot], at: slot, openPorts[slot], now: now)
    }

    // MARK: The reports of peers and of the store

    /// `isNew`: the record has brought the instance, so no consumer has it from this node.
    mutating func merge(_ report: CrashReport, in record: Record, isNew: Bool, in step: inout Step)
        -> Merged
    {
        guard let slot = registry.find(record.key.instance), slot != own.slot,
            !leases.isPermanent(slot), case let instance = registry[slot]
        else { return .same }
        let isOfThisProcess =
            report.registered == instance.registered
            || isSameWrite(instance.version, record.version)
        guard isOfThisProcess else {
            return record.version < instance.version
                ? .stale(records.record(at: slot, step.now)) : .same
        }
        let time = step.now - min(report.age, .day)
        guard let health = versioned(report.health, on: slot, madeAt: time, in: step) else {
            return .same
        }
        if let held = crashes.reports.latest(of: slot)?.health, !held.isOlder(than: health) {
            if held.isSameReport(as: health) { return .same }
            return records.record(of: instance.key.health, at: step.now).map(Merged.stale) ?? .same
        }
        // A partition may have delayed the report, and must not take a living instance out.
        let heartbeat = leases.heartbeats[slot]
        let isLate = heartbeat.time >= time && !leases.heartbeats.isPresumed(slot)
        let isShown = isNew || !isLate || shownCrash(of: slot) != nil
        hold(.init(health: health, time: time, isShown: isShown), on: slot, in: &step)
        if health.state == .critical, heartbeat.called >= time {
            note(.providerCalled(at: heartbeat.called), of: slot, in: &step)
        } else if health.state == .critical, !isShown {
            probeOnce(slot, at: step.now)
        }
        reviewLiveness(of: slot, in: &step)
        return .taken
    }

    /// Dates the crash report of a node of 2.0 by its age. Nil for a report that cannot count: such
    /// a node also withdraws a report after an edit, and no end could outrank the greatest version.
    private func versioned(
        _ health: Health, on slot: Slot, madeAt time: Instant, in step: borrowing Step
    ) -> Health? {
        guard health.since == .zero else { return health.since.next > health.since ? health : nil }
        var health = health
        let held = crashes.reports.latest(of: slot)
        guard health.state == .critical, held?.isCrash != true else { return nil }
        if time > held?.time ?? .min {
            health.since = version(ofReportOn: slot, madeAt: time, in: step)
        }
        return health
    }

    /// `entry`: nil if no report applies to the instance any more.
    mutating func hold(_ entry: CrashReports.Entry?, on slot: Slot, in step: inout Step) {
        let (key, old) = (registry[slot].key, registry[slot].conditions.crash)
        crashes.hold(entry, on: key, at: slot)
        guard case let new = crashes.reports.shown(of: slot), new != old else { return }
        if new != nil, leases[slot].uncounted == nil {
            successors.noteDeparture(of: key, at: step.moment)
        }
        if new != nil { checks.unwatchPort(of: slot, in: &step) }
        updateUncounted(slot)
        commitConditions(of: slot, in: &step)
        if let new, old == nil { step.log(.critical(key, new)) }
        if new == nil, !leases.isPermanent(slot) { step.log(.recovered(key)) }
    }
}
