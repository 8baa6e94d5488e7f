/// What clients, operators and tests are shown of the cluster.
extension Cluster {
    /// `/nodes`: this node and the others, and whether they are reachable.
    func nodes(ofAllZones: Bool) -> [NodeEntry] {
        let listed = otherPeers.filter { ofAllZones || $0.zone == zone }
        return [NodeEntry(address: address, status: 0, zone: zone)]
            + listed.map { peer in
                // A node that has not been called yet counts as reachable.
                NodeEntry(
                    // In the route `nodes`, a peer is up unless its last call has failed.
                    address: peer.address, status: peer.isReachable || !peer.hasFailedCall ? 0 : 1,
                    zone: peer.zone, isRefusing: ofAllZones && peer.isRefusing)
            }
    }

    var targetAddresses: [String] { peers.filter { $0.target != nil }.map(\.address) }
    var waitingWrites: Int { acks.count }
    var lastUnstoredWrite: Instant { acks.lastUnstored }
    var membersRefused: Int { refusedCount }

    /// Roughly the memory of all that waits for the peers.
    var byteCount: Int {
        mutating get {
            var count = 0
            for peer in peers.indices {
                count += peers[peer].outbox.writeCount * Outbox.writeBytes
                count += peers[peer].renewals.count * SlotQueue.entryBytes
                count += peers[peer].resends.count * SlotQueue.entryBytes
            }
            return count
        }
    }

    /// Whether every reachable target has acknowledged everything.
    var isFlushed: Bool {
        peers.allSatisfy {
            $0.target == nil || !$0.isReachable
                || ($0.outbox.isEmpty && $0.renewals.count == 0 && $0.batches.isEmpty)
        }
    }

    /// Sorted by address.
    func reports(at now: Instant) -> [PeerReport] {
        peers.filter { $0.state != .thisNode }.map { peer in
            var report = PeerReport(address: peer.address, zone: peer.zone)
            report.isReachable = peer.isReachable
            report.isRefusing = peer.isRefusing
            report.isConfigured = peer.isConfigured
            report.statistics = peer.statistics
            report.age = peer.lastAnswered.map { max(.zero, now - $0) }
            report.kind = peer.isBilibili ? .bilibili : peer.hasProtocol ? .own : .unknown
            (report.roundTrip, report.clockOffset) = (peer.link.roundTrip, peer.clockOffset)
            report.isSteady = peer.isReachable && steadiness(of: peer) == .steady
            let underWay = peer.batches.flatMap(\.writes)
            report.isTarget = peer.target != nil
            report.writesQueued = peer.outbox.writeCount + underWay.count
            report.writesUnderWay = underWay.count
            report.renewalsQueued = peer.renewals.count
            report.resendsQueued = peer.resends.count
            guard report.isTarget else { return report }
            report.heartbeatLag = now - (peer.queriesSince ?? now)
            report.lag = underWay.reduce(peer.outbox.lag(at: now)) { max($0, now - $1.write.since) }
            return report
        }.sorted { $0.address < $1.address }
    }
}
