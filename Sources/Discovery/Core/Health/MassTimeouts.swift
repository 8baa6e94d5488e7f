/// The zones in which the declared checks of most machines time out, so that the network is the
/// likelier cause. An app can fail open only there; for leases, self-preservation says the same.
///
/// Machines that lose the network together time out one by one, as their checks come due. So before
/// a time-out takes an instance out, the node probes a few other machines, and waits while most of
/// those that it has news of look as bad.
struct MassTimeouts {
    /// What one instance adds to the count.
    struct Sample {
        let zone: UInt64
        /// As in `CheckedInstance`.
        let machine: UInt64
        let caller: UInt64
        let timesOut: Bool
        /// Whether an answer or a heartbeat is outstanding; nil without news of either.
        let isLate: Bool?
    }

    /// The machines of one zone.
    private struct Tally {
        var machines = 0
        var timedOut = 0
        /// Machines that time out, or have yet to answer where they should have.
        var late = 0
        /// Machines that have answered lately.
        var alive = 0
        /// Callers of whose machines most time out, less the others.
        var callerBalance = 0
        /// The callers whose machines are a mass by themselves.
        var massCallers: Set<UInt64> = []

        private static let machinesMin = 3

        var isMass: Bool { timedOut >= Self.machinesMin && timedOut * 2 > machines }
        var mayBecomeMass: Bool { late >= Self.machinesMin && late > alive }

        /// A TTL's address is only its client's word, so one caller with many addresses must not
        /// speak for the others. But it may be a proxy, and speaks for its own.
        func covers(_ caller: UInt64) -> Bool {
            isMass && (callerBalance > 0 || massCallers.contains(caller))
        }
    }

    /// How many machines are probed ahead of their time.
    static let sampleSize = 8

    /// By zone, at the last count. Sorted where its order would matter.
    private var tallies: [UInt64: Tally] = [:]
    /// When some machines were last probed ahead of their time.
    private(set) var sampled = Instant.min

    var isOn: Bool { tallies.values.contains(where: \.isMass) }

    func covers(_ entry: CheckedInstance) -> Bool {
        tallies[entry.zone]?.covers(entry.caller) == true
    }

    func mayBegin(in zone: UInt64) -> Bool { tallies[zone]?.mayBecomeMass == true }

    /// Whether to probe a few machines now, because of a time-out that was found at `time`.
    mutating func takeSampleDue(for time: Instant, at now: Instant) -> Bool {
        guard time > sampled, now >= sampled + TimeSpan.second else { return false }
        sampled = now
        return true
    }

    /// Machines are counted, because a dead one may have most of the instances. A machine times out
    /// if half of its instances do.
    mutating func count(_ samples: [Sample], in step: inout Step) {
        struct Place: Hashable {
            let zone: UInt64
            let address: UInt64
        }
        // Instances that time out, less the others; and late ones, less those that answer.
        var balances: [Place: (timeouts: Int, late: Int, caller: UInt64)] = [:]
        for sample in samples {
            let machine = Place(zone: sample.zone, address: sample.machine)
            var balance = balances[machine] ?? (0, 0, 0)
            balance.timeouts += sample.timesOut ? 1 : -1
            balance.late += sample.isLate.map { $0 ? 1 : -1 } ?? 0
            balance.caller = max(balance.caller, sample.caller)
            balances[machine] = balance
        }
        let old = exchange(&tallies, with: [:])
        var callers: [Place: Tally] = [:]
        for (machine, balance) in balances {
            tallies[machine.zone, default: .init()].machines += 1
            if balance.timeouts >= 0 { tallies[machine.zone]?.timedOut += 1 }
            if balance.late > 0 { tallies[machine.zone]?.late += 1 }
            if balance.late < 0 { tallies[machine.zone]?.alive += 1 }
            let caller = Place(zone: machine.zone, address: balance.caller)
            callers[caller, default: .init()].machines += 1
            if balance.timeouts >= 0 { callers[caller]?.timedOut += 1 }
        }
        for (caller, own) in callers {
            tallies[caller.zone]?.callerBalance += own.timedOut * 2 > own.machines ? 1 : -1
            if own.isMass { tallies[caller.zone]?.massCallers.insert(caller.address) }
        }
        for zone in Set(old.keys).union(tallies.keys).sorted() {
            let tally = tallies[zone] ?? Tally()
            if tally.isMass == (old[zone]?.isMass == true) { continue }
            step.log(.massTimeout(isOn: tally.isMass, timedOut: tally.timedOut, of: tally.machines))
        }
    }
}
