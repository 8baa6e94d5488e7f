/// Decides which node makes which checks. Each node decides by itself. While they disagree on who
/// is reachable, an instance may have two owners, but it always has one.
extension Node {
    /// With a call's time-out and two reviews, a dead owner is replaced within 7 s.
    private static let pingInterval = 3 * Duration.second
    /// How long a change of the roster waits for others, because acting on it walks all checks.
    private static let rosterDelay = 100 * Duration.millisecond
    /// No more unreachable nodes are named in a response.
    private static let missedMax = 32

    mutating func reviewOwners(at now: Moment) {
        for peer in cluster.peers.indices
        where checks.declaredCount > 0 && cluster.peers[peer].canCheck {
            ping(peer, ifSilentFor: Node.pingInterval, at: now.monotonic)
        }
        updateRoster(at: now.monotonic)
        guard exchange(&roster.hasNewMembers, with: false) else { return }
        for index in checks.allIndices {
            let due = now.monotonic + cluster.random.jittered(Duration.second, downTo: 0)
            assign(index, due: due, at: now.monotonic)
            if suspicions[index] != nil {
                checks.scheduleReview(index, at: now.monotonic, now: now.monotonic)
            }
        }
    }

    /// Called when a node may have come or gone.
    mutating func noteRosterChange(at now: Int64) {
        updateRoster(at: now)
        if roster.hasNewMembers {
            showing.nextReview = min(showing.nextReview, now + Node.rosterDelay)
        }
    }

    private mutating func updateRoster(at now: Int64) {
        let ownZone = Roster.zone(settings.zone.utf8.span)
        var (members, sizes): ([Roster.Member], _) = ([], [ownZone: 1])
        if !isJoining, !isStopping {
            members.append(
                .init(
                    id: cluster.id, zone: ownZone, address: address, isWitness: true,
                    callsThisNode: true))
        }
        for (index, peer) in cluster.peers.enumerated()
        where !peer.isOlderRelease && peer.state != .thisNode && !cluster.isAlias(index) {
            let zone = Roster.zone(peer.zone.utf8.span)
            sizes[zone, default: 0] += 1
            guard peer.canCheck, let id = peer.node else { continue }
            members.append(
                .init(
                    id: id, zone: zone, address: peer.address,
                    isWitness: peer.capabilities.contains(.witness),
                    callsThisNode: !peer.missesThisNode))
        }
        roster.update(members, sizes: sizes, at: now)
    }

    /// The addresses of the peers that this node calls in vain. They make this node's share of the
    /// checks too, because they do not get its results.
    var missedPeers: [String] {
        if checks.isEmpty { return [] }
        return cluster.peers.indices.filter { cluster.peers[$0].isMissed && !cluster.isAlias($0) }
            .prefix(Node.missedMax).map { cluster.peers[$0].address }
    }

    /// Starts or stops the checks of an entry, if its owner has changed.
    mutating func assign(_ index: Int, due: Int64, at now: Int64) {
        let isOwner = owner(of: index)?.id == cluster.id
        if isOwner == checks[index].isOwned { return }
        checks.update(index) { $0.isOwned = isOwner }
        if isOwner, checks[index].progress.isEmpty { checks.start(index, due: due, now: now) }
        // The review of a witness ends its runs.
        if !isOwner, !checks.isReviewScheduled(index) { checks.stop(index) }
    }

    func owner(of index: Int, among admits: (Roster.Member) -> Bool = { _ in true })
        -> Roster.Member?
    {
        let entry = checks[index]
        return roster.owner(of: entry, key: registry.instance(at: entry.slot).key, among: admits)
    }

    /// Whether this node's evidence counts: it is the owner, or the first in line after nodes to
    /// which the instance is silent.
    func isReporter(of index: Int) -> Bool {
        if checks[index].isOwned { return true }
        guard let suspicion = suspicions[index],
            !checks[index].progress.contains(where: { $0.outcome == .skipped })
        else { return false }
        let first = owner(of: index) { member in
            let findings = suspicion.statement(of: member)?.testimony.findings ?? []
            return member.isWitness && !findings.contains(.silent) && !findings.contains(.unable)
        }
        return first?.id == cluster.id
    }

    /// host:port of the node that makes the declared checks of the instance; nil if none does.
    func checker(of slot: UInt32) -> String? {
        guard let index = checks.index(of: slot), !checks[index].isImplicit else { return nil }
        return owner(of: index)?.address
    }
}

extension Peer {
    fileprivate var canCheck: Bool { isReachable && !isOlderRelease }
}
