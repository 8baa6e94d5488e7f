/// Fills one batch from the queues of a peer, the most urgent first. Each queue that waits is sure
/// of a share, so none starves.
struct BatchBuilder {
    private enum Lane {
        case writes(Outbox.Priority)
        case renewals(RenewalQueue.Kind)
    }

    private static let urgentLanes: [Lane] = [.writes(.rule), .writes(.withdrawal)]
    private static let allLanes =
        urgentLanes + [
            .renewals(.urgent), .writes(.follower), .writes(.registration), .writes(.large),
            .renewals(.heartbeat), .renewals(.query), .writes(.repair),
        ]
    private static let smallRecordBytesMax = 1_024
    /// The usual size of a key, for reserving memory.
    private static let keyBytesUsual = 64

    var batch: InFlightBatch
    let settings: ClusterSettings
    let bytesMax: Int
    let usesDigests: Bool
    let overdueAfter: TimeSpan
    let now: Instant
    /// The writes of which this node knows nothing any more.
    var skipped: [InFlightBatch.Write] = []

    mutating func fill(from peer: inout Peer, _ records: RecordSource) {
        let lanes = batch.isExpress ? Self.urgentLanes : Self.allLanes
        for (position, lane) in lanes.enumerated() {
            let share = share(of: lane, peer)
            guard share > 0 else { continue }
            let reserved = lanes[(position + 1)...].reduce(0) { $0 + self.share(of: $1, peer) }
            let end = max(bytesMax - reserved, batch.size + share)
            switch lane {
            case .writes(let priority): take(priority, from: &peer, upTo: end, records)
            case .renewals(let kind): take(kind, from: &peer, upTo: end, records)
            }
        }
    }

    /// Zero if the lane is empty.
    private func share(of lane: Lane, _ peer: borrowing Peer) -> Int {
        switch lane {
        case .writes(.large): peer.outbox.holds(.large) ? bytesMax / 4 : 0
        case .writes(let priority): peer.outbox.holds(priority) ? bytesMax / 16 : 0
        case .renewals(let kind): peer.renewals.count(of: kind) > 0 ? bytesMax / 8 : 0
        }
    }

    private func hasRoom(upTo end: Int) -> Bool {
        batch.size < end && batch.count < settings.batchCountMax
    }

    /// Small things count for more, so that the shares also divide `batchCountMax`.
    private mutating func charge(_ size: Int) {
        batch.size += max(size, settings.batchBytesMax / settings.batchCountMax)
    }

    private mutating func take(
        _ priority: Outbox.Priority, from peer: inout Peer, upTo end: Int, _ records: RecordSource
    ) {
        let start = batch.size
        // Instances with many checks or tags are not small, and their failures are urgent too.
        let smallBytesMax = Self.smallRecordBytesMax * (priority == .withdrawal ? 16 : 1)
        while hasRoom(upTo: end), let key = peer.outbox.nextKey(of: priority) {
            let record = records.record(of: key, at: now)
            if let size = record?.sizeEstimate, size > smallBytesMax {
                guard priority == .large || priority == .rule || priority == .follower else {
                    peer.outbox.postponeWrite(of: priority)
                    continue
                }
                // One large record goes with each batch, whatever its size.
                if batch.size > start, batch.size + size > end { return }
            }
            guard let write = peer.outbox.popWrite(of: priority) else { return }
            guard let record else {
                skipped.append(write)
                continue
            }
            // Asks whether the peer has had a later heartbeat from an overdue client. Renewals go
            // behind the records, so the peer knows the instance by then.
            if record.age >= overdueAfter, let slot = records.registry.find(key),
                record.age >= records.leases.overdueAfter(of: slot)
            {
                peer.renewals.append(slot, as: .heartbeat, within: .zero, at: now)
            }
            batch.changes.records.append(record)
            batch.writes.append(write)
            charge(record.sizeEstimate)
        }
    }

    private mutating func take(
        _ kind: RenewalQueue.Kind, from peer: inout Peer, upTo end: Int, _ records: RecordSource
    ) {
        let expected = min(peer.renewals.count, settings.batchCountMax)
        batch.changes.renewals.reserveCapacity(expected)
        batch.changes.bytes.reserveCapacity(min(expected * Self.keyBytesUsual, bytesMax))
        while hasRoom(upTo: end), let (slot, since) = peer.renewals.popFirst(of: kind) {
            if kind != .query {
                addRenewal(of: slot, records)
            } else if records.leases.isOverdue(slot) {
                batch.queriesSince = batch.queriesSince ?? since
                addRenewal(of: slot, records)
            } else if records.checks.entry(of: slot)?.ttlLeft(records.leases.heartbeats, at: now)
                ?? .max < CheckedInstance.queryLead
            {
                addRenewal(of: slot, age: Changes.Renewal.ageMax, records)
            }
        }
        let count = batch.changes.renewals.count
        if kind == .urgent { batch.heartbeats = count..<count }
        if kind == .heartbeat { batch.heartbeats = batch.heartbeats.lowerBound..<count }
    }

    @inline(__always)
    private mutating func addRenewal(of slot: Slot, _ records: RecordSource) {
        // Only the record has the heartbeats of TTL checks that are renewed one by one.
        if !records.leases.heartbeats.checkAges(of: slot, at: now).isEmpty {
            let record = records.record(at: slot, now)
            batch.changes.records.append(record)
            charge(record.sizeEstimate)
        }
        addRenewal(of: slot, age: records.leases.heartbeats.age(of: slot, at: now), records)
    }

    @inline(__always)
    private mutating func addRenewal(of slot: Slot, age: TimeSpan, _ records: RecordSource) {
        let instance = records.registry[slot]
        let packed = instance.key.packed
        var renewal = Changes.Renewal(
            key: ByteRange(start: batch.changes.bytes.count, count: packed.count),
            version: instance.version, age: age)
        // A query needs its key, because the peer may hold a newer version or a tombstone.
        if usesDigests, age < min(records.leases.overdueAfter(of: slot), Changes.Renewal.ageMax) {
            renewal.digest = instance.digest
        }
        batch.changes.renewals.append(renewal)
        batch.changes.bytes += packed
        charge(renewal.digest == nil ? packed.count + 16 : 0)
    }
}
