/// Decides which of the instances that time out are listed: those of an app that fails open during
/// a mass time-out. The time-outs of a moment are decided together, after one count.
///
/// A review counts the machines, sorts the time-outs, and then decides app by app. It takes as many
/// steps as it needs. An app is weighed in one step, and its instances then follow in slices.
struct TimeoutReview {
    struct Decision {
        let index: Int
        let listing: Timeout.Listing
        let began: Instant
        let isOfMass: Bool
    }

    /// An instance that times out, with what is known of that.
    private struct Case {
        let index: Int
        let entry: CheckedInstance
        /// Whether the nodes have just confirmed the time-out, and no decision stands.
        let isProposed: Bool
        let began: Instant
        let isOfMass: Bool
        let isSettled: Bool
        /// Set while a mass time-out is only expected. Then the only decision is to go out.
        let waitingSince: Instant?

        var isWaiting: Bool { waitingSince != nil }

        /// Whether the instance needs a decision to become, or to remain, listed or not.
        func needsDecision(toList isListed: Bool) -> Bool {
            switch entry.timeout?.listing {
            case .kept: !isListed
            case .out: isListed
            case .rechecking, nil: isProposed && !(isWaiting && isListed)
            }
        }
    }

    /// A decision that the weighing of an app demands, if the time-out lasts until its turn.
    private struct Draft {
        let index: Int
        let key: InstanceKey
        let isListed: Bool
    }

    /// The confirmed time-outs of listed instances, for the next review.
    private struct Proposals {
        var indices = BitSet()
        /// Only a time-out that the count includes can begin a mass time-out.
        var needCount = false
        /// The latest agreement about an instance without a decision.
        var newest = Instant.min
    }

    /// A review in progress.
    private struct Pass {
        let proposed: BitSet
        /// The mass time-outs before the count.
        let before: MassTimeouts
        var count: MachineCount?
        var unsorted: BitSet
        /// The time-outs that their apps may list, and the order of these apps.
        var candidates: [AppIndex: [Int]] = [:]
        var apps = Queue<AppIndex>()
        var drafts = Queue<Draft>()
        var steps = 0
    }

    /// A decision takes as long as a look at so many instances.
    private static let decisionWork = 8
    /// The pause after a review grows with its steps, so reviews take a part of the node's time.
    private static let pausePerStep = 10 * TimeSpan.millisecond
    private static let pauseMax = 3 * TimeSpan.second
    private static let pause = 250 * TimeSpan.millisecond
    /// For so long a time-out waits for a mass time-out even if its app is healthy.
    private static let patience = 8 * TimeSpan.second
    /// An instance whose TTL has expired may be kept so briefly, until its app's other heartbeats
    /// are in. It then goes out at once, because a new check would take a whole TTL.
    private static let briefly = 15 * TimeSpan.second

    private let percent: Int
    private let ceiling: TimeSpan
    private var mass = MassTimeouts()
    private let workPerStep: Int
    private var proposals = Proposals()
    private var pass: Pass?
    /// Sorted where its order would matter.
    private(set) var failingOpen: Set<AppKey> = []
    /// From when the pause after the last review counts.
    private var reviewed = Instant.min
    /// Whether the end of a mass time-out, or of failing open, is still to come.
    private var isActive = false

    init(settings: NodeSettings) {
        (percent, ceiling) = (settings.failOpenPercent, settings.protectionCeiling)
        workPerStep = settings.visitsPerStepMax
    }

    var isInMassTimeout: Bool { mass.isOn }

    @inline(__always)
    func nextDue(hasTimeouts: Bool) -> Instant? {
        if !proposals.indices.isEmpty { return reviewed + Self.pause }
        return hasTimeouts || isActive ? reviewed + TimeSpan.second : nil
    }

    /// Called when the nodes have confirmed the time-out of an instance that is listed.
    mutating func propose(_ index: Int, _ entry: CheckedInstance, agreedSince time: Instant) {
        proposals.indices[index] = true
        if entry.isCounted { proposals.needCount = true }
        if entry.isUndecided { proposals.newest = max(proposals.newest, time) }
    }

