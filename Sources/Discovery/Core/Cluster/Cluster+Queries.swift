/// Asks the peers for later heartbeats of overdue instances. That helps if the path by which
/// heartbeats reach this node is broken, or slow.
extension Cluster {
    /// Called when the instances become overdue. Those of this zone, or of a zone without nodes, go
    /// first, because no horizon protects them.
    mutating func queryRenewals(of slots: [Slot], _ leases: Leases, at now: Instant) {
        for peer in peers.indices {
            queryRenewals(of: slots, at: peer, ownZoneAs: .urgent, leases, now: now)
        }
        let others = withholdingPeers.filter { peers[$0].target == nil && !lags($0, at: now) }
        queryRenewals(of: slots, at: others, now: now)
    }

    /// The peers of other zones that respond, but say that their own calls to this node fail. Their
    /// clients' heartbeats get here only in responses.
    var withholdingPeers: [Int] {
        peers.indices.filter {
            peers[$0].zone != zone && peers[$0].linkStatus?.unsteady.contains(address) == true
        }
    }

    mutating func queryRenewals(of slots: [Slot], at asked: [Int], now: Instant) {
        for peer in asked {
            for slot in slots { queue(slot, as: .query, for: peer, at: now) }
        }
    }

    /// Whether queries wait for the relay of the peer's zone.
    private func lags(_ peer: Int, at now: Instant) -> Bool {
        horizons(at: now).contains { $0.zone.elementsEqual(peers[peer].zone.utf8) }
    }

    /// A peer that is no target is asked only about the instances of its own zone, and not while
    /// the same queries wait for the relay there.
    mutating func queryRenewals(
        of slots: [Slot], at peer: Int, ownZoneAs kind: RenewalQueue.Kind, _ leases: Leases,
        now: Instant
    ) {
        let (isTarget, there) = (peers[peer].target != nil, Array(peers[peer].zone.utf8))
        guard isTarget || peers[peer].checksIndirectly && !lags(peer, at: now) else { return }
        let remote = slots.isEmpty ? [] : zones.dropFirst()
        for slot in slots {
            let home = leases.zone(of: slot)
            guard isTarget || home.elementsEqual(there) else { continue }
            queue(
                slot, as: remote.contains { home.elementsEqual($0.utf8) } ? .query : kind,
                for: peer, at: now)
        }
    }

    /// The zones whose relays have owed responses to queries for over a second, and are getting on.
    func horizons(at now: Instant) -> [Stability.Horizon] {
        peers.indices.compactMap { peer in
            // A batch that has not timed out is still getting through, however slowly.
            let lastChance = peers[peer].batches.first?.flight.sent ?? now
            guard peers[peer].target == .relay, peers[peer].link.makesProgress(at: lastChance),
                let since = peers[peer].queriesSince,
                since + TimeSpan.second < now
            else { return nil }
            return Stability.Horizon(zone: Array(peers[peer].zone.utf8), time: since)
        }
    }
}
