extension Leases {
    /// In the state `none` for an instance without a lease.
    subscript(slot: Slot) -> Lease { Int(slot) < leases.count ? leases[Int(slot)] : Lease() }

    func isOverdue(_ slot: Slot) -> Bool { self[slot].state.rawValue >= State.overdue.rawValue }

    /// Whether the instance has not renewed since the entry was made.
    static func isValid(_ lapse: Lapse, _ leases: [Lease], _ heartbeats: Heartbeats) -> Bool {
        leases[Int(lapse.slot)].state.rawValue >= State.lapsed.rawValue
            && heartbeats[lapse.slot].time == lapse.renewed
    }

    func isPermanent(_ slot: Slot) -> Bool { !permanents.isEmpty && permanents.contains(slot) }

    /// The permanent instances that no client renews, in ascending order.
    var unrenewed: [Slot] { permanents.filter { self[$0].state == .none }.sorted() }

    /// All overdue instances, also those that self-preservation keeps. Walks all leases, unless no
    /// instance is overdue.
    var late: [Slot] {
        if lateCount == 0 { return [] }
        return leases.indices.map { Slot(UInt32($0)) }.filter(isOverdue)
    }

    var isSelfPreserving: Bool { overall.isProtected || isAnyZoneProtected }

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
