/// Finds the services and the records of a machine, by the hosts of their `ExternalIDs`.
struct Machines {
    private let hash: ByteHash
    /// By the hash of an env and a host. Never walked.
    private var services: [UInt64: Set<Slot>] = [:]
    private var records: [UInt64: Set<Slot>] = [:]
    /// The same for `ExternalIDs.aliasKey`.
    private var aliases: [UInt64: Set<Slot>] = [:]
    private var entryCount = 0

    init(hashSeed: UInt64) { hash = ByteHash(seed: hashSeed) }

    var byteCount: Int { entryCount * 100 }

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

extension Machines {
    /// The records that apply to an instance; nil if there are none.
    @inline(__always)
    func records(for key: InstanceKey, _ content: InstanceContent, _ registry: Registry)
        -> MachineRecords?
    {
        records.isEmpty ? nil : findRecords(for: key, content, registry.slots)
    }

    private func findRecords(
        for key: InstanceKey, _ content: InstanceContent, _ slots: [Registry.Entry]
    ) -> MachineRecords? {
        guard content.hasReservedKey, !key.isOfMachine, let ids = ExternalIDs(content) else {
            return nil
        }
        let (env, zone) = (key.packed.copy(key.env), key.packed[key.zone.range])
        let records = ids.hosts.flatMap { self.records(of: $0, env: env) }.map { slots[$0] }
            .filter { $0.key.packed[$0.key.zone.range] == zone }
            .sorted { $0.key.packed.precedes($1.key.packed) }
        if records.count <= MachineRecords.recordsMax {
            return records.isEmpty ? nil : MachineRecords(records: records)
        }
        // Nodes that could not talk have let too many in. None that keeps traffic out is dropped.
        let ranked = records.filter { $0.status != .up } + records.filter { $0.status == .up }
        return MachineRecords(records: Array(ranked.prefix(MachineRecords.recordsMax)))
    }

    /// The services that a record applies to.
    func services(under record: Instance, _ registry: Registry) -> [Slot] {
        guard let host = ExternalIDs(record.content)?.machine else { return [] }
        return services(of: host, env: record.key.packed.copy(record.key.env)).filter {
            registry[$0].conditions.machine?.records.contains { $0 === record } == true
        }
    }

    /// `app`: only those that keep an instance of this app out.
    func maintenances(of app: AppKey?, _ registry: Registry) -> [MachineMaintenance] {
        if records.isEmpty { return [] }
        let envs =
            app.map { [$0.packed.copy($0.env)] }
            ?? Array(Set(registry.census.counts.keys.map(\.env)))
        return envs.flatMap(registry.maintenanceRecords(in:)).compactMap { record in
            guard let host = ExternalIDs(record.content)?.machine else { return nil }
            let services = services(under: record, registry).map { registry[$0] }
                .filter { app == nil || $0.key.app == app }
            if app != nil, services.isEmpty { return nil }
            return MachineMaintenance(record: record, machine: Array(host), services: services)
        }.sorted { $0.record.key.packed.precedes($1.record.key.packed) }
    }
}

extension Registry {
    fileprivate func maintenanceRecords(in env: [UInt8]) -> [Instance] {
        guard let key = AppKey(env: env, appid: MachineRecords.appID),
            let app = findApp(key.packed.span).map({ apps[Int($0)] }),
            app.states[.serving] < app.states.total
        else { return [] }
        let prefix = Array("\(MachineRecords.maintenanceID)@".utf8)
        return app.zones.lazy.flatMap(\.members).map(\.instance).filter {
            $0.ownStatus != .up && $0.key.packed[$0.key.hostname.range].starts(with: prefix)
        }
    }
}
