/// The nodes that can make checks, as one node sees them. Zones are hashes of their names.
struct Roster {
    /// The checking node is one of the steadiest.
    enum Steadiness: Comparable { case stuttering, unsteady, steady }

    struct Member: Equatable {
        let id: NodeID
        let zone: UInt64
        let address: String
        /// False if its calls to this node fail: then this node would never get its results.
        let callsThisNode: Bool
        var steadiness = Steadiness.steady
        /// The zones of which the node reaches no node.
        var unreachableZones: [UInt64] = []
    }

    /// The cluster at one moment.
    struct Nodes {
        var members: [Member] = []
        /// How many nodes each zone has, reachable or not.
        var sizes: [UInt64: Int] = [:]
        /// Whether no other node is known, of whatever kind.
        var isAlone = true
    }

    /// The nodes of one zone, or all.
    private struct Group {
        /// The reachable nodes.
        var members: [Member] = []
        var changed: Instant
        var majoritySince: Instant?
        /// The most members at once, as far as they are still known or `forgotten`.
        var peak = 0
        /// Members that are no seeds, and were evicted while they were unreachable. They may be
        /// behind a partition, which must not make a majority of the rest. A node that joins takes
        /// the place of one of them, and a restart clears the count.
        var forgotten = 0
    }

    /// The nodes that this one asks about an instance.
    struct Panel {
        let members: [Member]
        /// Whether no node of the instance's zone is reachable, so that the others relay what they
        /// have been told.
        let isRelayed: Bool
        let hasThisNode: Bool
        /// Whether the members are the reachable nodes of the instance's zone.
        var isLocal = false
    }

    let ownID: NodeID
    /// host:port of this node; empty until it listens.
    var ownAddress = ""
    /// The reachable nodes that can make checks, and this node while it serves.
    private(set) var members: [Member] = []
    /// The zones with a node that could make checks, reachable or not. No result depends on the
    /// table's order.
    private var zones: [UInt64: Group] = [:]
    private var all: Group
    /// Whether checking nodes are to be chosen again.
    var hasNewMembers = false
    private(set) var isAlone = true

    init(ownID: NodeID, now: Instant) { (self.ownID, all) = (ownID, Group(changed: now)) }

    static func zone(_ name: Span<UInt8>) -> UInt64 { ByteHash.common.wide(name) }
    static func zone(_ name: String) -> UInt64 { zone(name.utf8.span) }

    mutating func update(_ nodes: Nodes, at now: Instant) {
        let (new, sizes) = (nodes.members, nodes.sizes)
        isAlone = nodes.isAlone
        func updated(_ old: Group?, _ members: [Member], size: Int) -> Group {
            let isSame = old?.members.map(\.address) == members.map(\.address)
            let peak = max(members.count, min(old?.peak ?? 0, size + (old?.forgotten ?? 0)))
            return Group(
                members: members,
                changed: isSame ? old?.changed ?? now : now,
                majoritySince: members.count * 2 > max(size, peak)
                    ? old?.majoritySince ?? now : nil,
                peak: peak, forgotten: max(0, peak - size))
        }
        if new != members || Set(sizes.keys) != Set(zones.keys) { hasNewMembers = true }
        members = new
        all = updated(all, new, size: sizes.values.reduce(0, +))
        zones = Dictionary(
            uniqueKeysWithValues: sizes.map { zone, size in
                (zone, updated(zones[zone], new.filter { $0.zone == zone }, size: size))
            })
    }

    /// Called when an unreachable node is forgotten, before the next `update`.
    mutating func noteForgotten(in zone: UInt64) {
        all.forgotten += 1
        zones[zone]?.forgotten += 1
    }

    /// Other zones step in only for a zone without nodes that can make checks: if a zone is cut
    /// off, they could not reach its instances either.
    private func serves(_ member: Member, _ entry: CheckedInstance) -> Bool {
        member.zone == entry.zone || !knows(entry.zone)
    }

    /// The node that the source names, in any zone: only it can call that address.
    private func host(of entry: CheckedInstance) -> Member? {
        entry.source.localNode.flatMap { node in
            members.first { node.elementsEqual($0.address.utf8) }
        }
    }

    /// Rendezvous hashing, so a node that comes or goes moves only its own share. Nodes may
    /// disagree on who is steady.
    func checkingNode(
        of entry: CheckedInstance, prefersSteady: Bool = true,
        among admits: (Member) -> Bool = { _ in true }
    ) -> Member? {
        if let host = host(of: entry), admits(host) { return host }
        let hash = ByteHash.common.wide(entry.key.packed.span)
        var best: (member: Member, rank: (Steadiness, UInt64))?
        for member in members where serves(member, entry) && member.callsThisNode && admits(member)
        {
            let rank = (
                prefersSteady ? member.steadiness : .steady, ByteHash.join(hash, member.id.rawValue)
            )
            if rank >= best?.rank ?? rank { best = (member, rank) }
        }
        return best?.member
    }

    /// The reachable nodes that can find out for themselves whether the instance answers.
    func panel(of entry: CheckedInstance) -> Panel {
        let host = host(of: entry)
        if host?.zone ?? entry.zone == entry.zone, let local = zones[entry.zone]?.members,
            !local.isEmpty
        {
            let hasThisNode = local.contains { $0.id == ownID }
            return Panel(members: local, isRelayed: false, hasThisNode: hasThisNode, isLocal: true)
        }
        let near = members.filter { serves($0, entry) || $0 == host }
        let others = near.isEmpty ? members.filter { mayRelay($0, entry.zone) } : near
        return Panel(
            members: others, isRelayed: near.isEmpty, hasThisNode: near.contains { $0.id == ownID })
    }

    private func mayRelay(_ member: Member, _ zone: UInt64) -> Bool {
        member.id != ownID && !member.unreachableZones.contains(zone)
    }

    /// The nodes outside the panel that must be told of its results, because they read no log.
    func bystanders(of entry: CheckedInstance, _ panel: Panel) -> [Member] {
        if panel.isRelayed { return [] }
        guard panel.isLocal else { return members.filter { !panel.members.contains($0) } }
        return members.filter { $0.zone != entry.zone && $0.unreachableZones.contains(entry.zone) }
    }

    func knows(_ zone: UInt64) -> Bool { zones[zone] != nil }

    /// Equal at two nodes that reach the same nodes of the zone.
    func digest(of zone: UInt64) -> UInt64 {
        zones[zone]?.members.reduce(0) { $0 ^ $1.id.rawValue } ?? 0
    }

    /// When the nodes to ask about the zone's instances last changed.
    func lastChange(in zone: UInt64) -> Instant {
        guard let group = zones[zone], !group.members.isEmpty else { return all.changed }
        return group.changed
    }

    /// Since when most nodes that serve the zone have been reachable; nil if they are not.
    func majoritySince(in zone: UInt64) -> Instant? { (zones[zone] ?? all).majoritySince }
}
