/// Bounds the clusters of a wildcard: each is a subscription of every Envoy, and takes memory.
///
/// Teams own prefixes of appids, but a protocol does not know which. So at each byte where the
/// names part, the room is shared among the branches by max-min fairness. A branch that fits its
/// share loses nothing; a larger one is cut, even if many small teams make it up.
struct ClusterQuota: Hashable {
    /// Envoy names all clusters in one request; see `DiscoveryRequest.namesMax`.
    static let range = 1...10_000
    /// The cost of a name of a usual length.
    private static let costMin = 64

    var clustersMax = range.upperBound

    var costMax: Int { clustersMax * Self.costMin }

    static func cost(of name: [UInt8]) -> Int { max(costMin, name.count + 3) }

    func choose(from names: Set<[UInt8]>) -> Set<[UInt8]> {
        var chosen: Set<[UInt8]> = []
        _ = Self.choose(from: Array(names), depth: 0, room: costMax, into: &chosen)
        return chosen
    }

    private static func cost(of names: [[UInt8]]) -> Int { names.reduce(0) { $0 + cost(of: $1) } }

    /// The names are equal up to `depth`. Returns the room that was used.
    private static func choose(
        from names: [[UInt8]], depth: Int, room: Int, into chosen: inout Set<[UInt8]>
    ) -> Int {
        let total = cost(of: names)
        if total <= room {
            chosen.formUnion(names)
            return total
        }
        if names.count == 1 { return 0 }
        var depth = depth
        while names.allSatisfy({ depth < $0.count && $0[depth] == names[0][depth] }) { depth += 1 }
        let branches = Dictionary(grouping: names) { depth < $0.count ? Int($0[depth]) : -1 }
            .map { (cost: cost(of: $1), byte: $0, names: $1) }
            .sorted { ($0.cost, $0.byte) < ($1.cost, $1.byte) }
        var used = 0
        for (index, branch) in branches.enumerated() {
            let share = (room - used) / (branches.count - index)
            used += choose(from: branch.names, depth: depth + 1, room: share, into: &chosen)
        }
        return used
    }
}
