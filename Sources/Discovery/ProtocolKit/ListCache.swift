internal import DiscoveryCore
package import DiscoveryHTTP
internal import Synchronization

/// The materialized lists of a node, by form, env and ACL. Callable from any thread.
package final class ListCache: Sendable {
    /// Clients choose the forms, so their number needs a limit.
    package static let listsMax = 1_024
    /// Longer than the longest wait of a blocking query, and than any client's usual pause.
    package static let idleSecondsMax = 15 * 60

    private struct Key: Hashable {
        let type: ObjectIdentifier
        let form: any Hashable & Sendable
        let env: [UInt8]?
        let audience: Int

        static func == (one: Key, other: Key) -> Bool {
            (one.type, one.audience) == (other.type, other.audience) && one.env == other.env
                && one.form.isEqual(to: other.form)
        }

        func hash(into hasher: inout Hasher) {
            form.hash(into: &hasher)
            hasher.combine(env)
            hasher.combine(audience)
        }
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
    /// What the lists of all forms are made from.
    package let parts: PartCache

    package init(in memory: MemoryBudget) { (self.memory, parts) = (memory, PartCache(in: memory)) }

    package var count: Int { table.withLock { $0.entries.count } }

    /// How many items have been encoded for all lists.
    package var encodingCount: Int { encodings.load(ordering: .relaxed) }

    func noteEncoding() { encodings.add(1, ordering: .relaxed) }

    /// `read` returns the head, and the bytes that the list has encoded. With a `bytesMax`, the
    /// result is nil if the change takes more work, or if another thread has the list.
    func update<List: MaterializedList>(
        _ type: List.Type, _ form: List.Form, to view: CatalogView, changing bytesMax: Int?,
        _ listMemory: ListMemory,
        read: (inout List) throws(MemoryShortage) -> (ResponseHead, Int)
    ) throws(MemoryShortage) -> ResponseHead? {
        let key = Key(
            type: ObjectIdentifier(type), form: form, env: view.env, audience: view.audience)
        let (slot, blank): (ListSlot<List>, Entry) = slot(for: key, formBytes: form.byteCount)
        defer { trim(sparing: slot, freeing: bytesMax) }
        func work(_ kept: inout ListSlot<List>.State?) throws(MemoryShortage) -> ResponseHead? {
            // Without all recent changes, a list of them has every instance.
            let isComplete = view.changes?.isComplete
            if kept?.isComplete != isComplete, view.byteCount > bytesMax ?? .max { return nil }
            let base = kept?.base ?? CatalogDiff.Base()
            guard let diff = CatalogDiff(from: base, to: view, bytesMax: bytesMax ?? .max) else {
                return nil
            }
            if let bytesMax, kept?.list.extraWork(for: diff) ?? 0 > bytesMax { return nil }
            // A list that is left half changed is not put back.
            var list = kept.take()?.list ?? List(form)
            var entry = blank
            defer { replace(entry, for: key) }
            try list.apply(diff, leadingTo: view, in: listMemory)
            let (head, encodedBytes) = try read(&list)
            guard list.isReusable else { return head }
            let next = CatalogDiff.Base(view)
            let charge = Charge(list.byteCount + next.byteCount, to: memory)
            kept = .init(list: list, base: next, isComplete: isComplete, charge: charge)
            entry.ownBytes = charge.byteCount + encodedBytes
            entry.instanceBytes = view.byteCount
            return head
        }
        if bytesMax == nil {
            return try slot.state.withLock { kept throws(MemoryShortage) in try work(&kept) }
        }
        return try slot.state.withLockIfAvailable { kept throws(MemoryShortage) in
            try work(&kept)
        } ?? nil
    }

    /// Also returns the entry of the slot without a list.
    private func slot<List>(for key: Key, formBytes: Int) -> (ListSlot<List>, Entry) {
        table.withLock { table in
            let known = table.entries[key]
            let slot = known?.slot as? ListSlot<List> ?? ListSlot<List>()
            let blank = Entry(
                slot: slot, form: known?.form ?? Charge(formBytes, to: memory),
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
            return table.entries.map { key, entry in
                var entry = entry
                entry.idleSeconds += 1
                return table.put(entry.idleSeconds > Self.idleSecondsMax ? nil : entry, for: key)
            }
        }
        parts.sweep()
        trim(sparing: nil, freeing: nil)
    }

    /// Evicts lists while memory is tight. Those larger than `sizeMax` are left to the next sweep,
    /// because others wait for the calling thread.
    func relieve(freeing sizeMax: Int?) {
        if memory.isTight, parts.byteCount <= sizeMax ?? .max { parts.removeAll() }
        while memory.isTight, evict(sparing: nil, sizeMax, if: { _ in true }) {}
    }

    /// All lists and parts together may take half of the budget.
    private func trim(sparing slot: AnyObject?, freeing sizeMax: Int?) {
        let isOver = { [memory, parts] (table: Table) in
            table.entries.count > Self.listsMax
                || table.byteCount + parts.byteCount > memory.bytesMax / 2
        }
        while evict(sparing: slot, sizeMax, if: isOver) {}
        relieve(freeing: sizeMax)
    }

    /// The list is freed after the lock, because loops wait for that.
    private func evict(sparing exempt: AnyObject?, _ sizeMax: Int?, if isNeeded: (Table) -> Bool)
        -> Bool
    {
        let evicted: Entry? = table.withLock { table in
            guard isNeeded(table) else { return nil }
            defer { table.chargeRetained(to: memory) }
            let least = table.entries.lazy
                .filter { $0.value.slot !== exempt && $0.value.size <= sizeMax ?? .max }
                .min { $0.value.worth < $1.value.worth }
            return least.flatMap { table.put(nil, for: $0.key) }
        }
        return evicted != nil
    }
}

private final class ListSlot<List: MaterializedList>: Sendable {
    struct State {
        let list: List
        let base: CatalogDiff.Base
        let isComplete: Bool?
        let charge: Charge
    }

    let state = Mutex<State?>(nil)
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
