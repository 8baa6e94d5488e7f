/// The policy of expiry: which instances are late by their `Heartbeats`, and which may be evicted.
///
/// An instance is looked at only when its lease could have run out. It is `fresh`, then `overdue`
/// (renewals were missed), then `lapsed` (evicted unless many are late), then `expired` (evicted
/// however many are late). One with an `UncountedReason` is counted nowhere, and evicted when it
/// lapses.
struct Leases {
    let settings: NodeSettings
    private(set) var heartbeats: Heartbeats
    /// Sorted where its order would matter.
    private(set) var permanents: Set<Slot> = []
    private(set) var wheel: TimerWheel
    private(set) var leases: [Lease] = []
    /// By slot, for the instances that declare a lease of their own. Never walked.
    private(set) var lengths: [Slot: TimeSpan] = [:]
    /// For each lease that is not `fresh`, the hash of its instance's machine. Never walked.
    private var machines: [Slot: UInt64] = [:]
    private(set) var zones: [Zone] = []
    private var zoneNumbers = ScopeNumbers()
    private(set) var envs: [Env] = []
    private var envNumbers = ScopeNumbers()
    /// Zones with overdue instances, and zones that are still protected. A check looks only at
    /// these, however many zones there are.
    private(set) var troubled: [UInt32] = []
    private(set) var isSelfPreserving = false
    /// Exempt instances whose lease is over.
    private(set) var unprotected = Queue<Lapse>()
    /// Leases that are not `fresh`, exempt ones too.
    private(set) var lateCount = 0
    /// The same leases, once the node has named them with `noteOverdue`.
    private(set) var overdue = SlotDigests()
    /// Grades all leases anew after a gap.
    private var regrading = Sweep()
    /// Leases that are over, `expired` ones among them.
    private(set) var lapsedCount = 0
    private var lastCheck: Instant
    /// Position in `troubled`: the zones before it have nothing to evict until the next check.
    private var evictionZone = 0
    private var isInterrupted = false
    /// Instances that became overdue in the last check.
    private(set) var newlyOverdue: [Slot] = []
    /// Instances with a longer lease that would have become overdue by the node's own.
    private(set) var newlyQuiet: [Slot] = []
    /// Instances whose `Lateness` has changed. Some may be gone.
    private(set) var regraded = Queue<Slot>()
    /// Kept with the heartbeats, because all readers of a heartbeat's age need it.
    var stability: Stability {
        get { heartbeats.stability }
        set { heartbeats.stability = newValue }
    }

    /// A quarter of a second keeps evictions well within a second of their due time.
    private static let tick = 250 * TimeSpan.millisecond
    /// Lapsed instances that may not be evicted yet are looked at this often.
    private static let recheck = TimeSpan.second

    init(settings: NodeSettings, now: Instant) {
        self.settings = settings
        // 512 ticks of a quarter second reach past the lease of 90 s.
        wheel = TimerWheel(tick: Leases.tick, buckets: 512, now: now)
        (lastCheck, heartbeats) = (now, Heartbeats(lease: settings.lease, now: now))
    }

    /// Derives the `Lateness` anew, and returns whether it has changed. After a gap it grows only
    /// for a lease that had ended before. A store does not show that for a short lease.
    mutating func grade(_ slot: Slot, at now: Instant) -> Bool {
        guard case let old = self[slot], old.state != .none else { return false }
        let (last, length) = (heartbeats[slot].time, length(of: slot))
        let proven = lateness(of: slot, at: horizon(of: slot, at: now))
        var new = min(lateness(of: slot, at: now), max(proven, old.lateness))
        if let gap = stability.gap, last.addingSaturated(max(length, settings.lease)) > gap.began {
            new = min(new, old.lateness)
        }
        let isOutOfReach =
            new != .ended && proven != .ended && now - last >= overdueAfter(of: slot) + length
            && (stability.gap == nil || old.isOutOfReach)
        if (new, isOutOfReach) == (old.lateness, old.isOutOfReach) { return false }
        change(slot) { ($0.lateness, $0.isOutOfReach) = (new, isOutOfReach) }
        return true
    }

    /// Must be called for each of `newlyOverdue`.
    mutating func noteOverdue(_ key: InstanceKey, at slot: Slot) {
        overdue.insert(slot, digest: key.digest)
    }

