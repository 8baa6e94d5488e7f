/// The evacuations in force, and which instances they cover. Each node works that out from its own
/// instances, so an evacuation is one record however many it concerns.
struct EvacuationIndex {
    struct Evacuation: Hashable, Comparable {
        /// The key of its rule.
        let key: InstanceKey
        let since: RecordVersion
        let zone: [UInt8]
        let coversAllZones: Bool

        static func < (one: Evacuation, other: Evacuation) -> Bool {
            one.since != other.since
                ? one.since < other.since : one.key.packed.precedes(other.key.packed)
        }
    }

    /// To find the exemptions of an app, each evacuation may be compared with every other.
    static let countMax = 1_000

    private var zones: [[UInt8]: Evacuation] = [:]
    /// By the hash of the machine's name.
    private var machines: [UInt64: [Evacuation]] = [:]

    @inline(__always)
    var isEmpty: Bool { zones.isEmpty && machines.isEmpty }

    /// Called when a rule comes into force, or stops being so. Ignores all but evacuations.
    mutating func update(_ entry: RuleTable.Entry, isOn: Bool) {
        guard let zone = entry.subject.evacuatedZone else { return }
        let evacuation = Evacuation(
            key: entry.record.key, since: entry.rule.since, zone: zone,
            coversAllZones: entry.rule.coversAllZones)
        guard case .machine(let host, _) = entry.subject else {
            return zones[zone] = isOn ? evacuation : nil
        }
        let all = of(machine: host).filter { $0.zone != zone } + (isOn ? [evacuation] : [])
        machines[Self.hash(of: host)] = all.isEmpty ? nil : all
    }

    /// The rank of an evacuation that begins at `version`: after all that are known, whatever the
    /// clocks of their nodes showed.
    func nextSince(at version: RecordVersion) -> RecordVersion {
        (zones.values + machines.values.flatMap(\.self)).reduce(version) {
            max($0, $1.since.next)
        }
    }

    func of(machine host: [UInt8]) -> [Evacuation] { machines[Self.hash(of: host)] ?? [] }

    /// The evacuations that cover an instance in this zone, the earliest first.
    func covering(_ key: InstanceKey, _ content: InstanceContent, in zone: [UInt8])
        -> [Evacuation]
    {
        var all = zones[zone].map { [$0] } ?? []
        if machines.isEmpty { return all }
        Self.forEachMachine(of: key, content) { name in
            for found in machines[name] ?? [] where found.coversAllZones || found.zone == zone {
                if !all.contains(found) { all.append(found) }
            }
        }
        return all.sorted()
    }

    static func hash(of machine: [UInt8]) -> UInt64 { ByteHash.common.wide(machine.span) }

    /// Visits the hash of each name by which an operator can mean the machine of an instance. A
    /// step may come here for all instances of an app, so a plain one allocates nothing.
    static func forEachMachine(
        of key: InstanceKey, _ content: InstanceContent, _ visit: (UInt64) -> Void
    ) {
        visit(ByteHash.common.wide(key.packed.span.extracting(key.hostname.range)))
        let packed = content.packed.span
        var reader = content.reader
        for _ in 0..<2 { _ = reader.field(of: packed) }
        for _ in 0..<reader.count(in: packed) {
            let address = packed.extracting(reader.field(of: packed).range)
            visit(ByteHash.common.wide(address.extracting(URLParts.Layout(address).host)))
        }
        guard content.hasReservedKey else { return }
        if let name = content.value(for: Declarations.machineKey) {
            visit(ByteHash.common.wide(name.span))
        }
        for host in ExternalIDs(content)?.hosts ?? [] { visit(ByteHash.common.wide(host.span)) }
    }

    /// Whether a packed key names one of the registry's own apps, which no rule concerns: clients
    /// find the nodes by their instances, and a machine record takes no traffic.
    static func isInternal(_ key: Span<UInt8>) -> Bool {
        AppKey.namesNodes(key) || MachineRecords.isRecord(key)
    }
}

extension Instance {
    /// `wanted` is the machine's name as `EvacuationIndex.hash(of:)` gives it.
    func isOnMachine(_ wanted: UInt64) -> Bool {
        var isFound = false
        EvacuationIndex.forEachMachine(of: key, content) { if $0 == wanted { isFound = true } }
        return isFound
    }
}
