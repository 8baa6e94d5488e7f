/// Sends writes and renewals to the peers. One batch is under way to a peer, and later changes go
/// with the next. Only to another zone may further batches follow, as far as the `PeerLink` allows.
extension Cluster {
    // MARK: Queueing

    /// `waiting`: the client that waits for the nodes of this zone, as a number of `AckTracker`.
    mutating func replicate(
        _ keys: [InstanceKey], as priority: Outbox.Priority = .registration,
        from sender: Sender = .client, waiting: UInt64? = nil, at now: Instant
    ) {
        for peer in peers.indices where peers[peer].receivesWrites(from: sender) {
            let waiting = peers[peer].isAwaited ? waiting.map { [$0] } ?? [] : []
            for key in keys {
                // The peer would drop a crash report that arrives before its instance.
                if key.isHealth, peers[peer].isPending(key.instance) {
                    peers[peer].outbox.append(key.instance, as: priority, since: now)
                }
                peers[peer].outbox.append(key, as: priority, waiting: waiting, since: now)
            }
        }
    }

    /// The hot path: sets one bit per peer. `slack`: how long the peers can do without this
    /// heartbeat. Another zone gets it within a small part of that time.
    @inline(__always)
    mutating func replicateRenewal(
        of slot: Slot, as kind: RenewalQueue.Kind = .heartbeat, from sender: Sender = .client,
        slack: TimeSpan = .zero, at now: Instant
    ) {
        for peer in peers.indices where peers[peer].receivesWrites(from: sender) {
            var delay = settings.renewalDelay
            if peers[peer].target == .relay, peers[peer].hasProtocol {
                delay = max(delay, min(slack / 10, 10 * delay))
            }
            peers[peer].renewals.append(slot, as: kind, within: delay, at: now)
        }
    }

    /// Queues an instance behind an operator action, for the relays of the other zones. The zone of
    /// the instance's origin has it already.
    mutating func sendBehindAction(_ key: InstanceKey, origin: [UInt8], at now: Instant) {
        let source = zone(ofOrigin: origin)
        for peer in peers.indices
        where peers[peer].target == .relay && isDistant(peer) && peers[peer].zone != source {
            peers[peer].outbox.append(key, as: .follower, since: now)
        }
    }

    mutating func replicateToBilibili(_ key: InstanceKey, at now: Instant) {
        for peer in bilibiliTargets {
            peers[peer].outbox.append(key, as: .withdrawal, since: now)
        }
    }

    mutating func renewAtBilibili(_ slots: [Slot], at now: Instant) {
        for peer in bilibiliTargets {
            for slot in slots { queue(slot, as: .heartbeat, for: peer, at: now) }
        }
    }

    mutating func queue(_ slot: Slot, as kind: RenewalQueue.Kind, for peer: Int, at now: Instant) {
        peers[peer].renewals.append(slot, as: kind, within: settings.renewalDelay, at: now)
    }

    private var bilibiliTargets: [Int] {
        peers.indices.filter { peers[$0].target != nil && peers[$0].isBilibili }
    }

    mutating func resend(_ key: InstanceKey, to peer: PeerIndex, at now: Instant) {
        peers[peer.index].outbox.append(key, since: now)
    }

    /// Called when the slot becomes vacant.
    mutating func forget(_ slot: Slot) {
        for peer in peers.indices {
            peers[peer].renewals.remove(slot)
            peers[peer].resends.records.remove(slot)
            peers[peer].resends.reports.remove(slot)
        }
    }

    // MARK: Sending

    /// Tends the peer's outbox, and returns whether to call `sendBatch`.
    mutating func prepareBatch(for peer: PeerIndex, in step: inout Step) -> Bool {
        boundOutbox(of: peer.index, in: &step)
        return peers[peer.index].batchDue(settings, from: zone) ?? .max <= step.now
    }

    /// Shortens an outbox that has grown too large: anti-entropy finds what the peer misses.
    private mutating func boundOutbox(of peer: Int, in step: inout Step) {
        let countMax = settings.outboxMax
        guard peers[peer].outbox.writeCount > countMax else { return }
        abandon(peers[peer].outbox.dropWrites(keeping: countMax / 2), at: peer, in: &step)
        peers[peer].statistics.overflows += 1
        peers[peer].syncSoon(at: step.now.addingSaturated(TimeSpan.second))
        step.log(
            .outboxOverflowed(peers[peer].address, countMax: countMax), throttledAs: "outbox_max")
    }

