internal import DiscoveryText

/// The nodes of the registry that a client knows, and the one that it uses.
///
/// Nodes that the registry itself names are tried before the configured ones. Nodes of the client's
/// zone come first: they are the first to hear of its instances, and a Go node does not tell other
/// zones of renewals. Configured nodes are never forgotten, because they are needed when all others
/// are gone.
struct NodeList {
    private let seeds: [String]
    private var learned: [Set<String>] = []
    /// The nodes by distance, the nearest group first. Nodes that are only configured come last.
    private var groups: [[String]] = []
    private var failover = Failover<String>([])
    private var random: any RandomNumberGenerator & Sendable

    /// How many nodes are kept of each group that the registry names. A registry has a handful of
    /// nodes, so an answer with more does not come from one.
    static let groupMax = 32

    init(seeds: [String], random: any RandomNumberGenerator & Sendable) {
        self.seeds = seeds
        self.random = random
        arrange([])
    }

    /// The node in use. Nil only if no node is known.
    var current: String? { failover.order.first }

    /// All nodes, in the order in which they are to be tried.
    var all: [String] { failover.order }

    /// Whether the node in use is one of the nearest.
    var isHome: Bool { groups.first?.contains(failover.order.first ?? "") ?? true }

    /// Takes in the nodes that the registry names, the nearest group first. The node in use stays
    /// in use if it is among the nearest.
    mutating func learn(_ named: [[String]]) {
        let named = named.map { Set($0) }.filter { !$0.isEmpty }
        guard !named.isEmpty, named != learned else { return }
        learned = named
        let present = failover.order.first
        arrange(named)
        if isHome(present), let place = failover.order.firstIndex(of: present ?? "") {
            failover.order.swapAt(0, place)
        }
    }

    private func isHome(_ node: String?) -> Bool {
        node.map { groups.first?.contains($0) ?? false } ?? false
    }

    private mutating func arrange(_ named: [Set<String>]) {
        groups = []
        var known: Set<String> = []
        for (index, group) in (named + [Set(seeds)]).enumerated() {
            var addresses = group.subtracting(known).sorted()
            addresses.shuffle(using: &random)
            if index < named.count { addresses = Array(addresses.prefix(NodeList.groupMax)) }
            known.formUnion(addresses)
            if !addresses.isEmpty { groups.append(addresses) }
        }
        failover.order = Array(groups.joined())
    }

    /// Switches to another one of the nearest nodes. If there is only one, that one is used.
    mutating func switchOver() {
        let present = failover.order.first
        for index in groups.indices { groups[index].shuffle(using: &random) }
        if let present, var nearest = groups.first, let place = nearest.firstIndex(of: present) {
            nearest.remove(at: place)
            groups[0] = nearest + [present]
        }
        failover.order = Array(groups.joined())
    }

    mutating func moveOn(from node: String) { failover.moveOn(from: node) }
}
