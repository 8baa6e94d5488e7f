/// What this node knows of the ports of the instances whose heartbeats it gets, by slot. A watch
/// has at most one of a timer, a place in the queue and a probe under way.
struct PortWatches {
    enum Phase: UInt8 {
        /// No heartbeat of the client has arrived here.
        case unseen
        /// No address may be called.
        case uncallable
        /// No port has been open yet.
        case unproven
        /// A port was open. The timer ends when a renewal is late.
        case proven
        /// A port was open, but the client has crashed, or its lease has ended.
        case away
        case suspected
        /// The ports have refused once.
        case refusing
    }

    /// 16 bytes, and 12 in the wheel.
    struct Watch {
        /// The connection of the last renewal; 0 if it is closed.
        fileprivate(set) var channel: UInt32 = 0
        /// The other watches of `channel`.
        fileprivate var previous = PortWatches.none
        fileprivate var next = PortWatches.none
        /// One bit for each of the first addresses: whether it may be called, and was open.
        /// `markUncallable` gives `callable` and `count` another use.
        var callable: UInt8 = 0
        var wasOpen: UInt8 = 0
        /// While unproven, the attempts and renewals so far. In a suspicion, the probes left.
        var count: UInt8 = 0
        /// Three bits of `phase`, three of `lanes`, and the two flags.
        private var bits: UInt8 = 0

        fileprivate init(lanes: UInt8 = 0) { self.lanes = lanes }

        var phase: Phase {
            get { Phase(rawValue: bits & 0x07) ?? .unseen }
            set { bits = bits & ~0x07 | newValue.rawValue }
        }
        /// One bit for each lane in which the slot waits, perhaps for an earlier instance.
        fileprivate var lanes: UInt8 {
            get { bits >> 3 & 0x07 }
            set { bits = bits & ~0x38 | newValue << 3 }
        }
        /// Whether the connection has carried more than one register or renewal.
        var isChannelKept: Bool {
            get { bits & 0x40 != 0 }
            set { bits = newValue ? bits | 0x40 : bits & ~0x40 }
        }
        fileprivate var wantsProbe: Bool {
            get { bits & 0x80 != 0 }
            set { bits = newValue ? bits | 0x80 : bits & ~0x80 }
        }

        /// While the watch is uncallable, `callable` and `count` are a Bloom filter of `sources`.
        /// For an instance with one IP address, the heartbeats of only one other source in 64 make
        /// the node parse that address again.
        mutating func markUncallable(exceptFor sources: [Channel.Address]) {
            (phase, callable, count) = (.uncallable, 0, 0)
            for (first, second) in sources.map(Self.filterBits) {
                (callable, count) = (callable | first, count | second)
            }
        }

        fileprivate func mayBecomeCallable(for source: Channel.Address) -> Bool {
            let (first, second) = Self.filterBits(of: source)
            return callable & first != 0 && count & second != 0
        }

        private static func filterBits(of source: Channel.Address) -> (UInt8, UInt8) {
            let hash = ByteHash.join(source.high, source.low)
            return (1 << (hash & 7), 1 << (hash >> 3 & 7))
        }
    }

    fileprivate static let none = UInt32.max

    private var watches: [Watch] = []
    /// The first watch of each connection. Never walked: the order differs from run to run.
    private var channels: [UInt32: UInt32] = [:]
    private var wheel: TimerWheel
    private var queue = ProbeScheduler<Slot>(.crashDetection)

    init(now: Instant) {
        wheel = TimerWheel(tick: 25 * TimeSpan.millisecond, buckets: 2_048, now: now)
    }

    subscript(slot: Slot) -> Watch {
        get { Int(slot) < watches.count ? watches[Int(slot)] : Watch() }
        set {
            while watches.count <= Int(slot) { watches.append(Watch()) }
            watches[Int(slot)] = newValue
        }
    }

    /// The hot path: whether a renewal on this connection changes nothing here.
    @inline(__always)
    func isSettled(_ slot: Slot, on channel: Channel) -> Bool {
        guard Int(slot) < watches.count else { return false }
        let watch = watches[Int(slot)]
        return (watch.phase == .uncallable && !watch.mayBecomeCallable(for: channel.source))
            || (watch.phase == .proven && watch.channel == channel.id && watch.isChannelKept)
    }

