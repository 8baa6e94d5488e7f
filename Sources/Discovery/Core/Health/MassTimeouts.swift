/// The zones in which the declared checks of most machines time out, so that the network is the
/// likelier cause. An app can fail open only there; for leases, self-preservation says the same.
///
/// Machines that lose the network together time out one by one, as their checks come due. So before
/// a time-out takes an instance out, the node probes a few other machines, and waits while most of
/// those that it has news of look as bad.
///
/// A service that accepts a connection but never responds counts as a time-out too, because a
/// sidecar proxy accepts without its destination.
struct MassTimeouts {
    /// The machines of one zone.
    fileprivate struct Tally {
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

        private static let machinesMin = SelfPreservation.lostMachinesMax + 1

        var isMass: Bool { timedOut >= Self.machinesMin && timedOut * 2 > machines }
        /// What the machines of one caller add to `callerBalance`.
        var vote: Int { machines == 0 ? 0 : timedOut * 2 > machines ? 1 : -1 }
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

    mutating func take(_ count: Count, in step: inout Step) {
        let old = exchange(&tallies, with: count.zones)
        for zone in Set(old.keys).union(tallies.keys).sorted() {
            let tally = tallies[zone] ?? Tally()
            if tally.isMass == (old[zone]?.isMass == true) { continue }
            step.log(.massTimeout(isOn: tally.isMass, timedOut: tally.timedOut, of: tally.machines))
        }
    }
}

extension MassTimeouts {
    /// A count in the making. Machines are counted, because a dead one may have most of the
    /// instances. A machine times out if half of its instances do.
    struct Count {
        private struct Place: Hashable {
            let zone: UInt64
            let address: UInt64
        }

        private struct Machine {
            /// Instances that time out, less the others.
            var timeouts = 0
            /// Late instances, less those that answer.
            var late = 0
            var caller: UInt64 = 0
        }

        fileprivate var zones: [UInt64: Tally] = [:]
        private var machines: [Place: Machine] = [:]
        private var callers: [Place: Tally] = [:]

        /// `isLate`: whether an answer or a heartbeat is outstanding; nil without news of either.
        mutating func add(_ entry: CheckedInstance, timesOut: Bool, isLate: Bool?) {
            let place = Place(zone: entry.zone, address: entry.machine)
            let old = machines[place]
            var machine = old ?? Machine()
            machine.timeouts += timesOut ? 1 : -1
            machine.late += isLate.map { $0 ? 1 : -1 } ?? 0
            machine.caller = max(machine.caller, entry.caller)
            machines[place] = machine
            var tally = zones.removeValue(forKey: entry.zone) ?? Tally()
            if let old { count(old, in: entry.zone, &tally, by: -1) }
            count(machine, in: entry.zone, &tally, by: 1)
            zones[entry.zone] = tally
        }

        private mutating func count(
            _ machine: Machine, in zone: UInt64, _ tally: inout Tally, by sign: Int
        ) {
            let place = Place(zone: zone, address: machine.caller)
            var caller = callers[place] ?? Tally()
            let before = caller
            tally.machines += sign
            caller.machines += sign
            if machine.timeouts >= 0 {
                tally.timedOut += sign
                caller.timedOut += sign
            }
            if machine.late > 0 { tally.late += sign }
            if machine.late < 0 { tally.alive += sign }
            tally.callerBalance += caller.vote - before.vote
            if caller.isMass { tally.massCallers.insert(machine.caller) }
            if before.isMass, !caller.isMass { tally.massCallers.remove(machine.caller) }
            callers[place] = caller
        }
    }
}
