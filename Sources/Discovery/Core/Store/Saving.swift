/// What a node still has to write to its store.
///
/// The store is one more holder of records. Like a peer it has an outbox of keys, and a record is
/// looked up when it is written. One transaction is under way at a time. Changes that come
/// meanwhile go with the next one. Renewals are never written.
struct Saving {
    let isOn: Bool
    private var outbox = Outbox()
    /// Drains go before all other keys, because an operator waits for them.
    private var drains = Outbox()
    /// Until when the store would like to rest, monotonic.
    var pausedUntil = Int64.min
    /// The last transaction, while the store is still writing it.
    var underWay: [(key: InstanceKey, write: Outbox.Write)]?
    /// When the store is told the time again, monotonic.
    var nextTime: Int64
    /// Whether the store has missed changes, and everything is to be written again.
    var startsOver = false
    /// The first slot of the registry that is still to be written after a new beginning.
    var nextSlot: Int?
    /// Whether this start has found nearly everything in the store that the node held before.
    var hasRestoredAll = false
    /// How many events have been handed to the store.
    var eventCount = 0
    /// Since when something has been waiting without a break, monotonic.
    var behindSince: Int64?

    init(isOn: Bool, nextTime: Int64) { (self.isOn, self.nextTime) = (isOn, nextTime) }

    var isWriting: Bool { underWay != nil }
    /// Whether the key is still to be written.
    func isOwed(_ key: InstanceKey) -> Bool {
        startsOver || outbox.holds(key) || drains.holds(key)
            || underWay?.contains { $0.key == key } == true
    }
    var isDone: Bool { !isWriting && !startsOver && keyCount == 0 && nextSlot == nil }
    var keyCount: Int { outbox.writeCount + drains.writeCount }

    /// When a pause of the store ends, monotonic: in time to sync every change within 2 s.
    var pauseEnd: Int64 {
        if startsOver || nextSlot != nil || !drains.isEmpty { return .min }
        return min(pausedUntil, outbox.nextSince?.addingSaturated(Saving.delayMax) ?? .max)
    }

    mutating func append(_ key: InstanceKey, waiting: [UInt64] = [], since: Int64) {
        if key.isDrain {
            drains.append(key, waiting: waiting, since: since)
        } else {
            outbox.append(key, waiting: waiting, since: since)
        }
    }

    mutating func append(contentsOf keys: [InstanceKey], since: Int64) {
        outbox.reserve(adding: keys.count)
        for key in keys { append(key, since: since) }
    }

    /// The keys that wait or are being written. Copies the outboxes.
    var owedKeys: [InstanceKey] {
        var (rest, keys) = (self, underWay?.map(\.key) ?? [])
        while let write = rest.popWrite() { keys.append(write.key) }
        return keys
    }

    mutating func popWrite() -> (key: InstanceKey, write: Outbox.Write)? {
        drains.popWrite() ?? outbox.popWrite()
    }

    /// Forgets the waiting keys, because everything is written again. Operators go on waiting.
    mutating func startOver() {
        startsOver = true
        eventCount = 0
        outbox = Outbox()
        nextSlot = nil
    }

    /// How long a change may wait for a store that rests. Leaves a second for writing it.
    static let delayMax = Duration.second
    /// A start knows how long the node was away to within this time.
    static let timeInterval = 10 * Duration.second
    /// About a millisecond of work for the node.
    static let rowsMax = 1_000
    static let bytesMax = 512 * 1024
}

extension Node {
    /// When the store is handed the next transaction, monotonic. Nil without a store, while the
    /// store writes, and until the node has started, because the start reads the store first.
    @inline(__always)
    var saveDue: Int64? {
        if !saving.isOn || saving.isWriting || !hasStarted { return nil }
        if saving.isDone, saving.eventCount == events.total { return saving.nextTime }
        return isStopping ? .min : saving.pauseEnd
    }

    /// Hands the store the next transaction if it is due.
    mutating func save(at now: Moment) {
        guard saving.isOn else { return }
        collectChanges(at: now.monotonic)
        guard let due = saveDue, due <= now.monotonic else { return }
        // The clock of this machine, right or wrong: the next start reads the same one.
        var transaction = Transaction(time: machineTime(at: now), startsOver: saving.startsOver)
        if saving.startsOver {
            saving.startsOver = false
            saving.nextSlot = 0
            saving.append(
                contentsOf: registry.drains.keys + cancels.keys + evictions.keys,
                since: now.monotonic)
        }
        var size = 0
        var writes: [(key: InstanceKey, write: Outbox.Write)] = []
        while size < Saving.bytesMax, transaction.rows.count < Saving.rowsMax,
            let write = nextToSave(at: now.monotonic)
        {
            if write.key.isOfNode { continue }
            let row = row(of: write.key, at: now)
            size += row.record?.sizeEstimate ?? write.key.packed.count
            transaction.rows.append(row)
            writes.append(write)
        }
        saving.underWay = writes
        transaction.missing = holdsAll(at: now.monotonic) ? waitingCount : .max
        transaction.events = events.events(from: saving.eventCount)
        saving.eventCount = events.total
        saving.nextTime = now.monotonic.addingSaturated(Saving.timeInterval)
        effects.append(.save(transaction))
    }

