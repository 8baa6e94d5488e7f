/// Changes on their way to a peer, kept so that they can be sent again if they do not arrive.
struct InFlightBatch {
    typealias Write = (key: InstanceKey, write: Outbox.Write)

    var call: UInt64 = 0
    var writes: [Write] = []
    var changes: Changes
    /// Why the peer has rejected the changes. Then `call` is a ping, which shows whether it objects
    /// to them or to every message.
    var rejection: String?
    /// Roughly the bytes of `changes`.
    fileprivate var size = 0

    fileprivate init(isSameZone: Bool) { changes = Changes(isSameZone: isSameZone) }

    var waiting: [UInt64] { writes.flatMap(\.write.waiting) }
}

/// Sends writes and renewals to the peers, from an `Outbox` each. One batch per peer is under way
/// at a time, and later changes go with the next.
extension Cluster {
    private static let smallRecordBytesMax = 1_024
    /// The usual size of a key, for reserving memory.
    private static let keyBytesUsual = 64

    // MARK: Queueing

    /// `waiting`: the client that waits for the nodes of this zone, as a number of `AckTracker`.
    mutating func replicate(
        _ keys: [InstanceKey], from sender: Sender = .client, waiting: UInt64? = nil,
        at now: Instant
    ) {
        for peer in peers.indices where peers[peer].isSentWrites(of: sender) {
            let waiting = peers[peer].isAwaited ? waiting.map { [$0] } ?? [] : []
            for key in keys { peers[peer].outbox.append(key, waiting: waiting, since: now) }
        }
    }

    /// The hot path: sets one bit per peer.
    @inline(__always)
    mutating func replicateRenewal(of slot: Slot, from sender: Sender = .client, at now: Instant) {
        for peer in peers.indices where peers[peer].isSentWrites(of: sender) {
            peers[peer].outbox.renew(slot, at: now)
        }
    }

    mutating func replicate(_ key: InstanceKey, toPeersLacking gap: Gaps, at now: Instant) {
        for peer in targets(lacking: gap) { peers[peer].outbox.append(key, since: now) }
    }

    mutating func replicateRenewals(of slots: [Slot], toPeersLacking gap: Gaps, at now: Instant) {
        for peer in targets(lacking: gap) {
            for slot in slots { peers[peer].outbox.renew(slot, at: now) }
        }
    }

    private func targets(lacking gap: Gaps) -> [Int] {
        peers.indices.filter { peers[$0].target != nil && peers[$0].gaps.contains(gap) }
    }

    /// Sends the record again, for what only nodes that make checks can use.
    mutating func replicateToCheckers(_ key: InstanceKey, at now: Instant) {
        for peer in peers.indices
        where peers[peer].target != nil && peers[peer].capabilities.contains(.witness) {
            peers[peer].resends.append(key, since: now)
        }
    }

    mutating func resend(_ key: InstanceKey, to peer: PeerIndex, at now: Instant) {
        peers[peer.index].outbox.append(key, since: now)
    }

    /// Called when the slot becomes vacant.
    mutating func forgetRenewals(of slot: Slot) {
        for peer in peers.indices { peers[peer].outbox.forgetRenewal(slot) }
    }

    /// Asks the peers whether they know of later renewals of these overdue instances. That helps if
    /// only the path by which renewals reach this node is broken.
    mutating func queryRenewals(of slots: [Slot], _ registry: Registry, at now: Instant) {
        for peer in peers.indices { queryRenewals(of: slots, at: peer, registry, now: now) }
    }

    /// A peer that is no target is asked only about the instances of its own zone.
    mutating func queryRenewals(of slots: [Slot], at peer: Int, _ registry: Registry, now: Instant)
    {
        let isTarget = peers[peer].target != nil
        guard isTarget || peers[peer].isWitness else { return }
        for slot in slots {
            let key = registry[slot].key
            guard isTarget || key.packed[key.zone.range].elementsEqual(peers[peer].zone.utf8) else {
                continue
            }
            peers[peer].outbox.renew(slot, at: now)
        }
    }

    // MARK: Sending

    /// Nil if there are no changes, if the peer is unreachable, or if a batch is under way.
    @inline(__always)
    func batchDue(of peer: Int) -> Instant? {
        guard peers[peer].isReachable, peers[peer].batch == nil else { return nil }
        return peers[peer].outbox.due(
            countMax: settings.batchCountMax, renewalDelay: settings.renewalDelay)
    }

    /// Tends the peer's outbox, and returns whether to call `sendBatch`.
    mutating func prepareBatch(for peer: PeerIndex, in step: inout Step) -> Bool {
        boundOutbox(of: peer.index, in: &step)
        if peers[peer.index].resends.writeCount > 0 { takeResends(for: peer.index, at: step.now) }
        return batchDue(of: peer.index) ?? .max <= step.now
    }

    /// Empties an outbox that has grown too large: anti-entropy finds what the peer misses.
    private mutating func boundOutbox(of peer: Int, in step: inout Step) {
        let countMax = settings.outboxMax
        guard peers[peer].outbox.writeCount > countMax else { return }
        abandon(peers[peer].outbox.dropWrites(), at: peer, in: &step)
        peers[peer].statistics.overflows += 1
        peers[peer].syncSoon(at: step.now.addingSaturated(TimeSpan.second))
        step.log(
            .outboxOverflowed(peers[peer].address, countMax: countMax), throttledAs: "outbox_max")
    }

    /// Adds some to the next batch, unless the outbox or anti-entropy needs the room.
    private mutating func takeResends(for peer: Int, at now: Instant) {
        guard peers[peer].isReachable, peers[peer].batch == nil, peers[peer].round == nil,
            peers[peer].outbox.writeCount <= settings.outboxMax / 2
        else { return }
        for _ in 0..<max(1, min(settings.batchCountMax, settings.outboxMax) / 4) {
            guard let (key, _) = peers[peer].resends.popWrite() else { return }
            peers[peer].outbox.append(key, since: now)
        }
    }

