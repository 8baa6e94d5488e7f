/// Which nodes are fit to be checking nodes and relays. A node that trusts no peer checks all.
extension Cluster {
    /// Results of checks travel from the peer to this node, so both directions count.
    func steadiness(of peer: Peer) -> Roster.Steadiness {
        if peer.linkStatus?.isStuttering == true { return .stuttering }
        let isSteady = peer.link.isSteady && peer.linkStatus?.unsteady.contains(address) != true
        return isSteady ? .steady : .unsteady
    }

    /// The candidates for relay: steady peers, preferably with a steady link inside their zone.
    func steadiestRelays(among able: [Int], to members: [Int]) -> [Int] {
        let steady = able.filter {
            peers[$0].link.isSteady && peers[$0].linkStatus?.isStuttering != true
        }
        let passingOn = steady.filter { relay in
            let unsteady = peers[relay].linkStatus?.unsteady ?? []
            return members.contains { $0 != relay && !unsteady.contains(peers[$0].address) }
        }
        return [passingOn, steady].first { !$0.isEmpty } ?? able
    }

    /// Whether the peer is reachable, but needs work to show that it is steady.
    func isUnproven(_ peer: PeerIndex) -> Bool {
        peers[peer.index].isReachable && peers[peer.index].link.isUnproven
    }

    /// Whether another node of this zone takes over when this one says that it stutters.
    var hasSubstitute: Bool {
        peers.contains { $0.isReachable && $0.zone == zone && $0.linkStatus?.isStuttering == false }
    }

    /// Adds what the peers need to know of this node's links.
    func describeLinks(in reply: inout ChangesReply, at now: Instant) {
        reply.unreachableZones = unreachableZones
        for peer in peers.indices {
            if !peers[peer].link.isSteady, reply.unsteady.count < 32, !isAlias(peer) {
                reply.unsteady.append(peers[peer].address)
            }
            if hasBacklog(peer, at: now) { reply.backlogZones.append(peers[peer].zone) }
        }
    }

    /// The nodes that can make checks. `own`: nil unless this node is among them.
    func checkers(own: Roster.Steadiness?) -> Roster.Nodes {
        let ownZone = Roster.zone(zone)
        var nodes = Roster.Nodes(sizes: [ownZone: 1])
        nodes.isAlone = peers.allSatisfy { $0.state == .thisNode }
        if let own {
            nodes.members.append(
                .init(id: id, zone: ownZone, address: address, callsThisNode: true, steadiness: own)
            )
        }
        let able = otherPeers.filter { !$0.isBilibili }
        // Nodes that return together stay together. Otherwise the first to settle would push the
        // others out for a moment, and each such change starts the wait for time-outs anew.
        func isSpare(_ peer: Peer) -> Bool {
            peer.zone == zone
                || able.contains {
                    $0.zone == peer.zone && $0.checksIndirectly
                        && $0.link.wasSettled(at: peer.link.upSince)
                }
        }
        for peer in able {
            let zone = Roster.zone(peer.zone)
            nodes.sizes[zone, default: 0] += 1
            guard peer.isReachable, let id = peer.node else { continue }
            // Each return of a flapping node would put off all decisions about time-outs.
            if peer.link.isFlapping, isSpare(peer) { continue }
            nodes.members.append(
                .init(
                    id: id, zone: zone, address: peer.address,
                    callsThisNode: !peer.cannotReachThisNode, steadiness: steadiness(of: peer),
                    unreachableZones: peer.linkStatus?.unreachableZones.map(Roster.zone) ?? []))
        }
        return nodes
    }
}
