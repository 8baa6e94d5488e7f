/// What one peer or the store still has to be sent: keys, not messages.
///
/// A record is looked up when it is sent. So the newest write replaces those before it, the writes
/// of an instance keep their order, and a thousand writes of one instance cost no more than one.
/// Writes are kept by key. Renewals must not allocate, so they are kept by slot of the registry.
struct Outbox {
    struct Write {
        /// The clients that wait until the peer has the write, as numbers of `AckTracker`.
        var waiting: [UInt64] = []
        /// When the oldest change in this write was made.
        var since: Instant
    }

    private var writes: [InstanceKey: Write] = [:]
    /// The keys of `writes` in the order of their first change, except those in `large`.
    private var order = Queue<InstanceKey>()
    /// The keys of large records. They are kept apart so that small records do not wait for them.
    private var large = Queue<InstanceKey>()
    /// One bit per slot, set if the peer has to be sent a renewal.
    private var marks: [UInt64] = []
    /// The marked slots in order. Slots whose bit is cleared are skipped.
    private var marked = Queue<Slot>()
    private(set) var renewalCount = 0
    /// When the first of the renewals was gathered; nil if there are none.
    private(set) var renewalsSince: Instant?

    var writeCount: Int { writes.count }
    var isEmpty: Bool { writes.isEmpty && renewalCount == 0 }

    /// When the outbox is to be sent; nil if it is empty. Writes are sent at once. Renewals wait
    /// until there are `countMax` of them, or until the first one is `renewalDelay` old.
    func due(countMax: Int, renewalDelay: TimeSpan) -> Instant? {
        if !writes.isEmpty || renewalCount >= countMax { return .min }
        return renewalsSince?.addingSaturated(renewalDelay)
    }

    /// How long the oldest write has been waiting. Walks all writes.
    func lag(at now: Instant) -> TimeSpan {
        writes.values.map(\.since).min().map { max(.zero, now - $0) } ?? .zero
    }

    // MARK: Writes

    func holds(_ key: InstanceKey) -> Bool { writes[key] != nil }

    mutating func append(_ key: InstanceKey, waiting: [UInt64] = [], since time: Instant) {
        guard let old = writes.updateValue(Write(waiting: waiting, since: time), forKey: key)
        else { return order.append(key) }
        writes[key] = Write(waiting: old.waiting + waiting, since: min(old.since, time))
    }

    /// Makes room at once, because each growth hashes all keys again.
    mutating func reserve(adding count: Int) { writes.reserveCapacity(writes.count + count) }

    /// The key of the write that `popWrite` takes next; nil if only large ones are left.
    var nextKey: InstanceKey? { order.first }
    /// When the oldest change in the write of `nextKey` was made.
    var nextSince: Instant? { nextKey.flatMap { writes[$0]?.since } }
    var nextLargeKey: InstanceKey? { large.first }

    /// The next write turned out to have a large record, so the small ones go before it.
    mutating func postponeWrite() {
        if let key = order.popFirst() { large.append(key) }
    }

    mutating func popWrite() -> (key: InstanceKey, write: Write)? {
        order.isEmpty ? popLargeWrite() : order.popFirst().flatMap { take($0) }
    }

    mutating func popLargeWrite() -> (key: InstanceKey, write: Write)? {
        large.popFirst().flatMap { take($0) }
    }

    private mutating func take(_ key: InstanceKey) -> (key: InstanceKey, write: Write)? {
        writes.removeValue(forKey: key).map { (key, $0) }
    }

    /// Forgets all writes, and returns the clients that waited for them.
    mutating func dropWrites() -> [UInt64] {
        var waiting: [UInt64] = []
        while let (_, write) = popWrite() { waiting += write.waiting }
        return waiting
    }

    /// Returns the waiting clients, and forgets them. The writes stay.
    mutating func releaseWaiting() -> [UInt64] {
        var waiting: [UInt64] = []
        for key in order.all + large.all {
            waiting += writes[key]?.waiting ?? []
            writes[key]?.waiting = []
        }
        return waiting
    }

    // MARK: Renewals

    /// Called for every renewal, so this is a hot path.
    mutating func renew(_ slot: Slot, at now: Instant) {
        let word = Int(slot) >> 6
        while marks.count <= word { marks.append(0) }
        let bit: UInt64 = 1 << UInt64(slot.index & 63)
        if marks[word] & bit != 0 { return }
        marks[word] |= bit
        if marked.count >= 2 * renewalCount + 1_024 { dropClearedSlots() }
        marked.append(slot)
        renewalCount += 1
        if renewalsSince == nil { renewalsSince = now }
    }

    /// Rebuilds `marked` without the slots whose bit is cleared. They would accumulate while a peer
    /// is unreachable, because slots are marked and cleared as instances come and go.
    private mutating func dropClearedSlots() {
        marked = Queue()
        for word in marks.indices {
            var bits = marks[word]
            while bits != 0 {
                marked.append(Slot(UInt32(word << 6 + bits.trailingZeroBitCount)))
                bits &= bits - 1
            }
        }
    }

    /// Called when the slot becomes vacant: the mark was for the instance that has left it.
    mutating func forgetRenewal(_ slot: Slot) {
        let word = Int(slot) >> 6
        let bit: UInt64 = 1 << UInt64(slot.index & 63)
        guard word < marks.count, marks[word] & bit != 0 else { return }
        marks[word] &= ~bit
        renewalCount -= 1
        if renewalCount == 0 { renewalsSince = nil }
    }

    mutating func popRenewal() -> Slot? {
        while let slot = marked.popFirst() {
            let word = Int(slot) >> 6
            let bit: UInt64 = 1 << UInt64(slot.index & 63)
            if marks[word] & bit == 0 { continue }
            marks[word] &= ~bit
            renewalCount -= 1
            if renewalCount == 0 { renewalsSince = nil }
            return slot
        }
        return nil
    }

    /// Takes over all that another outbox holds, in its order.
    mutating func absorb(_ other: Outbox) {
        var other = other
        while let (key, write) = other.popWrite() {
            append(key, waiting: write.waiting, since: write.since)
        }
        let since = other.renewalsSince ?? .min
        while let slot = other.popRenewal() { renew(slot, at: since) }
    }
}
