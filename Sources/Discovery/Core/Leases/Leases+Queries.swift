extension Leases {
    /// In the state `none` for an instance without a lease.
    subscript(slot: Slot) -> Lease { Int(slot) < leases.count ? leases[Int(slot)] : Lease() }

    func isOverdue(_ slot: Slot) -> Bool { self[slot].state.rawValue >= State.overdue.rawValue }

    /// Whether the lease is over, and the instance is only waiting for its eviction.
    func isLapsed(_ slot: Slot) -> Bool {
        self[slot].state.rawValue >= State.lapsed.rawValue && !isPermanent(slot)
    }

    /// The instances that only self-preservation keeps, if the app has another that is heard. They
    /// justify no evacuation of that one. A node that is cut off hears none when the first lapses.
    func presumedDead(in app: App) -> Set<Slot> {
        guard lapsedCount > 0, areLapsesCertain || !app.spared.isEmpty else { return [] }
        var (lapsed, isAnyHeard) = (Set<Slot>(), false)
        for zone in app.zones {
            for member in zone.members where member.instance.isUpUnlessEvacuated {
                if isLapsed(member.slot) { lapsed.insert(member.slot) }
                if !isOverdue(member.slot) { isAnyHeard = true }
            }
        }
        return isAnyHeard ? lapsed : []
    }

    func isPermanent(_ slot: Slot) -> Bool { !permanents.isEmpty && permanents.contains(slot) }

    /// The permanent instances that no client renews, in ascending order.
    var unrenewed: [Slot] { permanents.filter { self[$0].state == .none }.sorted() }

    /// All overdue instances, also those that self-preservation keeps. Walks all leases, unless no
    /// instance is overdue.
    var late: [Slot] {
        if overall.all.overdue == 0, exemptCount == 0 { return [] }
        return leases.indices.map { Slot(UInt32($0)) }.filter(isOverdue)
    }

    var isSelfPreserving: Bool { overall.isProtected || isAnyZoneProtected }

    @inline(__always)
    func length(of slot: Slot) -> Int64 {
        (lengths.isEmpty ? nil : lengths[slot]) ?? settings.lease
    }

    @inline(__always)
    func overdueAfter(of slot: Slot) -> Int64 {
        (lengths.isEmpty ? nil : lengths[slot]).map(Declarations.overdueAfter)
            ?? settings.overdueAfter
    }
}
