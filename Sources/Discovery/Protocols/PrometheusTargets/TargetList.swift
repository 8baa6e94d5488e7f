internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The targets of one query among all instances.
struct TargetList: MaterializedList {
    private let query: TargetQuery
    var targets = EncodedList<ListedKey>()

    init(_ query: TargetQuery) { self.query = query }

    var byteCount: Int { targets.byteCount }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        for change in diff.changes {
            let target = change.new.flatMap { TargetWriter.target($0, query) }
            try targets.set(ListedKey(change.key), to: target ?? [], in: memory)
        }
    }
}
