/// All that decides an instance's exclusion and weight within its zone. Even a large app has few
/// cohorts, so the rules are worked out for cohorts instead of instances.
struct Cohort: Hashable {
    var place = Shaping.Place()
    let standing: Standing
    /// The rules that keep the instance out unless its app is exempt, the earliest first.
    let covering: [Exclusions.Exclusion]

    init(
        of instance: Instance, in zone: [UInt8], _ shaping: Shaping?, _ exclusions: Exclusions,
        at wall: WallTime
    ) {
        standing = instance.standing
        covering = exclusions.covering(instance.key, instance.content, in: zone)
        guard let shaping else {
            place.weight = instance.boundedWeight
            return
        }
        place = shaping.place(
            of: instance.content, servingSince: instance.servingSince,
            awaitsTraffic: instance.conditions.awaitsTraffic, at: wall)
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(place.weight << 16 | Int64(place.subset << 8 | place.step))
        if let last = covering.last { hasher.combine(last.since) }
    }
}

/// How many instances each cohort has in one zone. A cohort may appear more than once.
struct ZoneCohorts {
    let name: [UInt8]
    let members: [(cohort: Cohort, count: Int)]
}

extension [ZoneCohorts] {
    /// Which instances of this app could take traffic and count for traffic decisions: the healthy
    /// ones, or all if none of them is healthy.
    var countsForTraffic: (Cohort) -> Bool {
        let hasHealthy = contains { $0.members.contains { $0.cohort.standing == .healthy } }
        return { hasHealthy ? $0.standing == .healthy : $0.standing.isUp }
    }
}
