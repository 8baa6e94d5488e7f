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
        var ownBytes = 0
        /// A list that is not read keeps its instances alive after the registry has replaced them.
        var instanceBytes = 0
        var idleSeconds = 0

        /// The lowest goes first. So many small lists do not push out one that took seconds.
        var worth: Int { ownBytes / (idleSeconds + 1) }
    }

    private struct Table {
        var entries: [Key: Entry] = [:]
        var byteCount = 0

        mutating func put(_ entry: Entry?, for key: Key) -> Entry? {
            let old = exchange(&entries[key], with: entry)
            byteCount += entry.map { $0.ownBytes + $0.instanceBytes } ?? 0
            byteCount -= old.map { $0.ownBytes + $0.instanceBytes } ?? 0
            return old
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

    /// `read` returns the head, and the bytes that the list has encoded. With a `bytesMax`, the
    /// result is nil if more instances have changed, or if another thread has the list.
    func update<List: MaterializedList>(
        _ type: List.Type, _ form: List.Form, to view: CatalogView, changing bytesMax: Int?,
        _ listMemory: ListMemory,
        read: (inout List) throws(MemoryShortage) -> (ResponseHead, Int)
    ) throws(MemoryShortage) -> ResponseHead? {
        let key = Key(
            type: ObjectIdentifier(type), form: form, env: view.env, audience: view.audience)
        let slot: ListSlot<List> = slot(for: key)
        defer { trim(sparing: slot) }
        func work(_ kept: inout ListSlot<List>.State?) throws(MemoryShortage) -> ResponseHead? {
            // Without all recent changes, a list of them has every instance.
            let isComplete = view.changes?.isComplete
            if kept?.isComplete != isComplete, view.byteCount > bytesMax ?? .max { return nil }
            let base = kept?.base ?? CatalogDiff.Base()
            guard let diff = CatalogDiff(from: base, to: view, bytesMax: bytesMax ?? .max) else {
                return nil
            }
            // A list that is left half changed is not put back.
            var list = kept.take()?.list ?? List(form)
            var entry = Entry(slot: slot)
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

    private func slot<List>(for key: Key) -> ListSlot<List> {
        table.withLock { table in
            if let known = table.entries[key]?.slot as? ListSlot<List> { return known }
            let slot = ListSlot<List>()
            _ = table.put(Entry(slot: slot), for: key)
            return slot
        }
    }

    /// A list that was evicted while it was being made comes back.
    private func replace(_ entry: Entry, for key: Key) {
        _ = table.withLock { $0.put(entry, for: key) }
    }

    // MARK: Eviction

    /// To be called once a second.
    package func sweep() {
        _ = table.withLock { table in
            for key in Array(table.entries.keys) { table.entries[key]?.idleSeconds += 1 }
            let idle = table.entries.filter { $0.value.idleSeconds > Self.idleSecondsMax }
            return idle.keys.map { table.put(nil, for: $0) }
        }
        relieve()
    }

    /// Evicts lists while memory is tight.
    func relieve() {
        while memory.isTight, evict(sparing: nil, if: { _ in true }) {}
    }

    /// All lists together may take half of the budget.
    private func trim(sparing slot: AnyObject) {
        let isOver = { [memory] (table: Table) in
            table.entries.count > Self.listsMax || table.byteCount > memory.bytesMax / 2
        }
        while evict(sparing: slot, if: isOver) {}
        relieve()
    }

    /// The list is freed after the lock, because loops wait for that.
    private func evict(sparing spared: AnyObject?, if isNeeded: (Table) -> Bool) -> Bool {
        let evicted: Entry? = table.withLock { table in
            guard isNeeded(table),
                let least = table.entries.lazy.filter({ $0.value.slot !== spared })
                    .min(by: { $0.value.worth < $1.value.worth })
            else { return nil }
            return table.put(nil, for: least.key)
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
