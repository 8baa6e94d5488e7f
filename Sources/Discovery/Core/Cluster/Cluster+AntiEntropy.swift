/// Finds and repairs the differences to a peer. Two nodes compare one digest of all that they hold,
/// then those of groups of buckets, then those of buckets, then the keys and versions in the
/// buckets that differ. A starting node differs in everything, so it learns all instances so.
extension Cluster {
    /// So many writes that have waited for a second are a backlog.
    private static let backlogMin = 32
    /// Once a link works in one direction, the peer finds that out within this time.
    private static let reconnectionTime = 6 * TimeSpan.second

    // MARK: Beginning

    @inline(__always)
    mutating func isSyncDue(with peer: PeerIndex, at now: Instant) -> Bool {
        peers[peer.index].syncDue(settings, startupSync) ?? .max <= now
    }

    /// Sends the peer this node's digest, or a ping.
    mutating func beginSync(with index: PeerIndex, _ records: RecordSource, in step: inout Step) {
        let (peer, now) = (index.index, step.now)
        guard hasStarted else {
            let question = ping(peer, in: &step)
            return peers[peer].beganSync(question, next: now + TimeSpan.second, at: now)
        }
        if let (selection, _) = peers[peer].differing.take() {
            let digests = records.bucketDigests.groups(selection)
            let groups = DigestGroups(selection: selection, digests: digests)
            peers[peer].sync = compare(groups, with: peer, records, in: &step)
            return
        }
        var next = now.addingSaturated(
            step.random.jittered(settings.comparisonInterval, downTo: 80))
        let wait = peers[peer].round == nil ? nextTry(with: peer, at: now) : peers[peer].syncDue
        next = min(next, wait ?? next)
        let isCompared = wait == nil && needsComparison(peer, records, at: now)
        planResends(to: peer, isCompared: isCompared, records)
        let request = isCompared ? compare(with: peer, records, in: &step) : ping(peer, in: &step)
        peers[peer].beganSync(request, next: next, at: now)
    }

    /// A peer that is no target is compared only while this node is starting, or cannot reach a
    /// node: the usual paths may be broken then. Where a comparison is costly, an unreachable peer
    /// is probed first.
    private func needsComparison(_ peer: Int, _ records: RecordSource, at now: Instant) -> Bool {
        if startupSync.isRunning { return true }
        if peers[peer].hasFailedCall, isDistant(peer) || peers[peer].isBilibili {
            return false
        }
        if peers[peer].target != nil || peers[peer].pacing.isTransferring(at: now) { return true }
        if peers[peer].checksIndirectly, comparesObservations(with: peer), hasManyOverdue(records) {
            return true
        }
        // At the end of a partition the nodes return one by one.
        return peers[peer].checksIndirectly && peers.contains(where: \.hasFailedCall)
            && now >= peers[peer].link.upSince + Self.reconnectionTime
    }

    /// Nil if the link is free for a comparison.
    private mutating func nextTry(with peer: Int, at now: Instant) -> Instant? {
        guard isDistant(peer), peers[peer].isReachable, !startupSync.isRunning else { return nil }
        let notBefore = peers[peer].pacing.notBefore
        return giveWay(peer, at: now) ?? (notBefore > now ? notBefore : nil)
    }

    /// A comparison would bring once more what is on its way between the two zones. Returns when to
    /// look again; nil if repair goes ahead.
    mutating func giveWay(_ peer: Int, at now: Instant) -> Instant? {
        guard isDistant(peer), !startupSync.isRunning else { return nil }
        guard isLinkBusy(to: peer, at: now) else {
            peers[peer].pacing.noteWayFree()
            return nil
        }
        return peers[peer].pacing.giveWay(at: now)
    }

    /// Whether records are queued between this node and the zone of the peer.
    func isLinkBusy(to peer: Int, at now: Instant) -> Bool {
        peers.indices.contains { other in
            guard peers[other].zone == peers[peer].zone else { return false }
            if hasBacklog(other, at: now) { return true }
            guard let report = peers[other].linkStatus, report.backlogZones.contains(zone)
            else { return false }
            // What a peer cannot send has to be fetched.
            return !report.unreachableZones.contains(zone)
                || now < peers[other].link.upSince + Self.reconnectionTime
        }
    }

    func hasBacklog(_ peer: Int, at now: Instant) -> Bool {
        isDistant(peer)
            && (peers[peer].isReachable && peers[peer].pacing.isTransferring(at: now)
                || peers[peer].outbox.writeCount >= Self.backlogMin
                    && peers[peer].outbox.nextSince ?? now < now - TimeSpan.second)
    }

    private mutating func compare(with peer: Int, _ records: RecordSource, in step: inout Step)
        -> SyncRequest
    {
        peers[peer].statistics.comparisons += 1
        // Where most buckets differ, groups would only add a round trip.
        let isGrouped = peers[peer].hasProtocol && !startupSync.isRunning
        let groups = isGrouped ? DigestGroups(digests: records.observationTotals) : nil
        return compare(groups, with: peer, records, in: &step)
    }

    private mutating func compare(
        _ groups: DigestGroups?, with peer: Int, _ records: RecordSource, in step: inout Step
    ) -> SyncRequest {
        let question = Exchange.compare(
            digest: records.digest, rules: records.ruleDigests, groups: groups)
        let flight = call(peer, question, in: &step)
        let isSecond = groups?.selection ?? 0 != 0
        return SyncRequest(flight: flight, kind: isSecond ? .buckets : .digests)
    }

    private mutating func ping(_ peer: Int, in step: inout Step) -> SyncRequest {
        var changes = Changes(isSameZone: peers[peer].zone == zone)
        changes.asksForPast = !hasStarted
        return SyncRequest(flight: call(peer, .changes(changes), in: &step), kind: .ping)
    }

    /// Pings the peers that make checks, unless something else shows that they are reachable. Only
    /// the response to changes says whether a peer can call this node, so others do not do for
    /// long.
    mutating func pingCheckers(idleFor interval: TimeSpan, in step: inout Step) {
        let now = step.now
        for peer in peers.indices where peers[peer].checksIndirectly {
            guard peers[peer].sync == nil, peers[peer].round == nil,
                now - (peers[peer].lastAnswered ?? now) >= interval
                    || now - (peers[peer].linkStatus?.time ?? .longAgo) >= 3 * interval
            else { continue }
            peers[peer].sync = ping(peer, in: &step)
        }
    }

    /// Called after a pause of this node: what the rounds have brought is outdated.
    mutating func restartRounds(at now: Instant) {
        for peer in peers.indices {
            (peers[peer].round, peers[peer].differing) = (nil, nil)
            peers[peer].syncSoon(at: now)
        }
    }
}
