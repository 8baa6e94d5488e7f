/// What the peers have said of the removals before now.
extension Cluster {
    private var seeds: [Peer] { peers.filter { $0.isConfigured && $0.state != .thisNode } }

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

    /// Whether all seeds are reachable, and no peer has history.
    var isWithoutHistory: Bool {
        others.allSatisfy { peers[$0].isReachable || !peers[$0].isConfigured }
            && !peers.contains { $0.isReachable && $0.past?.hasHistory == true }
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
