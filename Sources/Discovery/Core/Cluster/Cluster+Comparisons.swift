/// Takes the response to a sync, and begins a round for the buckets that differ.
extension Cluster {
    /// The writes that were on their way to or from another zone have arrived after this time.
    private static let transitTime = TimeSpan.second

    mutating func finishSync(
        _ request: SyncRequest, with index: PeerIndex, _ reply: ExchangeReply,
        _ records: RecordSource, in step: inout Step
    ) {
        let (peer, now) = (index.index, step.now)
        func take(_ digests: [UInt64], observed: [Int]?, isComplete: Bool) {
            let rest = min(8 * (now - request.flight.sent), settings.comparisonInterval / 2)
            peers[peer].pacing.notBefore = now + rest
            let health = resend(observed, by: digests, to: peer, records)
            if isSyncingFromOther(than: peer) { return }
            let round = makeRound(
                digests, isComplete: isComplete, peer, records.registry, in: &step)
            begin(round, fetching: health, with: peer, records.registry)
        }
        switch (request.kind, reply) {
        case (.ping, _):
            peers[peer].link.noteRoundTrip(of: request.flight, at: now)
            resumeStartupSync(at: now)
        case (_, .same(let isComplete)):
            peers[peer].link.noteRoundTrip(of: request.flight, at: now)
            let round = SyncRound(isComplete: isComplete, buckets: [], digests: [])
            begin(round, fetching: [], with: peer, records.registry)
        case (_, .digests(let digests, let isComplete)) where records.registry.canCompare(digests):
            take(digests, observed: nil, isComplete: isComplete)
        case (.digests, .groups(let theirs, let isComplete)):
            let groups = records.bucketDigests.groups(.max, differingFrom: theirs.digests)
            if groups == 0 {
                let same = ExchangeReply.same(isComplete: isComplete)
                return finishSync(request, with: index, same, records, in: &step)
            }
            let waits =
                isDistant(peer) && peers[peer].link.isSteady && !peers[peer].cannotReachThisNode
            peers[peer].differing = (groups, waits ? now + Self.transitTime : now)
        case (.buckets, .groups(let theirs, let isComplete)):
            let (own, first) = (records.bucketDigests, records.firstObservationBucket)
            guard let digests = own.patched(with: theirs) else { return }
            let observed = (0..<ObservationKind.bucketCount).filter {
                digests[first + $0] != own.all[first + $0]
            }
            take(digests, observed: observed, isComplete: isComplete)
        // The peer is overloaded. A starting node asks again until its deadline.
        case (_, .later) where !peers[peer].isBilibili: resumeStartupSync(at: now)
        // A peer that cannot respond now, or a bilibili node between two fetches.
        default: stopWaiting(for: peer, at: now)
        }
    }

    /// Sends the peer the observations that differ, and returns the buckets with its reports.
    /// Passes need not be sent: a peer with an older failure sends that, and gets the pass back.
    /// `observed`: nil if the peer has sent only one digest for all reports.
    private mutating func resend(
        _ observed: [Int]?, by digests: [UInt64], to peer: Int, _ records: RecordSource
    ) -> [UInt16] {
        if let observed {
            peers[peer].resends.add(buckets: observed)
            return observed.filter(ObservationKind.report.buckets.contains)
                .map { UInt16(records.firstObservationBucket + $0) }
        }
        let bucket = records.registry.healthBucket
        guard let digest = digests.dropFirst(Int(bucket)).first,
            digest != records.checks.reports.total
        else { return [] }
        if !startupSync.isRunning || peers[peer].target != nil {
            peers[peer].resends.add(buckets: ObservationKind.report.buckets)
        }
        return [bucket]
    }

    private mutating func makeRound(
        _ digests: [UInt64], isComplete: Bool, _ peer: Int, _ registry: Registry,
        in step: inout Step
    ) -> SyncRound {
        var round = SyncRound(
            isComplete: isComplete, buckets: registry.buckets(differingFrom: digests),
            digests: Array(digests.prefix(settings.buckets)))
        let lacking = round.buckets.count { registry.digest(of: $0) == 0 }
        peers[peer].pacing.noteLack(of: lacking, at: step.now)
        // The nodes of a zone then fetch different buckets, and get the rest from each other.
        if isDistant(peer) {
            let count = round.buckets.count(where: round.holdsInstances)
            round.buckets[..<count].shuffle(using: &step.random)
        }
        return round
    }

    /// Time-outs are in no digest. So all states of checks are fetched at a start, and from a peer
    /// that cannot call this node.
    private mutating func begin(
        _ round: SyncRound, fetching health: [UInt16], with peer: Int, _ registry: Registry
    ) {
        (peers[peer].statistics.skipped, peers[peer].round) = (0, round)
        guard peers[peer].checksIndirectly else { return }
        // No comparison finds a tombstone that this node lacks. A starting node cannot know yet
        // whether the peer has history.
        if startupSync.isRunning || hasHistory(PeerIndex(index: peer)) {
            peers[peer].round?.tombstonesAfter = tombstonesAfter
        }
        let wantsAll = address.isEmpty || peers[peer].cannotReachThisNode
        peers[peer].round?.buckets.insert(
            contentsOf: wantsAll ? [registry.healthBucket] : health, at: 0)
    }
}