    @inline(__always)
    var isIdle: Bool { wheel.count == 0 && queue.count == 0 }

    @inline(__always)
    var nextDue: Instant? {
        queue.count == 0 ? wheel.nextDue : nextDueWhileQueued
    }

    private var nextDueWhileQueued: Instant? {
        let due = queue.nextDue { watches[Int($0)].callable.nonzeroBitCount }
        return earlier(due, wheel.nextDue)
    }

    /// Forgets all about the slot.
    mutating func reset(_ slot: Slot) {
        if self[slot].phase == .unseen { return }
        stop(slot)
        unlink(slot)
        self[slot] = Watch(lanes: self[slot].lanes)
    }

    /// Ends the timers and probes of the slot, and keeps what is known of its ports.
    mutating func rest(_ slot: Slot) {
        stop(slot)
        self[slot].phase = .away
    }

    // MARK: Connections

    mutating func link(_ slot: Slot, to channel: UInt32) {
        if self[slot].channel == channel { return self[slot].isChannelKept = true }
        unlink(slot)
        let first = channels.updateValue(slot.index, forKey: channel) ?? Self.none
        if first != Self.none { self[Slot(first)].previous = slot.index }
        self[slot].channel = channel
        self[slot].next = first
        self[slot].isChannelKept = false
    }

    /// Returns the slots whose last renewal came on the connection.
    mutating func close(_ channel: UInt32) -> [Slot] {
        var slots: [Slot] = []
        while let slot = channels[channel].map(Slot.init) {
            slots.append(slot)
            unlink(slot)
        }
        return slots
    }

    private mutating func unlink(_ slot: Slot) {
        let old = self[slot]
        if old.channel == 0 { return }
        if old.next != Self.none { self[Slot(old.next)].previous = old.previous }
        if old.previous != Self.none {
            self[Slot(old.previous)].next = old.next
        } else {
            channels[old.channel] = old.next == Self.none ? nil : old.next
        }
        self[slot].channel = 0
        self[slot].previous = Self.none
        self[slot].next = Self.none
    }

    // MARK: Timers and probes

    /// Replaces whatever the watch waits for by a timer. One beyond 51 s ends early.
    mutating func schedule(_ slot: Slot, at time: Instant, now: Instant) {
        stop(slot)
        wheel.catchUp(to: now)
        wheel.schedule(slot.index, at: time)
    }

    private mutating func stop(_ slot: Slot) {
        wheel.cancel(slot.index)
        queue.ignoreResults { $0 == slot }
        self[slot].wantsProbe = false
    }

    mutating func popTimer(at now: Instant) -> Slot? { wheel.popDue(at: now).map(Slot.init) }

    mutating func enqueue(_ slot: Slot, in lane: ProbeLane) {
        let bit: UInt8 = 1 << lane.rawValue
        if self[slot].lanes & bit == 0 { queue.append(slot, to: lane) }
        self[slot].lanes |= bit
        self[slot].wantsProbe = true
    }

    /// The next slot to `begin` a probe for.
    mutating func dequeue(at now: Instant) -> Slot? {
        while queue.count > 0,
            let (slot, lane) = queue.pop(
                at: now, needs: { [watches] in watches[Int($0)].callable.nonzeroBitCount })
        {
            queue.charge(1, to: lane)
            self[slot].lanes &= ~(1 << lane.rawValue)
            if exchange(&self[slot].wantsProbe, with: false) { return slot }
        }
        return nil
    }

    mutating func begin(_ slot: Slot, _ addresses: [[UInt8]], at now: Instant) -> Probe {
        Probe(id: queue.begin(slot, sockets: addresses.count, at: now), addresses: addresses)
    }

    mutating func end(_ probe: UInt64) -> Slot? { queue.end(probe) }

    /// Checks the lists of the connections. For tests.
    func checkInvariants() {
        var linked = 0
        for (channel, first) in channels {
            var (previous, slot) = (Self.none, first)
            while slot != Self.none {
                let watch = self[Slot(slot)]
                precondition(
                    watch.channel == channel && watch.previous == previous, "a broken list")
                (previous, slot, linked) = (slot, watch.next, linked + 1)
            }
        }
        precondition(linked == watches.count { $0.channel != 0 }, "a watch is in no list")
    }
}
