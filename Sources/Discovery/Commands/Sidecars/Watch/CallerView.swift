internal import DiscoveryCore
internal import DiscoveryWire

/// Calculates which instances a caller uses from what any node says of an app. Nodes of this
/// project answer the same to `balance`, which bilibili nodes do not know.
enum CallerView {
    /// The instances with their final weights for a caller in `zone`. Without a zone all instances,
    /// with their own weights.
    /// A split or a warm-up changes the weights only if it changes the shares.
    static func rows(
        _ data: API.App, zone: String?, where isUsable: (API.Instance) -> Bool = { _ in true }
    ) -> [(instance: API.Instance, weight: Int64)] {
        let (shaped, own) = (
            rows(data, zone: zone, by: weight, isUsable),
            rows(data, zone: zone, by: ownWeight, isUsable)
        )
        let isSame = zip(shaped, own).allSatisfy {
            $0.weight * own[0].weight == $1.weight * shaped[0].weight
        }
        if isSame { return own }
        let scale = WeightScale(reducing: shaped.map(\.weight))
        return shaped.map { ($0.instance, scale.scaled($0.weight)) }
    }

    private static func rows(
        _ data: API.App, zone: String?, by weight: (API.Instance) -> Int64,
        _ isUsable: (API.Instance) -> Bool
    ) -> [(instance: API.Instance, weight: Int64)] {
        let zones = data.zones.entries.map { group in
            (
                name: group.name,
                instances: group.value.filter { $0.isUp && isUsable($0) }
                    .sorted { $0.key.hostname < $1.key.hostname }
            )
        }
        let weights = zones.map { $0.instances.map(weight) }
        let rule = zone.flatMap { data.scheduler.schedule[$0] }
        let (_, finals) = Balancing.weights(
            of: weights, shares: rule.map { shares in zones.map { max(0, shares[$0.name] ?? 0) } },
            own: zones.firstIndex { $0.name.exact == zone?.exact })
        return pairs(zones.map(\.instances), finals)
    }

    /// The weights in the same proportions, as far as whole numbers from 1 to `limit` allow.
    static func weights(_ weights: [Int64], atMost limit: Int64) -> [Int64] {
        guard let largest = weights.max(), largest > limit else { return weights }
        let reduced = Balancing.weights(of: [Balancing.Zone(share: 1, weights: weights)])[0]
        guard let top = reduced.max(), top > limit else { return reduced }
        return reduced.map { max(1, ($0 * limit + top / 2) / top) }
    }

    /// The share of all requests that goes to other instances with the new weights.
    static func percentMoved(from old: [Int64], to new: [Int64]) -> Int {
        let (before, after) = (Double(old.reduce(0, +)), Double(new.reduce(0, +)))
        let gains = zip(old, new).map { max(0, Double($1) / after - Double($0) / before) }
        return Int(gains.reduce(0, +) * 100)
    }

    private static func pairs(
        _ instances: [[API.Instance]], _ weights: [[Int64]]
    ) -> [(instance: API.Instance, weight: Int64)] {
        zip(instances.joined(), weights.joined()).filter { $0.1 > 0 }
            .map { (instance: $0.0, weight: $0.1) }
    }

    private static func weight(_ instance: API.Instance) -> Int64 {
        Balancing.weight(Array((instance.metadata["weight"] ?? "").utf8).span)
    }

    /// The weight without a split and a warm-up.
    private static func ownWeight(_ instance: API.Instance) -> Int64 {
        guard let mark = instance.metadata[ShapedWeight.markKey] else {
            return weight(instance)
        }
        let own = Array(mark.utf8.prefix { $0 != 0x20 })
        return Balancing.weight(own.span)
    }
}
