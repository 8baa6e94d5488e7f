/// A node to which most machines of a zone are silent doubts the network, not the instances. Doubt
/// keeps in what was in when the silence began, and lets nothing else in.
struct Doubt {
    /// The machines of one zone.
    struct Tally {
        var machines = 0
        var silent = 0
        /// The longest time that a silent instance takes to be noticed, nanoseconds.
        var period: Int64 = 0

        /// Fewer than three silent machines are no pattern.
        var isPattern: Bool { silent >= 3 && silent * 2 > machines }
    }

    /// The zones in doubt.
    fileprivate var zones: Set<UInt64> = []
    /// Entries whose silence is confirmed. They are decided together, after a count.
    fileprivate var candidates: [Int] = []
    /// When the machines were last counted, monotonic.
    fileprivate var counted = Int64.min

    /// A count walks all checks.
    private static let pause = 250 * Duration.millisecond

    var isOn: Bool { !zones.isEmpty }

    var nextDue: Int64? {
        if !candidates.isEmpty { return counted + Self.pause }
        return isOn ? counted + Duration.second : nil
    }

    func covers(_ zone: UInt64) -> Bool { zones.contains(zone) }
}

extension Node {
    /// An instance that has been out for longer, here or at a witness, is known to be dead, and no
    /// sign of anything.
    private static let settlingTime = Duration.minute

    /// Has the next count decide on an instance that is still in, if its silence is confirmed.
    mutating func propose(_ agreement: Suspicion.Agreement, for index: Int, at now: Int64) {
        let entry = checks[index]
        guard agreement.isConfirmed, !entry.isOutBySilence, !entry.isImplicit,
            entry.silence == nil || !isDoubted(agreement, in: entry.zone, at: now)
        else { return }
        doubt.candidates.append(index)
    }

    private func isDoubted(_ agreement: Suspicion.Agreement, in zone: UInt64, at now: Int64) -> Bool
    {
        doubt.covers(zone) && now - agreement.since < settings.protectionCeiling
            && !Node.isSettled(outSince: agreement.outSince, at: now)
    }

    static func isSettled(outSince: Int64?, at now: Int64) -> Bool {
        now - (outSince ?? now) >= settlingTime
    }

    /// Takes out the instances whose silence is confirmed, unless their zone is in doubt.
    mutating func reviewDoubt(at now: Moment) {
        guard let due = doubt.nextDue, due <= now.monotonic else { return }
        let tallies = tallies(at: now.monotonic)
        let zones = Set(tallies.filter { $1.isPattern }.keys)
        let changed = zones.symmetricDifference(doubt.zones)
        (doubt.zones, doubt.counted) = (zones, now.monotonic)
        for zone in changed.sorted() { changeDoubt(in: zone, tallies[zone] ?? .init(), at: now) }
        for index in exchange(&doubt.candidates, with: []) {
            guard let agreement = suspicions[index]?.agreement, agreement.isConfirmed,
                !checks[index].isOutBySilence
            else { continue }
            let isDoubted = isDoubted(agreement, in: checks[index].zone, at: now.monotonic)
            conclude(agreement, of: index, isDoubted: isDoubted, at: now)
        }
    }

    private mutating func changeDoubt(in zone: UInt64, _ tally: Doubt.Tally, at now: Moment) {
        let (isOn, time) = (tally.isPattern, now.monotonic)
        effects.append(.note(.doubtChanged(isOn: isOn, silent: tally.silent, of: tally.machines)))
        for index in suspicions.keys.sorted() where checks[index].zone == zone {
            guard let agreement = suspicions[index]?.agreement else { continue }
            let outSince = checks[index].outSince
            if isOn, let outSince, time - outSince <= min(tally.period, Node.settlingTime) {
                // The first of those that fell silent together went out before the pattern showed.
                conclude(agreement, of: index, isDoubted: true, at: now)
            } else if !isOn, outSince == nil {
                // The network is healing, so the others get a new chance to answer.
                suspicions[index]?.notBefore = time
                suspicions[index]?.agreement?.isConfirmed = false
                checks.scheduleReview(index, at: time, now: time)
            }
        }
    }

    /// By zone. Machines are counted, because a dead one may have most of the instances. A machine
    /// is silent if half of its instances are. Those that are out for another reason do not count.
    private func tallies(at now: Int64) -> [UInt64: Doubt.Tally] {
        struct Machine: Hashable {
            let zone: UInt64
            let address: UInt64
        }
        if suspicions.count < 3, !doubt.isOn { return [:] }
        var (tallies, balances): ([UInt64: Doubt.Tally], [Machine: Int]) = ([:], [:])
        for case let (index, entry?) in checks.entries.enumerated()
        where !entry.isImplicit && entry.acceptedState != .critical {
            let agreement = suspicions[index]?.agreement
            if Node.isSettled(outSince: entry.outSince ?? agreement?.outSince, at: now) { continue }
            let silent = agreement.map { entry.checks[$0.check] }
            balances[Machine(zone: entry.zone, address: entry.machine), default: 0] +=
                silent == nil ? -1 : 1
            guard let silent else { continue }
            let period = silent.interval + (silent.kind == .ttl ? 0 : silent.timeout)
            tallies[entry.zone, default: .init()].period = max(
                tallies[entry.zone]?.period ?? 0, period)
        }
        for (machine, balance) in balances {
            tallies[machine.zone, default: .init()].machines += 1
            if balance >= 0 { tallies[machine.zone]?.silent += 1 }
        }
        return tallies
    }
}
