/// Remembers instances that are gone, so that a record that was on its way cannot bring them back.
///
/// One table holds cancels, another one evictions. `Removals` has the rules for what may
/// come back. A table is limited in age and number. Apps are hashed to 64 shelves. 64 more have the
/// lasting tombstones, of permanent instances: no lease would end such an instance if an old store
/// brought it back. When the table is full, the fullest shelf of the fuller half drops its oldest
/// tombstone. So an app whose instances come and go by the thousand displaces those of its shelf,
/// and neither kind can push the other below half of the table.
struct Tombstones {
    private struct Tombstone {
        /// Nil while the slot is vacant.
        var key: InstanceKey?
        var version: Int64
        let deadline: Instant
        let isLasting: Bool
        /// The neighbours on the shelf.
        var previous: UInt32?
        var next: UInt32?
    }

    /// A list of slots, in the order in which they were buried.
    private struct Shelf {
        var first: UInt32?
        var last: UInt32?
        var count = 0
    }

    /// How long a tombstone is kept, nanoseconds.
    private let lifetime: Int64
    static let lastingLifetime = 30 * Duration.day
    private let countMax: Int
    private let hash: ByteHash
    private var slots: [Tombstone] = []
    private var vacantSlots: [UInt32] = []
    private var table = KeyTable()
    private var shelves = Array(repeating: Shelf(), count: 2 * 64)
    /// When the first tombstone expires, or a little before.
    private(set) var nextDue: Instant?
    /// How many tombstones were dropped because there were too many.
    private(set) var dropped = 0
    /// When the latest of the dropped tombstones was buried.
    private var droppedUntil = Instant.longAgo
    /// The keys whose tombstone was added, changed or dropped, for the store.
    var changes = ChangedKeys()

    init(settings: NodeSettings, hashSeed: UInt64) {
        lifetime = settings.tombstoneLifetime
        countMax = settings.tombstonesMax
        hash = ByteHash(seed: hashSeed)
    }

    var count: Int { table.count }
    var keys: [InstanceKey] { slots.compactMap(\.key) }

    /// The version that was cancelled or evicted; nil if there is no tombstone. An expired
    /// tombstone may still be in the table, so the deadline is checked.
    func version(of key: InstanceKey, at now: Instant) -> Int64? {
        guard let slot = find(key), self[slot].deadline > now else { return nil }
        return self[slot].version
    }

    /// The tombstone as a record of that kind; nil if there is none.
    func record(of key: InstanceKey, _ kind: Record.Kind, at now: Instant) -> Record? {
        version(of: key, at: now).map {
            var record = Record(key: key, version: $0, kind: kind, silence: age(of: key, at: now))
            record.isLasting = find(key).map { self[$0].isLasting } == true
            return record
        }
    }

    /// How long ago the instance was cancelled or evicted, nanoseconds.
    func age(of key: InstanceKey, at now: Instant) -> Int64 {
        find(key).map { max(0, now - burial(of: $0)) } ?? 0
    }

    /// Adds a tombstone. `age`: how long ago another node heard of the cancel. So a tombstone that
    /// is passed on does not live longer. Of two tombstones of a key the higher version is kept.
    /// It is lasting if either is, because a node that was away may hold the permanent instance.
    mutating func bury(
        _ key: InstanceKey, version: Int64, age: Int64 = 0, isLasting: Bool = false, at now: Instant
    ) {
        var (version, age, isLasting) = (version, age, isLasting)
        if let slot = find(key), case let known = self[slot], known.deadline > now {
            if known.version >= version {
                if known.isLasting || !isLasting { return }
                (version, age) = (known.version, self.age(of: key, at: now))
            }
            isLasting = isLasting || known.isLasting
        }
        let lifetime = isLasting ? Self.lastingLifetime : lifetime
        if age >= lifetime { return }
        let deadline = now.addingSaturated(lifetime - age)
        forget(key)
        append(key, version: version, deadline: deadline, isLasting: isLasting)
        changes.append(key)
        nextDue = min(nextDue ?? deadline, deadline)
        if count > countMax, let oldest = fullestShelf?.first {
            dropped += 1
            droppedUntil = max(droppedUntil, burial(of: oldest))
            changes.append(remove(oldest))
        }
    }

