/// Gathers the observations that `Liveness` is derived from, for the instances with checks.
///
/// `DirectChecker` runs checks, `IndirectChecker` asks other nodes to, and `CheckTable` holds what
/// they find. `TimeoutReview` reads all three to decide on time-outs, and has the checkers repeat
/// runs. The node carries out the table's actions.
struct HealthMonitor {
    /// How the report in a record compares with the one that is held.
    enum Comparison { case same, newer, older }

    /// With a call's time-out and two reviews, a dead checking node is replaced within 7 s.
    static let pingInterval = 3 * TimeSpan.second
    /// How long a change of the roster waits for others, because acting on it walks all checks.
    private static let rosterDelay = 100 * TimeSpan.millisecond
    /// An older report was delayed by a partition, and may be outdated.
    private static let timelyAgeMax = 2 * TimeSpan.second
    /// A report's age leaves out the time in transit, which only the clocks show. They may differ.
    private static let timelyClockAgeMax = 5 * TimeSpan.second
    private static let suspicionBytes = 800

    /// How long a time-out has to last before it removes an instance.
    let ceiling: TimeSpan
    /// Further overdue instances count as ones that cannot be probed. So many take a quarter of the
    /// memory that instances may.
    private let overduePortsMax: Int
    let reviewsPerStep: Int
    let visitsPerStep: Int
    var table: CheckTable
    var direct: DirectChecker
    var indirect: IndirectChecker
    var timeouts: TimeoutReview
    private(set) var roster: Roster
    private var nextRosterReview = Instant.min
    /// Chooses the checking node of each instance anew, and brings its next round forward.
    var reassignment = Sweep()
    var followers: [ZoneFollower] = []
    var readers: [Reader] = []

    init(id: NodeID, settings: NodeSettings, hashSeed: UInt64, now: Instant) {
        ceiling = settings.protectionCeiling
        overduePortsMax =
            settings.instanceBytesMax / 4 / (CheckTable.checkBytes + Self.suspicionBytes)
        (reviewsPerStep, visitsPerStep) = (settings.reviewsPerStepMax, settings.visitsPerStepMax)
        table = CheckTable(id: id, zone: settings.zone, hashSeed: hashSeed)
        direct = DirectChecker(settings: settings, now: now)
        indirect = IndirectChecker(now: now)
        timeouts = TimeoutReview(settings: settings)
        roster = Roster(ownID: id, now: now)
    }

    mutating func announce(_ address: String) {
        table.announce(address)
        roster.ownAddress = address
    }

    mutating func allowChecks(_ rule: @escaping CheckRule) { direct.allowChecks(rule) }
    mutating func allowProbes(_ rule: @escaping ProbeRule) { direct.allowProbes(rule) }
    mutating func noteSpareFiles(_ count: Int) { direct.noteSpareFiles(count) }

    @inline(__always)
    var hasActions: Bool { table.hasActions }
    mutating func nextAction() -> CheckTable.Action? { table.nextAction() }
    mutating func takeNewlyFailed() -> [Slot] { table.takeNewlyFailed() }

    // MARK: Reading

    @inline(__always)
    var isEmpty: Bool { table.isEmpty }
    @inline(__always)
    var hasSuspicions: Bool { indirect.hasSuspicions }
    @inline(__always)
    var hasRequests: Bool { indirect.hasRequests }
    @inline(__always)
    var entries: CheckTable { table }
    var byteCount: Int {
        table.byteCount + indirect.suspicionCount * Self.suspicionBytes
            + followers.reduce(0) { $0 + $1.byteCount }
    }
    var declaredBytes: Int { table.declaredBytes }
    var slots: [Slot] { table.entries.compactMap { $0?.slot } }

    /// Leaves out `nextCount`, which can be due without any check.
    var nextDue: Instant? {
        if reassignment.isRunning { return .min }
        let due = earlier(earlier(nextRosterReview, direct.nextDue), indirect.nextDue)
        return followers.reduce(due) { earlier($0, $1.nextDue) }
    }
    @inline(__always)
    var nextCount: Instant? { timeouts.nextDue(hasTimeouts: !table.undecided.isEmpty) }

    /// Whether the instance has checks for as long as it is registered.
    func isChecked(_ slot: Slot) -> Bool { table.entry(of: slot).map { $0.port == nil } == true }

    @inline(__always)
    func port(of slot: Slot) -> OverduePort? {
        table.overduePortCount == 0 ? nil : table.entry(of: slot)?.port
    }

