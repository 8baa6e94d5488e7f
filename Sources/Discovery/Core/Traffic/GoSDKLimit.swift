/// bilibili's Go SDK multiplies each share of a schedule's entry by the weight sums of all zones of
/// the entry, in 64 bits. An overflow gives its balancer negative weights.
enum GoSDKLimit {
    /// Coarser shares would be further from the entry than the loss of its smallest zone is.
    private static let totalMin: Int64 = 20

    /// How much the shares may add up to.
    static func totalMax(forSums sums: some Sequence<Int64>) -> Int64 {
        sums.reduce(.max) { $0 / max(1, $1) }
    }

    /// The entry with smaller shares, and if need be with fewer zones, so that nothing overflows.
    static func fitting(_ rule: ZoneSchedule.Rule, _ zones: [ZoneWeight]) -> ZoneSchedule.Rule {
        var shares = rule.shares
        while true {
            let sums = zones.filter { zone in shares.contains { $0.zone == zone.name } }
            let room = totalMax(forSums: sums.map(\.listedWeight))
            let fitted = scaled(shares, toAtMost: room)
            if let fitted { return ZoneSchedule.Rule(caller: rule.caller, shares: fitted) }
            guard let smallest = shares.indices.min(by: { shares[$0].weight < shares[$1].weight })
            else { return rule }
            shares.remove(at: smallest)
        }
    }

    /// Whether `fitting` moves no zone's part of the requests by more than a percentage point.
    static func isAccurate(_ rule: ZoneSchedule.Rule, _ zones: [ZoneWeight]) -> Bool {
        let exact = rule.shares.filter { share in
            share.weight > 0 && zones.contains { $0.name == share.zone }
        }
        let fitted = fitting(ZoneSchedule.Rule(caller: rule.caller, shares: exact), zones).shares
        func permille(of zone: [UInt8], in shares: [ZoneSchedule.Share]) -> Int64 {
            1_000 * (shares.first { $0.zone == zone }?.weight ?? 0)
                / max(1, shares.reduce(0) { $0 + $1.weight })
        }
        return exact.allSatisfy {
            abs(permille(of: $0.zone, in: exact) - permille(of: $0.zone, in: fitted)) <= 10
        }
    }

    /// Nil if `room` is too small.
    private static func scaled(_ shares: [ZoneSchedule.Share], toAtMost room: Int64)
        -> [ZoneSchedule.Share]?
    {
        let total = shares.reduce(0) { $0 + $1.weight }
        if total <= room { return shares }
        if Set(shares.map(\.weight)).count == 1, shares.count <= room {
            return shares.map { .init(zone: $0.zone, weight: 1) }
        }
        // A power of two changes seldom while instances come and go. Rounding may add 1 to a share.
        let spare = room - Int64(shares.count)
        guard spare >= totalMin else { return nil }
        let whole = Int128(1) << (Int64.bitWidth - 1 - spare.leadingZeroBitCount)
        return shares.map {
            let share = (Int128($0.weight) * whole + Int128(total / 2)) / Int128(total)
            return .init(zone: $0.zone, weight: max(1, Int64(share)))
        }
    }
}
