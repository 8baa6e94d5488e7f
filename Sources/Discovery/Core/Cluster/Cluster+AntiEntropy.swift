/// A request of anti-entropy, or a ping, that the peer has not responded to yet.
struct SyncRequest: Equatable {
    enum Kind {
        case ping
        case digests
        /// Asks what differs in the next buckets of the peer's `round`.
        case entries
    }

    let call: UInt64
    let kind: Kind
}

/// The progress of anti-entropy with a peer. While this node merges one response, the next one is
/// on its way.
struct SyncRound {
    /// Whether this node knows all instances when the round ends. False if the peer has just
    /// started and may lack some itself, or if buckets were too large to be compared.
    var isComplete: Bool
    /// The buckets that differ and are still to be repaired. The next one is at the end.
    var buckets: [UInt16]
    /// Records from the peer that this node has not merged yet.
    var records = Queue<Record>()
    /// Set if the peer's response had no room for one whole bucket: this node's digest of it before
    /// it merged those records.
    var interrupted: UInt64?
    /// Instances that differed and were not brought to this node.
    var divergent = 0
    /// How many records this node has taken over.
    var learned = 0
}

/// Finds and repairs the differences to a peer. Two nodes compare one digest of all that they hold,
/// then those of all buckets, then the keys and versions in the buckets that differ. A starting
/// node differs in everything, so it learns all instances in the same way.
extension Cluster {
    /// So many records of a round are events. With more of them, a node was away.
    private static let eventsPerRoundMax = 100
    /// Merging so many records takes some 2 ms, and clients wait that long. All peers share them.
    private static let mergesPerStepMax = 512
    /// More keys than one request names. A peer that wants more is false, and would hold this node
    /// up.
    private static let wantedMax = 16_384
    /// About two responses. While more records wait to be merged, the next is not asked for.
    private static let recordsWaitingMax = 8_192

    // MARK: Beginning

    @inline(__always)
    func maySync(with peer: Int) -> Bool {
        peers[peer].sync == nil && peers[peer].round == nil && bootstrap.admits(peers[peer].number)
    }

    @inline(__always)
    func isSyncDue(with peer: PeerIndex, at now: Instant) -> Bool {
        peers[peer.index].syncDue <= now && maySync(with: peer.index)
    }

    /// Sends the peer this node's digest. A peer that is no target is only pinged, unless this node
    /// is starting, or misses a node: the usual ways may be broken then. A missed peer without the
    /// exchange is pinged first: it is compared by a fetch of everything, and the long time-out of
    /// that would put off the reunion.
    mutating func beginSync(with index: PeerIndex, _ records: RecordSource, in step: inout Step) {
        let (peer, now) = (index.index, step.now)
        let next = now.addingSaturated(
            step.random.jittered(settings.comparisonInterval, downTo: 80))
        let isTarget = peers[peer].target != nil
        let needsPing = peers[peer].gaps.contains(.exchange) && peers[peer].isMissed
        let isCompared =
            bootstrap.isRunning || (isTarget && !needsPing)
            || (peers[peer].isWitness && peers.contains(where: \.isMissed))
        if isTarget { resendUndigested(to: peer, records, at: now) }
        queryRenewals(of: records.leases.late, at: peer, records.registry, now: now)
        if isCompared {
            peers[peer].statistics.comparisons += 1
            let digest = records.digest(in: peers[peer].version)
            let rules = RuleTable.comparedRanges.map(records.registry.traffic.rules.digest(of:))
            let call = call(peer, .compare(digest: digest, rules: rules), in: &step)
            peers[peer].beganSync(SyncRequest(call: call, kind: .digests), next: next, at: now)
        } else {
            let request = ping(peer, in: &step)
            peers[peer].beganSync(request, next: next, at: now)
        }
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
        for slot in records.slotsWithinTTL(at: now) { peers[peer].outbox.renew(slot, at: now) }
    }

