/// Commits what crash detection and the checks find.
extension Node {
    @inline(__always)
    var hasHealthWork: Bool {
        mutating get { !checks.isEmpty || !crashes.reports.isEmpty || !leases.permanents.isEmpty }
    }

    // MARK: Crashes

    /// Called when the client has registered or renewed here.
    @inline(__always)
    mutating func watchPorts(of slot: Slot, on channel: Channel, at now: Instant) {
        guard crashes.needsWatch(slot, on: channel) else { return }
        crashes.watch(registry[slot], at: slot, on: channel, leases, now: now)
    }

    /// Whether a heartbeat comes from another address than the registration. A loopback address
    /// does not tell machines apart. Of an instance with checks, only the death matters.
    @inline(__always)
    mutating func isForeign(_ channel: Channel?, to slot: Slot) -> Bool {
        guard let channel else { return false }
        if let source = openPorts.machine(of: slot) { return source != channel.source }
        guard !checks.isEmpty, isDead(slot), let source = machine(of: slot) else { return false }
        return source != channel.source
    }

    /// The address of the registration; nil if it is unknown or loopback.
    func machine(of slot: Slot) -> Channel.Address? {
        if let source = openPorts.machine(of: slot) { return source }
        let source = checks.source(of: slot)
        return source.isKnown && source.localNode == nil ? Source.halves(of: source.bytes) : nil
    }

    /// An expired TTL is what a heartbeat mends, wherever that comes from.
    mutating func isDead(_ slot: Slot) -> Bool {
        let liveness = registry[slot].liveness
        return liveness == .failing || liveness == .unreachable && !checks.hasTTL(slot)
    }

    /// Another machine's heartbeat proves nothing, and would hide that the instance's have stopped.
    mutating func suspectCrash(of slot: Slot, at now: Instant) {
        guard let port = openPorts[slot] else { return }
        crashes.suspect(registry[slot], at: slot, port, now: now)
    }

    mutating func probed(_ id: UInt64, _ results: [Probe.Result], in step: inout Step) {
        switch crashes.probed(id, results, leases, in: &step) {
        case .open(let slot, let address, let source):
            let port = OpenPort(address: address, source: Source(source, at: own.origin).bytes)
            notePortOpen(port, of: slot, in: &step)
        case .crashed(let slot, let reason): noteCrash(of: slot, reason, in: &step)
        case .stillCrashed(let slot): replicateReport(on: slot, at: step.now)
        case .recovered(let slot):
            dropReport(on: slot, in: &step)
            replicateReport(on: slot, at: step.now)
        case nil: break
        }
    }

    private mutating func noteCrash(of slot: Slot, _ reason: Reason, in step: inout Step) {
        step.journal.statistics.crashes += 1
        let failure = Health(.critical, reason: reason, observer: own.origin, since: step.version)
        let heard = leases.heartbeats[slot].time
        hold(.init(failure: failure, time: step.now, lastHeartbeat: heard), on: slot, in: &step)
        replicateReport(on: slot, at: step.now)
    }

    /// Without a report, the peers get its withdrawal.
    private mutating func replicateReport(on slot: Slot, at now: Instant) {
        cluster.replicate([registry[slot].key.health], as: .withdrawal, at: now)
    }

    mutating func mergeCrash(_ record: Record, _ reason: Reason, in step: inout Step) -> Merged {
        guard let slot = registry.find(record.key.instance), slot != own.slot,
            !leases.isPermanent(slot), crashes.reports[slot]?.lastHeartbeat == nil
        else { return .same }
        let (held, age) = (registry[slot].version, step.aged(record.age))
        let version = isSameWrite(held, record.version) ? record.version : held
        if reason == .none || crashes.reports[slot] != nil {
            guard version == record.version else { return .same }
            crashes.confirmReport(on: slot, at: step.now - age)
            if reason == .none { dropReport(on: slot, in: &step) }
            return .same
        }
        if version > record.version || leases.heartbeats.age(of: slot, at: step.now) <= age {
            return .stale(records.record(at: slot, step.now))
        }
        if version < record.version { return .same }
        // This node has ended the report, but a late copy has outlasted that.
        if record.origin == own.origin, step.now - age > leases.stability.listeningSince {
            replicateReport(on: slot, at: step.now)
            return .same
        }
        let failure = Health(
            .critical, reason: reason, observer: record.origin,
            since: RecordVersion(at: step.wall - age))
        hold(.init(failure: failure, time: step.now - age), on: slot, in: &step)
        return .taken
    }

    private mutating func hold(_ crash: CrashReports.Report, on slot: Slot, in step: inout Step) {
        let (instance, failure) = (registry[slot], crash.failure)
        crashes.hold(crash, on: instance.key, at: slot)
        if leases[slot].uncounted == nil {
            successors.noteDeparture(of: instance.key, at: step.moment)
        }
        leases.setUncounted(.crashed, of: slot)
        commit(.crash(failure), to: slot, in: &step)
        reviewLiveness(of: slot, in: &step)
        step.log(.critical(instance.key, failure))
    }

    /// Called for a heartbeat, received here or at a peer.
    @inline(__always)
    mutating func noteSignOfLife(of slot: Slot, isHere: Bool, in step: inout Step) {
        if checks.hasSuspicions { checks.noteHeartbeat(of: slot, at: step.now) }
        if leases[slot].lateness != .timely || leases[slot].isOutOfReach
            || checks.port(of: slot) != nil
            || (!lostZones.isEmpty && registry[slot].liveness == .unknown)
        {
            regrade(slot, in: &step)
        }
        if !crashes.reports.isEmpty { reviewReport(on: slot, isHeardHere: isHere, in: &step) }
    }

