extension Leases {
    /// In the state `none` for the node's own instance.
    subscript(slot: UInt32) -> Lease { Int(slot) < leases.count ? leases[Int(slot)] : Lease() }

    func isOverdue(_ slot: UInt32) -> Bool {
        let index = Int(slot)
        return index < leases.count && leases[index].state.rawValue >= State.overdue.rawValue
    }

    func isHeardHere(_ slot: UInt32) -> Bool {
        Int(slot) < leases.count && leases[Int(slot)].isHere
    }

    /// How long ago the instance renewed, nanoseconds; 0 for an instance without a lease.
    func silence(of slot: UInt32, at now: Int64) -> Int64 {
        let index = Int(slot)
        guard index < leases.count, leases[index].state != .none else { return 0 }
        return max(0, now - leases[index].renewed)
    }

    /// All overdue instances, also those whose lease is over and that a protection keeps. Walks all
    /// leases, unless no instance is overdue.
    var late: [UInt32] {
        if overall.all.overdue == 0, exemptCount == 0 { return [] }
        return leases.indices.filter { leases[$0].state.rawValue >= State.overdue.rawValue }
            .map { UInt32($0) }
    }
}
