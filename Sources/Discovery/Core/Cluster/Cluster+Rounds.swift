/// A round of anti-entropy: fetches and sends the records of the buckets that differ.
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
    /// However small the window, a page has so many buckets. Most hold few instances.
    private static let pageBucketsMin = 16

    /// When the last running transfer of the registry counts as stalled; nil if none runs.
    func transferDeadline(at now: Instant) -> Instant? {
        peers.compactMap { $0.pacing.transferDeadline(at: now) }.max()
    }

    // MARK: Responses

    mutating func conclude(
        _ page: SyncRound.Page, to peer: Int, _ outcome: PeerReply.Outcome, _ registry: Registry,
        in step: inout Step
    ) {
        switch outcome {
        // A response that has waited for the end of a pause is too old to be merged.
        case .answered(.entries(let differences)) where step.input.age == .zero:
            take(differences, to: page, from: peer, registry, in: &step)
        case .answered(.entries), .answered(.later): abortRound(with: peer, at: step.now)
        default: stopWaiting(for: peer, at: step.now)
        }
    }

    /// Only the failure of the last page ends the round, so that no response arrives in vain.
    mutating func retryPage(of call: UInt64, with peer: Int, at now: Instant) {
        peers[peer].link.narrow()
        let buckets = peers[peer].round?.takePage(of: call)?.buckets ?? []
        peers[peer].round?.buckets += buckets.reversed()
        if peers[peer].round?.pages.isEmpty == true { abortRound(with: peer, at: now) }
    }

    /// The next round goes on where this one has ended, because merged buckets differ no more.
    mutating func abortRound(with peer: Int, at now: Instant) {
        peers[peer].round = nil
        if peers[peer].pacing.isTransferring(at: now) { peers[peer].syncSoon(at: now) }
        resumeStartupSync(at: now)
    }

    private mutating func take(
        _ differences: Differences, to page: SyncRound.Page, from peer: Int, _ registry: Registry,
        in step: inout Step
    ) {
        guard var round = peers[peer].round.take() else { return }
        let size = max(page.size, differences.records.reduce(0) { $0 + $1.sizeEstimate })
        noteDelivery(of: size, by: page.flight, to: peer, at: step.now)
        round.bucketBytes = 1 + size / max(1, differences.bucketCount)
        round.divergent += differences.wanted.count + differences.skipped
        round.buckets += page.buckets.dropFirst(max(1, differences.bucketCount)).reversed()
        if differences.bucketCount == 0, let bucket = page.buckets.first {
            round.interrupted.append((bucket, registry.digest(of: bucket)))
        }
        if page.buckets.isEmpty, let asked = round.tombstonesAfter {
            let last = differences.records.last?.version ?? asked
            round.tombstonesAfter = last > asked ? last : nil
            if last <= asked, hasHistory(PeerIndex(index: peer)) { tombstonesAfter = nil }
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
        peers[peer].outbox.append(key, as: .repair, since: now)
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
            let learned = peers[peer.index].round?.learned ?? 0
            peers[peer.index].pacing.noteProgress(of: learned, at: now)
        // The peer learns of an eviction in its own round.
        case .stale(let newer) where newer.kind != .evicted:
            repair(key, at: peer.index, now)
        case .stale, .same: break
        case .refused: peers[peer.index].round?.divergent += 1
        }
    }

    // MARK: Requests

    /// Whether to call `continueRound`.
    func mayContinueRound(with peer: PeerIndex) -> Bool {
        guard let round = peers[peer.index].round, hasRoom(in: round, with: peer.index) else {
            return false
        }
        return round.records.isEmpty
            || (round.records.count <= Self.recordsWaitingMax && round.interrupted.isEmpty)
    }

    private func hasRoom(in round: SyncRound, with peer: Int) -> Bool {
        round.pages.isEmpty
            || isDistant(peer) && round.mayOverlap
                && round.pages.count < peers[peer].link.flightCount(settings)
    }

    /// Asks for the next buckets, or ends the round. Returns whether this node now knows all
    /// instances.
    mutating func continueRound(with index: PeerIndex, _ records: RecordSource, in step: inout Step)
        -> Bool
    {
        let (peer, now, registry) = (index.index, step.now, records.registry)
        guard var round = peers[peer].round.take() else { return false }
        // If merging has not changed a bucket, the peer would send the same again.
        for (bucket, before) in exchange(&round.interrupted, with: [])
        where registry.digest(of: bucket) != before {
            round.buckets.append(bucket)
        }
        // Another peer may have brought a bucket meanwhile.
        round.buckets = round.buckets.filter {
            !round.holdsInstances($0) || round.digests[Int($0)] != registry.digest(of: $0)
        }
        dropLargeBuckets(from: &round, registry, in: &step)
        // What the peer wants has to be sent first.
        let isFull = peers[peer].outbox.writeCount >= settings.outboxMax / 2
        if isFull { peers[peer].syncSoon(at: now + TimeSpan.second) }
        if !round.buckets.isEmpty, let next = isFull ? .max : giveWay(peer, at: now) {
            (round.buckets, round.isCutShort) = ([], true)
            peers[peer].syncSoon(at: next)
        }
        while !round.buckets.isEmpty, hasRoom(in: round, with: peer) {
            requestPage(of: &round, from: peer, records, in: &step)
        }
        if round.pages.isEmpty, round.records.isEmpty, !round.isCutShort,
            let version = round.tombstonesAfter
        {
            if hasHistory(index) { noteTombstonesKnown(until: version) }
            var entries = Entries()
            entries.tombstonesAfter = version
            request(entries, in: &round, from: peer, registry, in: &step)
        }
        guard round.pages.isEmpty, round.records.isEmpty else {
            peers[peer].round = round
            return false
        }
        return end(round, with: peer, at: now)
    }

    private mutating func requestPage(
        of round: inout SyncRound, from peer: Int, _ records: RecordSource, in step: inout Step
    ) {
        var buckets = round.buckets[...]
        if isDistant(peer) {
            let fitting = peers[peer].link.batchBytes(settings) / round.bucketBytes
            buckets = buckets.suffix(max(Self.pageBucketsMin, fitting))
            if !round.pages.isEmpty { buckets = buckets.drop { !round.holdsInstances($0) } }
        }
        let entries = records.entries(in: Array(buckets), bytesMax: settings.entriesBytesMax)
        round.buckets.removeLast(entries.buckets.count)
        request(entries, in: &round, from: peer, records.registry, in: &step)
    }

    private mutating func request(
        _ entries: Entries, in round: inout SyncRound, from peer: Int, _ registry: Registry,
        in step: inout Step
    ) {
        // The request waits at the peer behind those of other nodes.
        let flight = call(peer, .entries(entries), extraTime: 4 * settings.callTimeout, in: &step)
        round.pages.append(
            SyncRound.Page(
                flight: flight, buckets: entries.buckets,
                size: entries.buckets.reduce(0) { $0 + registry.keyBytes(in: $1) }))
    }

    private mutating func end(_ round: SyncRound, with peer: Int, at now: Instant) -> Bool {
        peers[peer].statistics.divergent = round.divergent
        if !round.isCutShort { peers[peer].pacing.noteRoundFinished() }
        // No relay has passed these records on, so the rest of this zone may lack them too.
        if round.learned > 0, peers[peer].zone != zone {
            for other in peers.indices where peers[other].isAwaited && !peers[other].isBilibili {
                peers[other].syncSoon(at: now)
            }
        }
        guard round.isComplete, !round.isCutShort else {
            stopWaiting(for: peer, at: now)
            return false
        }
        // One seed that has sent everything is enough for a starting node.
        startupSync.stopWaiting { _ in true }
        return true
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
