/// Gives the instances of one zone the weights that carry out a split and a warm-up. A pure
/// function of the members, whatever their order. `Balancing` then shares among the zones.
///
/// A warm-up works within each subset, so it never bends a split. The subset with the largest share
/// keeps its weights and the others are scaled, because some clients dial an instance again when
/// its weight changes.
struct SplitWeights {
    struct Member {
        enum Role {
            /// Listed and healthy, or listed while the app fails open.
            case counted
            /// Listed, and counted only in a zone without a counted member.
            case listed
            /// Healthy, and unlisted only because its subset has 0 %.
            case excluded
            case unlisted
        }

        /// The instance's own weight, from 1 to `Balancing.weightMax`.
        var weight: Int64
        var subset = 0
        /// From 0, which has an eighth of the weight, to `warm`. Each step doubles the weight.
        var step = SplitWeights.warm
        var role = Role.counted
        /// How many instances the member stands for.
        var count: Int64 = 1

        var isListed: Bool { role == .counted || role == .listed }
    }

    private struct Subset {
        /// The percentage that the subset gets; 0 if none of its members counts.
        var share: Int64 = 0
        /// The own weights of the members that count, by step.
        var counted = SIMD4<Int64>.zero
        /// The sum of the listed members' `eighths`.
        var listed: Int64 = 0
        /// The steps that all members move up, and the lowest step after that.
        var (shift, floor) = (0, 0)

        var counts: Bool { counted != .zero }

        /// The oldest member counts as warm. No member gets more than twice the share that it would
        /// have without a warm-up.
        mutating func placeSteps() {
            shift =
                SplitWeights.warm - (counted.indices.last { counted[$0] > 0 } ?? SplitWeights.warm)
            let whole = counted.wrappedSum() << SplitWeights.warm
            while 2 * counted.indices.reduce(0, { $0 + eighths(counted[$1], at: $1) }) < whole {
                floor += 1
            }
        }

        func eighths(_ weight: Int64, at step: Int) -> Int64 {
            weight << min(max(step + shift, floor), SplitWeights.warm)
        }
    }

    static let warm = 3

    let members: [Member]
    private var subsets: [Subset]
    /// The sum of the subsets' shares. It is 0 if the zone has only subsets with 0 %, whose app is
    /// exempt: these subsets keep their weights.
    private let sharesSum: Int64
    /// The subset that keeps its weights.
    private let largest: Int
    private let isOfLargeApp: Bool

    /// `percents`: by subset.
    init(_ members: [Member], percents: [Int64], isOfLargeApp: Bool = false) {
        let counting: Member.Role = members.contains { $0.role == .counted } ? .counted : .listed
        var subsets = percents.map { _ in Subset() }
        for member in members where member.role == counting {
            subsets[member.subset].counted[member.step] += member.weight * member.count
        }
        for index in subsets.indices where subsets[index].counts {
            subsets[index].share = percents[index]
            subsets[index].placeSteps()
        }
        for member in members where member.isListed {
            subsets[member.subset].listed +=
                subsets[member.subset].eighths(member.weight, at: member.step) * member.count
        }
        (self.members, self.subsets) = (members, subsets)
        sharesSum = subsets.reduce(0) { $0 + $1.share }
        largest = subsets.indices.reversed().max { subsets[$0].share < subsets[$1].share } ?? 0
        self.isOfLargeApp = isOfLargeApp
    }

    func weights(unit: Int64) -> [Int64] { members.map { weight(of: $0, unit: unit) } }

    /// From 1 to `Balancing.weightMax`. A warm member of the subset with the largest share gets
    /// `unit` times its own weight.
    func weight(of member: Member, unit: Int64) -> Int64 {
        let subset = subsets[member.subset]
        guard member.isListed, subset.share > 0 || (sharesSum == 0 && subset.counts) else {
            return 1
        }
        var times = Int128(subset.eighths(member.weight, at: member.step) * unit)
        var over: Int128 = 8
        if subset.share > 0 {
            times *= Int128(subsets[largest].listed) * Int128(subset.share)
            over *= Int128(subset.listed) * Int128(subsets[largest].share)
        }
        let limit = Int128(Balancing.weightMax)
        let grain =
            isCoarse(member.subset) ? Int128(Self.grain(of: Int64(min(times / over, limit)))) : 1
        let rounded = (times + over * grain / 2) / (over * grain) * grain
        return Int64(min(max(1, rounded), limit))
    }

    /// Whether the subset's weights are rounded to their `grain`, so that they stay the same while
    /// a few instances come and go.
    func isCoarse(_ subset: Int) -> Bool {
        isOfLargeApp && subset != largest && subsets[subset].share > 0
    }

    /// The largest of 1, 2, 5, 10, 20 and so on that is at most 1/64 of the weight. Rounding to it
    /// moves a share by at most 0.27 points.
    static func grain(of weight: Int64) -> Int64 {
        let most = weight / 64
        var power: Int64 = 1
        while 10 * power <= most { power *= 10 }
        return power * (5 * power <= most ? 5 : 2 * power <= most ? 2 : 1)
    }

    /// Whether the weights of one shape move the shares of the other by at most a tenth of a point.
    func isClose(to other: SplitWeights) -> Bool {
        zip(subsets, other.subsets).allSatisfy { new, old in
            new.share == old.share && new.floor == old.floor
                && (new.counted .== 0) == (old.counted .== 0)
                && abs(new.listed - old.listed) <= old.listed / 512
        }
    }

    /// The part of its own weights with which the zone counts for a spill-over, in thousandths. New
    /// instances count by their age, and a subset that the zone lacks takes its percentage away.
    var capacity: Int64 {
        let counted = subsets.reduce(SIMD4<Int64>.zero) { $0 &+ $1.counted }
        guard counted != .zero else { return ZoneGroup.fullCapacity }
        let aged = Int128((counted &<< SIMD4(0, 1, 2, 3)).wrappedSum())
        let percent = Int128(sharesSum == 0 ? 100 : sharesSum)
        let whole = Int128(counted.wrappedSum()) * 800
        return max(1, Int64(aged * percent * Int128(ZoneGroup.fullCapacity) / whole))
    }

    /// Whether the subset gets more than twice its percentage, and at least five points more.
    func exceedsPercentage(of subset: Int) -> Bool {
        let share = subsets[subset].share
        return share > 0 && 100 * share / sharesSum >= max(2 * share + 1, share + 5)
    }

    /// The own weights of the members that count.
    var countedWeight: Int64 { subsets.reduce(0) { $0 + $1.counted.wrappedSum() } }
    /// The own weights of the healthy members that have 0 %.
    var excludedWeight: Int64 {
        members.reduce(0) { $0 + ($1.role == .excluded ? $1.weight * $1.count : 0) }
    }

    /// The largest share of any member, in percent of its share without the split. `taken`: the
    /// weight whose requests the zone takes over from other zones.
    func load(taking taken: Int64 = 0) -> Int64 {
        let total = Int128(countedWeight + excludedWeight + taken)
        return subsets.filter { $0.share > 0 }.map { subset in
            let own = Int128(subset.counted.wrappedSum()) * Int128(sharesSum)
            return Int64(clamping: total * Int128(100 * subset.share) / own)
        }.max() ?? 100
    }
}
