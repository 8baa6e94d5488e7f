import DiscoveryCore

/// Carries the messages between hosts, over a slow link where the world has one.
extension World {
    func carry(
        _ arrival: Event, of byteCount: @autoclosure () -> Int, from: Host, to: Host,
        for caller: (host: Int, incarnation: Int, call: UInt64), after delay: TimeSpan
    ) {
        guard slowLinks != nil, from.zone != to.zone else {
            return queue.push(arrival, at: now + delay)
        }
        let transfer = SlowLinks.Transfer(
            from: from.index, to: to.index, caller: caller, byteCount: byteCount(), arrival: arrival
        )
        queue.push(.segmentSent(transfer), at: now + delay)
    }

    func advance(_ transfer: SlowLinks.Transfer) {
        let (from, to) = (hosts[transfer.from], hosts[transfer.to])
        let (caller, call) = (hosts[transfer.caller.host], transfer.caller.call)
        guard var links = slowLinks, caller.incarnation == transfer.caller.incarnation,
            caller.calls[call] != nil, !network.isCut(from: from, to: to)
        else { return }
        caller.calls[call]?.lastProgress = now
        if transfer.byteCount == 0 {
            return queue.push(transfer.arrival, at: now + links.quality.roundTrip / 2)
        }
        var transfer = transfer
        let next = links.sendSegment(of: &transfer, from: from.zone, to: to.zone, at: now)
        slowLinks = links
        queue.push(.segmentSent(transfer), at: next)
    }
}
