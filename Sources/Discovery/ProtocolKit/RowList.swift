package import DiscoveryCore

/// An instance in a list of one app.
package struct ListRow: Equatable, Sendable {
    package let instance: Instance
    /// Changes with all else that the item is written from, such as a weight.
    package let variant: UInt64

    package init(_ instance: Instance, variant: some BinaryInteger) {
        (self.instance, self.variant) = (instance, UInt64(truncatingIfNeeded: variant))
    }

    package static func == (one: ListRow, other: ListRow) -> Bool {
        one.instance === other.instance && one.variant == other.variant
    }
}

/// Sorts the items of an app by what the protocol chooses, and then by zone and hostname.
package struct RowKey<Order: Comparable & Sendable>: Comparable, Sendable {
    fileprivate let order: Order
    fileprivate let key: ListedKey

    package static func < (one: RowKey, other: RowKey) -> Bool {
        one.order == other.order ? one.key < other.key : one.order < other.order
    }
}

/// What is kept of one app's list between two reads, so that only the rows that differ are encoded.
private struct RowList<Order: Comparable & Sendable> {
    typealias Item = (order: Order, bytes: [UInt8])

    var items: EncodedList<RowKey<Order>>
    private(set) var rows: [ListRow] = []
    /// For each row; nil if it has no item.
    private var keys: [RowKey<Order>?] = []
    private(set) var instanceBytes = 0

    init(separator: [UInt8]) { items = EncodedList(separator: separator) }

    var byteCount: Int {
        1_000 + items.byteCount
            + rows.count * (MemoryLayout<ListRow>.stride + MemoryLayout<RowKey<Order>>.stride)
    }

    mutating func follow(_ new: [ListRow], in memory: ListMemory, item: (Int) -> Item?)
        throws(MemoryShortage)
    {
        let (before, after) = rows.differingRanges(from: new)
        var unseen = Dictionary(before.map { (ObjectIdentifier(rows[$0].instance), $0) }) { $1 }
        let sources = after.map { unseen.removeValue(forKey: ObjectIdentifier(new[$0].instance)) }
        // A new instance may have the key of one that has gone.
        for index in unseen.values {
            if let key = keys[index] { items.remove(key) }
            instanceBytes -= rows[index].instance.byteCount
        }
        var changed = sources.map { $0.flatMap { keys[$0] } }
        for (offset, index) in after.enumerated()
        where sources[offset].map({ rows[$0] }) != new[index] {
            let (instance, item) = (new[index].instance, item(index))
            let key = item.map { RowKey(order: $0.order, key: ListedKey(instance.key)) }
            if let old = exchange(&changed[offset], with: key), old != key { items.remove(old) }
            if let key, let item { try items.set(key, to: item.bytes, in: memory) }
            if sources[offset] == nil { instanceBytes += instance.byteCount }
        }
        keys.replaceSubrange(before, with: changed)
        rows = new
        try items.seal(in: memory)
    }
}

extension [ListRow] {
    /// What is left of both lists without their equal starts and ends.
    fileprivate func differingRanges(from new: [ListRow]) -> (Range<Int>, Range<Int>) {
        var (start, end, newEnd) = (0, count, new.count)
        while start < Swift.min(end, newEnd), self[start] == new[start] { start += 1 }
        while start < Swift.min(end, newEnd), self[end - 1] == new[newEnd - 1] {
            (end, newEnd) = (end - 1, newEnd - 1)
        }
        return (start..<end, start..<newEnd)
    }
}

extension ResponseBody {
    /// The items for these rows of an app. `item` encodes the row at a position, or leaves it out.
    /// Its result must follow from the form and that row, because it is kept for the next read.
    package func items<Order>(
        of rows: [ListRow], in app: AppKey, as form: some ListForm,
        separator: [UInt8] = [UInt8(ascii: ",")],
        item: (Int) -> (order: Order, bytes: [UInt8])?
    ) throws(MemoryShortage) -> EncodedList<RowKey<Order>> {
        // This may be a loop, which leaves the freeing of large lists to the sweep.
        var memory = listMemory
        memory.freedSizeMax = Self.smallBytesMax
        func follow(_ kept: inout ListCache.Kept<RowList<Order>>?) throws(MemoryShortage)
            -> EncodedList<RowKey<Order>>
        {
            var list = kept.take()?.list ?? RowList(separator: separator)
            try list.follow(rows, in: memory, item: item)
            kept = .init(
                list: list, charge: Charge(list.byteCount, to: memory.budget),
                encodedBytes: list.items.encodedBytes, instanceBytes: list.instanceBytes)
            return list.items
        }
        // Clients invent names of apps, and a loop must not wait for another thread.
        if let lists, rows.count > 1,
            let items = try lists.withList(
                ListCache.Key(RowList<Order>.self, form, scope: app.packed), waits: false,
                freeing: memory.freedSizeMax, follow)
        {
            return items
        }
        var nothing: ListCache.Kept<RowList<Order>>?
        return try follow(&nothing)
    }
}
