/// What a node still has to write to its store.
///
/// The store is one more holder of records. Like a peer it has an outbox of keys, and a record is
/// looked up when it is written. One transaction is under way at a time, and later changes go with
/// the next. Only the renewals of machines are written.
struct StoreQueue {
    private typealias Write = (key: InstanceKey, write: Outbox.Write)

    /// How long a change may wait for a store that rests. Leaves a second for writing it.
    private static let delayMax = TimeSpan.second
    /// A start knows how long the node was away to within this time.
    private static let timeInterval = 10 * TimeSpan.second
    /// About a millisecond of work for the node.
    private static let rowsMax = 1_000
    private static let bytesMax = 512 * 1024

    let isOn: Bool
    private let overdueAfter: TimeSpan
    private let tombstonesMax: Int
    private var outbox = Outbox()
    /// Rules, and the writes that clients wait for. The next transaction takes all of them, so they
    /// share one sync.
    private var urgent = Outbox()
    /// A key that a client waits for, if there is one. To wait for it is to wait for all of them.
    private(set) var awaitedKey: InstanceKey?
    /// Until when the store would like to rest.
    private var pausedUntil = Instant.min
    /// The last transaction, while the store is still writing it.
    private var underWay: [Write]?
    /// When the store has last finished a transaction; nil while it is known to fail.
    private var lastSaved: Instant? = .longAgo
    /// When the store is next sent the time.
    private var nextTime: Instant
    /// Whether the store has missed changes, and everything is to be written again.
    private var startsOver = false
    /// The first slot of the registry that is still to be written after a new beginning.
    private var nextSlot: Int?
    /// The restored instances whose rows say that they renew in time. They are overdue only because
    /// the node was away, so a row is written only if no heartbeat has come by `presumedUntil`.
    private var presumedAlive = BitSet()
    private var presumedUntil = Instant.max
    /// How many events have been handed to the store.
    private var eventCount = 0
    /// Since when something has been waiting without a break.
    private var behindSince: Instant?

    init(settings: NodeSettings, now: Instant) {
        (isOn, overdueAfter, nextTime) = (settings.hasStore, settings.overdueAfter, now)
        tombstonesMax = settings.tombstonesMax
    }

    private var keyCount: Int { outbox.writeCount + urgent.writeCount }
    private var isDone: Bool { underWay == nil && !startsOver && keyCount == 0 && nextSlot == nil }

    // MARK: Queueing

    mutating func append(
        _ key: InstanceKey, as priority: Outbox.Priority = .registration, since: Instant
    ) {
        if key.isRule || urgent.holds(key) {
            urgent.append(key, since: since)
        } else {
            outbox.append(key, as: priority, since: since)
        }
    }

    /// `waiting`: the client's number in the `AckTracker`, if it waits.
    mutating func append(urgent keys: [InstanceKey], waiting: [UInt64] = [], since: Instant) {
        for key in keys { urgent.append(key, waiting: waiting, since: since) }
        if !waiting.isEmpty { awaitedKey = keys.first }
    }

    /// What a write that should outlast a crash can expect. `lastUnstored`: when a write has last
    /// waited in vain. Until the store finishes a transaction, no further write does so.
    func storage(lastUnstored: Instant) -> Storage {
        !isOn ? .needless : lastSaved ?? .min >= lastUnstored ? .awaited : .failed
    }

    mutating func noteFailure() { lastSaved = nil }

    /// With too many keys waiting, most are of instances that the node itself has forgotten, and it
    /// takes less to write everything anew.
    ///
    /// `areCopied`: a peer has these records too, so they wait behind the writes of clients.
    mutating func append(
        changed keys: [InstanceKey], areCopied: Bool = false, instanceCount: Int, at now: Instant
    ) {
        if startsOver || keys.isEmpty { return }
        behindSince = behindSince ?? now
        append(contentsOf: keys, as: areCopied ? .repair : .registration, since: now)
        if keyCount > instanceCount + 2 * tombstonesMax { rewriteAll() }
    }

