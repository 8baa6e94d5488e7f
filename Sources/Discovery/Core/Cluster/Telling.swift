/// Telling other nodes of writes and renewals, and taking in what they tell.
extension Node {
    /// `waiting`: the client that waits until the reachable nodes of this zone have the writes, as
    /// a number of `Acknowledgements`.
    mutating func tell(
        _ keys: [InstanceKey], from sender: Sender, waiting: UInt64? = nil, at now: Int64
    ) {
        for peer in cluster.peers.indices where cluster.peers[peer].isToHear(from: sender) {
            let waiting = cluster.peers[peer].isAwaited ? waiting.map { [$0] } ?? [] : []
            for key in keys {
                cluster.peers[peer].outbox.append(key, waiting: waiting, since: now)
            }
        }
    }

    /// Called for every renewal, so this is a hot path: it sets one bit per peer.
    mutating func tellRenewal(_ slot: UInt32, from sender: Sender, at now: Int64) {
        for peer in cluster.peers.indices where cluster.peers[peer].isToHear(from: sender) {
            cluster.peers[peer].outbox.renew(slot, at: now)
        }
    }

    /// Called when the slot becomes vacant.
    mutating func forgetRenewals(of slot: UInt32) {
        for peer in cluster.peers.indices { cluster.peers[peer].outbox.forgetRenewal(slot) }
    }

    /// Asks whether the peer knows of later renewals of these instances, which are overdue here.
    /// This helps if only the path by which renewals reach this node is broken. A peer that is no
    /// target is asked about the instances of its own zone.
    mutating func ask(_ peer: Int, about slots: [UInt32], at now: Int64) {
        let isTarget = cluster.peers[peer].target != nil
        guard isTarget || cluster.peers[peer].isCurrentRelease else { return }
        let zone = Array(cluster.peers[peer].zone.utf8)
        for slot in slots {
            let key = registry.instance(at: slot).key
            guard isTarget || key.packed[key.zone.range].elementsEqual(zone) else { continue }
            cluster.peers[peer].outbox.renew(slot, at: now)
        }
    }

    // MARK: Sending

    /// Sends the peer its outbox if that is due. Only one delivery per peer is under way at a time.
    /// Later changes go with the next one.
    mutating func deliver(to peer: Int, at now: Moment) {
        boundOutbox(of: peer, at: now)
        if cluster.peers[peer].resends.writeCount > 0 { takeResends(for: peer, at: now.monotonic) }
        guard let due = deliveryDue(of: peer), due <= now.monotonic else { return }
        var changes = Changes(isSameZone: cluster.peers[peer].zone == settings.zone)
        var size = 0
        let writes = takeWrites(from: peer, into: &changes, &size, at: now.monotonic)
        takeRenewals(from: peer, into: &changes, &size, at: now.monotonic)
        // All these instances were evicted meanwhile. Each node finds that out by itself.
        if changes.records.isEmpty, changes.renewals.isEmpty { return }
        let call = call(peer, .changes(changes))
        cluster.peers[peer].delivery = Delivery(call: call, writes: writes, changes: changes)
        cluster.peers[peer].statistics.writesSent += changes.records.count
        cluster.peers[peer].statistics.renewalsSent += changes.renewals.count
    }

    /// Adds some to the next message, unless the outbox or a comparison needs the room.
    private mutating func takeResends(for peer: Int, at now: Int64) {
        guard cluster.peers[peer].isReachable, cluster.peers[peer].delivery == nil,
            cluster.peers[peer].comparison == nil,
            cluster.peers[peer].outbox.writeCount <= cluster.settings.outboxMax / 2
        else { return }
        for _ in 0..<max(1, min(cluster.settings.batchCountMax, cluster.settings.outboxMax) / 4) {
            guard let (key, _) = cluster.peers[peer].resends.popWrite() else { return }
            cluster.peers[peer].outbox.append(key, since: now)
        }
    }

    /// When the peer is to be sent the next changes, monotonic; nil if there are none, if the peer
    /// is unreachable, or if a delivery is under way.
    @inline(__always)
    func deliveryDue(of peer: Int) -> Int64? {
        guard cluster.peers[peer].isReachable, cluster.peers[peer].delivery == nil else {
            return nil
        }
        return cluster.peers[peer].outbox.due(
            countMax: cluster.settings.batchCountMax, renewalDelay: cluster.settings.renewalDelay)
    }

