/// Finds the services and the records of a machine, by the hosts of their `ExternalIDs`.
struct MachineIndex {
    private let hash: ByteHash
    /// By the hash of an env and a host. Never walked.
    private var services: [UInt64: Set<Slot>] = [:]
    private var records: [UInt64: Set<Slot>] = [:]
    /// The same for `ExternalIDs.aliasKey`.
    private var aliases: [UInt64: Set<Slot>] = [:]
    private var entryCount = 0

    init(hashSeed: UInt64) { hash = ByteHash(seed: hashSeed) }

    var byteCount: Int { entryCount * 100 }
    @inline(__always)
    var hasRecords: Bool { !records.isEmpty }

    /// The services in all zones, sorted.
    func services(of host: ArraySlice<UInt8>, env: [UInt8]) -> [Slot] {
        services[name(host, env)]?.sorted() ?? []
    }

    func records(of host: ArraySlice<UInt8>, env: [UInt8]) -> [Slot] {
        records[name(host, env)]?.sorted() ?? []
    }

    func instances(withAlias alias: ArraySlice<UInt8>, env: [UInt8]) -> [Slot] {
        aliases[name(alias, env)]?.sorted() ?? []
    }

    /// `old` is nil for a new instance, and `new` for one that goes.
    mutating func update(
        _ slot: Slot, _ key: InstanceKey, from old: InstanceContent?, to new: InstanceContent?
    ) {
        let env = key.packed.copy(key.env)
        let (before, after) = (names(in: old, env), names(in: new, env))
        let named = [old, new].map {
            $0?.value(for: ExternalIDs.aliasKey).map { [name($0, env)] } ?? []
        }
        Self.move(slot, from: named[0], to: named[1], in: &aliases)
        entryCount += after.count + named[1].count - before.count - named[0].count
        if key.isOfMachine {
            Self.move(slot, from: before, to: after, in: &records)
        } else {
            Self.move(slot, from: before, to: after, in: &services)
        }
    }

    private static func move(
        _ slot: Slot, from old: [UInt64], to new: [UInt64], in table: inout [UInt64: Set<Slot>]
    ) {
        for name in new { table[name, default: []].insert(slot) }
        for name in old where !new.contains(name) {
            table[name]?.remove(slot)
            if table[name]?.isEmpty == true { table[name] = nil }
        }
    }

    private func names(in content: InstanceContent?, _ env: [UInt8]) -> [UInt64] {
        content.flatMap(ExternalIDs.init)?.hosts.map { name($0, env) } ?? []
    }

    private func name(_ host: ArraySlice<UInt8>, _ env: [UInt8]) -> UInt64 {
        ByteHash.join(hash.wide(env.span), hash.wide(host.span))
    }
}

extension Registry {
    /// The records that apply to an instance; nil if there are none.
    @inline(__always)
    func machine(of key: InstanceKey, _ content: InstanceContent) -> MachineRecords? {
        machines.hasRecords ? findMachine(of: key, content) : nil
    }

    private func findMachine(of key: InstanceKey, _ content: InstanceContent) -> MachineRecords? {
        guard content.hasReservedKey, !key.isOfMachine, let ids = ExternalIDs(content) else {
            return nil
        }
        let (env, zone) = (key.packed.copy(key.env), key.packed[key.zone.range])
        let records = ids.hosts.flatMap { machines.records(of: $0, env: env) }.map { self[$0] }
            .filter { $0.key.packed[$0.key.zone.range] == zone }
            .sorted { $0.key.packed.precedes($1.key.packed) }
        if records.count <= MachineRecords.recordsMax {
            return records.isEmpty ? nil : MachineRecords(records: records)
        }
        // Nodes that could not talk have let too many in. None that keeps traffic out is dropped.
        let ranked = records.filter { $0.status != .up } + records.filter { $0.status == .up }
        return MachineRecords(records: Array(ranked.prefix(MachineRecords.recordsMax)))
    }
}
