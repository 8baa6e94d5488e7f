/// A table of tombstones: the keys of removed instances, each with the version of its removal, and
/// optionally with the instance's last record. `Removals` has the rules for what may come back.
///
/// The table is limited in age, number and bytes, and `FairShares` chooses what it drops. Lasting
/// tombstones, those of permanent instances, have shares of their own, and neither kind can push
/// the other below half of the table.
struct Tombstones {
    private struct Tombstone {
        /// Nil while the slot is vacant.
        var key: InstanceKey?
        var version: RecordVersion
        let deadline: Instant
        let isLasting: Bool

        /// A lasting tombstone counts until it has left the table, because only its removal raises
        /// `forgottenUntil`.
        func isInForce(at now: Instant) -> Bool { isLasting || deadline > now }
    }

    private let lifetime: TimeSpan
    /// No lease would end a permanent instance that an old store brings back.
    static let lastingLifetime = 30 * TimeSpan.day
    private let countMax: Int
    /// The last records of some 60,000 usual instances.
    private static let recordBytesMax = 32 << 20
    private let hash: ByteHash
    private var slots: [Tombstone] = []
    private var vacantSlots: [UInt32] = []
    /// By slot. No result depends on the order.
    private var lastRecords: [UInt32: Record] = [:]
    private var recordShares = FairShares(floor: Self.recordBytesMax / 10)
    private var table = KeyTable()
    /// The shares of the usual tombstones, and of the lasting ones.
    private var shares: [FairShares]
    private var deadlines = SlotHeap<Instant>()
    private var deadlinePlaces: [Int32] = []
    /// When the first tombstone expires, or a little before.
    private(set) var nextDue: Instant?
    /// How many tombstones were dropped because there were too many.
    private(set) var dropped = 0
    /// The latest removal of a permanent instance whose tombstone has expired or was dropped.
    private(set) var forgottenUntil = RecordVersion.zero
    /// The keys whose tombstone was added, changed or dropped, for the store.
    var changes = ChangedKeys()

    init(lifetime: TimeSpan, settings: NodeSettings, hashSeed: UInt64) {
        self.lifetime = lifetime
        countMax = settings.tombstonesMax
        // A peer behind a partition needs the recent tombstones, so the floor is high.
        shares = Array(repeating: FairShares(floor: countMax / 10), count: 2)
        hash = ByteHash(seed: hashSeed)
    }

    var count: Int { table.count }
    var recordBytes: Int { recordShares.weight }
    var keys: [InstanceKey] { slots.compactMap(\.key) }

    /// The keys of the lasting tombstones, in the order of their versions.
    func lastingKeys(after version: RecordVersion) -> some Sequence<InstanceKey> {
        slots.indices.filter { slots[$0].isLasting && slots[$0].version > version }
            .sorted { slots[$0].version < slots[$1].version }.lazy.compactMap { slots[$0].key }
    }

    /// The version that was deregistered or evicted; nil if there is no tombstone.
    func version(of key: InstanceKey, at now: Instant) -> RecordVersion? {
        guard let slot = find(key), self[slot].isInForce(at: now) else { return nil }
        return self[slot].version
    }

    /// The tombstone as a record of that kind; nil if there is none.
    func record(of key: InstanceKey, _ kind: Record.Kind, at now: Instant) -> Record? {
        guard let slot = find(key), self[slot].isInForce(at: now) else { return nil }
        var record = Record(key: key, version: self[slot].version, kind: kind)
        record.age = age(of: key, at: now)
        record.isLasting = self[slot].isLasting
        return record
    }

    func lastRecord(of key: InstanceKey, at now: Instant) -> Record? {
        guard !lastRecords.isEmpty, let slot = find(key), self[slot].deadline > now else {
            return nil
        }
        return lastRecords[slot]
    }

    /// How long ago the instance was removed.
    func age(of key: InstanceKey, at now: Instant) -> TimeSpan {
        find(key).map { max(.zero, now - burial(of: $0)) } ?? .zero
    }

