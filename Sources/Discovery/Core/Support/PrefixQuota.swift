/// Chooses names that fit into a limit, so that no team's names displace those of another.
///
/// Teams own prefixes of appids, but a node does not always know which. So at each byte where the
/// names part, the room is shared among the branches by max-min fairness. A branch that fits its
/// share loses nothing; a larger one is cut, even if many small teams make it up.
package struct PrefixQuota {
    /// Each level is a pass over the names, and clients decide how often their names part.
    private static let levelsMax = 24

    private let names: [[UInt8]]
    private let costs: [Int]
    private var chosen: [Int] = []

    /// Returns the positions of the chosen names, which must all differ.
    package static func choose(
        from names: [[UInt8]], room: Int, cost: ([UInt8]) -> Int = { _ in 1 }
    ) -> [Int] {
        var quota = PrefixQuota(names: names, costs: names.map(cost))
        _ = quota.choose(from: Array(names.indices), depth: 0, level: 0, room: room)
        return quota.chosen
    }

    private func cost(of branch: [Int]) -> Int { branch.reduce(0) { $0 + costs[$1] } }

    private func byte(of name: Int, at depth: Int) -> Int {
        depth < names[name].count ? Int(names[name][depth]) : -1
    }

    /// The names of the branch are equal up to `depth`. Returns the room that was used.
    private mutating func choose(from branch: [Int], depth: Int, level: Int, room: Int) -> Int {
        let total = cost(of: branch)
        if total <= room {
            chosen += branch
            return total
        }
        if branch.count == 1 || room == 0 { return 0 }
        if level == Self.levelsMax { return takeFirst(of: branch, room: room) }
        var depth = depth
        while case let first = byte(of: branch[0], at: depth), first >= 0,
            branch.allSatisfy({ byte(of: $0, at: depth) == first })
        {
            depth += 1
        }
        let branches = Dictionary(grouping: branch) { byte(of: $0, at: depth) }
            .map { (cost: cost(of: $1), byte: $0, names: $1) }
            .sorted { ($0.cost, $0.byte) < ($1.cost, $1.byte) }
        var used = 0
        for (index, branch) in branches.enumerated() {
            let share = (room - used) / (branches.count - index)
            used += choose(from: branch.names, depth: depth + 1, level: level + 1, room: share)
        }
        return used
    }

    private mutating func takeFirst(of branch: [Int], room: Int) -> Int {
        var used = 0
        for name in branch.sorted(by: { names[$0].precedes(names[$1]) })
        where used + costs[name] <= room {
            chosen.append(name)
            used += costs[name]
        }
        return used
    }
}
