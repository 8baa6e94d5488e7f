extension Leases {
    /// Entries of instances that may be evicted, outdated ones among them. For tests.
    var lapseCount: Int {
        zones.reduce(unprotected.count) { $0 + $1.lapsed.count + $1.expired.count }
    }

    /// Checks the running counts by counting the leases again. For tests and debug builds.
    func checkInvariants() {
        var (all, neverRenewed) = (SelfPreservation.Numbers(), SelfPreservation.Numbers())
        var lapsed = 0
        for (slot, lease) in leases.enumerated() where lease.state != .none {
            let expected = lease.uncounted == nil ? 1 : 0
            let overdue = lease.state == .fresh ? 0 : expected
            all.expected += expected
            all.overdue += overdue
            if !lease.hasRenewed {
                neverRenewed.expected += expected
                neverRenewed.overdue += overdue
            }
            if lease.state.rawValue >= State.lapsed.rawValue { lapsed += 1 }
            precondition(
                wheel.isScheduled(UInt32(slot)) == (lease.state != .expired),
                "a lease is in the wheel until it has expired")
        }
        func sum(_ part: (SelfPreservation.Counts) -> SelfPreservation.Numbers) -> (Int, Int) {
            envs.map { part($0.guardState.counts) }
                .reduce((0, 0)) { ($0.0 + $1.expected, $0.1 + $1.overdue) }
        }
        precondition(sum(\.all) == (all.expected, all.overdue), "renewals miscounted")
        precondition(
            sum(\.neverRenewed) == (neverRenewed.expected, neverRenewed.overdue),
            "instances that never renewed miscounted")
        let held = leases.filter { $0.state != .none }
        precondition(held.count { $0.state != .fresh } == lateCount, "late leases miscounted")
        precondition(zones.reduce(0) { $0 + $1.count } == held.count, "members miscounted")
        let unproven = held.count {
            $0.state != .fresh && $0.lateness == .timely && $0.uncounted == nil
        }
        precondition(
            zones.reduce(0) { $0 + $1.unproven.all.overdue } == unproven, "unproven miscounted")
        precondition(lapsed == lapsedCount, "lapsed leases miscounted")
        precondition(
            zones.reduce(0) { $0 + $1.guardState.counts.all.expected } == all.expected,
            "zones miscounted")
    }
}