    mutating func sendBatch(to index: PeerIndex, _ records: RecordSource, in step: inout Step) {
        let peer = index.index
        let isExpress = peers[peer].needsExpress(settings, from: zone)
        // A bilibili node makes the nodes project, and their digests then differ.
        var builder = BatchBuilder(
            batch: InFlightBatch(
                changes: Changes(isSameZone: peers[peer].zone == zone), isExpress: isExpress),
            settings: settings, bytesMax: peers[peer].link.batchBytes(settings),
            usesDigests: isDistant(peer) && !hasBilibiliPeer, overdueAfter: overdueAfter,
            now: step.now)
        builder.fill(from: &peers[peer], records)
        var batch = builder.batch
        acknowledge(builder.skipped.flatMap(\.write.waiting), in: &step)
        // All these instances were evicted meanwhile. Each node finds that out by itself.
        if batch.count == 0 { return }
        batch.flight = call(peer, .changes(batch.changes), in: &step)
        peers[peer].batches.append(batch)
        if !batch.writes.isEmpty, peers[peer].outbox.isEmpty, isDistant(peer) {
            peers[peer].link.gatherWrites(at: step.now)
        }
        peers[peer].statistics.writesSent += batch.changes.records.count
        peers[peer].statistics.renewalsSent += batch.changes.renewals.count
    }

    // MARK: Responses

    /// Takes the part of a response that concerns only the outbox. A response names each record and
    /// renewal once: a longer one would hold this node up.
    mutating func finish(
        _ batch: InFlightBatch, at peer: Int, _ reply: ChangesReply, _ registry: Registry,
        in step: inout Step
    ) {
        let changes = batch.changes
        let rejected = Set(reply.refused.prefix(batch.writes.count))
        if !rejected.isEmpty {
            let waiting = batch.writes.filter { rejected.contains($0.key) }.flatMap(\.write.waiting)
            acks.noteRejection(waiting, by: peers[peer].address)
            forgetRenewals(of: rejected, at: peer, registry)
        }
        let isCopied = rejected.isEmpty && peers[peer].hasProtocol
        acknowledge(batch.waiting, isCopied: isCopied, in: &step)
        let renewalCount = changes.renewals.count
        let underWay = Set(
            reply.wanted.isEmpty ? [] : peers[peer].batches.flatMap(\.writes).map(\.key))
        for index in reply.wanted.prefix(renewalCount) where Int(index) < renewalCount {
            let key = changes.key(of: changes.renewals[Int(index)])
            // A heartbeat may have overtaken its record.
            if rejected.contains(key) || underWay.contains(key) { continue }
            peers[peer].outbox.append(key, since: step.now)
        }
        for key in reply.refused.prefix(changes.records.count + renewalCount) {
            noteRejection(of: key, by: peer, "", in: &step)
        }
    }

    /// The peer takes other messages, but would reject this one again. So its writes are dropped,
    /// and anti-entropy sends them in other messages.
    mutating func drop(
        _ batch: InFlightBatch, at peer: Int, _ reason: String, _ registry: Registry,
        in step: inout Step
    ) {
        abandon(batch.waiting, at: peer, in: &step)
        forgetRenewals(of: batch.writes.lazy.map(\.key), at: peer, registry)
        let changes = batch.changes
        let key = changes.records.first?.key ?? changes.renewals.first.map(changes.key)
        if let key { noteRejection(of: key, by: peer, reason, in: &step) }
    }

    /// Called when the peer has refused these records. A renewal would make it ask for the record
    /// again, and that of an overdue instance brings the next renewal, without end.
    private mutating func forgetRenewals(
        of keys: some Sequence<InstanceKey>, at peer: Int, _ registry: Registry
    ) {
        for key in keys {
            if let slot = registry.find(key) { peers[peer].renewals.remove(slot) }
        }
    }

    private mutating func noteRejection(
        of key: InstanceKey, by peer: Int, _ reason: String, in step: inout Step
    ) {
        peers[peer].statistics.refused += 1
        let address = peers[peer].address
        step.log(
            .writeRefused(key, by: address, reason: reason), throttledAs: "refused by \(address)")
    }

    mutating func requeueBatches(of peer: Int, _ registry: Registry, in step: inout Step) {
        for batch in exchange(&peers[peer].batches, with: []) {
            requeue(batch, of: peer, registry, in: &step)
            let latest = peers[peer].abandonedCalls.suffix(2 * PeerLink.flightsMax)
            peers[peer].abandonedCalls = latest + [batch.flight.call]
        }
    }

    /// A response to an abandoned batch shows that the link to its zone is slow, and not cut.
    mutating func noteLateResponse(to call: UInt64, at now: Instant) {
        for peer in peers.indices where peers[peer].abandonedCalls.contains(call) {
            if isDistant(peer) { peers[peer].link.noteWork(at: now) }
        }
    }

    /// Queues what the peer has not acknowledged again. Clients stop waiting for the peer. Renewals
    /// say how old they are, so leases stay right however long the peer is away.
    mutating func requeue(
        _ batch: InFlightBatch, of peer: Int, _ registry: Registry, in step: inout Step
    ) {
        peers[peer].statistics.retries += batch.writes.count
        acknowledge(batch.waiting, in: &step)
        for (key, write) in batch.writes {
            peers[peer].outbox.append(key, as: write.priority, since: write.since)
        }
        for kind in RenewalQueue.Kind.allCases {
            let since = batch.queriesSince ?? batch.flight.sent
            let slots = batch.renewals(of: kind).compactMap {
                registry.find(batch.changes.key(of: $0))
            }
            peers[peer].renewals.restore(slots.map { ($0, since) }, as: kind)
        }
    }
}