    private mutating func ping(_ peer: Int, in step: inout Step) -> SyncRequest {
        let changes = Changes(isSameZone: peers[peer].zone == zone)
        return SyncRequest(call: call(peer, .changes(changes), in: &step), kind: .ping)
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
                    || now - (peers[peer].lastChangesReply ?? .longAgo) >= 3 * interval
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

    mutating func advanceRound(
        with index: PeerIndex, after kind: SyncRequest.Kind, _ reply: ExchangeReply,
        _ records: RecordSource, in step: inout Step
    ) {
        let (peer, now, registry) = (index.index, step.now, records.registry)
        // Silence and verdicts are in no digest. So they are fetched at a start, and from a peer
        // that cannot call this node to send them.
        func beginRound(_ buckets: [UInt16], isComplete: Bool, healthDiffers: Bool) {
            let wantsHealth = healthDiffers || address.isEmpty || peers[peer].missesThisNode
            let health = wantsHealth && peers[peer].isWitness ? [registry.healthBucket] : []
            peers[peer].statistics.skipped = 0
            peers[peer].round = SyncRound(isComplete: isComplete, buckets: health + buckets)
        }
        switch (kind, reply) {
        case (.digests, .same(let isComplete)):
            beginRound([], isComplete: isComplete, healthDiffers: false)
        case (.digests, .digests(let digests, let isComplete)) where registry.canCompare(digests):
            let digest = digests.dropFirst(registry.bucketCount).first
            let healthDiffers = digest != nil && digest != records.checks.digest
            // Passes need not be sent: a peer with older evidence sends it, and gets the newer
            // back.
            if healthDiffers, !bootstrap.isRunning || peers[peer].target != nil {
                for key in records.failingKeys { peers[peer].resends.append(key, since: now) }
            }
            if isBootstrappingFromOther(than: peer) { return }
            let buckets = registry.buckets(differingFrom: digests)
            beginRound(buckets, isComplete: isComplete, healthDiffers: healthDiffers)
        // A response that has waited for the end of a pause is too old to be merged.
        case (.entries, .entries(let differences)) where step.input.age == .zero:
            take(differences, from: peer, registry, in: &step)
        case (.entries, .entries), (.entries, .later):
            peers[peer].round = nil
            resumeBootstrap(at: now)
        // The peer is overloaded. A starting node asks again until its deadline.
        case (.digests, .later) where !peers[peer].gaps.contains(.exchange):
            resumeBootstrap(at: now)
        case (.ping, _): break
        // A peer that cannot respond now, or one without the exchange between two fetches.
        case (.digests, _), (.entries, _): stopWaiting(for: peer, at: now)
        }
    }

    private mutating func take(
        _ differences: Differences, from peer: Int, _ registry: Registry, in step: inout Step
    ) {
        guard var round = peers[peer].round else { return resumeBootstrap(at: step.now) }
        round.divergent += differences.wanted.count + differences.skipped
        round.buckets.removeLast(min(differences.bucketCount, round.buckets.count))
        if differences.bucketCount == 0, let bucket = round.buckets.last {
            round.interrupted = registry.digest(of: bucket)
        }
        round.records.append(contentsOf: differences.records)
        peers[peer].round = round
        peers[peer].statistics.skipped += differences.skipped
        if differences.skipped > 0 {
            let note = Note.recordsSkipped(peers[peer].address, count: differences.skipped)
            step.log(note, throttledAs: "skipped")
        }
        for key in differences.wanted.prefix(Self.wantedMax) { repair(key, at: peer, step.now) }
    }

    private mutating func repair(_ key: InstanceKey, at peer: Int, _ now: Instant) {
        guard peers[peer].target != nil else { return }
        peers[peer].statistics.repairs += 1
        peers[peer].outbox.append(key, since: now)
    }

    // MARK: Merging

    @inline(__always)
    func hasRound(with peer: PeerIndex) -> Bool { peers[peer.index].round != nil }

    /// How many records of one peer a step may merge.
    var mergeBudget: Int {
        max(1, Self.mergesPerStepMax / max(1, peers.count { $0.round?.records.isEmpty == false }))
    }

    /// `noteMerged` must follow.
    mutating func nextRecord(from peer: PeerIndex) -> (record: Record, isCatchUp: Bool)? {
        guard let record = peers[peer.index].round?.records.popFirst() else { return nil }
        return (record, peers[peer.index].round?.learned ?? 0 > Self.eventsPerRoundMax)
    }

    mutating func noteMerged(
        _ merged: Merged, _ key: InstanceKey, from peer: PeerIndex, at now: Instant
    ) {
        switch merged {
        case .taken:
            peers[peer.index].statistics.repairs += 1
            peers[peer.index].round?.learned += 1
        // The peer learns of an eviction in its own round.
        case .stale(let newer) where newer.kind != .evicted: repair(key, at: peer.index, now)
        case .stale, .same: break
        case .refused: peers[peer.index].round?.divergent += 1
        }
    }

    /// Whether to call `continueRound`.
    func mayContinueRound(with peer: PeerIndex) -> Bool {
        guard peers[peer.index].sync == nil, let round = peers[peer.index].round else {
            return false
        }
        return round.records.isEmpty
            || (round.records.count <= Self.recordsWaitingMax && round.interrupted == nil)
    }

    /// Asks for the next buckets, or ends the round. Returns whether this node now knows all
    /// instances.
    mutating func continueRound(with index: PeerIndex, _ records: RecordSource, in step: inout Step)
        -> Bool
    {
        let (peer, now) = (index.index, step.now)
        guard var round = peers[peer].round else { return false }
        // If merging has not changed the bucket, the peer would send the same again.
        if let bucket = round.buckets.last, let before = round.interrupted.take(),
            records.registry.digest(of: bucket) == before
        {
            round.buckets.removeLast()
        }
        dropLargeBuckets(from: &round, records.registry, in: &step)
        peers[peer].round = round
        let hasRoom = peers[peer].outbox.writeCount < settings.outboxMax / 2
        if !round.buckets.isEmpty, hasRoom {
            let entries = records.entries(in: round.buckets, bytesMax: settings.entriesBytesMax)
            let call = call(peer, .entries(entries), in: &step)
            peers[peer].sync = SyncRequest(call: call, kind: .entries)
            return false
        }
        if !round.records.isEmpty { return false }
        peers[peer].round = nil
        peers[peer].statistics.divergent = round.divergent
        // No relay has passed these records on, so the rest of this zone may lack them too.
        if round.learned > 0, peers[peer].zone != zone {
            for other in peers.indices where peers[other].isAwaited && peers[other].gaps.isEmpty {
                peers[other].syncSoon(at: now)
            }
        }
        // What the peer wants has to be sent first.
        if !hasRoom { peers[peer].syncSoon(at: now + TimeSpan.second) }
        let isCaughtUp = round.buckets.isEmpty && round.isComplete
        if isCaughtUp {
            bootstrap.stopWaiting { _ in true }
        } else {
            stopWaiting(for: peer, at: now)
        }
        return isCaughtUp
    }

    /// Leaves out buckets that are too large for a message. Clients can choose names that all fall
    /// into one.
    private func dropLargeBuckets(
        from round: inout SyncRound, _ registry: Registry, in step: inout Step
    ) {
        let bytesMax = settings.bucketBytesMax
        let large = round.buckets.filter { registry.keyBytes(in: $0) > bytesMax }
        guard let first = large.first else { return }
        round.buckets.removeAll { large.contains($0) }
        round.isComplete = false
        let note = Note.bucketTooLarge(bytes: registry.keyBytes(in: first), bytesMax: bytesMax)
        step.log(note, throttledAs: "part")
    }
}