    /// Whether an instance may have had a tombstone that was dropped. `heard`: when its client was
    /// last heard of.
    func mayHaveDropped(heard: Instant) -> Bool { heard < droppedUntil }

    /// Corrects all versions above `limit`. A wrong clock had made them, and no later write could
    /// beat them.
    mutating func renumber(after limit: Int64, _ corrected: (Int64) -> Int64) {
        for slot in slots.indices {
            guard let key = slots[slot].key, slots[slot].version > limit else { continue }
            slots[slot].version = corrected(slots[slot].version)
            changes.append(key)
        }
    }

    /// Another node still holds a newer version of the instance, but has not heard from its client
    /// either. The tombstone takes over that version, so that it is kept out too.
    mutating func raise(_ key: InstanceKey, to version: Int64) {
        guard let slot = find(key), self[slot].version < version else { return }
        self[slot].version = version
        changes.append(key)
    }

    mutating func forget(_ key: InstanceKey) {
        if let slot = find(key) { _ = remove(slot) }
    }

    mutating func expire(at now: Instant) {
        guard let due = nextDue, due <= now else { return }
        for shelf in shelves.indices {
            while let oldest = shelves[shelf].first, self[oldest].deadline <= now {
                changes.append(remove(oldest))
            }
        }
        nextDue = shelves.compactMap(\.first).map { self[$0].deadline }.min()
    }

    // MARK: Slots and shelves

    private subscript(slot: UInt32) -> Tombstone {
        get { slots[Int(slot)] }
        set { slots[Int(slot)] = newValue }
    }

    private func find(_ key: InstanceKey) -> UInt32? {
        count == 0 ? nil : table.find(hash(key.packed.span)) { self[$0].key == key }
    }

    private func burial(of slot: UInt32) -> Instant {
        self[slot].deadline - (self[slot].isLasting ? Self.lastingLifetime : lifetime)
    }

    /// The fullest shelf of the fuller half. At a tie the lasting tombstones stay.
    private var fullestShelf: Shelf? {
        let half = shelves.count / 2
        let lastingCount = shelves[half...].reduce(0) { $0 + $1.count }
        let fuller = 2 * lastingCount > count ? shelves[half...] : shelves[..<half]
        return fuller.max { $0.count < $1.count }
    }

    private func shelf(of key: InstanceKey, isLasting: Bool) -> Int {
        let application = key.packed.span.extracting(key.application.range)
        let half = shelves.count / 2
        return Int(ByteHash.common(application)) % half + (isLasting ? half : 0)
    }

    private mutating func append(
        _ key: InstanceKey, version: Int64, deadline: Instant, isLasting: Bool
    ) {
        let shelf = shelf(of: key, isLasting: isLasting)
        let last = shelves[shelf].last
        let tombstone = Tombstone(
            key: key, version: version, deadline: deadline, isLasting: isLasting, previous: last)
        let slot = vacantSlots.popLast() ?? UInt32(slots.count)
        if slot == slots.count { slots.append(tombstone) } else { self[slot] = tombstone }
        table.insert(slot, hash(key.packed.span))
        if let last { self[last].next = slot } else { shelves[shelf].first = slot }
        shelves[shelf].last = slot
        shelves[shelf].count += 1
    }

    /// Returns the key that the slot had.
    private mutating func remove(_ slot: UInt32) -> InstanceKey {
        guard let key = self[slot].key.take() else { preconditionFailure("the slot is vacant") }
        let shelf = shelf(of: key, isLasting: self[slot].isLasting)
        let (previous, next) = (self[slot].previous, self[slot].next)
        if let previous { self[previous].next = next } else { shelves[shelf].first = next }
        if let next { self[next].previous = previous } else { shelves[shelf].last = previous }
        shelves[shelf].count -= 1
        table.remove(slot, hash(key.packed.span))
        vacantSlots.append(slot)
        return key
    }
}
