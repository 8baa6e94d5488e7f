/// The position of a peer. It is valid until the members are next updated.
struct PeerIndex: Equatable {
    let index: Int
}

/// What a node knows of its peers, and all that it sends them.
///
/// The cluster reads records and changes none: the `Node` merges what arrives. The cluster's other
/// files have one subject each.
struct Cluster {
    let id: NodeID
    let zone: String
    let overdueAfter: TimeSpan
    private(set) var settings: ClusterSettings
    /// host:port that clients and peers reach this node at; empty until it listens.
    private(set) var address = ""
    private(set) var lastCall: UInt64 = 0
    private var lastNumber: UInt32 = 0

    /// In ascending order of `number`.
    var peers: [Peer] = []
    var acks = AckTracker()
    var clock: ClusterClock
    var startupSync = StartupSync.notBegun
    /// The node may lack the tombstones of permanent instances after this version. Nil once a peer
    /// with history has sent them, and all its other records before.
    var tombstonesAfter: RecordVersion? = .zero
    /// Whether the members are to be read again: `infra.discovery` has changed, or a refused member
    /// may find room.
    var areMembersStale = false
    /// How many announced nodes are not in `peers` because there are too many.
    var refusedCount = 0
    /// Before this time there may have been a partition that `peers` does not show: the node was
    /// down, or has forgotten an unreachable peer.
    var knowsPeersSince: Instant

    init(id: NodeID, settings: NodeSettings, now: Instant) {
        (self.id, zone, overdueAfter) = (id, settings.zone, settings.overdueAfter)
        self.settings = settings.cluster
        clock = ClusterClock(errorMax: settings.skewMax)
        knowsPeersSince = settings.cluster.configured.isEmpty ? .min : now
        addSeeds(at: now)
    }

    mutating func addSeeds(at now: Instant) {
        for node in settings.configured {
            add(node.address, zone: node.zone, isConfigured: true, at: now)
        }
    }

    mutating func announce(_ address: String) { self.address = address }

    mutating func nextCall() -> UInt64 {
        lastCall += 1
        return lastCall
    }

    mutating func setSettings(_ new: ClusterSettings) { settings = new }

    /// Adds a peer unless the address is known. Returns the peer's index, or nil if there are too
    /// many peers. A configured node always finds room.
    @discardableResult
    mutating func add(_ address: String, zone: String, isConfigured: Bool, at now: Instant) -> Int?
    {
        if let known = peers.firstIndex(where: { $0.address == address }) { return known }
        guard isConfigured || peers.count < settings.nodesMax else { return nil }
        lastNumber += 1
        peers.append(
            Peer(
                number: lastNumber, address: address, zone: zone, isConfigured: isConfigured,
                link: PeerLink(settings), syncDue: now))
        return peers.count - 1
    }

    // MARK: Reading

    @inline(__always)
    var peerCount: Int { peers.count }

    func address(of peer: PeerIndex) -> String { peers[peer.index].address }
    func isInOwnZone(_ peer: PeerIndex) -> Bool { peers[peer.index].zone == zone }
    func isBilibili(_ peer: PeerIndex) -> Bool { peers[peer.index].isBilibili }

    /// One stranger among the seeds does not make this node the stranger.
    var isRefusedBySeeds: Bool {
        peers.contains { $0.isConfigured && $0.state == .refusing(.notAdmitted) }
            && !peers.contains { $0.isConfigured && $0.state == .reachable }
    }

    var hasBilibiliPeer: Bool { peers.contains(where: \.isBilibili) }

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

    func isDistant(_ peer: Int) -> Bool { peers[peer].isDistant(from: zone) }

    /// One index for each other node.
    var others: [Int] { peers.indices.filter { peers[$0].state != .thisNode && !isAlias($0) } }

    var otherPeers: [Peer] { others.map { peers[$0] } }

    func wall(at instant: Instant) -> WallTime { clock.wall(at: instant) }

