import DiscoveryCore

/// Carries the messages between hosts, over a slow link where the world has one.
extension World {
    func carry(
        _ arrival: Event, of byteCount: @autoclosure () -> Int, from: Host, to: Host,
        for caller: (host: Int, incarnation: Int, call: UInt64), after delay: TimeSpan
    ) {
        guard let headerBytes = slowLinks?.headerBytes, from.zone != to.zone else {
            return queue.push(arrival, at: now + delay)
        }
        let transfer = SlowLinks.Transfer(
            from: from.index, to: to.index, caller: caller, began: now,
            byteCount: headerBytes + byteCount(), arrival: arrival)
        queue.push(.segmentSent(transfer), at: now + delay)
    }

    func advance(_ transfer: SlowLinks.Transfer) {
        let (from, to) = (hosts[transfer.from], hosts[transfer.to])
        let (caller, call) = (hosts[transfer.caller.host], transfer.caller.call)
        guard let roundTrip = slowLinks?.quality.roundTrip,
            caller.incarnation == transfer.caller.incarnation,
            caller.calls[call] != nil, !network.isCut(from: from, to: to)
        else { return }
        caller.calls[call]?.lastProgress = now
        if transfer.byteCount == 0 {
            return queue.push(transfer.arrival, at: now + roundTrip / 2)
        }
        var transfer = transfer
        let next = slowLinks?.sendSegment(of: &transfer, from: from.zone, to: to.zone, at: now)
        queue.push(.segmentSent(transfer), at: next ?? now)
    }

    /// The time that has passed since `start`, without the time in which bytes waited for a link
    /// between zones. Deadlines count in this time, so they grow only with a real backlog.
    func freeTime(since start: TimeSpan) -> TimeSpan {
        guard let links = slowLinks, start < now else { return now - start }
        return now - start - (links.backlogTime(until: now) - links.backlogTime(until: start))
    }

    /// A heartbeat that has waited for a thin link looks younger by up to this time.
    var longestTransit: TimeSpan { slowLinks?.longestTransit ?? .zero }

    /// Whether the host's queries for heartbeats have been held up for a second: by a thin link, or
    /// by a cut that is too young to be told from a thin link.
    func awaitsHeartbeats(_ host: Host) -> Bool {
        let isThin = options.faults.contains(.thinLinks)
        return host.own?.node.peerReports(at: host.clock.moment(at: now)).contains {
            $0.zone != host.zoneName && $0.heartbeatLag > TimeSpan.second
                && (isThin || $0.age ?? .max < 25 * TimeSpan.second)
        } == true
    }
}
