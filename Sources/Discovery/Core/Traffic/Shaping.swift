/// The split and the warm-up that hold for an app. At least one of them is there.
final class Shaping: Sendable {
    /// Where an instance stands under both rules.
    struct Place: Equatable {
        /// The own weight.
        var weight = Balancing.weightUsual
        var subset = 0
        var step = SplitWeights.warm
        /// Whether a later tick changes the step.
        var isWarming = false
        /// See `ShapedWeight.isOfBase`.
        var isOfBase = true
    }

    let split: Split?
    let warmUp: WarmUp?

    init?(of app: AppKey, _ rules: borrowing RuleTable) {
        split = rules.split(of: app)?.rule.split
        warmUp = rules.warmUp(of: app).map(\.rule).flatMap {
            $0.window > .zero ? WarmUp(window: $0.window, since: $0.since.time, for: app) : nil
        }
        if split == nil, warmUp == nil { return nil }
    }

    /// By subset.
    var percents: [Int64] { split?.percents ?? [100] }

    func place(
        of content: InstanceContent, servingSince: WallTime, awaitsTraffic: Bool, at wall: WallTime
    ) -> Place {
        var place = Place(weight: min(content.weight, Balancing.weightMax))
        place.subset = split?.subset(of: content) ?? 0
        if let ramp = warmUp?.step(ofStart: awaitsTraffic ? wall : servingSince, at: wall) {
            (place.step, place.isWarming) = (ramp.step, ramp.changes)
        }
        place.isOfBase =
            place.subset == split?.shares.count ?? 0
            && warmUp?.applies(toStart: servingSince, at: wall) != true
        return place
    }
}

/// What a `Shaping` makes of the instances of its app at one moment.
struct AppShape {
    /// A `load` above this needs `force`, and raises an alert.
    static let loadMax: Int64 = 300
    /// The factors for the instances' own weights. With 100, the default weight becomes 1,000, and
    /// a subset with up to ten times the instances of the largest gets its share to half a point.
    /// Another factor changes all weights, so only an overflow at clients leads to a smaller
    /// factor.
    static let units: [Int64] = [100, 10]
    /// A larger app gets coarse weights; see `SplitWeights.isCoarse`.
    static let exactInstancesMax = 1_024

    /// A shape for each zone of the app, with one member for each cohort.
    let zones: [SplitWeights]
    /// Whether the next tick of the warm-up changes the step of an instance.
    let isWarming: Bool

    /// The names of `zones`.
    let names: [[UInt8]]
    let shaping: Shaping

    /// The instances are taken as `exclusions` will leave them.
    init(_ cohorts: [ZoneCohorts], _ shaping: Shaping, _ exclusions: Exclusions) {
        (names, self.shaping) = (cohorts.map(\.name), shaping)
        let all = cohorts.flatMap(\.members)
        let isLarge = all.reduce(0) { $0 + $1.count } > Self.exactInstancesMax
        let listed = all.map(\.cohort).filter(exclusions.lists)
        let failsOpen = listed.contains { $0.standing == .failingOpen }
        isWarming = listed.contains(where: \.place.isWarming)
        var percents = shaping.percents
        // The healthy instances have 0 %, and the others may be dead, so none is preferred.
        if failsOpen, exclusions.exemptions.contains(where: \.isOfSplit) {
            percents = percents.map { _ in 0 }
        }
        zones = cohorts.map { zone in
            let members = zone.members.map { cohort, count in
                let (place, exclusion) = (cohort.place, exclusions.rule(excluding: cohort))
                return SplitWeights.Member(
                    weight: place.weight, subset: place.subset, step: place.step,
                    role: Self.role(cohort.standing, exclusion, failsOpen: failsOpen),
                    count: Int64(count))
            }
            return SplitWeights(members, percents: percents, isOfLargeApp: isLarge)
        }
    }

    /// While an app fails open, all its listed instances count. Otherwise a fault of the network
    /// would send everything to a canary.
    private static func role(_ standing: Standing, _ exclusion: InstanceKey?, failsOpen: Bool)
        -> SplitWeights.Member.Role
    {
        guard standing.isUp else { return .unlisted }
        guard let exclusion else { return standing == .healthy || failsOpen ? .counted : .listed }
        return standing == .healthy && exclusion.isOfSplit ? .excluded : .unlisted
    }

    /// See `SplitWeights.load`. The callers of a zone that the split empties use all other zones.
    var load: Int64 {
        let weights = zones.map(\.countedWeight)
        let moved = zip(zones, weights).reduce(0) { $0 + ($1.1 == 0 ? $1.0.excludedWeight : 0) }
        let total = Int128(max(1, weights.reduce(0, +)))
        return zip(zones, weights).map {
            $0.load(taking: Int64(Int128(moved) * Int128($1) / total))
        }
        .max() ?? 100
    }

    /// `load` as if no zone took the requests of another.
    var localLoad: Int64 { zones.map { $0.load() }.max() ?? 100 }

    /// The weights in the largest unit with which clients can still calculate, or else 1.
    func weighting(under schedule: ZoneSchedule?) -> Weighting {
        for unit in Self.units {
            let weights = zones.map { $0.weights(unit: unit) }
            let sums = zip(zones, weights).map { zone, weights in
                zip(zone.members, weights).reduce(Int64(0)) { $0 + $1.0.count * $1.1 }
            }
            if !weights.joined().contains(Balancing.weightMax),
                schedule?.rules.allSatisfy({ fitsGoSDK($0, sums) }) ?? true
            {
                return Weighting(self, unit: unit, weights: weights)
            }
        }
        return Weighting(self, unit: 1, weights: zones.map { $0.weights(unit: 1) })
    }

    private func fitsGoSDK(_ rule: ZoneSchedule.Rule, _ sums: [Int64]) -> Bool {
        let named = zip(names, sums).filter { name, _ in
            rule.shares.contains { $0.zone == name && $0.weight > 0 }
        }
        return rule.shares.reduce(Int64(0)) { $0.addingSaturated($1.weight) }
            <= GoSDKLimit.totalMax(forSums: named.map(\.1))
    }
}