    /// Moves writes from the outbox into a message. If large records wait, small ones fill only
    /// half of the message. So a client that writes a thousand large instances does not delay the
    /// writes of other clients.
    private mutating func takeWrites(
        from peer: Int, into changes: inout Changes, _ size: inout Int, at now: Int64
    ) -> [(key: InstanceKey, write: Outbox.Write)] {
        var writes: [(key: InstanceKey, write: Outbox.Write)] = []
        let (bytesMax, countMax) = (cluster.settings.batchBytesMax, cluster.settings.batchCountMax)
        while writes.count < countMax, let key = cluster.peers[peer].outbox.nextKey {
            let hasLarge = cluster.peers[peer].outbox.nextLargeKey != nil
            if size >= (hasLarge ? bytesMax / 2 : bytesMax) { break }
            let record = record(of: key, at: now)
            if let record, record.sizeEstimate > Node.smallRecordBytesMax {
                cluster.peers[peer].outbox.postponeWrite()
                continue
            }
            guard let write = cluster.peers[peer].outbox.popWrite() else { break }
            writes += add(record, write, for: peer, to: &changes, &size, at: now)
        }
        var hasLarge = false
        while writes.count < countMax, let key = cluster.peers[peer].outbox.nextLargeKey {
            let record = record(of: key, at: now)
            // One large record goes with each message, whatever its size.
            if hasLarge, size + (record?.sizeEstimate ?? 0) > bytesMax { break }
            guard let write = cluster.peers[peer].outbox.popLargeWrite() else { break }
            hasLarge = true
            writes += add(record, write, for: peer, to: &changes, &size, at: now)
        }
        return writes
    }

    private static let smallRecordBytesMax = 1_024

    /// Adds a write to a message and returns it. Returns an empty list if this node knows nothing
    /// of the key any more.
    private mutating func add(
        _ record: Record?, _ write: (key: InstanceKey, write: Outbox.Write), for peer: Int,
        to changes: inout Changes, _ size: inout Int, at now: Int64
    ) -> [(key: InstanceKey, write: Outbox.Write)] {
        guard let record else {
            acknowledge(write.write.waiting)
            return []
        }
        // Asks the peer whether it has heard of the client since. The question goes behind the
        // record, so the peer knows the instance by then.
        if record.silence >= settings.overdueAfter, let slot = registry.find(write.key.packed.span),
            record.silence >= leases.overdueAfter(of: slot)
        {
            cluster.peers[peer].outbox.renew(slot, at: now)
        }
        changes.records.append(record)
        size += record.sizeEstimate
        return [write]
    }

    private mutating func takeRenewals(
        from peer: Int, into changes: inout Changes, _ size: inout Int, at now: Int64
    ) {
        let bytesMax = cluster.settings.batchBytesMax
        let countMax = min(
            cluster.peers[peer].outbox.renewalCount,
            cluster.settings.batchCountMax - changes.records.count)
        changes.renewals.reserveCapacity(countMax)
        changes.bytes.reserveCapacity(min(countMax * Node.keyBytesUsual, bytesMax))
        while size < bytesMax, changes.renewals.count < countMax,
            let slot = cluster.peers[peer].outbox.popRenewal()
        {
            let instance = registry.instance(at: slot)
            let packed = instance.key.packed
            changes.renewals.append(
                Changes.Renewal(
                    key: ByteRange(start: changes.bytes.count, count: packed.count),
                    version: instance.version, silence: leases.silence(of: slot, at: now)))
            changes.bytes += packed
            size += packed.count + 16
        }
    }

    /// The usual size of a key, for reserving memory.
    private static let keyBytesUsual = 64

    /// Empties an outbox that has grown too large: a comparison finds what the peer misses.
    private mutating func boundOutbox(of peer: Int, at now: Moment) {
        let countMax = cluster.settings.outboxMax
        guard cluster.peers[peer].outbox.writeCount > countMax else { return }
        dropped(cluster.peers[peer].outbox.dropWrites(), for: peer)
        cluster.peers[peer].statistics.overflows += 1
        cluster.peers[peer].askSoon(at: now.monotonic.addingSaturated(Duration.second))
        if limitNotes.admits("outbox_max", at: now.monotonic) {
            let address = cluster.peers[peer].address
            effects.append(.note(.outboxOverflowed(address, countMax: countMax)))
        }
    }