    @inline(__always)
    var hasOtherZone: Bool { peers.indices.contains { peers[$0].zone != zone } }

    /// The zone of the node with this address; nil if that is no member.
    func zone(ofOrigin origin: [UInt8]) -> String? {
        if origin.isEmpty { return nil }
        if origin.elementsEqual(address.utf8) { return zone }
        return peers.indices.first { origin.elementsEqual(peers[$0].address.utf8) }.map {
            peers[$0].zone
        }
    }

    /// The zones of all nodes, this one's first.
    var zones: [String] { [zone] + Set(peers.map(\.zone)).subtracting([zone]).sorted() }

    var hasPeers: Bool { peers.contains { $0.state != .thisNode } }

    /// Whether this node calls a peer in vain.
    var hasUnreachablePeer: Bool {
        peers.indices.contains { peers[$0].hasFailedCall && !isAlias($0) }
    }

    /// Whether a peer may lack the last write of the key.
    func mayHaveMissed(_ key: InstanceKey) -> Bool {
        peers.contains { $0.hasFailedCall || $0.isPending(key) }
    }

    /// The same for a write at `time`, with the nodes that are no peers any more.
    func mayHaveMissed(_ key: InstanceKey, writtenAt time: Instant) -> Bool {
        time < knowsPeersSince || mayHaveMissed(key)
    }

    /// The addresses of the peers that this node calls in vain; no more than fit into a response.
    var missedAddresses: [String] {
        peers.indices.filter { peers[$0].hasFailedCall && !isAlias($0) }.prefix(32).map {
            peers[$0].address
        }
    }

    /// The other zones of which this node reaches no node, sorted. A zone whose nodes are still to
    /// answer their first call is among them, so that a starting node vouches for none.
    var unreachableZones: [String] {
        let missed = peers.indices.filter { index in
            !peers[index].isReachable && peers[index].state != .thisNode
                && peers[index].zone != zone
                && !peers.indices.contains {
                    peers[$0].isReachable && peers[$0].zone == peers[index].zone
                }
        }
        return missed.isEmpty ? [] : Set(missed.map { peers[$0].zone }).sorted()
    }

    /// The zones that no reachable peer reaches either, as far as the peers have said.
    func unreachedZones() -> [LostZones.Unreached] {
        let reporters = peers.filter(\.checksIndirectly).compactMap(\.linkStatus)
        return unreachableZones.filter { name in
            reporters.allSatisfy { $0.unreachableZones.contains(name) }
        }
        .map { name in
            LostZones.Unreached(
                zone: Roster.zone(name),
                wasNeverReached: !reporters.isEmpty
                    && peers.allSatisfy { $0.zone != name || $0.lastAnswered == nil })
        }
    }

    // MARK: Time

    /// The time that the node works with; see `ClusterClock`.
    @inline(__always)
    mutating func readClock(_ moment: Moment) -> Moment {
        let isAlone = !peers.contains { $0.clockOffset != nil && $0.state != .thisNode }
        return clock.read(moment, isAlone: isAlone)
    }

    @inline(__always)
    mutating func takeRedating(at wall: WallTime, _ now: Instant) -> Redating? {
        clock.takeRedating(at: wall, now)
    }

    mutating func noteStored(version: RecordVersion, at now: Instant) {
        clock.noteStored(version.time, at: now)
    }

    @inline(__always)
    func storeTime(at now: Instant) -> WallTime { clock.storeTime(at: now) }

    /// What this machine's clock shows at that time.
    func machineTime(at wall: WallTime) -> WallTime { wall - clock.correction }

    /// Mutating only so that no call copies the cluster.
    mutating func nextDue() -> Instant? {
        var due = earlier(acks.nextDue, startupSync.deadline)
        for peer in peers.indices {
            due = earlier(due, peers[peer].nextDue(settings, startupSync, from: zone))
        }
        return due
    }
}