    mutating func review(
        _ table: CheckTable, _ direct: inout DirectChecker, _ indirect: inout IndirectChecker,
        _ registry: Registry, _ leases: Leases, in step: inout Step
    ) -> [Decision] {
        let now = step.now
        var pass = self.pass.take() ?? beginPass(table, at: now)
        var (decisions, work) = ([Decision](), workPerStep)
        // 1. Count the machines that time out.
        if pass.count?.advance(table, &direct, indirect, leases.heartbeats, work: &work, at: now)
            == true,
            let count = pass.count.take()
        {
            mass.take(count.result, in: &step)
            if pass.before.isOn { pass.unsorted.formUnion(count.suspected) }
        }
        // 2. Set aside the time-outs that may fail open. The others go out.
        while work > 0, let index = pass.unsorted.popFirst() {
            work -= 1
            guard let entry = table.entries[index] else { continue }
            recheckAfter(pass.before, index, entry, &indirect, at: now)
            guard
                let one = makeCase(index, entry, pass.proposed, direct, indirect, leases, at: now),
                !postponeIfWaiting(one, at: now)
            else { continue }
            if mayFailOpen(one, leases, at: now) {
                let app = registry.app(of: entry.slot)
                if pass.candidates[app] == nil { pass.apps.append(app) }
                pass.candidates[app, default: []].append(index)
            } else if one.needsDecision(toList: false) {
                decisions.append(decide(one, isListed: false, mayHurry: false, at: now))
                work -= Self.decisionWork
            }
        }
        // 3. Weigh one app, and turn its drafts into decisions before the next app is weighed.
        while work > 0 {
            if let draft = pass.drafts.popFirst() {
                work -= Self.decisionWork
                guard let entry = table.entries[draft.index], entry.key == draft.key,
                    let one = makeCase(
                        draft.index, entry, pass.proposed, direct, indirect, leases, at: now),
                    !postponeIfWaiting(one, at: now), one.needsDecision(toList: draft.isListed)
                else { continue }
                let mayHurry = !entry.key.isOfMachine
                decisions.append(decide(one, isListed: draft.isListed, mayHurry: mayHurry, at: now))
                continue
            }
            guard let app = pass.apps.popFirst() else { break }
            let cases = (pass.candidates[app] ?? []).compactMap { index -> Case? in
                // During the sync at the start, healthy instances may be yet to come.
                guard let entry = table.entries[index], registry.app(of: entry.slot) == app,
                    !table.origin.isEmpty || !entry.isOut
                else { return nil }
                return makeCase(index, entry, pass.proposed, direct, indirect, leases, at: now)
            }.filter { !postponeIfWaiting($0, at: now) && mayFailOpen($0, leases, at: now) }
            if cases.isEmpty { continue }
            let listed = weigh(
                registry.apps[Int(app)], cases, table, &indirect, leases.heartbeats, at: now)
            for (one, isListed) in zip(cases, listed) where one.needsDecision(toList: isListed) {
                pass.drafts.append(Draft(index: one.index, key: one.entry.key, isListed: isListed))
            }
            work -= registry.apps[Int(app)].instanceCount
        }
        endStep(of: pass, at: now)
        return decisions
    }

    private mutating func beginPass(_ table: CheckTable, at now: Instant) -> Pass {
        let fresh = exchange(&proposals, with: Proposals())
        var pass = Pass(proposed: fresh.indices, before: mass, unsorted: table.undecided)
        pass.unsorted.formUnion(fresh.indices)
        guard mass.isOn || fresh.needCount else { return pass }
        let probes = mass.takeSampleDue(for: fresh.newest, at: now)
        pass.count = MachineCount(probes: probes, sampled: mass.sampled, ceiling: ceiling)
        return pass
    }

