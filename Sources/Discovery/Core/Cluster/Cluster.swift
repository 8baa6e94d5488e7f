/// What a node knows of its cluster.
struct Cluster {
    let id: NodeID
    var settings: ClusterSettings
    var random: SplitMix64
    /// All known peers, in ascending order of `number`.
    var peers: [Peer] = []
    var acknowledgements = Acknowledgements()
    /// The time from which this node knows all instances, monotonic. By then every client has had a
    /// lease to renew here, or another node has told everything.
    var completeFrom: Int64
    /// What this node's start waits for; nil before the start begins and after it ends.
    var joining: Joining?
    /// Whether the members are to be read again: `infra.discovery` has changed, or a refused member
    /// may find room.
    var areMembersStale = false
    /// How many announced nodes are not in `peers` because there are too many.
    var membersRefused = 0
    var clock: ClusterClock
    private(set) var lastCall: UInt64 = 0
    private var lastNumber: UInt32 = 0

    init(id: NodeID, settings: NodeSettings, seed: UInt64, now: Int64) {
        clock = ClusterClock(errorMax: settings.skewMax)
        completeFrom = now.addingSaturated(settings.lease)
        let settings = settings.cluster
        self.id = id
        self.settings = settings
        random = SplitMix64(seed: seed)
        for node in settings.configured {
            add(node.address, zone: node.zone, isConfigured: true, at: now)
        }
    }

    mutating func nextCall() -> UInt64 {
        lastCall += 1
        return lastCall
    }

    /// Adds a peer unless the address is known. Returns the peer's index, or nil if there are too
    /// many peers. A configured node always finds room.
    @discardableResult
    mutating func add(_ address: String, zone: String, isConfigured: Bool, at now: Int64) -> Int? {
        if let known = peers.firstIndex(where: { $0.address == address }) { return known }
        guard isConfigured || peers.count < settings.nodesMax else { return nil }
        lastNumber += 1
        peers.append(
            Peer(
                number: lastNumber, address: address, zone: zone, isConfigured: isConfigured,
                at: now))
        return peers.count - 1
    }

    /// Removes announced nodes that were called and have never answered: as many as are needed to
    /// make room for `count` new ones.
    mutating func makeRoom(for count: Int) {
        var surplus = peers.count + count - settings.nodesMax
        peers.removeAll { peer in
            guard surplus > 0, !peer.isConfigured, peer.state == .unknown, peer.failures > 0,
                peer.question == nil
            else { return false }
            surplus -= 1
            return true
        }
    }

    /// Forgets and returns the peers that have left the cluster.
    mutating func removeLeavers() -> [Peer] {
        let leavers = peers.filter { !$0.isMember }
        peers.removeAll { !$0.isMember }
        return leavers
    }

    /// The index of the peer that was sent the call; nil if its answer is not awaited any more.
    func peer(awaiting call: UInt64) -> Int? {
        peers.indices.first {
            peers[$0].delivery?.call == call || peers[$0].question?.call == call
                || peers[$0].inquiries.flight?.call == call
        }
    }

    /// Whether another peer is used instead of this one, because both are the same node under two
    /// addresses. The reachable address is preferred, then the one that the node has announced.
    func isAlias(_ index: Int) -> Bool {
        guard let node = peers[index].node else { return false }
        return peers.indices.contains { other in
            if other == index || peers[other].node != node { return false }
            if peers[other].isReachable != peers[index].isReachable {
                return peers[other].isReachable
            }
            let isAnnounced = peers[index].announced != nil
            if (peers[other].announced != nil) != isAnnounced { return !isAnnounced }
            return other < index
        }
    }

    /// Whether every reachable target has acknowledged everything.
    var isFlushed: Bool {
        peers.allSatisfy { peer in
            peer.target == nil || !peer.isReachable
                || (peer.outbox.isEmpty && peer.delivery == nil)
        }
    }
}

extension Node {
    /// The cluster's part of a step, after the inputs have been applied.
    mutating func advanceCluster(to now: Moment) {
        if cluster.areMembersStale { updateMembers(at: now) }
        expireAcknowledgements(at: now.monotonic)
        for peer in cluster.peers.indices { proceed(with: peer, at: now) }
        finishJoining(at: now)
        for peer in cluster.peers.indices where isToBeAsked(peer) {
            if cluster.peers[peer].questionDue <= now.monotonic { ask(peer, at: now) }
        }
        for peer in cluster.peers.indices { deliver(to: peer, at: now) }
        if checks.isEmpty { return }
        for peer in cluster.peers.indices { sendInquiries(to: peer, at: now.monotonic) }
    }

    /// Whether the peer may be asked a question. A starting node asks only those configured nodes
    /// that may still tell it everything.
    @inline(__always)
    private func isToBeAsked(_ peer: Int) -> Bool {
        guard hasStarted, cluster.peers[peer].question == nil,
            cluster.peers[peer].comparison == nil
        else { return false }
        return cluster.joining?.waiting.contains(cluster.peers[peer].number) ?? true
    }

    /// When the cluster needs a step, monotonic. Mutating only so that no call copies the node.
    mutating func clusterDue() -> Int64? {
        var due = cluster.acknowledgements.nextDue
        func consider(_ time: Int64?) {
            if let time { due = min(due ?? time, time) }
        }
        consider(cluster.joining?.deadline)
        for peer in cluster.peers.indices where isToBeAsked(peer) {
            consider(cluster.peers[peer].questionDue)
        }
        for peer in cluster.peers.indices {
            consider(deliveryDue(of: peer))
            if cluster.peers[peer].comparison?.records.isEmpty == false { consider(.min) }
        }
        return due
    }
}
