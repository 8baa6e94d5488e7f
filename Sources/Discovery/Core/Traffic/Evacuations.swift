/// The evacuations in force, and which instances they take out of traffic.
///
/// Each node works that out from its own instances, so an evacuation is one record however many it
/// concerns. An app is *exempt* from an evacuation that would leave it no instance that takes
/// traffic. Where two would do so together, the earlier one holds.
struct Evacuations {
    struct Evacuation: Hashable, Comparable {
        /// The key of its rule.
        let key: InstanceKey
        let since: Int64

        static func < (one: Evacuation, other: Evacuation) -> Bool {
            one.since != other.since
                ? one.since < other.since : one.key.packed.precedes(other.key.packed)
        }
    }

    private struct Zone {
        var whole: Evacuation?
        /// By the hash of the name.
        var machines: [UInt64: Evacuation] = [:]

        /// The earliest first.
        func covering(_ key: InstanceKey, _ content: InstanceContent) -> [Evacuation] {
            var all = whole.map { [$0] } ?? []
            if machines.isEmpty { return all }
            Evacuations.forEachMachine(of: key, content) { name in
                if let found = machines[name], !all.contains(found) { all.append(found) }
            }
            return all.sorted()
        }
    }

    /// To find the exemptions of an app, each evacuation may be compared with every other.
    static let countMax = 1_000

    private var zones: [[UInt8]: Zone] = [:]

    @inline(__always)
    var isEmpty: Bool { zones.isEmpty }

    /// Does nothing for a subject that is no evacuation.
    mutating func set(_ evacuation: Evacuation?, of subject: OperatorRule.Subject) {
        guard let name = subject.evacuatedZone else { return }
        var zone = zones.removeValue(forKey: name) ?? Zone()
        if case .machine(let host, _) = subject {
            zone.machines[Self.hash(of: host)] = evacuation
        } else {
            zone.whole = evacuation
        }
        if zone.whole != nil || !zone.machines.isEmpty { zones[name] = zone }
    }

    /// The rank of an evacuation that begins at `version`: after all that are known, whatever the
    /// clocks of their nodes showed.
    func nextSince(at version: Int64) -> Int64 {
        let all = zones.values.flatMap { $0.machines.values + [$0.whole].compactMap(\.self) }
        return all.reduce(version) { max($0, $1.since.addingSaturated(1)) }
    }

    /// The zones in which the machine is evacuated.
    func zones(ofMachine host: [UInt8]) -> Set<[UInt8]> {
        Set(zones.filter { $0.value.machines[Self.hash(of: host)] != nil }.keys)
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
        guard !isEmpty, let zone = zones[key.packed.copy(key.zone)],
            !Self.isInternal(key.packed.span)
        else { return nil }
        return zone.covering(key, content).first { !exemptions.contains($0.key) }?.key
    }

    /// Visits each instance of the app with the evacuation that keeps it out.
    func forEachMember(
        of app: AppKey, in groups: [ZoneGroup], exemptions: [InstanceKey],
        _ visit: (ZoneGroup.Member, InstanceKey?) -> Void
    ) {
        let isInternal = Self.isInternal(app.packed.span)
        for group in groups {
            let zone = isInternal ? nil : zones[group.name]
            let whole = zone?.whole.flatMap { exemptions.contains($0.key) ? nil : $0.key }
            for member in group.members {
                guard let zone, !zone.machines.isEmpty else {
                    visit(member, whole)
                    continue
                }
                let covering = zone.covering(member.instance.key, member.instance.content)
                visit(member, covering.first { !exemptions.contains($0.key) }?.key)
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
            let zone = zones[group.name] ?? Zone()
            for member in group.members where counts(member.instance) {
                let covering = zone.covering(member.instance.key, member.instance.content)
                if covering.isEmpty { return [] }
                left.insert(covering)
                if zone.machines.isEmpty { break }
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
    var isUpUnlessEvacuated: Bool {
        status == .up || (evacuation != nil && availability.causes == [.evacuation])
    }
}
