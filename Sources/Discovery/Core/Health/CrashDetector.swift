/// Finds crashed providers, with no help from their clients.
///
/// The node that gets a client's heartbeats connects to the instance once, and remembers which
/// ports were open. After a hang-up or a late renewal it connects again. Only a port that was open
/// and now refuses twice in a row shows a crash, which `CrashReports` then holds.
struct CrashDetector {
    /// When an instance is probed first, and once more if it did not listen yet.
    private static let firstProbeDelay = 250 * TimeSpan.millisecond
    private static let secondProbeDelay = 3 * TimeSpan.second
    /// A process that dies may close its connections before its listeners. So a hang-up is followed
    /// by several probes, which take half a second together.
    private static let probesPerHangUp: UInt8 = 4
    private static let shortPause = 50 * TimeSpan.millisecond
    private static let longPause = 125 * TimeSpan.millisecond
    /// A client that closes so soon after its only request does so after each.
    private static let promptHangUp = 250 * TimeSpan.millisecond

    /// What a probe has shown.
    enum Discovery {
        /// The instance's ports accept for the first time: the position of the first such address.
        case open(Slot, address: UInt8, source: Channel.Address)
        case finding(Finding, Slot)
    }

    private var ports: PortWatches
    /// Where the clients call from whose ports have yet to accept. Never walked.
    private var sources: [Slot: Channel.Address] = [:]
    /// Since when the probes that another machine's heartbeats prompt have had no response. They
    /// go on until one has, or the provider calls. Never walked.
    private var unanswered: [Slot: Instant] = [:]
    /// Nil: crash detection is off.
    private var rule: ProbeRule?
    private(set) var reports = CrashReports()

    init(now: Instant) { ports = PortWatches(now: now) }

    @inline(__always)
    var nextDue: Instant? { ports.isIdle ? nil : ports.nextDue }

    mutating func allow(_ rule: @escaping ProbeRule) { self.rule = rule }

    /// A crashed instance is probed only when `suspect` asks for it. A crash that has ended may
    /// have been a firewall's, so the ports must prove themselves again before the next report.
    mutating func hold(_ entry: CrashReports.Entry?, on key: InstanceKey, at slot: Slot) {
        let wasShown = reports.shown(of: slot) != nil
        if let entry { reports.insert(entry, on: key, at: slot) } else { reports.remove(slot) }
        guard wasShown != (reports.shown(of: slot) != nil) else { return }
        if wasShown || ports[slot].wasOpen == 0 { forgetPorts(of: slot) } else { ports.rest(slot) }
    }

    func unansweredSince(_ slot: Slot) -> Instant? { unanswered[slot] }

    /// Called when the instance has gone, or may be another process.
    mutating func forgetPorts(of slot: Slot) {
        if ports[slot].phase == .unproven { sources[slot] = nil }
        if !unanswered.isEmpty { unanswered[slot] = nil }
        ports.reset(slot)
    }

    func checkInvariants() { ports.checkInvariants() }

    // MARK: Signs of life and death

    /// Whether a registration or renewal on this connection has to be passed to `watch`.
    @inline(__always)
    func needsWatch(_ slot: Slot, on channel: Channel) -> Bool {
        (!ports.isSettled(slot, on: channel) && rule != nil)
            || (!unanswered.isEmpty && unanswered[slot] != nil)
    }

    mutating func watch(
        _ instance: Instance, at slot: Slot, on channel: Channel, _ leases: borrowing Leases,
        now: Instant
    ) {
        if !unanswered.isEmpty { unanswered[slot] = nil }
        // The implicit check of a permanent instance watches its port.
        guard let rule, !leases.isPermanent(slot), reports.shown(of: slot) == nil else { return }
        switch ports[slot].phase {
        case .unseen, .uncallable:
            let permissions = instance.content.addresses.map(rule)
            let callable = permissions.callable(for: channel.source)
            guard callable != 0 else {
                return ports[slot].markUncallable(exceptFor: permissions.qualifyingSources)
            }
            ports[slot].callable = callable
            ports[slot].count = 0
            ports[slot].phase = .unproven
            sources[slot] = channel.source
            ports.schedule(slot, at: now + Self.firstProbeDelay, now: now)
        // After the first two attempts: at the renewals 1, 3, 7 and so on, then at every 129th.
        case .unproven where ports[slot].count > 0:
            ports[slot].count = ports[slot].count == .max ? 127 : ports[slot].count + 1
            if ports[slot].count.nonzeroBitCount == 1 { ports.schedule(slot, at: now, now: now) }
        case .away, .suspected, .refusing: awaitRenewal(of: slot, leases, at: now)
        case .unproven, .proven: break
        }
        ports.link(slot, to: channel.id)
    }