    /// The clients of writes that the peer will not be sent wait no longer.
    mutating func dropped(_ numbers: [UInt64], for peer: Int) {
        cluster.acknowledgements.noteRefusal(numbers, by: cluster.peers[peer].address)
        acknowledge(numbers)
    }

    // MARK: Answers to deliveries

    mutating func delivered(
        _ delivery: Delivery, to peer: Int, _ reply: ChangesReply, at now: Moment
    ) {
        if !reply.refused.isEmpty {
            let refused = Set(reply.refused.prefix(delivery.writes.count))
            noteUntold(delivery.writes.filter { refused.contains($0.key) }, by: peer)
        }
        acknowledge(delivery.writes.flatMap(\.write.waiting))
        let changes = delivery.changes
        // An answer names each record and renewal once. A longer one would stop this node for long.
        let renewalCount = changes.renewals.count
        let count = changes.records.count + renewalCount
        for index in reply.wanted.prefix(renewalCount) where Int(index) < renewalCount {
            let key = changes.key(of: changes.renewals[Int(index)])
            cluster.peers[peer].outbox.append(key, since: now.monotonic)
        }
        let sender: Sender = changes.isSameZone ? .ownZone : .otherZone
        for heard in reply.heard.prefix(renewalCount) where Int(heard.renewal) < renewalCount {
            let renewal = changes.renewals[Int(heard.renewal)]
            let key = changes.bytes.span.extracting(renewal.key.range)
            if let slot = registry.find(key), registry.instance(at: slot).version == renewal.version
            {
                renew(slot, silence: heard.silence, from: sender, at: now)
            }
        }
        for record in reply.newer.prefix(count) {
            switch take(record, from: sender, at: now) {
            case .taken:
                statistics.conflicts += 1
                if cluster.peers[peer].isGoNode { overruleGoNode(record.key, at: now) }
            case .stale: cluster.peers[peer].outbox.append(record.key, since: now.monotonic)
            case .same, .refused: break
            }
        }
        for key in reply.refused.prefix(count) {
            noteRefusal(of: key, by: peer, "", at: now)
        }
    }

    /// The peer takes other messages, but would refuse this one again. So its writes are
    /// dropped. The next comparison finds what is missing, and sends it in other messages.
    mutating func refusedDelivery(
        _ delivery: Delivery, by peer: Int, _ reason: String, at now: Moment
    ) {
        dropped(delivery.writes.flatMap(\.write.waiting), for: peer)
        let changes = delivery.changes
        let key = changes.records.first?.key ?? changes.renewals.first.map(changes.key)
        if let key { noteRefusal(of: key, by: peer, reason, at: now) }
    }

    private mutating func noteUntold(
        _ writes: [(key: InstanceKey, write: Outbox.Write)], by peer: Int
    ) {
        let address = cluster.peers[peer].address
        cluster.acknowledgements.noteRefusal(writes.flatMap(\.write.waiting), by: address)
    }

    private mutating func noteRefusal(
        of key: InstanceKey, by peer: Int, _ reason: String, at now: Moment
    ) {
        cluster.peers[peer].statistics.refused += 1
        let address = cluster.peers[peer].address
        if limitNotes.admits("refused by \(address)", at: now.monotonic) {
            effects.append(.note(.writeRefused(key, by: address, reason: reason)))
        }
    }

    /// Puts the changes that the peer has not acknowledged back into its outbox. Clients stop
    /// waiting for the peer. Renewals say how old they are, so leases stay right even if the peer
    /// is unreachable for long.
    mutating func takeBackDelivery(from peer: Int, at now: Int64) {
        guard let delivery = cluster.peers[peer].delivery else { return }
        cluster.peers[peer].delivery = nil
        cluster.peers[peer].statistics.retries += delivery.writes.count
        acknowledge(delivery.writes.flatMap(\.write.waiting))
        for (key, write) in delivery.writes {
            cluster.peers[peer].outbox.append(key, since: write.since)
        }
        for renewal in delivery.changes.renewals {
            let key = delivery.changes.bytes.span.extracting(renewal.key.range)
            if let slot = registry.find(key) { cluster.peers[peer].outbox.renew(slot, at: now) }
        }
    }