    private mutating func append(
        contentsOf keys: [InstanceKey], as priority: Outbox.Priority = .registration, since: Instant
    ) {
        outbox.reserve(adding: keys.count)
        for key in keys { append(key, as: priority, since: since) }
    }

    /// Forgets the waiting keys, because everything is written again. Clients go on waiting.
    mutating func rewriteAll() {
        (startsOver, eventCount, outbox, nextSlot) = (true, 0, Outbox(), nil)
    }

    /// A last transaction shows whether the store's file is still there.
    mutating func noteStop() { (nextTime, presumedUntil) = (.min, .max) }

    // MARK: After a start

    mutating func presumeAlive(_ slot: Slot, at now: Instant) {
        presumedAlive[Int(slot)] = true
        presumedUntil = now.addingSaturated(overdueAfter)
    }

    func presumesAlive(_ slot: Slot) -> Bool { presumedAlive[Int(slot)] }

    /// Returns whether the instance's row can stay as it is.
    mutating func noteHeartbeat(of slot: Slot, isInTime: Bool) -> Bool {
        guard presumesAlive(slot) else { return false }
        if isInTime { presumedAlive[Int(slot)] = false }
        return true
    }

    /// The next restored instance that has sent no heartbeat in time.
    private mutating func popOverdue(
        of slots: [Registry.Entry], from start: inout Int, at now: Instant
    ) -> Write? {
        while now >= presumedUntil, let slot = presumedAlive.first(from: start) {
            (presumedAlive[slot], start) = (false, slot)
            guard let key = slots[slot].instance?.key else { continue }
            return (key, Outbox.Write(since: now, priority: .repair))
        }
        return nil
    }

    /// Puts the stored events before those that have happened since the start.
    mutating func restore(_ stored: [Event], into events: inout EventRing) {
        let (own, unsaved) = (events.events(from: 0), events.total - eventCount)
        events = EventRing()
        for event in stored + own { events.append(event) }
        // A full backup does not show what was dropped. A full store does, by its surplus.
        if stored.count == Event.countMax { events.missedUntil = stored[0].time }
        eventCount = max(0, events.total - unsaved)
    }

    // MARK: Transactions

    /// When the store is handed the next transaction; nil while it writes. A pause of the store
    /// ends in time to sync every change within 2 s. `isTransferring`: the transfer of the registry
    /// needs the processor, so its records cut no pause short.
    @inline(__always)
    func nextDue(eventCount: Int, isStopping: Bool, isTransferring: Bool = false) -> Instant? {
        if underWay != nil { return nil }
        if isDone, self.eventCount == eventCount {
            return presumedAlive.isEmpty ? nextTime : min(nextTime, max(pausedUntil, presumedUntil))
        }
        if isStopping || startsOver || nextSlot != nil || !urgent.isEmpty { return .min }
        let since = isTransferring ? outbox.nextSince(of: .registration) : outbox.nextSince
        return min(pausedUntil, since?.addingSaturated(Self.delayMax) ?? .max)
    }

