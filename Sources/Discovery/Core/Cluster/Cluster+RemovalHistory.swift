/// What the peers have said of the removals before now.
extension Cluster {
    /// Behind a load balancer, this node and others may respond at one address in turn.
    private var seeds: [Peer] {
        peers.filter { $0.isConfigured && ($0.state != .thisNode || $0.past != nil) }
    }

    var hearing: StoreVerdict.Hearing {
        var hearing = StoreVerdict.Hearing()
        hearing.responses = seeds.compactMap(\.past)
        hearing.failed = seeds.count { $0.past == nil && $0.hasFailedCall }
        hearing.pending = seeds.count - hearing.responses.count - hearing.failed
        hearing.hasNames = settings.hasSeedNames
        return hearing
    }

    var silentSeeds: [String] { seeds.filter { $0.past == nil }.map(\.address) }

    func hasHistory(_ peer: PeerIndex) -> Bool { peers[peer.index].past?.hasHistory == true }

    var hasCopiedHistory: Bool { tombstonesAfter == nil }

    /// Whether this node and at least half of its other seeds are new, and no peer may have
    /// history. `isComplete`: a node that is alone needs that, because other nodes may have it as
    /// their seed.
    func isNew(isComplete: Bool) -> Bool {
        let reachable = otherPeers.filter(\.isReachable)
        guard reachable.allSatisfy({ $0.past?.hasHistory == false }) else { return false }
        let new = reachable.count { $0.past?.hasLostStore == false }
        let missing = otherPeers.count { $0.isConfigured && !$0.isReachable }
        return new >= missing + reachable.count - new && (new > 0 || isComplete)
    }

    mutating func askSeeds() { startupSync = .asking }

    /// The responses that are still to come are dropped.
    mutating func stopAsking() {
        startupSync = .notBegun
        for peer in peers.indices { peers[peer].sync = nil }
    }

    mutating func noteTombstonesKnown(until version: RecordVersion) {
        tombstonesAfter = tombstonesAfter.map { max($0, version) }
    }
}