    /// Probes the instance once, and returns whether it can. `port`: one that any node has found
    /// open.
    mutating func suspect(_ instance: Instance, at slot: Slot, _ port: OpenPort?, now: Instant)
        -> Bool
    {
        if ports[slot].phase == .suspected || ports[slot].phase == .refusing { return true }
        if ports[slot].wasOpen == 0 {
            guard let rule, let port else { return false }
            let source = Source.halves(of: port.source)
            let callable = instance.content.addresses.map(rule).callable(for: source)
            guard callable & 1 << port.address != 0 else { return false }
            forgetPorts(of: slot)
            ports[slot].callable = callable
            ports[slot].wasOpen = 1 << port.address
        }
        ports[slot].phase = .suspected
        ports[slot].count = 1
        ports.schedule(slot, at: now, now: now)
        return true
    }

    /// Another machine's heartbeat proves nothing, and would hide that the instance's have stopped.
    mutating func suspectForOtherMachine(
        _ instance: Instance, at slot: Slot, _ port: OpenPort?, now: Instant
    ) {
        if suspect(instance, at: slot, port, now: now) {
            unanswered[slot] = unanswered[slot] ?? now
        }
    }

    mutating func channelClosed(
        _ channel: UInt32, byClient: Bool, _ heartbeats: Heartbeats, at now: Instant
    ) {
        for slot in ports.close(channel) where byClient {
            let watch = ports[slot]
            guard watch.phase == .proven || watch.phase == .suspected,
                reports.shown(of: slot) == nil,
                watch.isChannelKept || heartbeats.age(of: slot, at: now) >= Self.promptHangUp
            else { continue }
            ports[slot].phase = .suspected
            ports[slot].count = Self.probesPerHangUp
            ports.schedule(slot, at: now + Self.shortPause, now: now)
        }
    }

    // MARK: Probes

    /// Handles the timers that have ended, and begins the probes for which there is room.
    mutating func advance(
        _ registry: borrowing Registry, _ leases: borrowing Leases, work: Int, in step: inout Step
    ) {
        for _ in 0..<work {
            guard let slot = ports.popTimer(at: step.now) else { break }
            timerEnded(of: slot, leases, at: step.now)
        }
        while let slot = ports.dequeue(at: step.now) {
            let addresses = registry[slot].content.addresses
            let called = ports[slot].callable.setBits.map { addresses[$0] }
            step.effects.append(.probe(ports.begin(slot, called, at: step.now)))
        }
    }

    private mutating func timerEnded(of slot: Slot, _ leases: borrowing Leases, at now: Instant) {
        switch ports[slot].phase {
        case .unproven: ports.enqueue(slot, in: ports[slot].count == 0 ? .normal : .low)
        case .suspected, .refusing: ports.enqueue(slot, in: .high)
        case .proven:
            let (age, lease) = (leases.heartbeats.age(of: slot, at: now), leases.length(of: slot))
            if age >= lease { return ports[slot].phase = .away }
            let late = Self.lateness(lease)
            if age < late.after, unanswered[slot] == nil {
                return awaitRenewal(of: slot, leases, at: now)
            }
            ports[slot].phase = .suspected
            ports[slot].count = 1
            ports.enqueue(slot, in: age < late.after + late.pause ? .normal : .low)
        case .unseen, .uncallable, .away: break
        }
    }

    /// With a lease of 90 s, a renewal is late after 35 s, and the instance is probed every 10 s.
    private static func lateness(_ lease: TimeSpan) -> (after: TimeSpan, pause: TimeSpan) {
        (lease / 18 * 7, lease / 9)
    }

