/// The relay of writes inside and between zones.
///
/// The node that accepts a write sends it to its *targets*: all other nodes of its zone, and one
/// node in every other zone. That node is the *relay*, and passes the write on within its zone.
extension Peer {
    /// Whether this node sends the peer a write that has come from `sender`. A write crosses at
    /// most one border between zones and then one link inside a zone, so it never comes back.
    func receivesWrites(from sender: Sender) -> Bool {
        switch sender {
        case .client: target != nil
        case .otherZone: target == .ownZone
        case .ownZone: false
        }
    }
}

extension Cluster {
    mutating func chooseTargets(_ registry: Registry, in step: inout Step) {
        var targets: [Peer.Target?] = peers.map { _ in nil }
        var zones: [String] = []
        for (index, peer) in peers.enumerated() where peer.keepsChanges && !isAlias(index) {
            if peer.zone == zone {
                targets[index] = .ownZone
            } else if !zones.contains(peer.zone) {
                zones.append(peer.zone)
                targets[relay(in: peer.zone) ?? index] = .relay
            }
        }
        let former = peers.indices.filter { peers[$0].target != nil }
        for index in peers.indices { peers[index].target = targets[index] }
        for index in former where targets[index] == nil { handOver(index, registry, in: &step) }
    }

    /// Nil if the zone has no relay yet and no node there is reachable. The relay stays the same
    /// while it is reachable, unless another node is steadier or can do more. A new one is chosen
    /// by a hash that differs from node to node, so that not all nodes choose the same.
    private func relay(in zone: String) -> Int? {
        let members = peers.indices.filter {
            peers[$0].zone == zone && peers[$0].keepsChanges && !isAlias($0)
        }
        let present = members.first { peers[$0].target != nil }
        let reachable = members.filter { peers[$0].isReachable }
        // A bilibili node would drop what it does not know, such as drains and reports.
        let withProtocol = reachable.filter { peers[$0].hasProtocol }
        let able = withProtocol.isEmpty ? reachable : withProtocol
        let candidates = steadiestRelays(among: able, to: reachable)
        if let present, candidates.isEmpty || candidates.contains(present) { return present }
        return candidates.min { tieBreak($0) < tieBreak($1) }
    }

    private func tieBreak(_ peer: Int) -> UInt64 {
        let address = Array(peers[peer].address.utf8)
        return ByteHash.join(id.rawValue, ByteHash.common.wide(address.span))
    }

    /// Called when the peer stops being a target. Changes that it has not acknowledged go to its
    /// replacement: the new relay of its zone, or the same node under its other address.
    private mutating func handOver(_ peer: Int, _ registry: Registry, in step: inout Step) {
        requeueBatches(of: peer, registry, in: &step)
        var outbox = exchange(&peers[peer].outbox, with: Outbox())
        let renewals = exchange(&peers[peer].renewals, with: RenewalQueue())
        peers[peer].resends = Resends()
        peers[peer].statistics.divergent = 0
        let (zone, node) = (peers[peer].zone, peers[peer].node)
        let nextRelay = peers.firstIndex { other in
            switch other.target {
            case .ownZone: node != nil && other.node == node
            case .relay: other.zone == zone
            case nil: false
            }
        }
        guard let nextRelay else { return abandon(outbox.dropWrites(), at: peer, in: &step) }
        acknowledge(outbox.releaseWaiting(), in: &step)
        peers[nextRelay].outbox.absorb(outbox)
        peers[nextRelay].renewals.absorb(renewals)
        // The former relay may not have passed on everything. Anti-entropy finds what is missing.
        peers[nextRelay].syncSoon(at: step.now)
    }
}