    /// Adds a tombstone. `age`: how long ago another node learned of the deregistration. So a
    /// tombstone that is passed on does not live longer. Of two tombstones of a key the higher
    /// version is kept. The tombstone is lasting if either is, because a returning node may hold
    /// the instance.
    mutating func bury(
        _ key: InstanceKey, version: RecordVersion, age: TimeSpan = .zero, isLasting: Bool = false,
        last: Record? = nil, at now: Instant
    ) {
        var (version, age, isLasting) = (version, age, isLasting)
        if let slot = find(key), case let known = self[slot], known.isInForce(at: now) {
            if known.version >= version {
                if known.isLasting || !isLasting { return }
                (version, age) = (known.version, self.age(of: key, at: now))
            }
            isLasting = isLasting || known.isLasting
        }
        let lifetime = isLasting ? Self.lastingLifetime : lifetime
        if age >= lifetime {
            if isLasting { forgottenUntil = max(forgottenUntil, version) }
            return
        }
        let deadline = now.addingSaturated(lifetime - age)
        forget(key)
        let slot = append(key, version: version, deadline: deadline, isLasting: isLasting)
        setLastRecord(last, at: slot)
        while recordBytes > Self.recordBytesMax, let victim = recordShares.victim {
            setLastRecord(nil, at: victim)
        }
        changes.append(key)
        nextDue = min(nextDue ?? deadline, deadline)
        if count > countMax, let victim {
            dropped += 1
            discard(victim, droppedUntil: burial(of: victim))
        }
    }

    /// Whether an instance of the app may have had a tombstone that was dropped. `heard`: the time
    /// of its last heartbeat.
    func mayHaveDropped(of key: InstanceKey, heard: Instant) -> Bool {
        dropped > 0 && shares.contains { heard.nanoseconds < $0.droppedUntil(of: key.app) }
    }

    /// Corrects the versions that a wrong clock has made, which no later write could beat.
    mutating func restamp(
        _ corrected: (RecordVersion) -> RecordVersion, records redated: (Record) -> Record
    ) {
        for slot in slots.indices {
            guard let key = slots[slot].key, case let version = corrected(slots[slot].version),
                version != slots[slot].version
            else { continue }
            slots[slot].version = version
            changes.append(key)
        }
        lastRecords = lastRecords.mapValues(redated)
    }

    /// Another node still holds a newer version of the instance, but has no heartbeat from its
    /// client either. The tombstone takes over that version, so that it is kept out too.
    mutating func raise(_ key: InstanceKey, to version: RecordVersion) {
        guard let slot = find(key), self[slot].version < version else { return }
        self[slot].version = version
        changes.append(key)
    }

    mutating func forget(_ key: InstanceKey) {
        if let slot = find(key) { _ = remove(slot) }
    }

    mutating func expire(at now: Instant) {
        guard let due = nextDue, due <= now else { return }
        while let first = deadlines.first, first.rank <= now { discard(first.slot) }
        nextDue = deadlines.first?.rank
    }

    // MARK: Slots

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

    /// A load test's tombstone, or else one of the fuller kind. At a tie the lasting ones stay.
    private var victim: UInt32? {
        (shares.first(where: \.holdsLoadTest) ?? shares[2 * shares[1].weight > count ? 1 : 0])
            .victim
    }

    private mutating func discard(_ slot: UInt32, droppedUntil: Instant = .min) {
        if self[slot].isLasting { forgottenUntil = max(forgottenUntil, self[slot].version) }
        changes.append(remove(slot, droppedUntil: droppedUntil))
    }

    private mutating func setLastRecord(_ record: Record?, at slot: UInt32) {
        guard record != nil || !lastRecords.isEmpty, let key = self[slot].key else { return }
        if exchange(&lastRecords[slot], with: record) != nil { recordShares.remove(slot) }
        guard let record else { return }
        recordShares.add(
            slot, of: key.app, order: self[slot].deadline.nanoseconds,
            weight: record.sizeEstimate + 400)
    }

    private mutating func append(
        _ key: InstanceKey, version: RecordVersion, deadline: Instant, isLasting: Bool
    ) -> UInt32 {
        let tombstone = Tombstone(
            key: key, version: version, deadline: deadline, isLasting: isLasting)
        let slot = vacantSlots.popLast() ?? UInt32(slots.count)
        if slot == slots.count { slots.append(tombstone) } else { self[slot] = tombstone }
        table.insert(slot, hash(key.packed.span))
        shares[isLasting ? 1 : 0].add(slot, of: key.app, order: deadline.nanoseconds)
        deadlines.set(slot, to: deadline, places: &deadlinePlaces)
        return slot
    }

    /// Returns the key that the slot had.
    private mutating func remove(_ slot: UInt32, droppedUntil: Instant = .min) -> InstanceKey {
        setLastRecord(nil, at: slot)
        guard let key = self[slot].key.take() else { preconditionFailure("the slot is vacant") }
        shares[self[slot].isLasting ? 1 : 0].remove(slot, droppedUntil: droppedUntil.nanoseconds)
        deadlines.set(slot, to: nil, places: &deadlinePlaces)
        table.remove(slot, hash(key.packed.span))
        vacantSlots.append(slot)
        return key
    }
}
