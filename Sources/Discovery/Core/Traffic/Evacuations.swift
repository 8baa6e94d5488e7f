/// The evacuations in force, and which instances they take out of traffic.
///
/// Each node works that out from its own instances, so an evacuation is one record however many it
/// concerns. An app is *exempt* from an evacuation that would leave it no instance that takes
/// traffic. Where two would do so together, the earlier one holds.
struct Evacuations {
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
    private func covering(_ key: InstanceKey, _ content: InstanceContent, in zone: [UInt8])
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

    /// The key of the evacuation that keeps an instance out. `exemptions`: those of its app.
    func inForce(for key: InstanceKey, _ content: InstanceContent, exemptions: [InstanceKey])
        -> InstanceKey?
    {
        if isEmpty || Self.isInternal(key.packed.span) { return nil }
        return covering(key, content, in: key.packed.copy(key.zone))
            .first { !exemptions.contains($0.key) }?.key
    }

    /// Visits each instance of the app with the evacuation that keeps it out.
    func forEachMember(
        of app: AppKey, in groups: [ZoneGroup], exemptions: [InstanceKey],
        _ visit: (ZoneGroup.Member, InstanceKey?) -> Void
    ) {
        let isInternal = Self.isInternal(app.packed.span)
        for group in groups {
            let zone = isInternal ? nil : zones[group.name]
            let whole = zone.flatMap { exemptions.contains($0.key) ? nil : $0.key }
            for member in group.members {
                if isInternal || machines.isEmpty {
                    visit(member, whole)
                } else {
                    let all = covering(member.instance.key, member.instance.content, in: group.name)
                    visit(member, all.first { !exemptions.contains($0.key) }?.key)
                }
            }
        }
    }

    /// The evacuations that the app is exempt from.
    func exemptions(_ app: AppKey, in groups: [ZoneGroup]) -> [InstanceKey] {
        if isEmpty || Self.isInternal(app.packed.span) { return [] }
        let counts = groups.countsForTraffic
        // For the instances that could take traffic: which evacuations cover them.
        var left: Set<[Evacuation]> = []
        for group in groups {
            for member in group.members where counts(member.instance) {
                let all = covering(member.instance.key, member.instance.content, in: group.name)
                if all.isEmpty { return [] }
                left.insert(all)
                if machines.isEmpty { break }
            }
        }
        var exemptions: [InstanceKey] = []
        for evacuation in Set(left.joined()).sorted() {
            let rest = left.filter { !$0.contains(evacuation) }
            if rest.isEmpty { exemptions.append(evacuation.key) } else { left = rest }
        }
        return exemptions
    }
}

extension [ZoneGroup] {
    /// Which instances of this app could take traffic and count for traffic decisions: the healthy
    /// ones, or all if none of them is healthy.
    var countsForTraffic: (Instance) -> Bool {
        func isHealthy(_ one: Instance) -> Bool {
            one.liveness == .healthy && one.isUpUnlessEvacuated
        }
        let hasHealthy = contains { $0.members.contains { isHealthy($0.instance) } }
        return hasHealthy ? isHealthy : \.isUpUnlessEvacuated
    }
}

extension Instance {
    package var isUpUnlessEvacuated: Bool {
        status == .up || (evacuation != nil && availability.causes == [.evacuation])
    }
}
