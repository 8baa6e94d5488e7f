/// Decides which of the instances that time out are listed: those of an app that fails open during
/// a mass time-out. The time-outs of a moment are decided together, after one count.
struct TimeoutReview {
    struct Decision {
        let index: Int
        let listing: Timeout.Listing
        let began: Instant
        let isOfMass: Bool

        init(_ index: Int, _ listing: Timeout.Listing, began: Instant, isOfMass: Bool) {
            (self.index, self.listing, self.began) = (index, listing, began)
            self.isOfMass = isOfMass
        }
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
        /// Whether the mass time-out is only expected. Then the only decision is to go out.
        let isWaiting: Bool
    }

    /// A count walks all checks.
    private static let pause = 250 * TimeSpan.millisecond
    /// For so long a time-out waits for a mass time-out even if its app is healthy.
    private static let patience = 8 * TimeSpan.second
    /// A TTL that was kept for no longer has only waited for the heartbeats of its app. To check it
    /// anew would take a further TTL.
    private static let briefly = 15 * TimeSpan.second

    private let percent: Int
    private let ceiling: TimeSpan
    private var mass = MassTimeouts()
    /// Sorted where their order would matter.
    private var proposed: Set<Int> = []
    private(set) var failingOpen: Set<AppKey> = []
    /// The zones in which an instance is listed although its declared checks time out.
    private(set) var zonesFailingOpen: Set<UInt64> = []
    private var reviewed = Instant.min
    /// Whether the end of a mass time-out, or of failing open, is still to come.
    private var isActive = false

    init(settings: NodeSettings) {
        (percent, ceiling) = (settings.failOpenPercent, settings.protectionCeiling)
    }

    var isInMassTimeout: Bool { mass.isOn }

    @inline(__always)
    func nextDue(hasTimeouts: Bool) -> Instant? {
        if !proposed.isEmpty { return reviewed + Self.pause }
        return hasTimeouts || isActive ? reviewed + TimeSpan.second : nil
    }

    /// Called when the nodes have confirmed the time-out of an instance that is listed.
    mutating func propose(_ index: Int) { proposed.insert(index) }

    mutating func review(
        _ table: CheckTable, _ direct: inout DirectChecker, _ indirect: inout IndirectChecker,
        _ registry: Registry, _ leases: Leases, in step: inout Step
    ) -> [Decision] {
        let now = step.now
        reviewed = now
        var fresh = exchange(&proposed, with: []).filter {
            table.entries[$0]?.awaitsTimeout == true && indirect[$0]?.agreement != nil
        }
        // Only a time-out that the count includes can begin a mass time-out.
        if mass.isOn || fresh.contains(where: { table[$0].isCounted }) {
            countMachines(for: fresh, table, &direct, &indirect, leases.heartbeats, in: &step)
        }
        fresh = fresh.filter { indirect[$0]?.agreement?.isConfirmed == true }
        proposed = fresh.filter { waitsForOthers($0, table[$0], direct, indirect, at: now) }
        fresh = fresh.filter {
            !proposed.contains($0) || now - (indirect[$0]?.agreement?.since ?? now) >= Self.patience
        }

        var (decisions, apps): ([Decision], [AppIndex: [Case]]) = ([], [:])
        for index in fresh.union(table.timedOutIndices).sorted() {
            let one = makeCase(
                index, table[index], indirect[index]?.agreement, isProposed: fresh.contains(index),
                leases, at: now)
            if mayFailOpen(one, leases, at: now) {
                apps[registry.app(of: one.entry.slot), default: []].append(one)
            } else if let decision = decide(one, isListed: false, mayHurry: false, at: now) {
                decisions.append(decision)
            }
        }
        // While the node copies the registry, the healthy instances of an app may be yet to come.
        let isJoining = table.origin.isEmpty
        for (app, cases) in apps.sorted(by: { Int($0.key) < Int($1.key) }) {
            decisions += review(
                registry.apps[Int(app)], cases.filter { !isJoining || !$0.entry.isOut }, table,
                &indirect, leases.heartbeats, at: now)
        }
        return decisions
    }