    private mutating func endStep(of pass: Pass, at now: Instant) {
        if pass.count == nil, pass.unsorted.isEmpty, pass.apps.isEmpty, pass.drafts.isEmpty {
            return reviewed = now + min(pass.steps * Self.pausePerStep, Self.pauseMax)
        }
        (self.pass, reviewed, isActive) = (pass, .min, true)
        self.pass?.steps += 1
    }

    /// Called when the decisions have been carried out.
    mutating func noteFailingOpen(_ table: CheckTable, in step: inout Step) {
        guard pass == nil else { return }
        let old = exchange(&failingOpen, with: Set(table.keptByApp.keys))
        for app in old.symmetricDifference(failingOpen).sorted(by: { $0.packed.precedes($1.packed) }
        ) {
            step.log(.failingOpen(app, isOn: !old.contains(app)))
        }
        isActive = mass.isOn || !failingOpen.isEmpty
    }

    // MARK: Mass time-outs

    /// When the network is coming back, what is still listed gets a new chance to answer.
    private func recheckAfter(
        _ old: MassTimeouts, _ index: Int, _ entry: CheckedInstance,
        _ indirect: inout IndirectChecker, at now: Instant
    ) {
        guard !entry.isImplicit, !entry.isOut, old.covers(entry), !mass.covers(entry),
            indirect[index] != nil
        else { return }
        indirect.recheck(index, at: now)
    }

    /// Whether a mass time-out may be about to begin: for two periods of the check at most, and a
    /// minute. A node that makes no checks of the zone has no news of its machines, and waits until
    /// a node of the zone has decided.
    private func waitsForOthers(
        _ index: Int, _ entry: CheckedInstance, _ direct: DirectChecker,
        _ indirect: IndirectChecker, at now: Instant
    ) -> Bool {
        guard entry.isUndecided, !mass.covers(entry), let agreement = indirect[index]?.agreement
        else { return false }
        let check = entry.checks[agreement.check]
        guard
            now - agreement.since < min(2 * (check.interval + check.timeout), Timeout.settlingTime)
        else { return false }
        if Timeout.isSettled(outSince: agreement.outSince, at: now) { return false }
        return direct[index].isEmpty ? agreement.outSince == nil : mass.mayBegin(in: entry.zone)
    }

    // MARK: Failing open

    /// A time-out that waits for a mass time-out is proposed for the next review. Returns true
    /// while this review has to leave it alone.
    private mutating func postponeIfWaiting(_ one: Case, at now: Instant) -> Bool {
        guard let since = one.waitingSince else { return false }
        propose(one.index, one.entry, agreedSince: since)
        return now - since < Self.patience
    }

    /// Nil if the instance does not time out. Each phase asks anew, because steps may lie between
    /// the phases.
    private func makeCase(
        _ index: Int, _ entry: CheckedInstance, _ proposed: BitSet, _ direct: DirectChecker,
        _ indirect: IndirectChecker, _ leases: Leases, at now: Instant
    ) -> Case? {
        let agreement = indirect[index]?.agreement
        let isProposed = proposed[index] && entry.awaitsTimeout && agreement?.isConfirmed == true
        guard isProposed || entry.timeout != nil else { return nil }
        let isWaiting = isProposed && waitsForOthers(index, entry, direct, indirect, at: now)
        var began = agreement?.since ?? now
        if entry.port != nil {
            began = leases.heartbeats[entry.slot].time + leases.overdueAfter(of: entry.slot)
        } else if let check = agreement?.check, entry.checks[check].kind == .ttl {
            began = leases.heartbeats[entry.slot, check: check].time + entry.checks[check].ttl
        }
        let isSettled = Timeout.isSettled(
            outSince: entry.timeout?.firstOut ?? agreement?.outSince, at: now)
        let joinsMass =
            !entry.isImplicit && !entry.isOut && !isSettled
            && (mass.covers(entry) || (isWaiting && mass.mayBegin(in: entry.zone)))
        return Case(
            index: index, entry: entry, isProposed: isProposed,
            began: entry.timeout?.began ?? began,
            isOfMass: joinsMass || entry.timeout?.isOfMass == true
                || (isProposed && agreement?.isOfMass == true),
            isSettled: isSettled, waitingSince: isWaiting ? agreement?.since : nil)
    }

