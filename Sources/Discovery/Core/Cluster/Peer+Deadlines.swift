/// When a peer is to be called next. Each step asks, so these functions are mutating: the compiler
/// would otherwise copy the peer out of its array. `zone` is that of this node.
extension Peer {
    /// Fewer writes wait for the batch that is under way, because each message costs bytes.
    private static let writesForOverlap = 64
    /// So many batches of urgent records may be under way beside the other batches.
    private static let expressMax = 3

    mutating func nextDue(
        _ settings: ClusterSettings, _ startupSync: StartupSync, from zone: String
    ) -> Instant? {
        if round?.records.isEmpty == false || resends.isGathering { return .min }
        return earlier(syncDue(settings, startupSync), batchDue(settings, from: zone))
    }

    /// During a long round the peer is still pinged, and asked for heartbeats.
    mutating func syncDue(_ settings: ClusterSettings, _ startupSync: StartupSync) -> Instant? {
        guard sync == nil, startupSync.admits(number) else { return nil }
        if let differing { return differing.due }
        return round == nil ? syncDue : lastSync + settings.comparisonInterval
    }

    /// Nil if there are no changes, if the peer is unreachable, or if the window is full.
    mutating func batchDue(_ settings: ClusterSettings, from zone: String) -> Instant? {
        guard isReachable else { return nil }
        let underWay = batches.count { !$0.isExpress }
        if !outbox.isEmpty, !outbox.holds(.rule), !outbox.holds(.follower),
            !hasFullBatch(settings)
        {
            if underWay == 0 { return earlier(link.nextWrite, renewals.due) }
            return needsExpress(settings, from: zone) ? link.nextWrite : nil
        }
        if underWay == 0 { return hasFullBatch(settings) || !outbox.isEmpty ? .min : renewals.due }
        let mayOverlap =
            isDistant(from: zone) && hasFullBatch(settings) && underWay < link.flightCount(settings)
        return mayOverlap || needsExpress(settings, from: zone) ? .min : nil
    }

    /// Whether urgent records would wait for another batch, or travel in a long one.
    mutating func needsExpress(_ settings: ClusterSettings, from zone: String) -> Bool {
        isDistant(from: zone) && (outbox.holds(.rule) || outbox.holds(.withdrawal))
            && (!batches.isEmpty || hasFullBatch(settings))
            && batches.count(where: \.isExpress) < Self.expressMax
    }

    @inline(__always)
    private func hasFullBatch(_ settings: ClusterSettings) -> Bool {
        renewals.count >= settings.batchCountMax || outbox.writeCount >= Self.writesForOverlap
    }

    /// Whether the peer is in another zone, and may be sent several messages at once. Their order
    /// matters only to bilibili nodes. Messages to such a peer save bytes at the cost of CPU time.
    @inline(__always)
    func isDistant(from zone: String) -> Bool {
        target != .ownZone && hasProtocol && self.zone != zone
    }
}
