/// The instances that a caller in one zone is to use, with final weights.
package struct Balanced {
    package struct Row {
        package let instance: Instance
        /// Above 0.
        package let weight: Int64
    }

    package let basis: Balancing.Basis
    /// Sorted by zone and hostname.
    package let rows: [Row]
}

extension AppView {
    /// The zone that decides the answer for a caller in `zone`. That is `zone` itself if the
    /// schedule has a rule for it or it has instances, else nil. Callers with the same decision get
    /// the same answer.
    package func decision(for zone: [UInt8]) -> [UInt8]? {
        let isNamed = schedule?.rule(for: zone) != nil
        let isOwn = zones.contains { $0.name == zone && $0.count > 0 }
        return isNamed || isOwn ? zone : nil
    }

    /// How a caller in `zone` shares its requests out among the instances that are up and usable.
    package func balanced(
        for zone: [UInt8], isReduced: Bool = false,
        where isUsable: (Instance) -> Bool = { _ in true }
    )
        -> Balanced
    {
        let groups = zones.map {
            $0.rows.map(\.instance).filter { $0.status == .up && isUsable($0) }
        }
        let (basis, finals) = balance(
            groups.map { $0.map { isReduced ? $0.reducedWeight : $0.weight } }, for: zone,
            isReduced: isReduced)
        var rows: [Balanced.Row] = []
        for (group, weights) in zip(groups, finals) {
            for (instance, weight) in zip(group, weights) where weight > 0 {
                rows.append(Balanced.Row(instance: instance, weight: weight))
            }
        }
        return Balanced(basis: basis, rows: rows)
    }

    /// The final weights for a caller in `zone`. `weights`: those of the usable instances, for each
    /// of `zones`. `isReduced`: a schedule's weights may be 0.5 % off if they get large otherwise.
    /// Spring and Kong build a table as long as their sum.
    package func balance(_ weights: [[Int64]], for zone: [UInt8], isReduced: Bool = false)
        -> (basis: Balancing.Basis, finals: [[Int64]])
    {
        let (basis, finals) = Balancing.weights(
            of: weights, shares: schedule?.shares(from: zone, to: zones.lazy.map(\.name)),
            own: zones.firstIndex { $0.name == zone })
        guard isReduced, basis == .schedule, finals.joined().reduce(0, +) > 10_000 else {
            return (basis, finals)
        }
        let scale = WeightScale(reducing: finals.joined().filter { $0 > 0 })
        return (basis, finals.map { $0.map { $0 > 0 ? scale.scaled($0) : 0 } })
    }
}

extension Instance {
    /// The weight by which consumers balance.
    package var weight: Int64 { shapedWeight?.value ?? ownWeight }

    /// The same for Consul, Eureka and DNS, whose lists change only if the shares do.
    package var reducedWeight: Int64 { shapedWeight?.reduced ?? ownWeight }

    package var ownWeight: Int64 {
        statedWeight > 0 ? Int64(statedWeight) : hasWeight ? shown.weight : Balancing.weightUsual
    }

    /// Whether the metadata has a `weight`.
    package var hasWeight: Bool { statedWeight != 0 }

    /// The own weight, small enough to be added up.
    var boundedWeight: Int64 { min(ownWeight, Balancing.weightMax) }
}

extension InstanceContent {
    /// The `weight` in the metadata, or the usual one.
    var weight: Int64 { statedWeight ?? Balancing.weightUsual }

    var statedWeight: Int64? { value(for: "weight").map { Balancing.weight($0.span) } }
}