    mutating func nextRegraded() -> Slot? { regraded.popFirst() }

    /// Whether so many heartbeats are overdue, in the instance's env or zone, that the network
    /// is the likelier cause. Unlike self-preservation, that can be so in a node's first lease.
    func isInMassTimeout(_ slot: Slot, at now: Instant) -> Bool {
        let zone = zones[Int(self[slot].zone)]
        return zone.guardState.isExceeded || envs[zone.env].guardState.isExceeded
            || now < envs[zone.env].graceEnd
    }

    /// When to call `check` next.
    @inline(__always)
    var nextDue: Instant? {
        if isInterrupted || regrading.isRunning { return .min }
        let needsRecheck = lapsedCount > 0 || isSelfPreserving
        var recheck = needsRecheck ? lastCheck.addingSaturated(Leases.recheck) : nil
        // No protection begins before `evictsFrom`, so the overdue instances are counted then.
        if recheck == nil, lastCheck < stability.evictsFrom, lateCount > 0 {
            recheck = stability.evictsFrom
        }
        return earlier(earlier(wheel.nextDue, recheck), stability.gap?.graceEnd)
    }

    /// Starts the lease of an instance. `hasRenewed`: false if the client has only registered.
    mutating func grant(
        _ slot: Slot, of key: InstanceKey, _ declared: Declarations = Declarations(),
        at renewed: Instant, by source: LastHeartbeat.Source, hasRenewed: Bool = true,
        claim: Claim = .nothing
    ) {
        let isPermanent = declared.lifetime == .permanent
        if isPermanent { permanents.insert(slot) }
        // The renewals of a permanent instance matter only to a TTL check.
        if isPermanent, declared.renewalInterval == nil { return }
        defer { if isPermanent { setUncounted(.permanent, of: slot) } }
        if let length = declared.leaseLength { lengths[slot] = length }
        heartbeats.track(slot, from: renewed, by: source)
        while leases.count <= Int(slot) { leases.append(Lease()) }
        precondition(leases[Int(slot)].state == .none, "the slot has a lease already")
        let zone = join(key.packed.span.extracting(key.zone.range), of: key)
        leases[Int(slot)] = Lease(
            zone: zone, state: .fresh, hasRenewed: hasRenewed, claim: claim)
        count(slot, by: 1)
        wheel.catchUp(to: renewed)
        wheel.schedule(slot.index, at: renewed.addingSaturated(firstLook(at: slot)))
    }

    /// Grants the lease anew, by other declarations. A shorter lease counts from now, because the
    /// provider did not know of it before, unless the provider is overdue already.
    mutating func regrant(
        _ slot: Slot, of key: InstanceKey, _ declared: Declarations, at now: Instant
    ) {
        let (old, last) = (self[slot], heartbeats[slot])
        let isShorter = declared.leaseLength ?? settings.lease < length(of: slot)
        let isNew = old.state == .none || (isShorter && (old.state == .fresh || isPermanent(slot)))
        let source: LastHeartbeat.Source =
            isNew || heartbeats.isPresumed(slot) ? .presumed : last.isDirect ? .provider : .record
        end(slot)
        grant(
            slot, of: key, declared, at: isNew ? now : last.time, by: source,
            hasRenewed: old.hasRenewed, claim: old.claim)
    }

    /// Counts the lease in another zone. One that has ended stays, because its zone has queued it.
    mutating func move(_ slot: Slot, of key: InstanceKey, to zone: Span<UInt8>) {
        let old = self[slot]
        guard old.state == .fresh || old.state == .overdue else { return }
        let new = join(zone, of: key)
        change(slot) { $0.zone = new }
        if old.state != .fresh { markTroubled(Int(new)) }
        leave(Int(old.zone))
    }

    private mutating func join(_ zone: Span<UInt8>, of key: InstanceKey) -> UInt16 {
        // The packed env begins with its length, so the name has one reading.
        let number = zoneNumbers.number(of: key.packed[..<key.env.range.upperBound] + zone.copied)
        if number == zones.count { zones.append(Zone()) }
        if zones[number].count == 0, !zones[number].isTroubled {
            let name = zoneNumbers.isRest(number) ? Array("(other zones)".utf8) : zone.copied
            zones[number] = Zone(name: name, env: join(env: key.packed[key.env.range]))
        }
        zones[number].count += 1
        return UInt16(number)
    }

