package import DiscoveryCore
internal import DiscoveryHTTP
internal import Synchronization

/// What a protocol derives from one instance alone, such as its decoded form or its bytes. A part
/// must not refer to its instance.
package protocol InstancePart: Sendable {
    /// Roughly its memory.
    var byteCount: Int { get }
}

extension [UInt8]: InstancePart {
    package var byteCount: Int { capacity }
}

/// Keeps the parts of the instances that clients read, for all lists, filters and readers. A change
/// makes a new `Instance`, so a part is never stale. Callable from any thread.
package final class PartCache: Sendable {
    private protocol Kept: AnyObject, Sendable { var byteCount: Int { get } }

    private final class Box<Key: Equatable & Sendable, Part: InstancePart>: Kept {
        let key: Key
        let part: Part
        let byteCount: Int

        init(_ key: Key, _ part: Part) {
            (self.key, self.part, byteCount) = (key, part, part.byteCount + 128)
        }
    }

    private struct Row {
        /// Keeps the row's address from going to another instance.
        var instance: Instance
        var parts: [any Kept] = []
        var idleSeconds = 0
    }

    /// Keeps nothing.
    package static let none = PartCache(in: MemoryBudget(bytesMax: 0))
    /// Clients choose the keys, so their number needs a limit.
    private static let partsMax = 8
    private static let sweepPeriod = 10

    private let rows = Mutex<[ObjectIdentifier: Row]>([:])
    private let charged = Atomic(0)
    private let seconds = Atomic(0)
    private let makings = Atomic(0)
    private let memory: MemoryBudget

    init(in memory: MemoryBudget) { self.memory = memory }

    deinit { memory.charge(-byteCount) }

    var byteCount: Int { charged.load(ordering: .relaxed) }

    /// How many parts have been made.
    package var makingCount: Int { makings.load(ordering: .relaxed) }

    /// The result of `make`, which must follow from the key and the instance alone. A full cache
    /// keeps what it has, so that a walk through many instances does not push out all of them.
    package func part<Key: Equatable & Sendable, Part: InstancePart>(
        _ key: Key, of instance: Instance, make: () -> Part
    ) -> Part {
        let id = ObjectIdentifier(instance)
        let known: Box<Key, Part>? = rows.withLock { rows in
            guard let index = rows.index(forKey: id) else { return nil }
            rows.values[index].idleSeconds = 0
            for kept in rows.values[index].parts {
                if let box = kept as? Box<Key, Part>, box.key == key { return box }
            }
            return nil
        }
        if let known { return known.part }
        let box = Box(key, make())
        makings.add(1, ordering: .relaxed)
        if memory.isTight || byteCount + box.byteCount > memory.bytesMax / 4 { return box.part }
        rows.withLock { add(box, to: &$0[id, default: Row(instance: instance)]) }
        return box.part
    }

    /// An instance counts too, because the row may be its last owner until the next sweep.
    private func add(_ kept: any Kept, to row: inout Row) {
        charge(kept.byteCount + (row.parts.isEmpty ? row.instance.byteCount : 0))
        row.parts.append(kept)
        if row.parts.count > Self.partsMax { charge(-row.parts.removeFirst().byteCount) }
    }

    private func charge(_ count: Int) {
        charged.wrappingAdd(count, ordering: .relaxed)
        memory.charge(count)
    }

    /// To be called once a second. Drops the rows of instances that have gone or that nobody reads.
    func sweep() {
        guard seconds.add(1, ordering: .relaxed).newValue.isMultiple(of: Self.sweepPeriod) else {
            return
        }
        remove { row in
            row.idleSeconds += Self.sweepPeriod
            return row.idleSeconds > ListCache.idleSecondsMax
                || isKnownUniquelyReferenced(&row.instance)
        }
    }

    func removeAll() { remove { _ in true } }

    /// The rows are freed after the lock, because loops wait for that.
    private func remove(where isUseless: (inout Row) -> Bool) {
        let removed = rows.withLock { rows in
            var (useless, index) = ([ObjectIdentifier](), rows.startIndex)
            while index != rows.endIndex {
                if isUseless(&rows.values[index]) { useless.append(rows.keys[index]) }
                rows.formIndex(after: &index)
            }
            let removed = useless.compactMap { rows.removeValue(forKey: $0) }
            if rows.isEmpty { rows = [:] }
            return removed
        }
        for row in removed {
            charge(-row.parts.reduce(row.instance.byteCount) { $0 + $1.byteCount })
        }
    }
}
