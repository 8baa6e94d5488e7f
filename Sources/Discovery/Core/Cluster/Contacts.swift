/// The targets: the nodes that are told of every write made here.
///
/// All other nodes of this zone are targets, and one node in every other zone. That node is the
/// contact of its zone: it passes on what it is told to the other nodes there.
extension Node {
    mutating func chooseTargets(at now: Int64) {
        var targets: [Peer.Target?] = cluster.peers.map { _ in nil }
        var zones: [String] = []
        for index in cluster.peers.indices {
            let peer = cluster.peers[index]
            guard peer.isWorthTelling, !cluster.isAlias(index) else { continue }
            if peer.zone == settings.zone {
                targets[index] = .ownZone
            } else if !zones.contains(peer.zone) {
                zones.append(peer.zone)
                targets[contact(in: peer.zone) ?? index] = .contact
            }
        }
        let former = cluster.peers.indices.filter { cluster.peers[$0].target != nil }
        for index in cluster.peers.indices { cluster.peers[index].target = targets[index] }
        for index in former where targets[index] == nil { handOver(index, at: now) }
    }

    /// Returns the contact of another zone; nil if the zone has none yet and no node there is
    /// reachable. The contact stays the same while it is reachable. But a Go node is replaced
    /// by a reachable node of this project, which understands how old a renewal is, and a node of
    /// release 1.0 by one that passes health on. A new contact is chosen by a hash that differs
    /// from node to node, so that not all nodes tell the same one.
    private func contact(in zone: String) -> Int? {
        let members = cluster.peers.indices.filter {
            cluster.peers[$0].zone == zone && cluster.peers[$0].isWorthTelling
                && !cluster.isAlias($0)
        }
        let present = members.first { cluster.peers[$0].target != nil }
        let reachable = members.filter { cluster.peers[$0].isReachable }
        let own = reachable.filter { cluster.peers[$0].node != nil }
        let current = own.filter { !cluster.peers[$0].isOlderRelease }
        let candidates = [current, own].first { !$0.isEmpty } ?? reachable
        if let present, candidates.isEmpty || candidates.contains(present) { return present }
        return candidates.min { rank($0) < rank($1) }
    }

    private func rank(_ peer: Int) -> UInt64 {
        let address = Array(cluster.peers[peer].address.utf8)
        return ByteHash.join(cluster.id.rawValue, ByteHash.common.wide(address.span))
    }

    /// Called when the peer stops being a target. Changes that it has not acknowledged go to its
    /// replacement: the new contact of its zone, or the same node under its other address.
    private mutating func handOver(_ peer: Int, at now: Int64) {
        takeBackDelivery(from: peer, at: now)
        var outbox = cluster.peers[peer].outbox
        cluster.peers[peer].outbox = Outbox()
        cluster.peers[peer].resends = Outbox()
        cluster.peers[peer].statistics.divergent = 0
        let (zone, node) = (cluster.peers[peer].zone, cluster.peers[peer].node)
        let heir = cluster.peers.indices.first { index in
            let other = cluster.peers[index]
            return switch other.target {
            case .ownZone: node != nil && other.node == node
            case .contact: other.zone == zone
            case nil: false
            }
        }
        guard let heir else { return dropped(outbox.dropWrites(), for: peer) }
        acknowledge(outbox.releaseWaiting())
        cluster.peers[heir].outbox.absorb(outbox)
        // The former contact may not have passed on everything. A comparison finds what is missing.
        cluster.peers[heir].askSoon(at: now)
    }
}
