internal import DiscoveryCore

/// Bounds the clusters of a wildcard: each is a subscription of every Envoy, and takes memory.
struct ClusterQuota: Hashable {
    /// Envoy names all clusters in one request; see `DiscoveryRequest.namesMax`.
    static let range = 1...10_000
    /// The cost of a name of a usual length.
    private static let costMin = 64

    var clustersMax = range.upperBound

    var costMax: Int { clustersMax * Self.costMin }

    static func cost(of name: [UInt8]) -> Int { max(costMin, name.count + 3) }

    func choose(from names: Set<[UInt8]>) -> Set<[UInt8]> {
        let all = Array(names)
        return Set(PrefixQuota.choose(from: all, room: costMax, cost: Self.cost).map { all[$0] })
    }
}