    private mutating func join(env name: ArraySlice<UInt8>) -> Int {
        let number = envNumbers.number(of: name)
        let new = Env(
            name: String(decoding: name, as: UTF8.self),
            budget: EvictionBudget(percentMax: settings.evictionPercentMax))
        if number == envs.count { envs.append(new) }
        if envs[number].zoneCount == 0 { envs[number] = new }
        envs[number].zoneCount += 1
        return number
    }

    private mutating func leave(_ zone: Int) {
        zones[zone].count -= 1
        // The next check frees a troubled zone, after it has reported that the protection ended.
        if zones[zone].count == 0, !zones[zone].isTroubled { free(zone) }
    }

    /// The hot path: one write to memory for a fresh lease. `renewed` is before now if the client
    /// renewed at another node. A time before the last renewal changes nothing.
    mutating func renew(_ slot: Slot, at renewed: Instant, by source: LastHeartbeat.Source) {
        let index = Int(slot)
        guard heartbeats.record(slot, at: renewed, by: source) else { return }
        if !leases[index].hasRenewed { noteFirstRenewal(of: slot) }
        if leases[index].state != .fresh || leases[index].isQuiet { refresh(slot, at: renewed) }
    }

    private mutating func refresh(_ slot: Slot, at renewed: Instant) {
        let index = Int(slot)
        // The wheel still has the end of the old lease. If the renewal comes late from another
        // node, the instance may be overdue again before that.
        wheel.schedule(slot.index, at: renewed.addingSaturated(firstLook(at: slot)))
        leases[index].isQuiet = false
        if leases[index].state == .fresh { return }
        if leases[index].state.rawValue >= State.lapsed.rawValue { lapsedCount -= 1 }
        change(slot) { $0.state = .fresh }
        lateCount -= 1
        overdue.remove(slot)
        machines[slot] = nil
        if leases[index].uncounted == .replaced { setUncounted(nil, of: slot) }
    }

    /// Renews one TTL check, and no lease. Returns whether the heartbeat is news.
    mutating func renew(_ slot: Slot, check: Int, at time: Instant) -> Bool {
        heartbeats.record(slot, check: check, at: time)
    }

    mutating func forgetCheckHeartbeats(of slot: Slot) { heartbeats.forgetChecks(of: slot) }

    private mutating func noteFirstRenewal(of slot: Slot) { change(slot) { $0.hasRenewed = true } }

    /// Takes the instance out of self-preservation and the budget; nil puts it back.
    mutating func setUncounted(_ uncounted: UncountedReason?, of slot: Slot) {
        let old = leases[Int(slot)]
        change(slot) { $0.uncounted = uncounted }
        if old.state != .fresh { markTroubled(Int(old.zone)) }
        if uncounted != nil, old.state.rawValue >= State.lapsed.rawValue {
            unprotected.append(Lapse(slot: slot, renewed: heartbeats[slot].time))
        }
    }

    mutating func setClaim(_ claim: Claim, of slot: Slot) { leases[Int(slot)].claim = claim }

    private mutating func change(_ slot: Slot, _ change: (inout Lease) -> Void) {
        count(slot, by: -1)
        change(&leases[Int(slot)])
        count(slot, by: 1)
    }

    /// Changes all the numbers that the instance is counted in.
    private mutating func count(_ slot: Slot, by difference: Int) {
        let lease = leases[Int(slot)]
        if lease.uncounted != nil { return }
        func add(to numbers: inout SelfPreservation.Numbers) {
            numbers.expected += difference
            if lease.state != .fresh { numbers.overdue += difference }
        }
        let (zone, env) = (Int(lease.zone), zones[Int(lease.zone)].env)
        envs[env].guardState.counts.change(hasRenewed: lease.hasRenewed, add)
        zones[zone].guardState.counts.change(hasRenewed: lease.hasRenewed, add)
        guard lease.state != .fresh, let machine = machines[slot] else { return }
        envs[env].guardState.count(machine, hasRenewed: lease.hasRenewed, by: difference)
        zones[zone].guardState.count(machine, hasRenewed: lease.hasRenewed, by: difference)
        if lease.lateness == .timely {
            zones[zone].unproven.change(hasRenewed: lease.hasRenewed, add)
        }
    }