    /// `head`: a transaction without rows. Its time is by this machine's clock, right or wrong,
    /// because the next start reads the same one.
    /// `holdsAll`: whether the node knows enough for a start to respond from.
    mutating func save(
        _ records: RecordSource, head: Transaction, holdsAll: Bool, in step: inout Step
    ) {
        let (now, time, slots) = (step.now, head.time, records.registry.slots)
        var transaction = head
        transaction.startsOver = startsOver
        if exchange(&startsOver, with: false) {
            nextSlot = 0
            append(contentsOf: records.stored.keysWithoutInstance, since: now)
        }
        var (size, writes, nextOverdue) = (0, [Write](), 0)
        while !urgent.isEmpty || size < Self.bytesMax && transaction.rows.count < Self.rowsMax,
            let write = popWrite() ?? nextInstance(of: slots, at: now)
                ?? popOverdue(of: slots, from: &nextOverdue, at: now)
        {
            if write.key.isOfNode { continue }
            if !presumedAlive.isEmpty, let slot = records.registry.find(write.key) {
                presumedAlive[Int(slot)] = false
            }
            let row = records.storedRecord(of: write.key, at: now).map {
                Transaction.Row($0.unmarked, at: time, overdueAfter: overdueAfter)
            }
            size += row?.record?.sizeEstimate ?? write.key.packed.count
            transaction.rows.append(row ?? Transaction.Row(key: write.key, record: nil, heard: nil))
            writes.append(write)
        }
        underWay = writes
        transaction.missing = holdsAll ? waitingCount(slots.count) : .max
        transaction.isRefilling = nextSlot != nil
        transaction.events = step.journal.events.events(from: eventCount)
        eventCount = step.journal.events.total
        nextTime = now.addingSaturated(Self.timeInterval)
        step.effects.append(.save(transaction))
    }

    private mutating func popWrite() -> Write? { urgent.popWrite() ?? outbox.popWrite() }

    private mutating func nextInstance(of slots: [Registry.Entry], at now: Instant) -> Write? {
        guard let next = nextSlot else { return nil }
        let slot = slots[next...].firstIndex { $0.instance != nil }
        nextSlot = slot.map { $0 + 1 }
        return slot.flatMap { slots[$0].instance }.map { ($0.key, Outbox.Write(since: now)) }
    }

    /// See `Input.saved`. Returns the numbers of the clients whose writes are stored now.
    mutating func saved(isEmpty: Bool, pause: TimeSpan, at now: Instant) -> [UInt64] {
        (pausedUntil, lastSaved) = (now.addingSaturated(min(pause, Self.delayMax)), now)
        let awaited = (underWay.take() ?? []).filter { !$0.write.waiting.isEmpty }
        if isEmpty {
            rewriteAll()
            for (key, write) in awaited {
                append(urgent: [key], waiting: write.waiting, since: write.since)
            }
        }
        if urgent.isEmpty { awaitedKey = nil }
        if isDone { behindSince = nil }
        return isEmpty ? [] : awaited.flatMap(\.write.waiting)
    }

    // MARK: Reports

    /// Roughly how many records the store has not written yet; 0 only if there are none.
    func unsavedCount(slotCount: Int) -> Int {
        !isOn || isDone ? 0 : max(1, waitingCount(slotCount) + (underWay?.count ?? 0))
    }

    /// Whether more waits than the records transferred from a peer.
    var owesWrites: Bool {
        isOn
            && (startsOver || nextSlot != nil || !urgent.isEmpty || outbox.holds(.registration)
                || underWay?.contains { $0.write.priority != .repair } == true)
    }

    /// How many records a start would miss, or find in an older version, without the records
    /// transferred from a peer. Unlike `unsavedCount` it is exact, leaves out a transaction that
    /// has only the time, and walks all that waits.
    func countUnstored(_ records: RecordSource) -> Int {
        guard isOn else { return 0 }
        var (rest, keys) = (self, Set<InstanceKey>())
        for (key, write) in underWay ?? [] where write.priority != .repair { keys.insert(key) }
        while let (key, write) = rest.popWrite(), write.priority != .repair { keys.insert(key) }
        if startsOver {
            keys.formUnion(records.registry.ruleKeys + records.removals.cancelledKeys)
        }
        if let next = startsOver ? 0 : nextSlot {
            keys.formUnion(records.registry.slots[next...].compactMap { $0.instance?.key })
        }
        return keys.count { !$0.isOfNode }
    }

    /// How long the store has been behind without a break.
    func lag(at now: Instant) -> TimeSpan { behindSince.map { now - $0 } ?? .zero }

    /// Roughly how many records have not been handed to the store yet.
    private func waitingCount(_ slotCount: Int) -> Int {
        keyCount + slotCount - (startsOver ? 0 : nextSlot ?? slotCount)
    }
}