    private func mayFailOpen(_ one: Case, _ leases: Leases, at now: Instant) -> Bool {
        switch one.entry.role {
        // A failing instance is out anyway, and must not count in its app's weight.
        case _ where one.entry.probing == .fails: false
        case .declared:
            one.isWaiting
                || (one.isOfMass && mass.covers(one.entry) && !one.entry.isPastRemoveAfter
                    && now - one.began < ceiling)
        case .lease: percent == 100 || leases.isInMassTimeout(one.entry.slot, at: now)
        case .permanent, .pod: true
        }
    }

    /// Returns for each case whether the app lists the instance.
    private func weigh(
        _ app: App, _ cases: [Case], _ table: CheckTable, _ indirect: inout IndirectChecker,
        _ heartbeats: Heartbeats, at now: Instant
    ) -> [Bool] {
        // The records of machines are no app, and the services of a kept one are unknown.
        if MachineRecords.isRecord(app.key.packed.span) {
            return cases.map { percent > 0 && !$0.entry.isOut }
        }
        let isMember = Dictionary(
            uniqueKeysWithValues: cases.map { ($0.entry.slot, !$0.isSettled) })
        var (members, probed): ([FailOpen.Member], [(index: Int, answered: Instant)]) = ([], [])
        // An instance that a traffic rule keeps out relieves no other instance.
        for member in app.zones.lazy.flatMap(\.members) where member.instance.exclusion == nil {
            let (instance, slot) = (member.instance, member.slot)
            let standing = instance.standing
            var heard: Instant?
            if let isMember = isMember[slot] {
                if !isMember || standing == .withdrawn { continue }
            } else if standing == .healthy {
                // An instance that cannot time out is not about to.
                heard = heartbeats[slot].isTracked ? heartbeats[slot].time : .max
                if let index = table.index(of: slot), case let entry = table[index],
                    entry.canTimeOut || entry.port != nil
                {
                    heard = entry.lastHeard(heartbeats)
                    if entry.hasProbe { probed.append((index, entry.lastAnswer)) }
                }
            } else if standing != .unknown {
                continue
            }
            members.append(.init(weight: instance.boundedWeight, heard: heard))
        }
        let failOpen = FailOpen(members, percent: percent)
        let listed = cases.map {
            failOpen.lists(.init(began: $0.began, isOut: $0.entry.isOut, isSettled: $0.isSettled))
        }
        let earliest = zip(cases, listed).filter(\.1).map(\.0.began).min()
        if let earliest, !failOpen.isCertain {
            for (index, answered) in probed where answered < earliest {
                indirect.requireAnswer(of: index, since: earliest, at: now)
            }
        }
        return listed
    }

    /// An instance that was kept listed gets a new check before it goes out. `mayHurry`: its app
    /// has turned out to be healthy enough, so a TTL that was kept only `briefly` needs none.
    private func decide(_ one: Case, isListed: Bool, mayHurry: Bool, at now: Instant) -> Decision {
        var listing: Timeout.Listing = isListed ? .kept(since: now) : .out
        if let timeout = one.entry.timeout, case .kept(let since) = timeout.listing {
            let isTTL = one.entry.checks[timeout.check].kind == .ttl
            if !mayHurry || !isTTL || now - since > Self.briefly { listing = .rechecking }
        }
        return Decision(
            index: one.index, listing: listing, began: one.began, isOfMass: one.isOfMass)
    }
}

extension CheckedInstance {
    /// Whether a time-out of the instance would be a sign of the network's state.
    var isCounted: Bool { !isImplicit && acceptedState != .critical }
    /// Whether the instance is listed, and no time-out has made a difference to it yet.
    fileprivate var isUndecided: Bool { isCounted && timeout == nil }
}
