/// Counts the silent machines for `Doubt`, and decides on the instances whose silence is confirmed.
extension CheckScheduler {
    /// How many machines are probed ahead of their time, and how often at most.
    private static let sampleSize = 8
    private static let samplePause = Duration.second

    /// Has the next count decide on an instance that is still in, if its silence is confirmed.
    mutating func propose(_ agreement: Suspicion.Agreement, for index: Int, at now: Instant) {
        let entry = table[index]
        guard agreement.isConfirmed, !entry.isOutBySilence, !entry.isImplicit,
            entry.silence == nil || !isDoubted(agreement, of: entry, at: now)
        else { return }
        doubt.candidates.insert(index)
    }

    private func isDoubted(
        _ agreement: Suspicion.Agreement, of entry: CheckedInstance, at now: Instant
    ) -> Bool {
        doubt.covers(entry) && now - agreement.since < ceiling
            && !Doubt.isSettled(outSince: agreement.outSince, at: now)
    }

    /// Takes out the instances whose silence is confirmed, unless their zone is in doubt.
    mutating func reviewDoubt(_ heartbeats: Heartbeats, in step: inout Step) {
        let time = step.now
        guard let due = doubt.nextDue, due <= time else { return }
        let candidates = exchange(&doubt.candidates, with: []).sorted()
        let newest = candidates.compactMap { index in
            table.entries[index]?.isUndecided == true ? suspicions[index]?.agreement?.since : nil
        }.max()
        if newest ?? .min > doubt.sampled, time >= doubt.sampled + Self.samplePause {
            sample(at: time)
        }
        let tallies = tallies(heartbeats, at: time)
        let (old, new) = (doubt.zones, tallies.filter { $1.isPattern }.mapValues(\.scope))
        (doubt.zones, doubt.counted) = (new, time)
        for zone in Set(old.keys).union(new.keys).sorted() where old[zone] != new[zone] {
            changeDoubt(in: zone, from: old[zone], tallies[zone] ?? .init(), in: &step)
        }
        for index in candidates {
            guard let agreement = suspicions[index]?.agreement, agreement.isConfirmed,
                !table[index].isOutBySilence
            else { continue }
            let entry = table[index]
            if !doubt.covers(entry), hesitates(agreement, on: index, tallies[entry.zone], at: time)
            {
                doubt.candidates.insert(index)
            } else {
                let isDoubted = isDoubted(agreement, of: entry, at: time)
                conclude(agreement, of: index, isDoubted: isDoubted, in: &step)
            }
        }
    }

    /// For two periods of the check at most, and a minute. A node that makes no checks of the zone
    /// has no news of its machines, and waits for a witness to decide.
    private func hesitates(
        _ agreement: Suspicion.Agreement, on index: Int, _ tally: Doubt.Tally?, at now: Instant
    ) -> Bool {
        let entry = table[index]
        let check = entry.checks[agreement.check]
        let limit = min(2 * (check.interval + check.timeout), Doubt.settlingTime)
        guard entry.isUndecided, now - agreement.since < limit,
            !Doubt.isSettled(outSince: agreement.outSince, at: now)
        else { return false }
        return entry.progress.isEmpty ? agreement.outSince == nil : tally?.mayBecomePattern == true
    }

    private mutating func sample(at now: Instant) {
        doubt.sampled = now
        var machines: Set<UInt64> = []
        for index in table.entries.indices where machines.count < Self.sampleSize {
            guard let entry = table.entries[index], entry.isOwned, entry.isCounted,
                entry.checks.contains(where: { $0.kind != .ttl }), suspicions[index] == nil,
                machines.insert(entry.machine).inserted
            else { continue }
            requireRuns(of: index, since: now, at: now)
        }
    }