    @inline(__always)
    func hasTTL(_ slot: Slot) -> Bool {
        table.ttlCount > 0 && table.index(of: slot).flatMap { table.entries[$0]?.hasTTL } == true
    }

    func isFailingOpen(_ app: AppKey) -> Bool { timeouts.failingOpen.contains(app) }

    func source(of slot: Slot) -> Source {
        table.entry(of: slot).flatMap { $0.port == nil ? $0.source : nil } ?? .unknown
    }

    /// host:port of the node that makes the declared checks of the instance; nil if none does.
    func checkingNode(of slot: Slot) -> String? {
        guard let entry = table.entry(of: slot), !entry.isImplicit else { return nil }
        return roster.checkingNode(of: entry)?.address
    }

    /// `crashed`: these count as critical, whatever their checks say.
    func summary(crashed: [Slot], permanent: Int, liveness: [Liveness: Int]) -> HealthSummary {
        let states = crashed.compactMap { table.entry(of: $0)?.state }
        return HealthSummary(
            critical: crashed.count + table.criticalCount - states.count { $0 == .critical },
            warning: table.warningCount - states.count { $0 == .warning }, permanent: permanent,
            unlisted: table.unlistedIndices.count, suspected: indirect.suspicionCount,
            ownChecks: table.ownCheckCount, waitingChecks: direct.waitingCount,
            isInMassTimeout: timeouts.isInMassTimeout && !isEmpty, liveness: liveness,
            appsFailingOpen: timeouts.failingOpen.count)
    }

    func view(_ heartbeats: Heartbeats, at now: Instant) -> IndirectChecker.View {
        .init(roster: roster, heartbeats: heartbeats, time: now)
    }

    // MARK: Instances

    /// Rejects a client's declarations if they are malformed or not allowed. `old`: for an update,
    /// which may keep what the instance has.
    func rejection(of declared: Declarations, after old: Declarations? = nil, from source: Source)
        -> Outcome?
    {
        if let problem = declared.problem, problem != old?.problem {
            return .refused(.invalid, problem)
        }
        for check in declared.checks where check.kind != .ttl {
            guard old?.checks.contains(check) != true,
                let obstacle = direct.objection(to: check, source: source.address(at: table.origin))
            else { continue }
            return .refused(.invalid, "the check \(check.subject) is not allowed: \(obstacle)")
        }
        return nil
    }

    /// Called with each version of an instance. If its checks have changed, `change` comes first.
    /// `isNewProcess`: the version comes from a registration of an instance that was there.
    mutating func update(
        _ slot: Slot, _ key: InstanceKey, _ declared: Declarations, _ state: Record.State,
        isNewProcess: Bool, in step: inout Step
    ) {
        if declared.checksToRun.isEmpty { return }
        let now = step.now
        let index =
            table.index(of: slot)
            ?? table.insert(
                CheckedInstance(slot: slot, key: key, checks: declared.checksToRun, at: now))
        table.update(index) {
            ($0.removeAfter, $0.upSince) = (declared.removeAfter, state.upSince)
            $0.registered = state.registered
            $0.firstAddress = state.content.addresses.first ?? []
        }
        table.takeSource(from: state, for: index)
        assign(index, due: now, at: now)
        if declared.removeAfter != nil ? isNewProcess : table[index].isPastRemoveAfter {
            table.restartTimeout(of: index, in: &step)
        }
        guard isNewProcess else { return }
        table.update(index) { ($0.failingSince, $0.learnedOfRegistration) = (now, now) }
        if !direct[index].isEmpty, table[index].state != .passing {
            direct.start(index, table[index], due: now, now: now)
        }
    }

    /// Replaces the entry of an instance whose checks have changed. `update` must follow.
    mutating func change(
        _ slot: Slot, to checks: [Check], by mapping: CheckRenumbering, in step: inout Step
    ) {
        guard let old = table.entry(of: slot) else { return }
        forget(slot)
        guard !checks.isEmpty else { return table.request(.show(slot, news: nil)) }
        let index = table.insert(checks, after: old, by: mapping, in: &step)
        if table[index].timeout != nil || table[index].hasUnconfirmedReport {
            indirect.suspect(index, at: step.now)
        }
    }