    /// Ends the lease of a removed instance. Does nothing for an instance without a lease.
    mutating func end(_ slot: Slot) {
        if !permanents.isEmpty { permanents.remove(slot) }
        let index = Int(slot)
        guard index < leases.count, leases[index].state != .none else { return }
        let lease = leases[index]
        wheel.cancel(slot.index)
        if lease.state.rawValue >= State.lapsed.rawValue { lapsedCount -= 1 }
        count(slot, by: -1)
        if lease.state != .fresh { (lateCount, machines[slot]) = (lateCount - 1, nil) }
        overdue.remove(slot)
        leases[index] = Lease()
        heartbeats.forget(slot)
        if !lengths.isEmpty { lengths[slot] = nil }
        leave(Int(lease.zone))
    }

    /// Finds the overdue instances and the protected zones. Call before `nextEviction`.
    mutating func check(at now: Instant, notes: inout [Effect], machine: (Slot) -> UInt64) {
        lastCheck = now
        evictionZone = 0
        (newlyOverdue, newlyQuiet) = ([], [])
        if stability.closeGap(at: now), lateCount > 0 { regrading.begin(count: leases.count) }
        for _ in 0..<settings.visitsPerStepMax {
            if let slot = wheel.popDue(at: now) {
                advance(Slot(slot), at: now, machine)
            } else if let slot = regrading.next().map({ Slot(UInt32($0)) }) {
                if isOverdue(slot), grade(slot, at: now) { regraded.append(slot) }
            } else {
                break
            }
        }
        if isCounted(at: now) { settle(at: now, notes: &notes) }
    }

    /// Half a count could miss a self-preservation, so it decides nothing.
    private func isCounted(at now: Instant) -> Bool {
        wheel.nextDue ?? .max > now && !regrading.isRunning
    }

    private mutating func settle(at now: Instant, notes: inout [Effect]) {
        isSelfPreserving = false
        let byEnv = Dictionary(grouping: troubled.map(Int.init)) { zones[$0].env }
        for (env, members) in byEnv.sorted(by: { $0.key < $1.key }) {
            let queued = members.map(behindHorizon)
            settle(\.envs[env].guardState, of: env, except: queued, at: now, &notes)
            for (zone, queued) in zip(members, queued) {
                let name = String(decoding: zones[zone].name, as: UTF8.self)
                settle(\.zones[zone].guardState, of: env, name, except: [queued], at: now, &notes)
                guard zones[zone].guardState.counts.all.overdue == 0 else { continue }
                zones[zone].isTroubled = false
                if zones[zone].count == 0 { free(zone) }
            }
        }
        troubled.removeAll { !zones[Int($0)].isTroubled }
    }

    private mutating func settle(
        _ state: WritableKeyPath<Leases, SelfPreservation.State>, of env: Int,
        _ zone: String? = nil, except queued: [SelfPreservation.Counts], at now: Instant,
        _ notes: inout [Effect]
    ) {
        // While nothing is evicted, no protection has to begin.
        let (percent, canBegin) = (settings.overduePercentMax, now >= stability.evictsFrom)
        let scope = ProtectionScope(env: envs[env].name, zone: zone)
        let note = self[keyPath: state].settle(
            except: queued, percentMax: percent, canBegin: canBegin, scope: scope)
        if let note { notes.append(.note(note)) }
        if self[keyPath: state].isProtected {
            isSelfPreserving = true
        } else if note != nil {
            envs[env].graceEnd = now + stability.grace
            stability.noteSelfPreservationEnded(at: now)
        }
    }

    /// The next instance to evict now, or nil. The caller removes it (which calls `end`).
    mutating func nextEviction(at now: Instant) -> Slot? {
        if lapsedCount == 0 || now < stability.evictsFrom || !isCounted(at: now) { return nil }
        while let lapse = unprotected.popFirst() {
            let isExempt = leases[Int(lapse.slot)].uncounted != nil
            if isExempt, Leases.isValid(lapse, leases, heartbeats) { return lapse.slot }
        }
        while evictionZone < troubled.count {
            if let slot = nextEviction(in: Int(troubled[evictionZone]), at: now) { return slot }
            evictionZone += 1
        }
        return nil
    }

