/// Finds and repairs the differences to a peer. Two nodes compare one digest of all that they hold,
/// then those of all buckets, then the keys and versions in the buckets that differ. A starting
/// node differs in everything, so it learns all instances in the same way.
extension Cluster {
    /// So many writes that have waited for a second are a backlog.
    private static let backlogMin = 32
    /// Once a link works in one direction, the peer finds that out within this time.
    private static let reconnectionTime = 6 * TimeSpan.second

    // MARK: Beginning

    @inline(__always)
    mutating func isSyncDue(with peer: PeerIndex, at now: Instant) -> Bool {
        peers[peer.index].syncDue(settings, bootstrap) ?? .max <= now
    }

    /// Sends the peer this node's digest, or a ping.
    mutating func beginSync(with index: PeerIndex, _ records: RecordSource, in step: inout Step) {
        let (peer, now) = (index.index, step.now)
        var next = now.addingSaturated(
            step.random.jittered(settings.comparisonInterval, downTo: 80))
        let wait = peers[peer].round == nil ? nextTry(with: peer, at: now) : peers[peer].syncDue
        next = min(next, wait ?? next)
        let isCompared = wait == nil && needsComparison(peer, at: now)
        if peers[peer].target != nil { resendUndigested(to: peer, records, at: now) }
        queryRenewals(
            of: records.leases.late, at: peer, ownZoneAs: .query, records.registry, now: now)
        let request = isCompared ? compare(with: peer, records, in: &step) : ping(peer, in: &step)
        peers[peer].beganSync(request, next: next, at: now)
    }

    /// A peer that is no target is compared only while this node is starting, or misses a node: the
    /// usual ways may be broken then. Where a comparison is costly, a missed peer is probed first.
    private func needsComparison(_ peer: Int, at now: Instant) -> Bool {
        if bootstrap.isRunning { return true }
        if peers[peer].isMissed, isDistant(peer) || peers[peer].gaps.contains(.exchange) {
            return false
        }
        if peers[peer].target != nil || peers[peer].pacing.isCopying(at: now) { return true }
        // At the end of a partition the nodes return one by one.
        return peers[peer].isWitness && peers.contains(where: \.isMissed)
            && now >= peers[peer].link.upSince + Self.reconnectionTime
    }

    /// Nil if the link is free for a comparison.
    private mutating func nextTry(with peer: Int, at now: Instant) -> Instant? {
        guard isDistant(peer), peers[peer].isReachable, !bootstrap.isRunning else { return nil }
        let notBefore = peers[peer].pacing.notBefore
        return giveWay(peer, at: now) ?? (notBefore > now ? notBefore : nil)
    }

    /// A comparison would bring once more what is on its way between the two zones. Returns when to
    /// look again; nil if repair goes ahead.
    mutating func giveWay(_ peer: Int, at now: Instant) -> Instant? {
        guard isDistant(peer), !bootstrap.isRunning else { return nil }
        let isBusy = peers.indices.contains { other in
            guard peers[other].zone == peers[peer].zone else { return false }
            if hasBacklog(other, at: now) { return true }
            guard let outlook = peers[other].outlook, outlook.hasBacklog else { return false }
            // What a peer cannot send has to be fetched.
            return !outlook.missedZones.contains(zone)
                || now < peers[other].link.upSince + Self.reconnectionTime
        }
        guard isBusy else {
            peers[peer].pacing.noteWayFree()
            return nil
        }
        return peers[peer].pacing.giveWay(at: now)
    }

    func hasBacklog(_ peer: Int, at now: Instant) -> Bool {
        isDistant(peer)
            && (peers[peer].isReachable && peers[peer].pacing.isCopying(at: now)
                || peers[peer].outbox.writeCount >= Self.backlogMin
                    && peers[peer].outbox.nextSince ?? now < now - TimeSpan.second)
    }

    private mutating func compare(with peer: Int, _ records: RecordSource, in step: inout Step)
        -> SyncRequest
    {
        peers[peer].statistics.comparisons += 1
        let digest = records.digest(in: peers[peer].version)
        let rules = RuleTable.comparedRanges.map(records.registry.traffic.rules.digest(of:))
        let flight = call(peer, .compare(digest: digest, rules: rules), in: &step)
        return SyncRequest(flight: flight, kind: .digests)
    }

