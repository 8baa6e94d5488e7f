/// Finds crashed providers, with no help from their clients.
///
/// The node that hears a client connects to the instance once, and remembers which ports were open.
/// A hang-up or a late renewal is a suspicion, and the node connects again. Only a port that was
/// open and now refuses twice in a row is evidence. `Criticality.swift` has what follows from it.
extension Node {
    /// When an instance is probed first, and once more if it did not listen yet.
    private static let firstProbeDelay = 250 * Duration.millisecond
    private static let secondProbeDelay = 3 * Duration.second
    /// A process that dies may close its connections before its listeners. So a hang-up is followed
    /// by several probes, which take half a second together.
    private static let probesPerHangUp: UInt8 = 4
    private static let shortPause = 50 * Duration.millisecond
    private static let longPause = 125 * Duration.millisecond
    /// A client that closes so soon after its only request does so after each.
    private static let promptHangUp = 250 * Duration.millisecond

    /// 35 s for clients that renew every 30 s.
    private func lateAfter(_ slot: UInt32) -> Int64 { leases.length(of: slot) / 18 * 7 }
    /// An instance whose renewal stays late is probed every 10 s.
    private func latePause(_ slot: UInt32) -> Int64 { leases.length(of: slot) / 9 }

    /// Called when the client has registered or renewed here.
    @inline(__always)
    mutating func heard(_ slot: UInt32, on channel: Channel, at now: Int64) {
        if !ports.isSettled(slot, on: channel) { updateWatch(slot, on: channel, at: now) }
    }

    private mutating func updateWatch(_ slot: UInt32, on channel: Channel, at now: Int64) {
        // Only a renewal ends a verdict, and a permanent instance need not send one.
        guard let probeRule, permanents.isEmpty || !permanents.contains(slot) else { return }
        switch ports[slot].phase {
        case .unseen, .uncallable:
            let addresses = registry.instance(at: slot).content.addresses
            let callable = addresses.indices.filter { probeRule(addresses[$0], channel.source) }
            guard let last = callable.last, last < ProbeQueue.addressesMax else {
                ports[slot].count = channel.sourceMark
                return ports[slot].phase = .uncallable
            }
            ports[slot].callable = callable.reduce(0) { $0 | 1 << $1 }
            ports[slot].count = 0
            ports[slot].phase = .unproven
            ports.schedule(slot, at: now + Node.firstProbeDelay, now: now)
        // After the first two attempts: at the renewals 1, 3, 7 and so on, then at every 129th.
        case .unproven where ports[slot].count > 0:
            ports[slot].count = ports[slot].count == .max ? 127 : ports[slot].count + 1
            if ports[slot].count.nonzeroBitCount == 1 { ports.schedule(slot, at: now, now: now) }
        case .away, .suspected, .refusing: awaitRenewal(of: slot, at: now)
        case .unproven, .proven: break
        }
        ports.link(slot, to: channel.id)
    }

    mutating func channelClosed(_ channel: UInt32, byClient: Bool, at now: Int64) {
        for slot in ports.close(channel) where byClient && leases.isHeardHere(slot) {
            let watch = ports[slot]
            guard watch.phase == .proven || watch.phase == .suspected,
                watch.isChannelKept || leases.silence(of: slot, at: now) >= Node.promptHangUp
            else { continue }
            ports[slot].phase = .suspected
            ports[slot].count = Node.probesPerHangUp
            ports.schedule(slot, at: now + Node.shortPause, now: now)
        }
    }

    /// Handles the timers that have ended, and begins the probes for which there is room.
    mutating func advanceProbes(to now: Int64) {
        while let slot = ports.popTimer(at: now) { timerEnded(of: slot, at: now) }
        while let slot = ports.dequeue(at: now) {
            let addresses = registry.instance(at: slot).content.addresses
            let called = ports[slot].callable.setBits.map { addresses[$0] }
            effects.append(.probe(ports.begin(slot, called)))
        }
    }

    private mutating func timerEnded(of slot: UInt32, at now: Int64) {
        switch ports[slot].phase {
        case .unproven: ports.enqueue(slot, in: ports[slot].count == 0 ? .routine : .repeated)
        case .suspected, .refusing: ports.enqueue(slot, in: .urgent)
        case .proven:
            let silence = leases.silence(of: slot, at: now)
            if !leases.isHeardHere(slot) || silence >= leases.length(of: slot) {
                return ports[slot].phase = .away
            }
            if silence < lateAfter(slot) { return awaitRenewal(of: slot, at: now) }
            ports[slot].phase = .suspected
            ports[slot].count = 1
            ports.enqueue(
                slot, in: silence < lateAfter(slot) + latePause(slot) ? .routine : .repeated)
        case .unseen, .uncallable, .away: break
        }
    }

    private mutating func awaitRenewal(of slot: UInt32, at now: Int64) {
        let left = lateAfter(slot) - leases.silence(of: slot, at: now)
        ports[slot].phase = .proven
        ports.schedule(slot, at: now + (left > 0 ? left : latePause(slot)), now: now)
    }

    mutating func probed(_ id: UInt64, _ results: [Probe.Result], at now: Moment) {
        for result in results {
            switch result {
            case .open: statistics.probesOpen += 1
            case .refused: statistics.probesRefused += 1
            case .unknown: statistics.probesUnknown += 1
            }
        }
        guard let slot = ports.end(id) else { return }
        var (open, refused, port): (UInt8, UInt8, UInt16?) = (0, 0, nil)
        // Results that have waited for the end of a stop say nothing of the present.
        for (index, result) in zip(ports[slot].callable.setBits, results) where inputAge == 0 {
            if result == .open { open |= 1 << index }
            if case .refused(let number) = result, ports[slot].wasOpen & 1 << index != 0 {
                (refused, port) = (refused | 1 << index, port ?? number)
            }
        }
        if ports[slot].phase == .unproven { return prove(slot, open: open, at: now.monotonic) }
        let isDown = open == 0 && refused == ports[slot].wasOpen
        ports[slot].wasOpen |= open
        judge(slot, refusing: isDown ? port : nil, at: now)
    }

    private mutating func prove(_ slot: UInt32, open: UInt8, at now: Int64) {
        ports[slot].wasOpen = open
        if open != 0 { return awaitRenewal(of: slot, at: now) }
        guard ports[slot].count == 0 else { return }
        ports[slot].count = 1
        ports.schedule(slot, at: now + Node.secondProbeDelay, now: now)
    }

    /// `port`: one of those that were open, if all of them refuse and no other accepts.
    private mutating func judge(_ slot: UInt32, refusing port: UInt16?, at now: Moment) {
        guard leases.isHeardHere(slot) else { return ports[slot].phase = .away }
        guard let port else {
            if ports[slot].count <= 1 { return awaitRenewal(of: slot, at: now.monotonic) }
            ports[slot].count -= 1
            ports[slot].phase = .suspected
            return ports.schedule(slot, at: now.monotonic + Node.longPause, now: now.monotonic)
        }
        if ports[slot].phase == .refusing {
            return declareCritical(slot, because: "port \(port) refuses connections", at: now)
        }
        ports[slot].phase = .refusing
        ports.schedule(slot, at: now.monotonic + Node.shortPause, now: now.monotonic)
    }
}

extension UInt8 {
    fileprivate var setBits: [Int] { (0..<bitWidth).filter { self & 1 << $0 != 0 } }
}
