/// The nodes that can make checks, as one node sees them.
struct Roster: Equatable {
    struct Member: Equatable {
        let id: NodeID
        let zone: [UInt8]
        let address: String
    }

    /// The reachable nodes that can make checks, and this node while it serves.
    var members: [Member] = []
    /// The zones with a node that could make checks, reachable or not.
    var zones: Set<[UInt8]> = []

    /// Rendezvous hashing among the nodes of the instance's zone, so a node that comes or goes
    /// moves only its own share. Other zones step in only for a zone without such nodes: if one is
    /// cut off, they could not reach its instances either.
    ///
    /// The node that a `source` names comes first in any zone: only it can call that address.
    func owner(of key: InstanceKey, source: [UInt8]) -> Member? {
        let zone = Array(key.packed[key.zone.range])
        let (isServed, hash) = (zones.contains(zone), ByteHash.common.wide(key.packed.span))
        let near = members.lazy.filter { !isServed || $0.zone == zone }
        if source.count > 16,
            let own = members.first(where: { source[16...].elementsEqual($0.address.utf8) })
        {
            return own
        }
        return near.max {
            ByteHash.join(hash, $0.id.rawValue) < ByteHash.join(hash, $1.id.rawValue)
        }
    }
}

/// Decides which node makes which checks. Each node decides by itself. While they disagree on who
/// is reachable, an instance may have two owners, but it always has one.
extension Node {
    /// With a call's time-out and two reviews, a dead owner is replaced within 7 s.
    private static let pingInterval = 3 * Duration.second

    mutating func reviewOwners(at now: Moment) {
        for peer in cluster.peers.indices where cluster.peers[peer].canCheck {
            ping(peer, ifSilentFor: Node.pingInterval, at: now.monotonic)
        }
        if !updateRoster() { return }
        for index in checks.allIndices {
            let due = now.monotonic + cluster.random.jittered(Duration.second, downTo: 0)
            assign(index, due: due, at: now.monotonic)
        }
    }

    /// Returns whether the roster has changed.
    private mutating func updateRoster() -> Bool {
        var new = Roster(zones: [Array(settings.zone.utf8)])
        if !isJoining, !isStopping {
            new.members = [.init(id: cluster.id, zone: Array(settings.zone.utf8), address: address)]
        }
        for peer in cluster.peers where !peer.isOlderRelease && peer.state != .thisNode {
            new.zones.insert(Array(peer.zone.utf8))
            guard peer.canCheck, let id = peer.node else { continue }
            new.members.append(.init(id: id, zone: Array(peer.zone.utf8), address: peer.address))
        }
        return exchange(&roster, with: new) != new
    }

    /// Starts or stops the checks of an entry, if its owner has changed.
    mutating func assign(_ index: Int, due: Int64, at now: Int64) {
        // Nobody has reviewed the roster while there were no checks.
        if checks.checkCount == checks[index].checks.count { _ = updateRoster() }
        let key = registry.instance(at: checks[index].slot).key
        let isOwner = roster.owner(of: key, source: checks[index].source)?.id == cluster.id
        if isOwner == checks[index].isOwned { return }
        if isOwner { checks.own(index, due: due, now: now) } else { checks.disown(index) }
    }

    /// host:port of the node that makes the checks of the instance; nil if none does.
    func checker(of slot: UInt32) -> String? {
        guard checks.index(of: slot) != nil else { return nil }
        return roster.owner(of: registry.instance(at: slot).key, source: source(of: slot))?.address
    }
}

extension Peer {
    fileprivate var canCheck: Bool { isReachable && !isOlderRelease }
}
