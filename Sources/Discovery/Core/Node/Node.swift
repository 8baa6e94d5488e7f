/// One node of the registry: a pure state machine.
///
/// Inputs go in with the time, effects come out in order. A node does no I/O, reads no clock and
/// draws no random numbers, so equal inputs give equal effects. Its owner calls `step` from one
/// thread at a time, carries the effects out, and calls again at `nextDeadline`.
///
/// The node routes between its parts, which do not know it. The compiler may copy the whole node
/// for a call that is not mutating, so functions on busy paths are mutating although they only
/// read.
package struct Node {
    package private(set) var settings: NodeSettings
    var registry: Registry
    var removals: Removals
    /// Empty between commits.
    var consequences = Queue<Consequence>()
    var bilibili = BilibiliPeers()
    var protocolRules: ProtocolRules
    var leases: Leases
    var successors: SuccessorDetector
    var pauses: PauseDetector
    var crashes: CrashDetector
    var openPorts = OpenPorts()
    var checks: HealthMonitor
    var lostZones = LostZones()
    /// Derives the liveness of all instances anew.
    var livenessSweep = Sweep()
    /// Looks for TTL checks whose heartbeats a peer may withhold.
    var ttlSweep = Sweep()
    var watches: Watches
    var cluster: Cluster
    var newest = NewestInstances()
    var own: OwnInstance
    var store: StoreQueue
    var restoration = Restoration()
    var surveys: [Survey] = []
    var feed: EventFeed
    var consumers: ConsumerTable
    var emptiedApps = EmptiedApps()
    var workQueues = WorkQueues()
    var reviews = TrafficReviews()
    /// The traffic rules that wait to be carried out.
    var previews: [TrafficPreview] = []
    /// Both are lent to the `Step` while there is one.
    private(set) var journal = Journal()
    private var random: SplitMix64

    package static var nodesAppID: [UInt8] { AppKey.nodesAppID }

    /// Whether the key of an app names `infra.discovery`, in whatever env.
    package static func isNodesApp(_ key: Span<UInt8>) -> Bool { AppKey.namesNodes(key) }

    /// `id` and `seed` are drawn from the system's randomness at each start. The seed keeps clients
    /// from choosing names that collide, and spreads the calls to other nodes in time.
    /// `run` tells the cursors of two nodes with one `id` apart. `makeAttachment` is called for
    /// each new view.
    package init(
        settings: NodeSettings, id: NodeID, run: UInt64? = nil, seed: UInt64, now moment: Moment,
        makeAttachment: AttachmentMaker? = nil, scheduleFormat: ScheduleFormat = ScheduleFormat()
    ) {
        let now = moment.monotonic
        self.settings = settings
        registry = Registry(
            hashSeed: seed, buckets: settings.cluster.buckets, nodeID: run ?? id.rawValue,
            makeAttachment: makeAttachment)
        registry.traffic.format = scheduleFormat
        if settings.hasStore { registry.trackChanges() }
        removals = Removals(settings: settings, hashSeed: seed)
        protocolRules = ProtocolRules(settings: settings, hashSeed: seed)
        leases = Leases(settings: settings, now: now)
        successors = SuccessorDetector(settings: settings, hashSeed: seed)
        pauses = PauseDetector(lease: settings.lease, now: now)
        crashes = CrashDetector(now: now)
        checks = HealthMonitor(id: id, settings: settings, hashSeed: seed, now: now)
        own = OwnInstance(settings: settings)
        watches = Watches(settings: settings, nodesAppKey: own.key.app, at: moment)
        cluster = Cluster(id: id, settings: settings, now: now)
        store = StoreQueue(settings: settings, now: now)
        feed = EventFeed(id: id, at: moment.wall)
        consumers = ConsumerTable(hashSeed: seed, at: now)
        random = SplitMix64(seed: seed)
    }

    /// Applies one turn's inputs, then wakes the waiters. Queries come after the writes, so an app
    /// is looked up once, however often it has changed in this turn.
    package mutating func step(_ batch: borrowing Batch, at moment: Moment, effects: inout [Effect])
    {
        let expected = cluster.wall(at: moment.monotonic)
        var step = Step(at: cluster.readClock(moment), skewMax: settings.skewMax, random: random)
        swap(&step.effects, &effects)
        swap(&step.journal, &journal)
        begin(&step)
        if WarmUp.isAhead(expected, of: step.wall) { forgetStartsAhead(in: &step) }
        if batch.inputs.count > 1 { registry.prefetchRenewed(in: batch) }
        let mayHaveWaited = pauses.isJustOver(at: step.now)
        var firstQuery = batch.inputs.count
        for index in batch.inputs.indices {
            let input = batch.inputs[index]
            if input.comesAfterWrites {
                firstQuery = min(firstQuery, index)
                continue
            }
            if mayHaveWaited { step.input.age = pauses.age(of: input, at: step.now) }
            apply(input, batch, in: &step)
        }
        step.input.age = .zero
        if !workQueues.isEmpty { workOffBacklogs(in: &step) }
        if !previews.isEmpty { advancePreviews(in: &step) }
        var reviewWork = TrafficReviews.workPerStep
        if !reviews.isEmpty { reviewTraffic(work: &reviewWork, in: &step) }
        for index in firstQuery..<batch.inputs.count {
            let input = batch.inputs[index]
            if input.comesAfterWrites { apply(input, batch, in: &step) }
        }
        finish(&step, reviewWork: &reviewWork)
        swap(&step.effects, &effects)
        swap(&step.journal, &journal)
        random = step.random
    }

    @inline(__always)
    private mutating func begin(_ step: inout Step) {
        let now = step.now
        registry.changeLog.time = now
        registry.deltaBudget = Watches.deltaChangesPerStepMax
        if pauses.isLate(for: pauses.lastStep, at: now), cluster.hasStarted,
            pauses.isLate(for: nextDue(eventCount: step.journal.events.total) ?? .max, at: now)
        {
            resumeAfterPause(in: &step)
            refusePreviews(because: "this node was paused", in: &step)
        }
        pauses.noteStep(at: now)
        if let redating = cluster.takeRedating(at: step.wall, now) { redate(redating, in: &step) }
        step.storeTime = cluster.storeTime(at: now)
    }

    @inline(__always)
    private mutating func finish(_ step: inout Step, reviewWork: inout Int) {
        if watches.hasHangUps { watches.forgetHungUp(&registry, in: &step) }
        if restoration.judgement != nil { judgeStore(in: &step) }
        if nextDue(eventCount: step.journal.events.total) ?? .max <= step.now { advance(in: &step) }
        advanceCluster(in: &step)
        if !reviews.isEmpty { reviewTraffic(work: &reviewWork, in: &step) }
        if !feed.isIdle {
            if let query = feed.beginRoundIfDue(peerCount: cluster.peerCount, in: step) {
                survey(.eventSync, asking: query, in: &step)
            }
            feed.advance(registry, in: &step)
        }
        watches.flush(&registry, in: &step)
        if store.isOn { save(in: &step) }
    }

    mutating func apply(_ input: Input, _ batch: borrowing Batch, in step: inout Step) {
        switch input {
        case .requested(let id, let operation): perform(operation, id, batch, in: &step)
        case .heard(let renewal):
            _ = renew(batch.bytes.span.extracting(renewal.key.range), renewal, in: &step)
        case .read(let report): note(report, at: step.now)
        case .scheduled(let schedules):
            for scheduled in schedules {
                watches.schedule(scheduled, &registry, at: step.now)
                guard let app = registry.findApp(scheduled.app.packed.span) else { continue }
                noteTrafficChange(of: app, at: step.now)
            }
        case .addressesChanged(let key):
            guard let app = registry.findApp(key.packed.span) else { break }
            watches.noteNewAddresses(in: app, &registry, at: step.now)
        case .reconfigured(let new): reconfigure(new, in: &step)
        case .clientLeft(let id):
            watches.clientLeft(id, in: &step)
            workQueues.clientLeft(id)
            if !feed.isIdle { feed.clientLeft(id) }
            if !previews.isEmpty || !surveys.isEmpty { _ = removePreviews { $0.id == id } }
        case .ticked: break
        case .peerReplied(let call, let reply): receive(reply, to: call, in: &step)
        case .peerHungUp(let address): cluster.noteHangUp(by: address, at: step.now)
        case .channelClosed(let channel, let byClient):
            crashes.channelClosed(channel, byClient: byClient, leases.heartbeats, at: step.now)
        case .probed(let id, let results): probed(id, results, in: &step)
        case .probesAllowed(let rule):
            crashes.allow(rule)
            checks.allowProbes(rule)
        case .checked(let id, let result): checks.checked(id, result, leases.heartbeats, in: &step)
        case .spareFiles(let count): checks.noteSpareFiles(count)
        case .checksAllowed(let rule): checks.allowChecks(rule)
        case .storeFound(let stored): find(stored, in: &step)
        case .restored(let stored?): load(stored, in: &step)
        case .restored(nil): store.rewriteAll()
        case .storeFailed: store.noteFailure()
        case .storeLost(let isLost): restoration.isStoreLost = isLost
        case .saved(let isEmpty, let pause):
            let stored = store.saved(isEmpty: isEmpty, pause: pause, at: step.now)
            cluster.acknowledgeStored(stored, isEmpty: isEmpty, in: &step)
        case .started:
            cluster.start(canServe: watches.readiness.isFilled, at: step.now)
            let latest = step.now.addingSaturated(settings.cluster.joinTimeout)
            watches.readiness.take(.portOpens(at: latest), in: &step)
        case .announced(let address, let secure): announce(address, secure: secure, in: &step)
        case .stopping:
            leave(in: &step)
            store.noteStop()
            watches.stop(&registry, in: &step)
            feed.refuseAll(Self.stopping, in: &step)
        }
        if checks.hasActions { carryOutCheckActions(in: &step) }
    }

    private mutating func reconfigure(_ new: NodeSettings, in step: inout Step) {
        settings.pollHold = new.pollHold
        (settings.isolatesApps, successors.isolatesApps) = (new.isolatesApps, new.isolatesApps)
        settings.addressesOverlap = new.addressesOverlap
        setAddressesOverlap(new.addressesOverlap, in: &step)
        settings.cluster.comparisonInterval = new.cluster.comparisonInterval
        settings.cluster.outboxMax = new.cluster.outboxMax
        // If the zone has changed, the new seeds wait for a restart, as the zone does.
        if new.zone == settings.zone { settings.cluster.configured = new.cluster.configured }
        settings.cluster.hasSeedNames = new.cluster.hasSeedNames
        watches.setPollHold(new.pollHold)
        let departures = cluster.reconfigure(settings.cluster, registry, own: own.key, in: &step)
        noteMembers(after: departures, at: step.moment)
    }

    // MARK: Time

    /// When to call `step` with `.ticked`, monotonic; nil: nothing is waiting. `Int64.min`: now.
    package var nextDeadline: Instant? {
        mutating get { nextDue(eventCount: journal.events.total) }
    }

    private mutating func nextDue(eventCount: Int) -> Instant? {
        if !workQueues.isEmpty || !isTrafficSettled || ttlSweep.isRunning { return .min }
        // Compared one by one: an array of them would be allocated twice per turn.
        var due = earlier(watches.nextDue, leases.nextDue)
        due = earlier(due, earlier(successors.nextDue, crashes.nextDue))
        if !feed.isIdle { due = earlier(due, feed.nextDue(eventCount: eventCount)) }
        if hasHealthWork { due = earlier(due, checks.nextDue) }
        due = earlier(due, earlier(checks.nextCount, removals.nextDue))
        due = earlier(earlier(due, reviews.nextDue), earlier(bilibili.nextDue, own.nextDue))
        due = earlier(due, earlier(registry.traffic.rules.nextEnd, lostZones.nextDue))
        due = earlier(due, restoration.judgement?.nextLook)
        return earlier(due, earlier(saveDue(eventCount: eventCount), cluster.nextDue()))
    }

    /// Does the work that is due by now.
    private mutating func advance(in step: inout Step) {
        if leases.nextDue ?? .max <= step.now { evictLapsed(in: &step) }
        if lostZones.nextDue ?? .max <= step.now { reviewLostZones(in: &step) }
        reviewStaleLiveness(in: &step)
        successors.sweep(leases, at: step.moment)
        crashes.advance(registry, leases, work: settings.visitsPerStepMax, in: &step)
        advanceChecks(in: &step)
        removals.expire(at: step.now)
        expireRules(in: &step)
        reviews.addPlanned(at: step.now)
        repeatOverrulings(in: &step)
        renewSelf(in: &step)
        watches.advance(&registry, in: &step)
    }

    private mutating func resumeAfterPause(in step: inout Step) {
        let now = step.now
        // A client renews three times per lease: a shorter pause makes none look dead.
        let length = pauses.notePause(lastCall: cluster.lastCall, at: now)
        leases.stability.notePause(of: length, isLong: length >= settings.lease / 3, at: now)
        cluster.restartRounds(at: now)
    }

    /// What is held, for as long as nothing changes.
    @inline(__always)
    var records: RecordSource {
        RecordSource(
            registry: registry, leases: leases,
            stored: StoredRecords(
                registry, leases.heartbeats, checks.entries, openPorts, crashes.reports, removals,
                protocolRules.overrides))
    }
}