    mutating func holdUntilFirstPass(of slot: Slot, except passed: [Check]?, in step: inout Step) {
        guard let index = table.index(of: slot) else { return }
        reporting(on: index, at: step.now) {
            $0.holdUntilFirstPass(index, except: passed, in: &step)
        }
    }

    /// Has the nodes of its zone probe an instance whose heartbeats are overdue.
    mutating func watchPort(
        _ port: OpenPort, of instance: Instance, at slot: Slot, lease: TimeSpan, hasEnded: Bool,
        in step: inout Step
    ) {
        if let index = table.index(of: slot) {
            guard table[index].port?.hasLeaseEnded == !hasEnded else { return }
            table.show(index, in: &step) {
                $0.port?.hasLeaseEnded = hasEnded
                $0.timeout = nil
            }
            let due = firstRound(of: index, after: 2 * TimeSpan.second, at: step.now)
            return indirect.planRound(of: index, at: due, now: step.now)
        }
        guard table.overduePortCount < overduePortsMax,
            let check = Check.ofOverdue(port, among: instance.content.addresses, lease: lease)
        else { return }
        var entry = CheckedInstance(slot: slot, key: instance.key, checks: [check], at: step.now)
        (entry.source, entry.port) = (Source(bytes: port.source), .init(hasLeaseEnded: hasEnded))
        let index = table.insert(entry)
        assign(index, due: step.now, at: step.now)
        indirect.suspect(index, at: step.now)
        let due = firstRound(of: index, after: hasEnded ? .zero : lease / 18, at: step.now)
        indirect.planRound(of: index, at: due, now: step.now)
    }

    mutating func unwatchPort(of slot: Slot, in step: inout Step) {
        guard let index = table.index(of: slot), table[index].port != nil else { return }
        if table[index].timeout != nil { table.set(nil, of: index, in: &step) }
        forget(slot)
    }

    mutating func forget(_ slot: Slot) {
        guard let index = table.index(of: slot) else { return }
        direct.stop(index)
        indirect.forget(index)
        table.remove(index)
    }

    mutating func removeForGood(_ slot: Slot, because reason: String, in step: inout Step) {
        guard let key = table.entry(of: slot)?.key else { return }
        forget(slot)
        step.log(.removed(key))
        table.request(.remove(slot, because: reason))
    }

    /// Removes the unlisted instance whose address a client has given to a new instance. The node
    /// must have reached most nodes of the zone for a while, and no app may fail open there.
    mutating func removePredecessor(
        of slot: Slot, from source: Source, _ registry: Registry, isolatesApps: Bool,
        in step: inout Step
    ) {
        guard table.hasUnlisted,
            let index = table.predecessor(
                of: slot, from: source, registry, isolatesApps: isolatesApps),
            case let zone = table[index].zone,
            indirect[index]?.statuses.contains(.timedOut) == true,
            table.keptByZone[zone] == nil, roster.majoritySince(in: zone) != nil,
            step.now - roster.lastChange(in: zone) >= IndirectChecker.reconnectionTime
        else { return }
        removeForGood(table[index].slot, because: "a newer instance has its address", in: &step)
    }

    // MARK: Who checks

    /// True once a second, and soon after the roster has changed.
    mutating func takeRosterReviewDue(at now: Instant) -> Bool {
        guard nextRosterReview <= now else { return false }
        nextRosterReview = now + TimeSpan.second
        return true
    }

    /// Called when a node may have come or gone.
    mutating func noteNodes(_ nodes: Roster.Nodes, at now: Instant) {
        roster.update(nodes, at: now)
        chooseSources(at: now)
        if roster.hasNewMembers { nextRosterReview = min(nextRosterReview, now + Self.rosterDelay) }
    }

    mutating func noteForgottenNode(in zone: String) {
        roster.noteForgotten(in: Roster.zone(zone))
    }

    /// Each node chooses by itself. While nodes disagree on who is reachable, an instance may have
    /// two checking nodes, but it always has one.
    mutating func reviewCheckingNodes(among nodes: Roster.Nodes, at now: Instant) {
        roster.update(nodes, at: now)
        guard exchange(&roster.hasNewMembers, with: false) else { return }
        chooseSources(at: now)
        reassignment.begin(count: table.entries.count)
    }

    mutating func reassign(in step: inout Step) {
        let now = step.now
        for _ in 0..<visitsPerStep {
            guard let index = reassignment.next() else { return }
            if table.entries[index] == nil { continue }
            assign(index, due: now + step.random.jittered(TimeSpan.second, downTo: 0), at: now)
            indirect.hasten(index, at: now)
        }
    }

