internal import DiscoveryCore
package import DiscoveryHTTP
internal import Synchronization

/// The lists that a node keeps between reads. Callable from any thread.
package final class ListCache: Sendable {
    /// Clients choose the forms, so their number needs a limit.
    package static let listsMax = 16_384
    /// Longer than the longest wait of a blocking query, and than any client's usual pause.
    package static let idleSecondsMax = 15 * 60

    struct Key: Hashable {
        private let type: ObjectIdentifier
        fileprivate let form: any ListForm
        private let scope: [UInt8]?
        private let audience: Int
        private let hash: Int

        /// `scope`: the env or the app. `audience`: as in `CatalogView`.
        init(_ type: Any.Type, _ form: some ListForm, scope: [UInt8]?, audience: Int = 0) {
            (self.type, self.form) = (ObjectIdentifier(type), form)
            (self.scope, self.audience) = (scope, audience)
            hash = form.hashValue ^ scope.hashValue ^ audience
        }

        static func == (one: Key, other: Key) -> Bool {
            (one.type, one.audience) == (other.type, other.audience) && one.scope == other.scope
                && one.form.isEqual(to: other.form)
        }

        func hash(into hasher: inout Hasher) { hasher.combine(hash) }
    }

    /// A list, and the memory that it takes.
    struct Kept<List: Sendable> {
        let list: List
        /// For all but the encoded bytes, which their pieces charge.
        let charge: Charge
        let encodedBytes: Int
        let instanceBytes: Int
    }

    private struct Entry {
        let slot: any AnyObject & Sendable
        /// The key is kept, and a client has chosen its size.
        let form: Charge
        var ownBytes = 0
        /// The instances of its last view, which it shares with the registry at first.
        var instanceBytes = 0
        /// `Table.retiredBytes` when it took that view.
        var retiredBefore = 0
        var idleSeconds = 0

        var byteCount: Int { form.byteCount + ownBytes }
        /// Making the list takes a time in proportion to this, and so does freeing it.
        var size: Int { ownBytes + instanceBytes }
        /// The lowest goes first. So many small lists do not push out one that took seconds.
        var worth: Int { size / (idleSeconds + 1) }
    }

    private struct Table {
        var entries: [Key: Entry] = [:]
        private var entryBytes = 0
        /// `Node.retiredBytes` at the last sweep.
        var retiredBytes = 0
        /// The most that the lists keep alive of the instances that the registry has let go.
        private var retained: Charge?

        var byteCount: Int { entryBytes + (retained?.byteCount ?? 0) }

        mutating func put(_ entry: Entry?, for key: Key) -> Entry? {
            let old = exchange(&entries[key], with: entry)
            entryBytes += (entry?.byteCount ?? 0) - (old?.byteCount ?? 0)
            return old
        }

        /// A list keeps at most its own instances, and only those retired since it took its view.
        /// Lists share instances, so all together keep no more than was retired since the oldest.
        mutating func chargeRetained(to memory: MemoryBudget) {
            var (sum, widest) = (0, 0)
            for entry in entries.values where entry.instanceBytes > 0 {
                let retired = retiredBytes - entry.retiredBefore
                (sum, widest) = (sum + min(entry.instanceBytes, retired), max(widest, retired))
            }
            // The old charge goes first, or the budget would count both for a moment.
            retained = nil
            retained = Charge(min(sum, widest), to: memory)
        }
    }

    private let table = Mutex(Table())
    private let encodings = Atomic(0)
    private let memory: MemoryBudget

    package init(in memory: MemoryBudget) { self.memory = memory }

    package var count: Int { table.withLock { $0.entries.count } }

    /// How many items have been encoded for all lists.
    package var encodingCount: Int { encodings.load(ordering: .relaxed) }

    func noteEncoding() { encodings.add(1, ordering: .relaxed) }

    /// Lends the list of a key to `work`, which takes it out while it changes it. Unless the caller
    /// `waits`, the result is nil if another thread has the list. `sizeMax`: as in `relieve`.
    func withList<List, Result: Sendable>(
        _ key: Key, waits: Bool, freeing sizeMax: Int?,
        _ work: (inout Kept<List>?) throws(MemoryShortage) -> Result?
    ) throws(MemoryShortage) -> Result? {
        let (slot, blank): (ListSlot<List>, Entry) = slot(for: key)
        defer { trim(sparing: slot, freeing: sizeMax) }
        func change(_ kept: inout Kept<List>?) throws(MemoryShortage) -> Result? {
            let before = kept?.charge
            defer {
                var entry = blank
                entry.ownBytes = kept.map { $0.charge.byteCount + $0.encodedBytes } ?? 0
                entry.instanceBytes = kept?.instanceBytes ?? 0
                if kept?.charge !== before { replace(entry, for: key) }
            }
            return try work(&kept)
        }
        if waits {
            return try slot.kept.withLock { kept throws(MemoryShortage) in try change(&kept) }
        }
        return try slot.kept.withLockIfAvailable { kept throws(MemoryShortage) in
            try change(&kept)
        } ?? nil
    }

    /// Also returns the entry of the slot without a list.
    private func slot<List>(for key: Key) -> (ListSlot<List>, Entry) {
        table.withLock { table in
            let known = table.entries[key]
            let slot = known?.slot as? ListSlot<List> ?? ListSlot<List>()
            let blank = Entry(
                slot: slot, form: known?.form ?? Charge(key.form.byteCount, to: memory),
                retiredBefore: table.retiredBytes)
            if known == nil { _ = table.put(blank, for: key) }
            return (slot, blank)
        }
    }

    /// A list that was evicted while it was being made comes back.
    private func replace(_ entry: Entry, for key: Key) {
        _ = table.withLock { $0.put(entry, for: key) }
    }

    // MARK: Eviction

    /// To be called once a second, with `Node.retiredBytes`.
    package func sweep(retiredBytes: Int) {
        _ = table.withLock { table in
            table.retiredBytes = retiredBytes
            defer { table.chargeRetained(to: memory) }
            var idle: [Key] = []
            var index = table.entries.startIndex
            while index != table.entries.endIndex {
                table.entries.values[index].idleSeconds += 1
                if table.entries.values[index].idleSeconds > Self.idleSecondsMax {
                    idle.append(table.entries.keys[index])
                }
                table.entries.formIndex(after: &index)
            }
            return idle.map { table.put(nil, for: $0) }
        }
        trim(sparing: nil, freeing: nil)
    }

    /// Evicts lists while memory is tight. Those larger than `sizeMax` are left to the next sweep,
    /// because others wait for the calling thread.
    func relieve(freeing sizeMax: Int?) {
        while memory.isTight, evict(sparing: nil, sizeMax, if: { _ in true }) {}
    }

    /// All lists together may take half of the budget.
    private func trim(sparing slot: AnyObject?, freeing sizeMax: Int?) {
        let isOver = { [memory] (table: Table) in
            table.entries.count > Self.listsMax || table.byteCount > memory.bytesMax / 2
        }
        while evict(sparing: slot, sizeMax, if: isOver) {}
        relieve(freeing: sizeMax)
    }

    /// Evicts a sixteenth of the lists at once, so that sorting is rare. They are freed after the
    /// lock, because loops wait for that.
    private func evict(sparing exempt: AnyObject?, _ sizeMax: Int?, if isNeeded: (Table) -> Bool)
        -> Bool
    {
        let evicted: [Entry] = table.withLock { table in
            guard isNeeded(table) else { return [] }
            defer { table.chargeRetained(to: memory) }
            let candidates = table.entries.lazy
                .filter { $0.value.slot !== exempt && $0.value.size <= sizeMax ?? .max }
                .map { (key: $0.key, worth: $0.value.worth) }.sorted { $0.worth < $1.worth }
            return candidates.prefix(1 + candidates.count / 16).compactMap {
                table.put(nil, for: $0.key)
            }
        }
        return !evicted.isEmpty
    }
}

private final class ListSlot<List: Sendable>: Sendable {
    let kept = Mutex<ListCache.Kept<List>?>(nil)
}

/// Bytes that are charged to a budget while this object lives.
final class Charge: Sendable {
    let byteCount: Int
    private let memory: MemoryBudget?

    init(_ byteCount: Int, to memory: MemoryBudget?) {
        (self.byteCount, self.memory) = (byteCount, memory)
        memory?.charge(byteCount)
    }

    deinit { memory?.charge(-byteCount) }
}
