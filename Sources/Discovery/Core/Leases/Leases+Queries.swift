extension Leases {
    /// In the state `none` for an instance without a lease.
    subscript(slot: Slot) -> Lease { Int(slot) < leases.count ? leases[Int(slot)] : Lease() }

    func isOverdue(_ slot: Slot) -> Bool { self[slot].state.rawValue >= State.overdue.rawValue }

    /// See `Node.placeLease`.
    func zone(of slot: Slot) -> [UInt8] { zones[Int(self[slot].zone)].name }

    /// The time up to which this node knows the heartbeats of the instance. A client whose last
    /// heartbeat came here may have gone back to a node of its zone.
    func horizon(of slot: Slot, at now: Instant) -> Instant {
        if stability.horizons.isEmpty { return now }
        let zone = zone(of: slot)
        return stability.horizons.first { $0.zone == zone }?.time ?? now
    }

    /// The leases that are overdue only as long as the zone's queries are unanswered. During a gap,
    /// `Lease.lateness` does not tell them apart.
    func behindHorizon(in zone: Int) -> SelfPreservation.Counts {
        let lags = stability.horizons.contains { $0.zone == zones[zone].name }
        return lags && stability.gap == nil ? zones[zone].unproven : SelfPreservation.Counts()
    }

    /// By the age of the last heartbeat alone.
    func lateness(of slot: Slot, at time: Instant) -> Lateness {
        let age = heartbeats.age(of: slot, at: time)
        return age >= length(of: slot) ? .ended : age >= overdueAfter(of: slot) ? .late : .timely
    }

    /// Whether the lease is over, and no heartbeat that would have saved it can be on its way.
    func hasEnded(_ slot: Slot, at now: Instant) -> Bool {
        lateness(of: slot, at: horizon(of: slot, at: now)) == .ended
    }

    /// Whether heartbeats that the instance has sent to a peer may be about to arrive.
    func mayBeCatchingUp(with slot: Slot, at now: Instant) -> Bool {
        horizon(of: slot, at: now) < now || stability.isAfterPartition(at: now)
    }

    /// Whether the instance has not renewed since the entry was made.
    static func isValid(_ lapse: Lapse, _ leases: [Lease], _ heartbeats: Heartbeats) -> Bool {
        leases[Int(lapse.slot)].state.rawValue >= State.lapsed.rawValue
            && heartbeats[lapse.slot].time == lapse.renewed
    }

    func isPermanent(_ slot: Slot) -> Bool { !permanents.isEmpty && permanents.contains(slot) }

    /// The permanent instances that no client renews, in ascending order.
    var unrenewed: [Slot] { permanents.filter { self[$0].state == .none }.sorted() }

    /// Whether an env for which `isMeant` holds, or one of its zones, is in self-preservation.
    func protects(_ isMeant: (Env) -> Bool) -> Bool {
        troubled.lazy.map { zones[Int($0)] }.contains { zone in
            let env = envs[zone.env]
            return isMeant(env) && (env.guardState.isProtected || zone.guardState.isProtected)
        }
    }

    /// The sums over all envs but those of load tests, whose end must page nobody.
    var significant: SelfPreservation.Numbers {
        let all = envs.filter { !$0.isOfLoadTest }.map(\.guardState.counts.significant)
        return .init(
            expected: all.reduce(0) { $0 + $1.expected }, overdue: all.reduce(0) { $0 + $1.overdue }
        )
    }

    /// How long after a renewal the lease is looked at.
    func firstLook(at slot: Slot) -> TimeSpan {
        min(overdueAfter(of: slot), settings.overdueAfter)
    }

    @inline(__always)
    func length(of slot: Slot) -> TimeSpan {
        (lengths.isEmpty ? nil : lengths[slot]) ?? settings.lease
    }

    @inline(__always)
    func overdueAfter(of slot: Slot) -> TimeSpan {
        (lengths.isEmpty ? nil : lengths[slot]).map(Declarations.overdueAfter)
            ?? settings.overdueAfter
    }
}