    /// Every node of the zone probes an overdue instance, because the chosen one may not know that
    /// it is overdue.
    private mutating func assign(_ index: Int, due: Instant, at now: Instant) {
        let entry = table[index]
        // The result of another zone may have come before the instance.
        if follower(of: entry)?.isDown(entry) == true { indirect.suspect(index, at: now) }
        let isOwnCheck = roster.checkingNode(of: entry)?.id == roster.ownID
        let isWatched = isOwnCheck || (entry.port != nil && roster.panel(of: entry).hasThisNode)
        if (isOwnCheck, isWatched) == (entry.isOwnCheck, entry.isWatched) { return }
        table.update(index) { ($0.isOwnCheck, $0.isWatched) = (isOwnCheck, isWatched) }
        if isWatched, direct[index].isEmpty { direct.start(index, entry, due: due, now: now) }
        // Otherwise the end of the duty stops the runs.
        if !isWatched, !indirect.isBusy(with: index) { direct.stop(index) }
    }

    // MARK: Reports

    mutating func report(
        _ state: Health.State, _ reason: Reason, of slot: Slot, in step: inout Step
    ) {
        guard let index = table.index(of: slot) else { return }
        reporting(on: index, at: step.now) { $0.report(state, reason, of: index, in: &step) }
    }

    /// A report that is accepted may end a suspicion. A new program's checks owe nothing to the
    /// results of the last one.
    mutating func reporting(on index: Int, at now: Instant, _ change: (inout CheckTable) -> Void) {
        let old = table[index].accepted?.health
        change(&table)
        guard let new = table[index].accepted?.health, new != old else { return }
        indirect.hasten(index, at: now)
        if new.reason == .awaitingFirstPass, old?.state != .critical, !direct[index].isEmpty {
            direct.start(index, table[index], due: now, now: now)
        }
    }

    /// Merges what a record says of the checks, whatever its version, if they are the checks that
    /// are held here. `held`: the content of this node's version. `isNew`: the record has brought
    /// the instance.
    mutating func merge(
        _ state: Record.State, into slot: Slot, held: InstanceContent, isNew: Bool,
        in step: inout Step
    ) -> Comparison {
        guard let index = table.index(of: slot),
            state.health != nil || state.timeoutReport != nil || !state.source.isEmpty,
            state.content == held || Declarations(state.content).checksToRun == table[index].checks
        else { return .same }
        if !table[index].source.isKnown, !state.source.isEmpty {
            table.takeSource(from: state, for: index)
            assign(index, due: step.now, at: step.now)
            table.request(.persist(slot))
        }
        // No consumer has had these checks from this node, so the sender's word does no harm.
        let isUnserved =
            table.origin.isEmpty || isNew || (isChecked(slot) && table[index].created == step.now)
        let comparison = mergeReport(of: state, into: index, isTrusted: isUnserved, in: &step)
        if let report = state.timeoutReport {
            if isUnserved { table.adopt(report, for: index, in: &step) }
            indirect.suspect(index, at: step.now)
        }
        return comparison
    }

    private mutating func mergeReport(
        of state: Record.State, into index: Int, isTrusted: Bool, in step: inout Step
    ) -> Comparison {
        let (entry, now) = (table[index], step.now)
        guard let health = state.health, !step.isTooFarAhead(health.since), entry.port == nil else {
            return .same
        }
        if let held = entry.latest?.health, !step.isTooFarAhead(held.since),
            !held.isOlder(than: health)
        {
            return held.isSameReport(as: health) ? .same : .older
        }
        if health.state != entry.latestState { direct.recount(index, entry, at: now) }
        let age = step.aged(state.healthAge)
        table.hold(.init(health: health, reported: now - age), for: index)
        let movesTraffic = (health.state == .critical) != (entry.acceptedState == .critical)
        let isLate =
            age > Self.timelyAgeMax || health.since.time < step.wall - Self.timelyClockAgeMax
        if movesTraffic, isLate, !isTrusted {
            indirect.recheck(index, at: now)
        } else {
            reporting(on: index, at: now) { $0.acceptLatest(of: index, in: &step) }
        }
        // The checking node has learned of the instance from a node that knows no sources.
        if state.source.isEmpty, entry.source.isKnown { table.request(.replicate(entry.slot)) }
        return .newer
    }
}