    /// The store holds when an instance was last heard of, if that is over `overdueAfter` ago, so
    /// that a start does not take it for alive. That has changed.
    mutating func noteSilence(of slot: UInt32) {
        if saving.isOn { registry.changes.append(registry.instance(at: slot).key) }
    }

    /// The store has synced the last transaction; see `Input.saved`.
    mutating func saved(isEmpty: Bool, pause: Int64, at now: Moment) {
        saving.pausedUntil = now.monotonic.addingSaturated(min(pause, Saving.delayMax))
        let writes = saving.underWay ?? []
        saving.underWay = nil
        if isEmpty {
            saving.startOver()
        } else {
            acknowledge(writes.flatMap(\.write.waiting))
        }
        if saving.isDone { saving.behindSince = nil }
    }

    private mutating func collectChanges(at now: Int64) {
        let keys =
            registry.drains.changes.take() + registry.changes.take() + cancels.changes.take()
            + evictions.changes.take()
        if saving.startsOver || keys.isEmpty { return }
        if saving.behindSince == nil { saving.behindSince = now }
        saving.append(contentsOf: keys, since: now)
        if saving.keyCount > savingCountMax { saving.startOver() }
    }

    /// How many keys may wait. With more of them, most are of instances that the node itself has
    /// forgotten, and it takes less to write everything anew.
    private var savingCountMax: Int { registry.instanceCount + 2 * settings.tombstonesMax }

    private mutating func nextToSave(at now: Int64) -> (key: InstanceKey, write: Outbox.Write)? {
        if let write = saving.popWrite() { return write }
        guard let next = saving.nextSlot else { return nil }
        let slot = registry.slots[next...].firstIndex { $0.instance != nil }
        saving.nextSlot = slot.map { $0 + 1 }
        return slot.map { (registry.instance(at: UInt32($0)).key, Outbox.Write(since: now)) }
    }

    /// Whether the node holds enough for a start to answer from. False while it does not know all
    /// instances yet.
    func holdsAll(at now: Int64) -> Bool { saving.hasRestoredAll || cluster.completeFrom <= now }

    func row(of key: InstanceKey, at now: Moment) -> Transaction.Row {
        let held = record(of: key, at: now.monotonic)
        guard let record = held ?? lapsed.completing(tombstone(of: key, at: now)) else {
            return Transaction.Row(key: key, record: nil, heard: nil)
        }
        return Transaction.Row(
            settings.isHealthAware ? record.unmarked : record, at: machineTime(at: now),
            overdueAfter: settings.overdueAfter)
    }

    /// The eviction of an instance, if it is remembered.
    func tombstone(of key: InstanceKey, at now: Moment) -> Record? {
        evictions.record(of: key, .evicted, at: now.monotonic)
    }

    private func machineTime(at now: Moment) -> Int64 {
        now.wall.subtractingSaturated(cluster.clock.correction)
    }
}

extension Node {
    /// Roughly how many records the store has not written yet; 0 only if there are none.
    package var unsavedCount: Int {
        if !saving.isOn || saving.isDone { return 0 }
        return max(1, waitingCount + (saving.underWay?.count ?? 0))
    }

    /// How many records a start would miss, or find in an older version. Unlike `unsavedCount` it
    /// is exact, leaves out a transaction that has only the time, and walks all that waits.
    package func countUnstored() -> Int {
        guard saving.isOn else { return 0 }
        var keys = Set(saving.owedKeys)
        if saving.startsOver { keys.formUnion(registry.drains.keys + cancels.keys) }
        if let next = saving.startsOver ? 0 : saving.nextSlot {
            keys.formUnion(registry.slots[next...].compactMap { $0.instance?.key })
        }
        return keys.count { !$0.isOfNode }
    }

    /// Roughly how many records have not been handed to the store yet.
    private var waitingCount: Int {
        let next = saving.startsOver ? 0 : saving.nextSlot ?? registry.slots.count
        return saving.keyCount + registry.slots.count - next
    }

    /// How long the store has been behind without a break, nanoseconds.
    package func savingLag(at now: Int64) -> Int64 { saving.behindSince.map { now - $0 } ?? 0 }
}