    mutating func sendBatch(to index: PeerIndex, _ records: RecordSource, in step: inout Step) {
        let peer = index.index
        var batch = InFlightBatch(isSameZone: peers[peer].zone == zone)
        takeWrites(from: peer, into: &batch, records, in: &step)
        takeRenewals(from: peer, into: &batch, records, at: step.now)
        // All these instances were evicted meanwhile. Each node finds that out by itself.
        if batch.changes.records.isEmpty, batch.changes.renewals.isEmpty { return }
        batch.call = call(peer, .changes(batch.changes), in: &step)
        peers[peer].batch = batch
        peers[peer].statistics.writesSent += batch.changes.records.count
        peers[peer].statistics.renewalsSent += batch.changes.renewals.count
    }

    /// If large records wait, small ones fill only half of the batch. So a client that writes a
    /// thousand large instances does not delay the writes of other clients.
    private mutating func takeWrites(
        from peer: Int, into batch: inout InFlightBatch, _ records: RecordSource,
        in step: inout Step
    ) {
        let (bytesMax, countMax) = (settings.batchBytesMax, settings.batchCountMax)
        while batch.writes.count < countMax, let key = peers[peer].outbox.nextKey {
            let hasLarge = peers[peer].outbox.nextLargeKey != nil
            if batch.size >= (hasLarge ? bytesMax / 2 : bytesMax) { break }
            let record = records.record(of: key, at: step.now)
            if let record, record.sizeEstimate > Self.smallRecordBytesMax {
                peers[peer].outbox.postponeWrite()
                continue
            }
            guard let write = peers[peer].outbox.popWrite() else { break }
            add(record, write, for: peer, to: &batch, records, in: &step)
        }
        var hasLarge = false
        while batch.writes.count < countMax, let key = peers[peer].outbox.nextLargeKey {
            let record = records.record(of: key, at: step.now)
            // One large record goes with each batch, whatever its size.
            if hasLarge, batch.size + (record?.sizeEstimate ?? 0) > bytesMax { break }
            guard let write = peers[peer].outbox.popLargeWrite() else { break }
            hasLarge = true
            add(record, write, for: peer, to: &batch, records, in: &step)
        }
    }

    /// `record`: nil if this node knows nothing of the key any more.
    private mutating func add(
        _ record: Record?, _ write: InFlightBatch.Write, for peer: Int,
        to batch: inout InFlightBatch, _ records: RecordSource, in step: inout Step
    ) {
        guard let record else { return acknowledge(write.write.waiting, in: &step) }
        // Asks whether the peer has heard an overdue client since. Renewals go behind the records,
        // so the peer knows the instance by then.
        if record.silence >= overdueAfter, let slot = records.registry.find(write.key),
            record.silence >= records.leases.overdueAfter(of: slot)
        {
            peers[peer].outbox.renew(slot, at: step.now)
        }
        batch.changes.records.append(record)
        batch.writes.append(write)
        batch.size += record.sizeEstimate
    }

    private mutating func takeRenewals(
        from peer: Int, into batch: inout InFlightBatch, _ records: RecordSource, at now: Instant
    ) {
        let bytesMax = settings.batchBytesMax
        let countMax = min(
            peers[peer].outbox.renewalCount, settings.batchCountMax - batch.changes.records.count)
        batch.changes.renewals.reserveCapacity(countMax)
        batch.changes.bytes.reserveCapacity(min(countMax * Self.keyBytesUsual, bytesMax))
        while batch.size < bytesMax, batch.changes.renewals.count < countMax,
            let slot = peers[peer].outbox.popRenewal()
        {
            // Only the record has the heartbeats of TTL checks that are renewed one by one.
            if !records.leases.heartbeats.checkAges(of: slot, at: now).isEmpty {
                batch.changes.records.append(records.record(at: slot, now))
                batch.size += batch.changes.records.last?.sizeEstimate ?? 0
            }
            let instance = records.registry[slot]
            let packed = instance.key.packed
            batch.changes.renewals.append(
                Changes.Renewal(
                    key: ByteRange(start: batch.changes.bytes.count, count: packed.count),
                    version: instance.version,
                    silence: records.leases.heartbeats.age(of: slot, at: now)))
            batch.changes.bytes += packed
            batch.size += packed.count + 16
        }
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
        acknowledge(batch.waiting, in: &step)
        let renewalCount = changes.renewals.count
        for index in reply.wanted.prefix(renewalCount) where Int(index) < renewalCount {
            let key = changes.key(of: changes.renewals[Int(index)])
            if !rejected.contains(key) { peers[peer].outbox.append(key, since: step.now) }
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
            if let slot = registry.find(key) { peers[peer].outbox.forgetRenewal(slot) }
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

    /// Puts the batch that the peer has not acknowledged back into its outbox. Clients stop waiting
    /// for the peer. Renewals say how old they are, so leases stay right however long it is away.
    mutating func requeueBatch(of peer: Int, _ registry: Registry, in step: inout Step) {
        guard let batch = peers[peer].batch.take() else { return }
        peers[peer].statistics.retries += batch.writes.count
        acknowledge(batch.waiting, in: &step)
        for (key, write) in batch.writes { peers[peer].outbox.append(key, since: write.since) }
        for renewal in batch.changes.renewals {
            let key = batch.changes.bytes.span.extracting(renewal.key.range)
            if let slot = registry.find(key) { peers[peer].outbox.renew(slot, at: step.now) }
        }
    }
}
