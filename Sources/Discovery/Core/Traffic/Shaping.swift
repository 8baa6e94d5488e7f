/// The split and the warm-up that hold for an app. At least one of them is there.
final class Shaping: Sendable {
    let split: Split?
    let warmUp: WarmUp?

    init?(of app: AppKey, _ rules: borrowing RuleTable) {
        split = rules.split(of: app)?.rule.split
        warmUp = rules.warmUp(of: app).map(\.rule).flatMap {
            $0.window > .zero ? WarmUp(window: $0.window, since: $0.since.time, for: app) : nil
        }
        if split == nil, warmUp == nil { return nil }
    }

    /// See `ShapedWeight.isOfBase`.
    func isOfBase(subset: Int, servingSince: WallTime, at wall: WallTime) -> Bool {
        subset == split?.shares.count ?? 0
            && warmUp?.applies(toStart: servingSince, at: wall) != true
    }

    /// The weight of an instance until the next review of its app. It is final for most instances
    /// of the subset with the largest share. Other subsets need the sums of the zone, and get 1.
    func provisionalWeight(
        of draft: Instance.Draft, unit: Int64, scale: WeightScale?, at wall: WallTime
    ) -> ShapedWeight {
        let (content, start) = (draft.spec.content, draft.servingSince)
        let (subset, percents) = (split?.subset(of: content) ?? 0, split?.percents ?? [100])
        let step = warmUp?.step(ofStart: start, at: wall).step ?? ZoneShape.warm
        let whole = min(content.weight, Balancing.weightMax) * unit
        let isLargest = percents.lastIndex(of: percents.max() ?? 0) == subset
        let value = isLargest ? min(whole >> (ZoneShape.warm - step), Balancing.weightMax) : 1
        return ShapedWeight(
            value: value, isOfBase: isOfBase(subset: subset, servingSince: start, at: wall),
            reduced: scale?.scaled(value))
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

    /// A shape for each zone of the app, with one member for each instance.
    private(set) var zones: [ZoneShape] = []
    /// Whether the next tick of the warm-up changes the step of an instance.
    private(set) var isWarming = false

    let groups: [ZoneGroup]
    let shaping: Shaping
    private let wall: WallTime

    /// The instances are taken as `exclusions` will leave them.
    init(_ groups: [ZoneGroup], _ shaping: Shaping, _ exclusions: Exclusions, at wall: WallTime) {
        (self.groups, self.shaping, self.wall) = (groups, shaping, wall)
        let finders = groups.map { exclusions.finder(in: $0.name) }
        let failsOpen = zip(groups, finders).contains { group, exclusion in
            group.members.contains {
                $0.instance.standing == .failingOpen && exclusion($0.instance) == nil
            }
        }
        var percents = shaping.split?.percents ?? [100]
        // The healthy instances have 0 %, and the others may be dead, so none is preferred.
        if failsOpen, exclusions.exemptions.contains(where: \.isOfSplit) {
            percents = percents.map { _ in 0 }
        }
        for (group, exclusion) in zip(groups, finders) {
            var members: [ZoneShape.Member] = []
            members.reserveCapacity(group.count)
            for instance in group.members.lazy.map(\.instance) {
                var member = ZoneShape.Member(weight: instance.boundedWeight)
                member.subset = shaping.split?.subset(of: instance.content) ?? 0
                member.role = Self.role(
                    instance.standing, exclusion(instance), failsOpen: failsOpen)
                let start = instance.conditions.awaitsTraffic ? wall : instance.servingSince
                if member.isListed, let ramp = shaping.warmUp?.step(ofStart: start, at: wall) {
                    member.step = ramp.step
                    if ramp.changes { isWarming = true }
                }
                members.append(member)
            }
            zones.append(ZoneShape(members, percents: percents))
        }
    }

    /// While an app fails open, all its listed instances count. Otherwise a fault of the network
    /// would send everything to a canary.
    private static func role(_ standing: Standing, _ exclusion: InstanceKey?, failsOpen: Bool)
        -> ZoneShape.Member.Role
    {
        guard standing.isUp else { return .unlisted }
        guard let exclusion else { return standing == .healthy || failsOpen ? .counted : .listed }
        return standing == .healthy && exclusion.isOfSplit ? .excluded : .unlisted
    }

    /// See `ZoneShape.load`. The callers of a zone that the split empties use all other zones.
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

    /// The weights by zone, in the largest unit with which clients can still calculate, or else 1.
    func weights(under schedule: ZoneSchedule?) -> (unit: Int64, weights: [[Int64]]) {
        for unit in Self.units {
            let weights = zones.map { $0.weights(unit: unit) }
            let sums = weights.map { $0.reduce(0, +) }
            if !weights.joined().contains(Balancing.weightMax),
                schedule?.rules.allSatisfy({ fitsGoSDK($0, sums) }) ?? true
            {
                return (unit, weights)
            }
        }
        return (1, zones.map { $0.weights(unit: 1) })
    }

    /// The Go SDK multiplies the shares by the sums of all zones of the rule, in 64 bits.
    private func fitsGoSDK(_ rule: ZoneSchedule.Rule, _ sums: [Int64]) -> Bool {
        var product = rule.shares.reduce(Int64(0)) { $0.addingSaturated($1.weight) }
        for (group, sum) in zip(groups, sums)
        where rule.shares.contains(where: { $0.zone == group.name && $0.weight > 0 }) {
            let (next, overflows) = product.multipliedReportingOverflow(by: max(1, sum))
            if overflows { return false }
            product = next
        }
        return true
    }

    /// Nil if every listed instance has `unit` times its own weight.
    func scale(of weights: [[Int64]], unit: Int64) -> WeightScale? {
        let listed = zip(zones.lazy.flatMap(\.members), weights.joined()).filter(\.0.isListed)
        if listed.allSatisfy({ $0.weight * unit == $1 }) { return nil }
        // The weight 1 stands for no share, and must not keep the other weights large.
        let least = listed.lazy.map(\.1).filter { $0 > 1 }.min() ?? 1
        return WeightScale(reducing: listed.map { $1 > 1 ? $1 : max(1, least / 100) })
    }

    /// The instances that have another weight than the one that `weights` gives them.
    func changes(to weights: [[Int64]], _ scale: WeightScale?) -> [(
        slot: Slot, weight: ShapedWeight?
    )] {
        var changes: [(slot: Slot, weight: ShapedWeight?)] = []
        for (group, (zone, weights)) in zip(groups, zip(zones, weights)) {
            for (held, (member, value)) in zip(group.members, zip(zone.members, weights)) {
                let isOfBase = shaping.isOfBase(
                    subset: member.subset, servingSince: held.instance.servingSince, at: wall)
                let weight = ShapedWeight(
                    value: value, isOfBase: isOfBase,
                    reduced: member.isListed ? scale?.scaled(value) : nil)
                if held.instance.shapedWeight != weight { changes.append((held.slot, weight)) }
            }
        }
        return changes
    }
}
