/// A table of tombstones: the keys of removed instances, each with the version of its removal, and
/// optionally with the instance's last record. `Removals` has the rules for what may come back.
///
/// The table is limited in age, number and bytes. Apps are hashed to 64 shards, so that an app
/// whose instances come and go by the thousand can be made to displace its own tombstones. Lasting
/// tombstones, those of permanent instances, have 64 shards of their own, and neither kind can push
/// the other below half of the table.
struct Tombstones {
    private struct Tombstone {
        /// Nil while the slot is vacant.
        var key: InstanceKey?
        var version: RecordVersion
        let deadline: Instant
        let isLasting: Bool
        /// The neighbours in the shard.
        var previous: UInt32?
        var next: UInt32?

        /// A tombstone behind a later one stays in the table beyond its deadline. A lasting one
        /// then still counts, because only its removal raises `forgottenUntil`.
        func isInForce(at now: Instant) -> Bool { isLasting || deadline > now }
    }

    /// A list of slots, in the order in which they were buried.
    private struct Shard {
        var first: UInt32?
        var last: UInt32?
        var count = 0
        var recordBytes = 0
    }

    private let lifetime: TimeSpan
    /// No lease would end a permanent instance that an old store brings back.
    static let lastingLifetime = 30 * TimeSpan.day
    private let countMax: Int
    /// A younger tombstone may still be needed by a peer behind a partition.
    private let partitionMax: TimeSpan
    /// The last records of some 60,000 usual instances.
    private static let recordBytesMax = 32 << 20
    private let hash: ByteHash
    private var slots: [Tombstone] = []
    private var vacantSlots: [UInt32] = []
    /// By slot. No result depends on the order.
    private var lastRecords: [UInt32: Record] = [:]
    private(set) var recordBytes = 0
    private var table = KeyTable()
    private var shards = Array(repeating: Shard(), count: 2 * 64)
    /// When the first tombstone expires, or a little before.
    private(set) var nextDue: Instant?
    /// How many tombstones were dropped because there were too many.
    private(set) var dropped = 0
    /// When the latest of the dropped tombstones was buried.
    private var droppedUntil = Instant.longAgo
    /// The latest removal of a permanent instance whose tombstone has expired or was dropped.
    private(set) var forgottenUntil = RecordVersion.zero
    /// The keys whose tombstone was added, changed or dropped, for the store.
    var changes = ChangedKeys()

    init(lifetime: TimeSpan, settings: NodeSettings, hashSeed: UInt64) {
        self.lifetime = lifetime
        (countMax, partitionMax) = (settings.tombstonesMax, settings.protectionCeiling)
        hash = ByteHash(seed: hashSeed)
    }

    var count: Int { table.count }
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
        if recordBytes > Self.recordBytesMax { dropLastRecords() }
        changes.append(key)
        nextDue = min(nextDue ?? deadline, deadline)
        if count > countMax, let oldest = victim(at: now) {
            dropped += 1
            droppedUntil = max(droppedUntil, burial(of: oldest))
            discard(oldest)
        }
    }

    /// Whether an instance may have had a tombstone that was dropped. `heard`: the time of its last
    /// heartbeat.
    func mayHaveDropped(heard: Instant) -> Bool { heard < droppedUntil }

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
        for shard in shards.indices {
            while let oldest = shards[shard].first, self[oldest].deadline <= now {
                discard(oldest)
            }
        }
        nextDue = shards.compactMap(\.first).map { self[$0].deadline }.min()
    }

    // MARK: Slots and shards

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

    /// The oldest tombstone of the fuller kind. At a tie the lasting tombstones stay. If even that
    /// one is recent, a shard that holds most of the kind gives up its own oldest. So a lasting
    /// tombstone is displaced only after more than a quarter of `countMax` others of its kind have
    /// followed it.
    private func victim(at now: Instant) -> UInt32? {
        let half = shards.count / 2
        let lastingCount = shards[half...].reduce(0) { $0 + $1.count }
        let isLasting = 2 * lastingCount > count
        let kind = isLasting ? shards[half...] : shards[..<half]
        let heads = kind.lazy.compactMap(\.first)
        guard let oldest = heads.min(by: { self[$0].deadline < self[$1].deadline }) else {
            return nil
        }
        if now - burial(of: oldest) >= partitionMax { return oldest }
        let total = isLasting ? lastingCount : count - lastingCount
        return kind.first { 2 * $0.count > total }?.first ?? oldest
    }

    private mutating func discard(_ slot: UInt32) {
        if self[slot].isLasting { forgottenUntil = max(forgottenUntil, self[slot].version) }
        changes.append(remove(slot))
    }

    private func shard(of key: InstanceKey, isLasting: Bool) -> Int {
        let application = key.packed.span.extracting(key.application.range)
        let half = shards.count / 2
        return Int(ByteHash.common(application)) % half + (isLasting ? half : 0)
    }

    private mutating func setLastRecord(_ record: Record?, at slot: UInt32) {
        guard record != nil || !lastRecords.isEmpty, let key = self[slot].key else { return }
        func bytes(_ record: Record?) -> Int { record.map { $0.sizeEstimate + 400 } ?? 0 }
        let growth = bytes(record) - bytes(exchange(&lastRecords[slot], with: record))
        shards[shard(of: key, isLasting: self[slot].isLasting)].recordBytes += growth
        recordBytes += growth
    }

    /// Drops the older half of the last records in the shard that has most. The tombstones stay.
    private mutating func dropLastRecords() {
        guard
            let shard = shards.indices.max(by: { shards[$0].recordBytes < shards[$1].recordBytes })
        else { return }
        let half = shards[shard].recordBytes / 2
        var next = shards[shard].first
        while let slot = next, shards[shard].recordBytes > half {
            setLastRecord(nil, at: slot)
            next = self[slot].next
        }
    }

    private mutating func append(
        _ key: InstanceKey, version: RecordVersion, deadline: Instant, isLasting: Bool
    ) -> UInt32 {
        let shard = shard(of: key, isLasting: isLasting)
        let last = shards[shard].last
        let tombstone = Tombstone(
            key: key, version: version, deadline: deadline, isLasting: isLasting, previous: last)
        let slot = vacantSlots.popLast() ?? UInt32(slots.count)
        if slot == slots.count { slots.append(tombstone) } else { self[slot] = tombstone }
        table.insert(slot, hash(key.packed.span))
        if let last { self[last].next = slot } else { shards[shard].first = slot }
        shards[shard].last = slot
        shards[shard].count += 1
        return slot
    }

    /// Returns the key that the slot had.
    private mutating func remove(_ slot: UInt32) -> InstanceKey {
        setLastRecord(nil, at: slot)
        guard let key = self[slot].key.take() else { preconditionFailure("the slot is vacant") }
        let shard = shard(of: key, isLasting: self[slot].isLasting)
        let (previous, next) = (self[slot].previous, self[slot].next)
        if let previous { self[previous].next = next } else { shards[shard].first = next }
        if let next { self[next].previous = previous } else { shards[shard].last = previous }
        shards[shard].count -= 1
        table.remove(slot, hash(key.packed.span))
        vacantSlots.append(slot)
        return key
    }
}