    /// No digest covers verdicts, open ports or heartbeats. A store has no times of heartbeats:
    /// without them, a peer that has started would keep a recovered instance out until the next.
    private mutating func resendUndigested(to peer: Int, _ records: RecordSource, at now: Instant) {
        if peers[peer].gaps.contains(.health) { return }
        for key in records.verdictKeys { peers[peer].resends.append(key, since: now) }
        guard peers[peer].isWitness, exchange(&peers[peer].lacksHeartbeats, with: false) else {
            return
        }
        for key in records.openPortKeys { peers[peer].resends.append(key, since: now) }
        for slot in records.slotsWithinTTL(at: now) {
            queue(slot, as: .heartbeat, for: peer, at: now)
        }
    }

    private mutating func ping(_ peer: Int, in step: inout Step) -> SyncRequest {
        let changes = Changes(isSameZone: peers[peer].zone == zone)
        return SyncRequest(flight: call(peer, .changes(changes), in: &step), kind: .ping)
    }

    /// Pings the peers that make checks, unless something else shows that they are reachable. Only
    /// the response to changes says whether a peer can call this node, so others do not do for
    /// long.
    mutating func pingCheckers(silentFor interval: TimeSpan, in step: inout Step) {
        let now = step.now
        for peer in peers.indices
        where peers[peer].isReachable && !peers[peer].gaps.contains(.health) {
            guard peers[peer].sync == nil, peers[peer].round == nil,
                now - (peers[peer].lastAnswered ?? now) >= interval
                    || now - (peers[peer].outlook?.time ?? .longAgo) >= 3 * interval
            else { continue }
            peers[peer].sync = ping(peer, in: &step)
        }
    }

    /// Called after a pause of this node: what the rounds have brought is outdated.
    mutating func restartRounds(at now: Instant) {
        for peer in peers.indices {
            peers[peer].round = nil
            peers[peer].syncSoon(at: now)
        }
    }

    // MARK: Responses

    mutating func finishSync(
        _ request: SyncRequest, with index: PeerIndex, _ reply: ExchangeReply,
        _ records: RecordSource, in step: inout Step
    ) {
        let (peer, now, registry) = (index.index, step.now, records.registry)
        // Silence and verdicts are in no digest. So they are fetched at a start, and from a peer
        // that cannot call this node to send them.
        func beginRound(_ round: SyncRound, healthDiffers: Bool) {
            let wantsHealth = healthDiffers || address.isEmpty || peers[peer].missesThisNode
            (peers[peer].statistics.skipped, peers[peer].round) = (0, round)
            guard wantsHealth, peers[peer].isWitness else { return }
            peers[peer].round?.buckets.insert(registry.healthBucket, at: 0)
        }
        switch (request.kind, reply) {
        case (.digests, .same(let isComplete)):
            peers[peer].link.noteRoundTrip(of: request.flight, at: now)
            let round = SyncRound(isComplete: isComplete, buckets: [], digests: [])
            beginRound(round, healthDiffers: false)
        case (.digests, .digests(let digests, let isComplete)) where registry.canCompare(digests):
            let rest = min(8 * (now - request.flight.sent), settings.comparisonInterval / 2)
            peers[peer].pacing.notBefore = now + rest
            let digest = digests.dropFirst(registry.bucketCount).first
            let healthDiffers = digest != nil && digest != records.checks.digest
            // Passes need not be sent: a peer with older evidence sends it, and gets the newer
            // back.
            if healthDiffers, !bootstrap.isRunning || peers[peer].target != nil {
                for key in records.failingKeys { peers[peer].resends.append(key, since: now) }
            }
            if isBootstrappingFromOther(than: peer) { return }
            var round = SyncRound(
                isComplete: isComplete, buckets: registry.buckets(differingFrom: digests),
                digests: Array(digests.prefix(settings.buckets)))
            let lacking = round.buckets.count { registry.digest(of: $0) == 0 }
            peers[peer].pacing.noteLack(of: lacking, at: now)
            // The nodes of a zone then fetch different buckets, and get the rest from each other.
            if isDistant(peer) {
                let count = round.buckets.count(where: round.holdsInstances)
                round.buckets[..<count].shuffle(using: &step.random)
            }
            beginRound(round, healthDiffers: healthDiffers)
        // The peer is overloaded. A starting node asks again until its deadline.
        case (.digests, .later) where !peers[peer].gaps.contains(.exchange):
            resumeBootstrap(at: now)
        case (.ping, _): peers[peer].link.noteRoundTrip(of: request.flight, at: now)
        // A peer that cannot respond now, or one without the exchange between two fetches.
        case (.digests, _): stopWaiting(for: peer, at: now)
        }
    }
}