    private mutating func awaitRenewal(of slot: Slot, _ leases: borrowing Leases, at now: Instant) {
        let late = Self.lateness(leases.length(of: slot))
        let left = late.after - leases.heartbeats.age(of: slot, at: now)
        ports[slot].phase = .proven
        ports.schedule(
            slot, at: now + (left > .zero && unanswered[slot] == nil ? left : late.pause), now: now)
    }

    mutating func probed(
        _ id: UInt64, _ results: [Probe.Result], _ leases: borrowing Leases, in step: inout Step
    ) -> Discovery? {
        for result in results { step.journal.statistics.count(result) }
        guard let slot = ports.end(id) else { return nil }
        var (open, refused, port): (UInt8, UInt8, UInt16?) = (0, 0, nil)
        // Results that have waited for the end of a long pause say nothing of the present.
        for (index, result) in zip(ports[slot].callable.setBits, results)
        where step.input.age == .zero {
            if result == .open { open |= 1 << index }
            if case .refused(let number) = result, ports[slot].wasOpen & 1 << index != 0 {
                (refused, port) = (refused | 1 << index, port ?? number)
            }
        }
        if ports[slot].phase == .unproven {
            prove(slot, open: open, leases, at: step.now)
            guard open != 0, let source = sources.removeValue(forKey: slot) else { return nil }
            return .open(slot, address: UInt8(open.trailingZeroBitCount), source: source)
        }
        if open | refused != 0, !unanswered.isEmpty { unanswered[slot] = nil }
        let refusing = open == 0 && refused == ports[slot].wasOpen ? port : nil
        if refusing == nil, reports.crash(of: slot) != nil {
            ports[slot].phase = .away
            return open == 0 ? nil : .finding(.portAccepts, slot)
        }
        ports[slot].wasOpen |= open
        guard isConfirmed(slot, isRefusing: refusing != nil, leases, at: step.now), let refusing
        else { return nil }
        ports[slot].phase = .away
        return .finding(.portRefuses(refusing), slot)
    }

    private mutating func prove(
        _ slot: Slot, open: UInt8, _ leases: borrowing Leases, at now: Instant
    ) {
        ports[slot].wasOpen = open
        if open != 0 { return awaitRenewal(of: slot, leases, at: now) }
        guard ports[slot].count == 0 else { return }
        ports[slot].count = 1
        ports.schedule(slot, at: now + Self.secondProbeDelay, now: now)
    }

    /// Whether this is the second refusal in a row. If not, plans the next probe.
    /// `isRefusing`: all ports that were open refuse, and no other accepts.
    private mutating func isConfirmed(
        _ slot: Slot, isRefusing: Bool, _ leases: borrowing Leases, at now: Instant
    ) -> Bool {
        if isRefusing {
            if ports[slot].phase == .refusing { return true }
            ports[slot].phase = .refusing
            ports.schedule(slot, at: now + Self.shortPause, now: now)
        } else if ports[slot].count <= 1 {
            awaitRenewal(of: slot, leases, at: now)
        } else {
            ports[slot].count -= 1
            ports[slot].phase = .suspected
            ports.schedule(slot, at: now + Self.longPause, now: now)
        }
        return false
    }
}

extension [ProbePermission] {
    /// One bit for each address that may be called; 0 if one of them is beyond the limit.
    fileprivate func callable(for source: Channel.Address) -> UInt8 {
        var bits: UInt8 = 0
        for index in indices where self[index].covers(source) {
            guard index < ProbeLimits.addressesMax else { return 0 }
            bits |= 1 << index
        }
        return bits
    }

    /// The addresses from which a client would make its instance callable.
    fileprivate var qualifyingSources: [Channel.Address] {
        compactMap {
            guard case .ifClientIs(let source) = $0, callable(for: source) != 0 else { return nil }
            return source
        }
    }
}

extension UInt8 {
    fileprivate var setBits: [Int] { (0..<bitWidth).filter { self & 1 << $0 != 0 } }
}

extension NodeStatistics {
    fileprivate mutating func count(_ result: Probe.Result) {
        switch result {
        case .open: probesOpen += 1
        case .refused: probesRefused += 1
        case .unknown: probesUnknown += 1
        }
    }
}
