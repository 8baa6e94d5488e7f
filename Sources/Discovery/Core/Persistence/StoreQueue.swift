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
    private let removesMarks: Bool
    private var outbox = Outbox()
    /// Drains and traffic rules go before all other keys, because an operator waits for them.
    private var rules = Outbox()
    /// Until when the store would like to rest.
    private var pausedUntil = Instant.min
    /// The last transaction, while the store is still writing it.
    private var underWay: [Write]?
    /// When the store is next sent the time.
    private var nextTime: Instant
    /// Whether the store has missed changes, and everything is to be written again.
    private var startsOver = false
    /// The first slot of the registry that is still to be written after a new beginning.
    private var nextSlot: Int?
    /// How many events have been handed to the store.
    private var eventCount = 0
    /// Since when something has been waiting without a break.
    private var behindSince: Instant?

    init(settings: NodeSettings, now: Instant) {
        (isOn, overdueAfter, nextTime) = (settings.hasStore, settings.overdueAfter, now)
        (tombstonesMax, removesMarks) = (settings.tombstonesMax, settings.isHealthAware)
    }

    private var keyCount: Int { outbox.writeCount + rules.writeCount }
    private var isDone: Bool { underWay == nil && !startsOver && keyCount == 0 && nextSlot == nil }

    // MARK: Queueing

    mutating func append(_ key: InstanceKey, waiting: [UInt64] = [], since: Instant) {
        if key.isRule {
            rules.append(key, waiting: waiting, since: since)
        } else {
            outbox.append(key, waiting: waiting, since: since)
        }
    }

    /// With too many keys waiting, most are of instances that the node itself has forgotten, and it
    /// takes less to write everything anew.
    mutating func append(changed keys: [InstanceKey], instanceCount: Int, at now: Instant) {
        if startsOver || keys.isEmpty { return }
        behindSince = behindSince ?? now
        append(contentsOf: keys, since: now)
        if keyCount > instanceCount + 2 * tombstonesMax { startOver() }
    }

    private mutating func append(contentsOf keys: [InstanceKey], since: Instant) {
        outbox.reserve(adding: keys.count)
        for key in keys { append(key, since: since) }
    }

    /// Forgets the waiting keys, because everything is written again. Operators go on waiting.
    mutating func startOver() {
        (startsOver, eventCount, outbox, nextSlot) = (true, 0, Outbox(), nil)
    }

    /// Puts the stored events before those that have happened since the start.
    mutating func restore(_ stored: [Event], into events: inout EventRing) {
        let (own, unsaved) = (events.events(from: 0), events.total - eventCount)
        events = EventRing()
        for event in stored + own { events.append(event) }
        if stored.count >= Event.countMax {
            events.forgottenUntil = max(events.forgottenUntil, stored[0].time)
        }
        eventCount = max(0, events.total - unsaved)
    }

    // MARK: Transactions

    /// When the store is handed the next transaction; nil while it writes. A pause of the store
    /// ends in time to sync every change within 2 s.
    @inline(__always)
    func nextDue(eventCount: Int, isStopping: Bool) -> Instant? {
        if underWay != nil { return nil }
        if isDone, self.eventCount == eventCount { return nextTime }
        if isStopping || startsOver || nextSlot != nil || !rules.isEmpty { return .min }
        return min(pausedUntil, outbox.nextSince?.addingSaturated(Self.delayMax) ?? .max)
    }

    /// `time`: by this machine's clock, right or wrong, because the next start reads the same one.
    /// `holdsAll`: whether the node knows enough for a start to respond from.
    mutating func save(
        _ records: RecordSource, time: WallTime, holdsAll: Bool, in step: inout Step
    ) {
        let now = step.now
        var transaction = Transaction(time: time, startsOver: startsOver)
        if exchange(&startsOver, with: false) {
            nextSlot = 0
            append(contentsOf: records.stored.keysWithoutInstance, since: now)
        }
        var (size, writes) = (0, [Write]())
        while size < Self.bytesMax, transaction.rows.count < Self.rowsMax,
            let write = popWrite() ?? nextInstance(of: records.registry.slots, at: now)
        {
            if write.key.isOfNode { continue }
            let row = records.storedRecord(of: write.key, at: now).map {
                Transaction.Row(
                    removesMarks ? $0.unmarked : $0, at: time, overdueAfter: overdueAfter)
            }
            size += row?.record?.sizeEstimate ?? write.key.packed.count
            transaction.rows.append(row ?? Transaction.Row(key: write.key, record: nil, heard: nil))
            writes.append(write)
        }
        underWay = writes
        transaction.missing = holdsAll ? waitingCount(records.registry.slots.count) : .max
        transaction.events = step.journal.events.events(from: eventCount)
        eventCount = step.journal.events.total
        nextTime = now.addingSaturated(Self.timeInterval)
        step.effects.append(.save(transaction))
    }

    private mutating func popWrite() -> Write? { rules.popWrite() ?? outbox.popWrite() }

    private mutating func nextInstance(of slots: [Registry.Entry], at now: Instant) -> Write? {
        guard let next = nextSlot else { return nil }
        let slot = slots[next...].firstIndex { $0.instance != nil }
        nextSlot = slot.map { $0 + 1 }
        return slot.flatMap { slots[$0].instance }.map { ($0.key, Outbox.Write(since: now)) }
    }

    /// See `Input.saved`. Returns the numbers of the clients whose writes are stored now.
    mutating func saved(isEmpty: Bool, pause: TimeSpan, at now: Instant) -> [UInt64] {
        pausedUntil = now.addingSaturated(min(pause, Self.delayMax))
        let awaited = (underWay.take() ?? []).filter { !$0.write.waiting.isEmpty }
        if isEmpty {
            startOver()
            for (key, write) in awaited { append(key, waiting: write.waiting, since: write.since) }
        }
        if isDone { behindSince = nil }
        return isEmpty ? [] : awaited.flatMap(\.write.waiting)
    }

    // MARK: Reports

    /// Roughly how many records the store has not written yet; 0 only if there are none.
    func unsavedCount(slotCount: Int) -> Int {
        !isOn || isDone ? 0 : max(1, waitingCount(slotCount) + (underWay?.count ?? 0))
    }

    /// How many records a start would miss, or find in an older version. Unlike `unsavedCount` it
    /// is exact, leaves out a transaction that has only the time, and walks all that waits.
    func countUnstored(_ records: RecordSource) -> Int {
        guard isOn else { return 0 }
        var (rest, keys) = (self, Set(underWay?.map(\.key) ?? []))
        while let write = rest.popWrite() { keys.insert(write.key) }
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
