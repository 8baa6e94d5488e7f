internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// All nodes, or all checks: those of the services, and then those of the machines.
struct MachineList: MaterializedList {
    enum Key: Comparable {
        case service(ListedKey)
        case machine(MachineTable.Name)
    }

    private let form: ConsulList
    var items = EncodedList<Key>()
    /// All in the zones that the query is about, listed or not.
    private(set) var instanceCount = 0
    private var parts: [MachineTable.Name: [(key: ListedKey, part: MachineTable.Part)]] = [:]
    private var partBytes = 0
    /// The machines that have nothing but a node of the registry.
    private var unused: Set<MachineTable.Name> = []

    /// The form has no filter.
    init(_ form: ConsulList) { self.form = form }

    var byteCount: Int { items.byteCount + partBytes }

    func isUnused(_ key: Key) -> Bool {
        if case .machine(let name) = key { unused.contains(name) } else { false }
    }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        let changes = diff.changes.filter { form.isInZone($0.key) }
        var changed = removeParts(of: changes)
        instanceCount += changes.count { $0.old == nil } - changes.count { $0.new == nil }
        for change in changes {
            let key = ListedKey(change.key)
            var bytes: [UInt8] = []
            if let (part, entry) = change.new.flatMap(form.part) {
                parts[part.name, default: []].append((key, part))
                partBytes += part.byteCount
                changed.insert(part.name)
                if form.kind == .state, let entry { bytes = form.item(of: entry) }
            }
            try items.set(.service(key), to: bytes, in: memory)
        }
        for name in changed.sorted() { try update(name, in: memory) }
    }

    /// Takes out what the old instances have said. Returns the machines that they were about.
    private mutating func removeParts(of changes: [CatalogDiff.Change]) -> Set<MachineTable.Name> {
        var gone: [MachineTable.Name: Set<ListedKey>] = [:]
        for change in changes {
            guard let (part, _) = change.old.flatMap(form.part) else { continue }
            gone[part.name, default: []].insert(ListedKey(change.key))
            partBytes -= part.byteCount
        }
        for (name, keys) in gone { parts[name]?.removeAll { keys.contains($0.key) } }
        return Set(gone.keys)
    }

    private mutating func update(_ name: MachineTable.Name, in memory: ListMemory)
        throws(MemoryShortage)
    {
        parts[name]?.sort { $0.key < $1.key }
        unused.remove(name)
        guard let own = parts[name], let first = own.first else {
            parts[name] = nil
            return items.remove(.machine(name))
        }
        let row = own.reduce(into: MachineTable.Row(for: first.part)) { $0.add($1.part) }
        if !row.isInUse { unused.insert(name) }
        try items.set(.machine(name), to: form.item(of: row), in: memory)
    }
}

extension ConsulList {
    /// The entry is nil for a machine record and for a node of the registry.
    func part(of instance: Instance) -> (MachineTable.Part, ConsulEntry?)? {
        if isForPeer { return nil }
        if let part = MachineTable.Part(instance) { return (part, nil) }
        return entry(of: instance).map { (MachineTable.Part($0), $0) }
    }

    /// The checks that the query asks for, with commas between them.
    func bytes(
        of checks: [ListedCheck], on node: ConsulNode, of service: ConsulEntry.Service?,
        _ sieve: Sieve? = nil
    ) -> [UInt8] {
        var out: [UInt8] = []
        for check in checks where check.state.name == state ?? check.state.name {
            if sieve?.admits(check.value(on: node.name, of: service)) == false { continue }
            if !out.isEmpty { out.append(UInt8(ascii: ",")) }
            check.append(on: node.name, of: service, to: &out)
        }
        return out
    }

    fileprivate func item(of entry: ConsulEntry) -> [UInt8] {
        admits(entry.node) ? bytes(of: entry.listedChecks, on: entry.node, of: entry.service) : []
    }

    fileprivate func item(of row: MachineTable.Row) -> [UInt8] {
        guard admits(row.node) else { return [] }
        return kind == .state
            ? bytes(of: row.checks, on: row.node, of: nil) : row.node.value(in: row.zone).bytes
    }
}
