/// Repairs what has no version of its own: reports of checks and of crashes, open ports and
/// heartbeats.
extension Cluster {
    /// Whether comparisons with the peer find the observations that differ. After a failure a
    /// comparison may have to wait, so the peer is sent all of them.
    func comparesObservations(with peer: Int) -> Bool {
        peers[peer].hasProtocol && peers[peer].link.isSteady && !startupSync.isRunning
    }

    /// Whether queries about all overdue instances would cost more than a comparison.
    func hasManyOverdue(_ records: RecordSource) -> Bool {
        records.leases.lateCount > settings.batchCountMax / 32
    }

    /// Called with each sync, for what no comparison will find.
    mutating func planResends(to peer: Int, isCompared: Bool, _ records: RecordSource) {
        // The peer's return begins another sync.
        if peers[peer].link.failures > 1 { return }
        let isFound = comparesObservations(with: peer)
        if records.leases.lateCount > 0, !(isFound && isCompared && hasManyOverdue(records)) {
            peers[peer].resends.add(buckets: ObservationKind.overdue.buckets)
        }
        guard peers[peer].target != nil, !peers[peer].isBilibili else { return }
        if !isFound, !records.crashReports.isEmpty {
            peers[peer].resends.add(buckets: ObservationKind.crash.buckets)
        }
        // A store has no times of heartbeats. Without them, a peer that has started would keep a
        // recovered instance out until its next heartbeat.
        if peers[peer].checksIndirectly, exchange(&peers[peer].lacksHeartbeats, with: false) {
            peers[peer].resends.sweep.begin(count: records.registry.slots.count)
        }
    }

    /// Sends the record again, for what only nodes that make checks can use.
    mutating func replicateToCheckers(_ slot: Slot, at now: Instant) {
        for peer in peers.indices where peers[peer].target != nil && peers[peer].hasProtocol {
            peers[peer].resends.records.append(slot, since: now)
        }
    }

    /// Whether to call `advanceResends`.
    @inline(__always)
    mutating func hasResends(for peer: PeerIndex) -> Bool {
        peers[peer.index].resends.isGathering
            || (peers[peer.index].hasResends && peers[peer.index].isReachable)
    }

    mutating func advanceResends(
        for peer: PeerIndex, _ records: RecordSource, work: inout Int, at now: Instant
    ) {
        gatherResends(for: peer.index, records, work: &work, at: now)
        takeResends(for: peer.index, records.registry, at: now)
    }

    private mutating func gatherResends(
        for peer: Int, _ records: RecordSource, work: inout Int, at now: Instant
    ) {
        while work > 0, let bucket = peers[peer].resends.buckets.popFirst() {
            let slots = records.slots(observedIn: bucket)
            if slots.isEmpty { continue }
            work -= slots.count
            switch ObservationKind.of(bucket: bucket) {
            case .report: for slot in slots { peers[peer].resends.records.append(slot, since: now) }
            case .crash: for slot in slots { peers[peer].resends.reports.append(slot, since: now) }
            case .overdue:
                queryRenewals(of: slots, at: peer, ownZoneAs: .query, records.leases, now: now)
            }
        }
        while work > 0, let position = peers[peer].resends.sweep.next() {
            let slot = Slot(UInt32(position))
            work -= 1
            if records.tellsOfPort(slot) { peers[peer].resends.records.append(slot, since: now) }
            if records.isWithinTTL(slot, at: now) {
                queue(slot, as: .heartbeat, for: peer, at: now)
            }
        }
    }

    /// Adds some to the next batch, unless the outbox or anti-entropy needs the room.
    private mutating func takeResends(for peer: Int, _ registry: Registry, at now: Instant) {
        guard peers[peer].isReachable, !peers[peer].outbox.holds(.repair), peers[peer].round == nil,
            peers[peer].outbox.writeCount <= settings.outboxMax / 2
        else { return }
        for _ in 0..<max(1, min(settings.batchCountMax, settings.outboxMax) / 8) {
            if let (slot, _) = peers[peer].resends.reports.popFirst() {
                peers[peer].outbox.append(registry[slot].key.health, as: .repair, since: now)
            }
            if let (slot, _) = peers[peer].resends.records.popFirst() {
                peers[peer].outbox.append(registry[slot].key, as: .repair, since: now)
            }
        }
    }
}