    /// A heartbeat ends an earlier crash report. But a peer's heartbeat looks later by its time
    /// under way, so it may be the one from before the crash. Then the report's node probes again.
    private mutating func reviewReport(on slot: Slot, isHeardHere: Bool, in step: inout Step) {
        let (heard, delayMax) = (leases.heartbeats[slot].time, 2 * cluster.settings.callTimeout)
        guard let crash = crashes.reports[slot], heard >= crash.time else { return }
        if !isHeardHere, let last = crash.lastHeartbeat, heard - last < delayMax {
            return crashes.probeAgain(slot, at: step.now)
        }
        dropReport(on: slot, in: &step)
        if crash.lastHeartbeat != nil { replicateReport(on: slot, at: step.now) }
        // As a write, the heartbeat reaches the peers without the delay of renewals.
        if isHeardHere || heard - crash.time < delayMax {
            cluster.replicate([registry[slot].key], at: step.now)
        }
    }

    mutating func dropReport(on slot: Slot, in step: inout Step) {
        guard crashes.dropReport(on: slot) else { return }
        let instance = registry[slot]
        leases.setUncounted(instance.key.isOfNode ? .node : nil, of: slot)
        commit(.crash(nil), to: slot, in: &step)
        step.log(.recovered(instance.key))
    }

    // MARK: Checks

    /// Must follow each call of the monitor that can change an entry.
    mutating func carryOutCheckActions(in step: inout Step) {
        while let action = checks.nextAction() {
            switch action {
            case .show(let slot, let health, let isPastRemoveAfter, let news):
                commit(
                    .check(health, isPastRemoveAfter: isPastRemoveAfter, news: news), to: slot,
                    in: &step)
            case .persist(let slot): registry.markUnsaved(slot)
            case .replicate(let slot):
                cluster.replicate([registry[slot].key], as: .withdrawal, at: step.now)
            case .replicateHeartbeat(let slot):
                cluster.replicateRenewal(of: slot, as: .urgent, at: step.now)
            case .replicatePort(let slot):
                cluster.replicateToCheckers(slot, at: step.now)
            case .reviewMachine(let slot, let since):
                removeIfLeftBehind(slot, since: since, in: &step)
            case .remove(let slot, let reason): deregister(slot, because: reason, in: &step)
            }
        }
    }

    mutating func advanceChecks(in step: inout Step) {
        if hasHealthWork {
            if checks.takeRosterReviewDue(at: step.now) {
                if checks.entries.declaredCount + checks.entries.overduePortCount > 0 {
                    cluster.pingCheckers(idleFor: HealthMonitor.pingInterval, in: &step)
                }
                if !checks.isEmpty { checks.reviewCheckingNodes(among: checkers(), at: step.now) }
                if checks.entries.ttlCount > 0, !cluster.withholdingPeers.isEmpty {
                    ttlSweep.begin(count: checks.entries.entries.count)
                }
                reviewBilibiliPeers(in: &step)
            }
            checks.advance(leases.heartbeats, in: &step)
        }
        if ttlSweep.isRunning { queryWithheldHeartbeats(at: step.now) }
        carryOutCheckActions(in: &step)
        checks.reviewTimeouts(registry, leases, in: &step)
        carryOutCheckActions(in: &step)
        for slot in checks.takeNewlyFailed() { removeIfSucceeded(slot, in: &step) }
    }

    /// An indirect check asks only the nodes of the instance's zone, but a client may have failed
    /// over to a node of another zone.
    private mutating func queryWithheldHeartbeats(at now: Instant) {
        let indices = (0..<settings.visitsPerStepMax).compactMap { _ in ttlSweep.next() }
        let slots = checks.entries.slotsAwaitingHeartbeat(
            among: indices, leases.heartbeats, at: now)
        cluster.queryRenewals(of: slots, at: cluster.withholdingPeers, now: now)
    }

    mutating func checkers() -> Roster.Nodes {
        let isServing = !cluster.address.isEmpty && !watches.isStopping
        return cluster.checkers(own: isServing ? hasResigned() ? .stuttering : .steady : nil)
    }

    /// A stuttering node gives up its checks once every peer has had the time to learn of it.
    private mutating func hasResigned() -> Bool {
        pauses.stutterTime > 4 * HealthMonitor.pingInterval && cluster.hasSubstitute
    }

    mutating func checkIndirectly(_ requests: [IndirectCheckRequest], in step: inout Step)
        -> [IndirectCheckResponse]
    {
        var responses: [IndirectCheckResponse] = []
        let hasResigned = hasResigned()
        for (position, request) in requests.enumerated() {
            let slot = registry.find(request.key)
            let new = checks.checkIndirectly(request, about: slot, leases.heartbeats, at: step.now)
            guard var response = new else { continue }
            // Pauses spoil each time-out here, so the asking node would wait for ever.
            if hasResigned, !response.isRecent || response.statuses.contains(.pending) {
                response = IndirectCheckResponse()
            }
            response.request = UInt32(position)
            responses.append(response)
        }
        carryOutCheckActions(in: &step)
        return responses
    }
}