    private mutating func changeDoubt(
        in zone: UInt64, from old: Doubt.Scope?, _ tally: Doubt.Tally, in step: inout Step
    ) {
        let now = step.now
        if tally.isPattern != (old != nil) {
            step.log(.doubtChanged(isOn: old == nil, silent: tally.silent, of: tally.machines))
        }
        guard let old else { return }
        // The network is healing, so the instances that are still in get a new chance to answer.
        for index in suspicions.keys.sorted() {
            let entry = table[index]
            guard entry.zone == zone, old.covers(entry), !doubt.covers(entry), !entry.isOutBySilence
            else { continue }
            suspicions[index]?.notBefore = now
            suspicions[index]?.agreement?.isConfirmed = false
            table.scheduleReview(index, at: now, now: now)
        }
    }

    /// By zone. Machines are counted, because a dead one may have most of the instances. A machine
    /// is silent if half of its instances are. Those that are out for another reason do not count.
    private func tallies(_ heartbeats: Heartbeats, at now: Instant) -> [UInt64: Doubt.Tally] {
        struct Machine: Hashable {
            let zone: UInt64
            let address: UInt64
        }
        // Instances that are silent, less the others; and troubled ones, less those that answer.
        var balances: [Machine: (silence: Int, trouble: Int, caller: UInt64)] = [:]
        for case (let index, let entry?) in table.entries.enumerated() where entry.isCounted {
            let agreement = suspicions[index]?.agreement
            if Doubt.isSettled(outSince: entry.outSince ?? agreement?.outSince, at: now) {
                continue
            }
            let isTroubled = agreement != nil ? true : isTroubled(entry, index, heartbeats, at: now)
            let machine = Machine(zone: entry.zone, address: entry.machine)
            var balance = balances[machine] ?? (0, 0, 0)
            balance.silence += agreement == nil ? -1 : 1
            balance.trouble += isTroubled.map { $0 ? 1 : -1 } ?? 0
            balance.caller = max(balance.caller, entry.caller)
            balances[machine] = balance
        }
        var tallies: [UInt64: Doubt.Tally] = [:]
        var callers: [Machine: Doubt.Tally] = [:]
        for (machine, balance) in balances {
            tallies[machine.zone, default: .init()].machines += 1
            if balance.silence >= 0 { tallies[machine.zone]?.silent += 1 }
            if balance.trouble > 0 { tallies[machine.zone]?.troubled += 1 }
            if balance.trouble < 0 { tallies[machine.zone]?.alive += 1 }
            let caller = Machine(zone: machine.zone, address: balance.caller)
            callers[caller, default: .init()].machines += 1
            if balance.silence >= 0 { callers[caller]?.silent += 1 }
        }
        for (caller, own) in callers {
            tallies[caller.zone]?.callerBalance += own.silent * 2 > own.machines ? 1 : -1
            if own.isPattern { tallies[caller.zone]?.silentCallers.insert(caller.address) }
        }
        return tallies
    }

    /// Whether an answer or a heartbeat is outstanding; nil if this node has no news of either.
    private func isTroubled(
        _ entry: CheckedInstance, _ index: Int, _ heartbeats: Heartbeats, at now: Instant
    ) -> Bool? {
        if let findings = suspicions[index]?.findings, !findings.isEmpty {
            return findings.contains(.pending)
        }
        var isTroubled: Bool?
        for (position, check) in entry.checks.enumerated() {
            if check.kind == .ttl {
                let age = heartbeats.age(of: entry.slot, check: position, at: now)
                if age > check.interval / 2 { return true }
                isTroubled = false
            } else if !entry.progress.isEmpty {
                let progress = entry.progress[position]
                if progress.isSlow || progress.began < progress.wanted { return true }
                if progress.began >= doubt.sampled { isTroubled = false }
            }
        }
        return isTroubled
    }
}

extension CheckedInstance {
    /// Whether the silence of the instance would be a sign of the network's state.
    fileprivate var isCounted: Bool { !isImplicit && acceptedState != .critical }
    /// Whether the instance is in, and silence has made no difference to it yet.
    fileprivate var isUndecided: Bool { isCounted && silence == nil }
}
