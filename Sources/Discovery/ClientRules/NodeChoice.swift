package import DiscoveryJSONAndForms

/// The nodes that a client knows, the order in which it tries them, and which of them it trusts.
///
/// A client learns of further nodes from `infra.discovery`, so that a cluster can replace its nodes
/// without a restart of its clients. It never forgets a given node.
package struct NodeChoice<Node: Hashable & Sendable>: Sendable {
    package enum Favourite: Sendable {
        /// The given nodes, in their order. Learnt nodes serve only while all given nodes fail.
        case given
        /// Any node of the client's zone, so that clients spread. Such a node is the first to get
        /// the zone's heartbeats, and a bilibili node does not pass them on to other zones.
        case ownZone

        /// How many learnt nodes of the own zone are kept, and how many of other zones. As a last
        /// resort, each node that hangs delays a request.
        package var groupMax: Int { self == .given ? 3 : 32 }
    }

    package let given: [Node]
    /// What a trusted node has stated last. Nil while none has, as bilibili nodes never do.
    package var cluster: ClusterIdentity?
    private let favourite: Favourite
    private var named: [Set<Node>] = []
    /// The favourite nodes are the first group.
    private var groups: [[Node]] = []
    private var failover = Failover<Node>([])
    private var random: any RandomNumberGenerator & Sendable

    package init(
        given: [Node], favouring favourite: Favourite,
        random: any RandomNumberGenerator & Sendable = SystemRandomNumberGenerator()
    ) {
        (self.given, self.favourite, self.random) = (given, favourite, random)
        arrange()
    }

    /// All nodes, in the order in which they are to be tried. The first is in use.
    package var order: [Node] { failover.order }

    /// The nodes that are not given, those of the own zone first.
    package var learnt: [Node] { groups.joined().filter { !given.contains($0) } }

    /// Whether the node in use is one of the favourite ones.
    package var isHome: Bool { order.first.flatMap { groups.first?.contains($0) } ?? true }

    /// A learnt address may have passed to a stranger, who must get neither the token nor a write.
    /// So a client first asks there without its token. `stated`: the cluster in that response.
    package func admits(_ stated: ClusterIdentity?) -> Bool {
        cluster.map { stated.map($0.admits) ?? false } ?? true
    }

    /// Takes the nodes that the registry names. The node in use stays in use, unless the client
    /// favours its own zone, and that zone has other nodes.
    package mutating func learn(ownZone: [Node], otherZones: [Node]) {
        let named = [Set(ownZone), Set(otherZones)].filter { !$0.isEmpty }
        guard !named.isEmpty, named != self.named else { return }
        let present = order.first
        self.named = named
        arrange()
        let kept = favourite == .given ? order : groups[0]
        if let present, kept.contains(present) { use(present) }
    }

    package mutating func use(_ node: Node) {
        failover.order = [node] + favouritesFirst(order.filter { $0 != node })
    }

    /// To be called after a failure, and after a code that is not final.
    package mutating func moveOn(from node: Node) {
        guard order.first == node else { return }
        failover.moveOn(from: node)
        failover.order = favouritesFirst(order)
    }

    /// Switches to another one of the favourite nodes, if there is another.
    package mutating func switchOver() {
        for index in groups.indices { groups[index].shuffle(using: &random) }
        if let present = order.first, let place = groups.first?.firstIndex(of: present) {
            groups[0].append(groups[0].remove(at: place))
        }
        failover.order = Array(groups.joined())
    }

    private func favouritesFirst(_ nodes: [Node]) -> [Node] {
        guard favourite == .given else { return nodes }
        return nodes.filter(given.contains) + nodes.filter { !given.contains($0) }
    }

    private mutating func arrange() {
        var known = Set<Node>()
        func add(_ nodes: [Node], atMost count: Int = .max) {
            let group = Array(nodes.filter { !known.contains($0) }.prefix(count))
            known.formUnion(group)
            if !group.isEmpty { groups.append(group) }
        }
        groups = []
        if favourite == .given { add(given) }
        for nodes in named { add(nodes.shuffled(using: &random), atMost: favourite.groupMax) }
        add(Set(given).shuffled(using: &random))
        failover.order = Array(groups.joined())
    }
}
