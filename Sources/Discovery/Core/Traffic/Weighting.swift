/// The weights of an `AppShape`. An app keeps the weighting that its consumers see, so that a new
/// instance fits in with the others until the next review.
final class Weighting: Sendable {
    let shape: AppShape
    /// The factor for own weights; see `AppShape.units`.
    let unit: Int64
    /// See `ShapedWeight.reduced`.
    private let scale: WeightScale?

    /// `weights`: for each member of each zone.
    init(_ shape: AppShape, unit: Int64, weights: [[Int64]]) {
        (self.shape, self.unit) = (shape, unit)
        scale = Self.scale(of: weights, in: shape, unit: unit)
    }

    func weight(at place: Shaping.Place, in zone: [UInt8], isListed: Bool = true) -> ShapedWeight {
        guard isListed else { return ShapedWeight(value: 1, isOfBase: place.isOfBase) }
        let member = SplitWeights.Member(
            weight: place.weight, subset: place.subset, step: place.step)
        let known = shape.names.firstIndex(of: zone).map { shape.zones[$0] }
        let value = (known ?? SplitWeights([member], percents: shape.shaping.percents))
            .weight(of: member, unit: unit)
        return ShapedWeight(value: value, isOfBase: place.isOfBase, reduced: scale?.scaled(value))
    }

    /// Nil if every listed instance has `unit` times its own weight.
    private static func scale(of weights: [[Int64]], in shape: AppShape, unit: Int64)
        -> WeightScale?
    {
        var listed: [(own: Int64, value: Int64, isCoarse: Bool)] = []
        for (zone, values) in zip(shape.zones, weights) {
            for (member, value) in zip(zone.members, values) where member.isListed {
                listed.append((member.weight, value, zone.isCoarse(member.subset)))
            }
        }
        if listed.allSatisfy({ $0.own * unit == $0.value }) { return nil }
        // The weight 1 stands for no share, and must not keep the other weights large.
        let least = listed.lazy.map(\.value).filter { $0 > 1 }.min() ?? 1
        guard listed.contains(where: \.isCoarse) else {
            return WeightScale(
                reducing: listed.map { $0.value > 1 ? $0.value : max(1, least / 100) })
        }
        // The smallest numbers would differ for all instances whenever one subset's weight does.
        let divisors = listed.map { _, value, isCoarse in
            value == 1
                ? SplitWeights.grain(of: least) : isCoarse ? SplitWeights.grain(of: value) : value
        }
        return WeightScale(reducing: [divisors.reduce(0, commonDivisor)])
    }

    private static func commonDivisor(_ one: Int64, _ other: Int64) -> Int64 {
        other == 0 ? one : commonDivisor(other, one % other)
    }
}