    private mutating func nextEviction(in zone: Int, at now: Instant) -> Slot? {
        let env = zones[zone].env
        var queue = \Leases.zones[zone].expired
        dropRenewed(from: queue)
        if self[keyPath: queue].isEmpty {
            queue = \.zones[zone].lapsed
            guard !zones[zone].guardState.isProtected, !envs[env].guardState.isProtected,
                envs[env].graceEnd <= now
            else { return nil }
            dropRenewed(from: queue)
            guard let lapse = self[keyPath: queue].first, hasEnded(lapse.slot, at: now) else {
                return nil
            }
        }
        let expected = envs[env].guardState.counts.all.expected
        guard
            envs[env].guardState.hasLostFewMachines || envs[env].budget.take(of: expected, at: now)
        else { return nil }
        return self[keyPath: queue].popFirst()?.slot
    }

    /// `isInterrupted`: the step has reached its limit of evictions, so the next one goes on.
    mutating func endEvictions(isInterrupted: Bool) { self.isInterrupted = isInterrupted }

    /// Removes outdated entries from the front of the queue.
    private mutating func dropRenewed(from queue: WritableKeyPath<Leases, Queue<Lapse>>) {
        while let lapse = self[keyPath: queue].first, !Leases.isValid(lapse, leases, heartbeats) {
            _ = self[keyPath: queue].popFirst()
        }
    }

    private mutating func advance(_ slot: Slot, at now: Instant, _ machine: (Slot) -> UInt64) {
        let index = Int(slot)
        let renewed = heartbeats[slot].time
        let age = now - renewed
        if age < firstLook(at: slot) {
            return wheel.schedule(slot.index, at: renewed.addingSaturated(firstLook(at: slot)))
        }
        if age < overdueAfter(of: slot) {
            if !exchange(&leases[index].isQuiet, with: true) { newlyQuiet.append(slot) }
            return wheel.schedule(slot.index, at: renewed.addingSaturated(overdueAfter(of: slot)))
        }
        let zone = Int(leases[index].zone)
        if leases[index].state == .fresh {
            machines[slot] = machine(slot)
            change(slot) { $0.state = .overdue }
            lateCount += 1
            newlyOverdue.append(slot)
            markTroubled(zone)
        }
        if grade(slot, at: now) { regraded.append(slot) }
        if lateness(of: slot, at: horizon(of: slot, at: now)) < lateness(of: slot, at: now),
            age < settings.protectionCeiling
        {
            // Evictions wait until no lease is due, so at most 20,000 a second come again.
            return wheel.schedule(slot.index, at: now + (1 + lateCount / 20_000) * Leases.recheck)
        }
        let start =
            lengths[slot] == nil || age < length(of: slot) ? renewed : stability.listeningSince
        let end = max(start, renewed).addingSaturated(length(of: slot))
        if now < end { return wheel.schedule(slot.index, at: end) }
        let lapse = Lapse(slot: slot, renewed: renewed)
        if leases[index].state == .overdue {
            leases[index].state = .lapsed
            lapsedCount += 1
            // While a zone is protected, its entries are not taken out. Each instance that renews
            // and lapses again adds one more, so the outdated ones have to go.
            if zones[zone].lapsed.count > 2 * zones[zone].count {
                let (leases, heartbeats) = (leases, heartbeats)
                zones[zone].lapsed.removeAll { !Leases.isValid($0, leases, heartbeats) }
            }
            zones[zone].lapsed.append(lapse)
            if leases[index].uncounted != nil { unprotected.append(lapse) }
        }
        if age < settings.protectionCeiling {
            wheel.schedule(slot.index, at: renewed.addingSaturated(settings.protectionCeiling))
            return
        }
        leases[index].state = .expired
        zones[zone].expired.append(lapse)
    }

    private mutating func markTroubled(_ zone: Int) {
        if !exchange(&zones[zone].isTroubled, with: true) { troubled.append(UInt32(zone)) }
    }

    private mutating func free(_ zone: Int) {
        let env = zones[zone].env
        envs[env].zoneCount -= 1
        if envs[env].zoneCount == 0 { envNumbers.free(env) }
        zoneNumbers.free(zone)
        zones[zone] = Zone()
    }
}