    // MARK: Receiving

    /// Merges the changes that another node has sent, and returns the answer to them.
    mutating func take(_ changes: Changes, at now: Moment) -> ChangesReply {
        let sender: Sender = changes.isSameZone ? .ownZone : .otherZone
        var reply = ChangesReply()
        var size = 0
        (reply.refused, reply.missed) = (changes.unreadable, missedPeers)
        for record in changes.records {
            statistics.recordsReceived += 1
            switch take(record, from: sender, at: now) {
            case .taken, .same: break
            case .stale(let own): append(own, to: &reply, &size)
            case .refused: reply.refused.append(record.key)
            }
        }
        for (index, renewal) in changes.renewals.enumerated() {
            statistics.renewalsReceived += 1
            let key = changes.bytes.span.extracting(renewal.key.range)
            guard let slot = registry.find(key) else {
                let refused = refuseDead(
                    InstanceKey(packed: key.copied), version: renewal.version,
                    silence: renewal.silence, at: now)
                if case .stale(let own)? = refused { append(own, to: &reply, &size) }
                if case nil = refused { reply.wanted.append(UInt32(index)) }
                continue
            }
            let version = registry.instance(at: slot).version
            if version < renewal.version {
                reply.wanted.append(UInt32(index))
            } else if version > renewal.version {
                append(record(at: slot, now.monotonic), to: &reply, &size)
            }
            if version != renewal.version, !hasHealthWork || !isSameWrite(version, renewal.version)
            {
                continue
            }
            if renewal.silence < leases.overdueAfter(of: slot) {
                renew(slot, silence: renewal.silence, from: sender, at: now)
                if !vacancies.isEmpty { fillVacancies(with: slot, at: now) }
            } else {
                // A renewal this old is a question. It does not renew the lease here: nodes that
                // ask each other would keep dead instances alive.
                let silence = leases.silence(of: slot, at: now.monotonic)
                if silence < leases.overdueAfter(of: slot) {
                    reply.heard.append(
                        ChangesReply.Heard(renewal: UInt32(index), silence: silence))
                }
            }
        }
        return reply
    }

    /// Merges one record, and passes it on to the peers that have to hear of it from this node.
    private mutating func take(_ record: Record, from sender: Sender, at now: Moment) -> Merged {
        let merged = merge(record, at: now)
        switch merged {
        case .taken: tell([record.key], from: sender, at: now.monotonic)
        case .same where record.kind != .evicted:
            // If this node knows the record from a comparison, it has not told its zone yet.
            tell([record.key], from: sender, at: now.monotonic)
            // The record also says how long ago its client was heard of, which may be news.
            if record.state != nil, let slot = registry.find(record.key.packed.span) {
                renew(slot, silence: record.silence, from: sender, at: now)
            }
        case .same, .stale, .refused: break
        }
        return merged
    }

    /// A comparison finds what the reply has no room for.
    private func append(_ record: Record, to reply: inout ChangesReply, _ size: inout Int) {
        if size >= cluster.settings.replyBytesMax { return }
        reply.newer.append(record)
        size += record.sizeEstimate
    }

    /// Renews the lease of an instance whose client renewed `silence` nanoseconds ago, here or at
    /// another node.
    mutating func renew(_ slot: UInt32, silence: Int64, from sender: Sender, at now: Moment) {
        let silence = min(max(0, silence).addingSaturated(inputAge), Duration.day)
        // Perhaps a later renewal is known.
        let known = leases.silence(of: slot, at: now.monotonic)
        guard silence < known else { return }
        registry.renew(slot, wall: now.wall.addingSaturated(-silence))
        if known >= settings.overdueAfter || leases.isOverdue(slot) { noteSilence(of: slot) }
        leases.renew(slot, at: now.monotonic - silence, isHere: sender.isClient)
        reviewVerdict(on: slot, at: now)
        tellRenewal(slot, from: sender, at: now.monotonic)
    }
}
