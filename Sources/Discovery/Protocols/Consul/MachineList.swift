internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// All nodes, or all checks: those of the services, and then those of the machines.
struct MachineList: ConsulCatalogList {
    enum Key: Comparable {
        case service(ListedKey)
        case machine(MachineTable.Name)
    }

    static let brackets = (start: "[", end: "]")

    private let form: ConsulList
    var items = EncodedList<Key>()
    private(set) var instanceCount = 0
    private(set) var isReusable = true
    private var parts: [MachineTable.Name: [(key: ListedKey, part: MachineTable.Part)]] = [:]
    private var partBytes = 0
    /// The listed machines that have nothing but a node of the registry.
    private var unused: Set<MachineTable.Name> = []
    private var serviceWork = FilterWork<ListedKey>()
    private var machineWork = FilterWork<MachineTable.Name>()

    init(_ form: ConsulList) { self.form = form }

    var isBlank: Bool { items.count == unused.count }

    var byteCount: Int {
        items.byteCount + partBytes + serviceWork.byteCount + machineWork.byteCount
    }

    /// Fabio reads the instances of a service only when the index of the checks moves.
    func unshownDigest(in view: CatalogView) -> UInt64 {
        form.kind == .state ? view.schedulesDigest : 0
    }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        let changes = diff.changes.filter { form.isInZone($0.key) }
        var changed = removeParts(of: changes, memory.parts)
        instanceCount += changes.count { $0.old == nil } - changes.count { $0.new == nil }
        let sieve = Sieve(form.filter, instanceCount: instanceCount)
        sieve.add(steps: serviceWork.total)
        for change in changes where !sieve.isOverworked {
            let key = ListedKey(change.key)
            var bytes: [UInt8] = []
            if let (part, decoded) = change.new.flatMap({ form.part(of: $0, in: memory.parts) }) {
                parts[part.name, default: []].append((key, part))
                partBytes += part.byteCount
                changed.insert(part.name)
                if form.kind == .state, let entry = decoded?.entry {
                    bytes = serviceWork.measure(key, sieve) { [form] in form.item(of: entry, sieve)
                    }
                }
            }
            try items.set(.service(key), to: bytes, in: memory)
        }
        let names = changed.sorted()
        for name in names { machineWork.forget(name) }
        sieve.add(steps: machineWork.total)
        for name in names where !sieve.isOverworked { try update(name, sieve, in: memory) }
        isReusable = !sieve.isOverworked
    }

    /// Takes out what the old instances have said. Returns the machines that they were about.
    private mutating func removeParts(of changes: [CatalogDiff.Change], _ kept: PartCache)
        -> Set<MachineTable.Name>
    {
        var gone: [MachineTable.Name: Set<ListedKey>] = [:]
        for change in changes {
            guard let old = change.old, let (part, _) = form.part(of: old, in: kept) else {
                continue
            }
            gone[part.name, default: []].insert(ListedKey(change.key))
            partBytes -= part.byteCount
            serviceWork.forget(ListedKey(change.key))
        }
        for (name, keys) in gone { parts[name]?.removeAll { keys.contains($0.key) } }
        return Set(gone.keys)
    }

    private mutating func update(_ name: MachineTable.Name, _ sieve: Sieve, in memory: ListMemory)
        throws(MemoryShortage)
    {
        parts[name]?.sort { $0.key < $1.key }
        unused.remove(name)
        guard let own = parts[name], let first = own.first else {
            parts[name] = nil
            return items.remove(.machine(name))
        }
        let row = own.reduce(into: MachineTable.Row(for: first.part)) { $0.add($1.part) }
        let bytes = machineWork.measure(name, sieve) { [form] in form.item(of: row, sieve) }
        if !bytes.isEmpty, !row.isInUse { unused.insert(name) }
        try items.set(.machine(name), to: bytes, in: memory)
    }
}

extension ConsulList {
    /// The service is nil for a machine record and for a node of the registry.
    func part(of instance: Instance, in parts: PartCache) -> (MachineTable.Part, ConsulInstance?)? {
        if isForPeer { return nil }
        if let part = MachineTable.Part(instance) { return (part, nil) }
        guard let decoded = listed(instance, in: parts), let entry = decoded.entry else {
            return nil
        }
        return (parts.part(true, of: instance) { MachineTable.Part(entry) }, decoded)
    }

    /// The checks that the query asks for, with commas between them.
    func bytes(
        of checks: [ListedCheck], on node: ConsulNode, of service: ConsulEntry.Service?,
        _ sieve: Sieve
    ) -> [UInt8] {
        var out: [UInt8] = []
        for check in checks where check.state.name == state ?? check.state.name {
            guard sieve.admits(check.value(on: node.name, of: service)) else { continue }
            if !out.isEmpty { out.append(UInt8(ascii: ",")) }
            check.append(on: node.name, of: service, to: &out)
        }
        return out
    }

    fileprivate func item(of entry: ConsulEntry, _ sieve: Sieve) -> [UInt8] {
        guard admits(entry.node) else { return [] }
        return bytes(of: entry.listedChecks, on: entry.node, of: entry.service, sieve)
    }

    fileprivate func item(of row: MachineTable.Row, _ sieve: Sieve) -> [UInt8] {
        guard admits(row.node) else { return [] }
        if kind == .state { return bytes(of: row.checks, on: row.node, of: nil, sieve) }
        let value = row.node.value(in: row.zone)
        return sieve.admits(value) ? value.bytes : []
    }
}
