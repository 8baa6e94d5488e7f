package import DiscoveryCore

/// Says under which names an `InstanceIndex` finds an instance.
package protocol InstanceNaming: ListForm {
    /// Nil leaves the instance out of the index and its count.
    func names(of instance: Instance) -> [String]?
}

/// Finds the few instances of a catalog that a read is about, whatever their apps.
package struct InstanceIndex<Form: InstanceNaming>: MaterializedList {
    private let form: Form
    private var table: [String: [Instance]] = [:]
    package private(set) var count = 0

    package init(_ form: Form) { self.form = form }

    package var byteCount: Int { table.count * 150 + count * 24 }

    /// Each instance once, in the order of the catalog.
    package func instances(named names: String...) -> [Instance] {
        var seen: Set<ObjectIdentifier> = []
        return names.flatMap { table[$0] ?? [] }
            .filter { seen.insert(ObjectIdentifier($0)).inserted }
            .sorted { $0.key.precedes(before: $1.key) }
    }

    package mutating func apply(
        _ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory
    ) {
        var gone: [String: Set<ObjectIdentifier>] = [:]
        for change in diff.changes {
            if let old = change.old, let names = form.names(of: old) {
                count -= 1
                for name in names { gone[name, default: []].insert(ObjectIdentifier(old)) }
            }
            if let new = change.new, let names = form.names(of: new) {
                count += 1
                for name in names { table[name, default: []].append(new) }
            }
        }
        for (name, instances) in gone {
            let rest = table[name]?.filter { !instances.contains(ObjectIdentifier($0)) } ?? []
            table[name] = rest.isEmpty ? nil : rest
        }
    }
}
