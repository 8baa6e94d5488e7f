/// What the traffic rules make of one app. A pure function of the rules and the app's cohorts, so
/// all nodes agree on it, and a preview shows what a review will do.
struct AppPlan {
    /// With the app's exemptions.
    let exclusions: Exclusions
    let schedule: ZoneSchedule?
    /// Both are nil for an app without a split and a warm-up.
    let shape: AppShape?
    let weighting: Weighting?

    /// The schedule follows from the zones' capacities, and the unit of the weights from the
    /// schedule. Nothing follows from the weights, so carrying a plan out does not change it.
    init(
        _ zones: [ZoneCohorts], _ shaping: Shaping?, _ exclusions: Exclusions,
        schedule makeSchedule: ([ZoneWeight]) -> ZoneSchedule?
    ) {
        var exclusions = exclusions
        exclusions.deriveExemptions(from: zones)
        let shape = shaping.map { AppShape(zones, $0, exclusions) }
        let counts = zones.countsForTraffic
        let weights = zones.enumerated().compactMap { index, zone -> ZoneWeight? in
            let listed = zone.members.filter { exclusions.lists($0.cohort) }
            if listed.isEmpty { return nil }
            let weight = listed.filter { counts($0.cohort) }.reduce(Int64(0)) {
                $0 + $1.cohort.place.weight * Int64($1.count)
            }
            let capacity = shape?.zones[index].capacity ?? ZoneGroup.fullCapacity
            return ZoneWeight(name: zone.name, weight: weight, capacity: capacity)
        }
        (self.exclusions, self.shape) = (exclusions, shape)
        schedule = makeSchedule(weights)
        weighting = shape?.weighting(under: schedule)
    }

    func weight(of cohort: Cohort, in zone: [UInt8]) -> ShapedWeight? {
        weighting?.weight(at: cohort.place, in: zone, isListed: exclusions.lists(cohort))
    }

    func changes(_ key: CohortIndex.Key) -> Bool {
        key.lacksMark || key.exclusion != exclusions.rule(excluding: key.cohort)
            || key.weight != weight(of: key.cohort, in: key.zone)
    }

    /// Whether the weights of an earlier plan under the same rules still give the right shares.
    func isClose(to earlier: AppPlan) -> Bool {
        guard let new = weighting, let old = earlier.weighting else { return false }
        return exclusions.exemptions == earlier.exclusions.exemptions && new.unit == old.unit
            && new.shape.names == old.shape.names
            && zip(new.shape.zones, old.shape.zones).allSatisfy { $0.isClose(to: $1) }
    }
}