    /// Called when the decisions have been carried out.
    mutating func noteFailingOpen(_ table: CheckTable, in step: inout Step) {
        let listed = table.timedOutIndices.lazy.map { table[$0] }.filter { !$0.isOut }
        zonesFailingOpen = Set(listed.filter { !$0.isImplicit }.map { $0.zone })
        let kept = listed.filter { $0.state != .critical && !$0.key.isOfMachine }
        let old = exchange(&failingOpen, with: Set(kept.map { $0.key.app }))
        for app in old.symmetricDifference(failingOpen).sorted(by: { $0.packed.precedes($1.packed) }
        ) {
            step.log(.failingOpen(app, isOn: !old.contains(app)))
        }
        isActive = mass.isOn || !failingOpen.isEmpty || !zonesFailingOpen.isEmpty
    }

    // MARK: Mass time-outs

    private mutating func countMachines(
        for fresh: Set<Int>, _ table: CheckTable, _ direct: inout DirectChecker,
        _ indirect: inout IndirectChecker, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let now = step.now
        let newest = fresh.compactMap {
            table[$0].isUndecided ? indirect[$0]?.agreement?.since : nil
        }
        if let newest = newest.max(), mass.takeSampleDue(for: newest, at: now) {
            var machines: Set<UInt64> = []
            for index in table.entries.indices where machines.count < MassTimeouts.sampleSize {
                guard let entry = table.entries[index], entry.isOwned, entry.isCounted,
                    entry.hasProbe, indirect[index] == nil, machines.insert(entry.machine).inserted
                else { continue }
                direct.requireRuns(of: index, entry, since: now, at: now)
            }
        }
        var samples: [MassTimeouts.Sample] = []
        for case (let index, let entry?) in table.entries.enumerated() where entry.isCounted {
            let suspicion = indirect[index]
            let agreement = suspicion?.agreement
            // What went out by itself long ago is no sign of anything. What went out during a mass
            // time-out is part of it up to the ceiling.
            let isOfMass = entry.timeout?.isOfMass == true || agreement?.isOfMass == true
            let outFor = now - (entry.outSince ?? agreement?.outSince ?? now)
            if outFor >= (isOfMass ? ceiling : Timeout.settlingTime) { continue }
            let isLate =
                if let findings = suspicion?.findings, !findings.isEmpty {
                    agreement != nil || findings.contains(.pending)
                } else {
                    direct.isLate(index, entry, since: mass.sampled, heartbeats, at: now)
                }
            samples.append(
                .init(
                    zone: entry.zone, machine: entry.machine, caller: entry.caller,
                    timesOut: agreement != nil, isLate: isLate))
        }
        let old = mass
        mass.count(samples, in: &step)
        // The network is coming back, so what is still listed gets a new chance to answer.
        for index in old.isOn ? indirect.suspectedIndices : [] {
            let entry = table[index]
            if !entry.isImplicit, !entry.isOut, old.covers(entry), !mass.covers(entry) {
                indirect.recheck(index, at: now)
            }
        }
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

    private func makeCase(
        _ index: Int, _ entry: CheckedInstance, _ agreement: Suspicion.Agreement?, isProposed: Bool,
        _ leases: Leases, at now: Instant
    ) -> Case {
        var began = agreement?.since ?? now
        if entry.port != nil {
            began = leases.heartbeats[entry.slot].time + leases.overdueAfter(of: entry.slot)
        } else if let check = agreement?.check, entry.checks[check].kind == .ttl {
            began = leases.heartbeats[entry.slot, check: check].time + entry.checks[check].ttl
        }
        let isSettled = Timeout.isSettled(
            outSince: entry.timeout?.firstOut ?? agreement?.outSince, at: now)
        let isWaiting = proposed.contains(index)
        let joinsMass =
            !entry.isImplicit && !entry.isOut && !isSettled
            && (mass.covers(entry) || (isWaiting && mass.mayBegin(in: entry.zone)))
        return Case(
            index: index, entry: entry, isProposed: isProposed,
            began: entry.timeout?.began ?? began,
            isOfMass: joinsMass || entry.timeout?.isOfMass == true
                || (isProposed && agreement?.isOfMass == true),
            isSettled: isSettled, isWaiting: isWaiting)
    }

    private func mayFailOpen(_ one: Case, _ leases: Leases, at now: Instant) -> Bool {
        switch one.entry.role {
        // A failing instance is out anyway, and must not count in its app's weight.
        case _ where one.entry.probing == .fails: false
        case .declared:
            one.isWaiting
                || (one.isOfMass && mass.covers(one.entry) && !one.entry.isHidden
                    && now - one.began < ceiling)
        case .lease: percent == 100 || leases.isInMassTimeout(one.entry.slot, at: now)
        case .permanent, .pod: true
        }
    }

    private func review(
        _ app: App, _ cases: [Case], _ table: CheckTable, _ indirect: inout IndirectChecker,
        _ heartbeats: Heartbeats, at now: Instant
    ) -> [Decision] {
        // The records of machines are no app, and the services of a kept one are unknown.
        if MachineRecords.isRecord(app.key.packed.span) {
            return cases.compactMap {
                decide($0, isListed: percent > 0 && !$0.entry.isOut, mayHurry: false, at: now)
            }
        }
        let isMember = Dictionary(
            uniqueKeysWithValues: cases.map { ($0.entry.slot, !$0.isSettled) })
        var (members, probed): ([FailOpen.Member], [(index: Int, answered: Instant)]) = ([], [])
        // An instance that a traffic rule keeps out relieves no other instance.
        for member in app.zones.lazy.flatMap(\.members) where member.instance.exclusion == nil {
            let (instance, slot, standing) = (
                member.instance, member.slot, member.instance.standing
            )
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
        var (decisions, earliest): ([Decision], Instant?) = ([], nil)
        for one in cases {
            let isListed = failOpen.lists(
                .init(began: one.began, isOut: one.entry.isOut, isSettled: one.isSettled))
            if isListed { earliest = earlier(earliest, one.began) }
            if let decision = decide(one, isListed: isListed, mayHurry: true, at: now) {
                decisions.append(decision)
            }
        }
        if let earliest, !failOpen.isCertain {
            for (index, answered) in probed where answered < earliest {
                indirect.requireAnswer(of: index, since: earliest, at: now)
            }
        }
        return decisions
    }

    /// Nil if nothing changes. `mayHurry`: the app itself has turned out to be healthy enough.
    private func decide(_ one: Case, isListed: Bool, mayHurry: Bool, at now: Instant) -> Decision? {
        var listing: Timeout.Listing = isListed ? .kept(since: now) : .out
        switch one.entry.timeout?.listing {
        case .kept where isListed: return nil
        case .kept(let since):
            let isTTL = one.entry.timeout.map { one.entry.checks[$0.check].kind } == .ttl
            if !mayHurry || !isTTL || now - since > Self.briefly { listing = .rechecking }
        case .out: if !isListed { return nil }
        case .rechecking, nil: if !one.isProposed || (one.isWaiting && isListed) { return nil }
        }
        return Decision(one.index, listing, began: one.began, isOfMass: one.isOfMass)
    }
}

extension CheckedInstance {
    /// Whether a time-out of the instance would be a sign of the network's state.
    fileprivate var isCounted: Bool { !isImplicit && acceptedState != .critical }
    /// Whether the instance is listed, and no time-out has made a difference to it yet.
    fileprivate var isUndecided: Bool { isCounted && timeout == nil }
}
