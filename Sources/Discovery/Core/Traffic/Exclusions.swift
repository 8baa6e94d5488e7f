/// The traffic rules that take instances of one app out of the lists: the evacuations, and a split
/// that gives a subset 0 %.
///
/// An app is *exempt* from a rule that would leave it no instance that takes traffic. Where two
/// rules would do so together, the earlier one holds. The split counts as the earliest: a version
/// that was rolled back is known to be bad, and an evacuated instance still works.
struct Exclusions {
    private typealias Exclusion = Evacuations.Evacuation

    private var evacuations = Evacuations()
    private var split: (exclusion: Exclusion, rule: Split)?
    /// The keys of the rules that the app is exempt from.
    private(set) var exemptions: [InstanceKey]

    init(of app: AppKey, _ evacuations: Evacuations, _ split: Split?, exemptions: [InstanceKey]) {
        self.exemptions = exemptions
        if Evacuations.isInternal(app.packed.span) { return }
        self.evacuations = evacuations
        guard let split, split.percents.contains(0) else { return }
        let key = OperatorRule.Subject.split(app).key
        self.split = (Exclusion(key: key, since: .min, zone: [], coversAllZones: true), split)
    }

    /// Derives the exemptions from the app's instances.
    init(of app: AppKey, _ evacuations: Evacuations, _ split: Split?, in groups: [ZoneGroup]) {
        self.init(of: app, evacuations, split, exemptions: [])
        if self.evacuations.isEmpty, self.split == nil { return }
        let counts = groups.countsForTraffic
        // For the instances that could take traffic: which rules cover them.
        var left: Set<[Exclusion]> = []
        for group in groups {
            for member in group.members where counts(member.instance) {
                let all = covering(member.instance.key, member.instance.content, in: group.name)
                if all.isEmpty { return }
                left.insert(all)
                if isByZone { break }
            }
        }
        for exclusion in Set(left.joined()).sorted() {
            let rest = left.filter { !$0.contains(exclusion) }
            if rest.isEmpty { exemptions.append(exclusion.key) } else { left = rest }
        }
    }

    /// Whether all instances of a zone are covered by the same rules.
    private var isByZone: Bool { split == nil && !evacuations.hasMachines }

    /// The earliest first.
    private func covering(_ key: InstanceKey, _ content: InstanceContent, in zone: [UInt8])
        -> [Exclusion]
    {
        let all = evacuations.isEmpty ? [] : evacuations.covering(key, content, in: zone)
        guard let (exclusion, rule) = split, rule.percents[rule.subset(of: content)] == 0 else {
            return all
        }
        return [exclusion] + all
    }

    /// The key of the rule that keeps an instance out.
    func rule(excluding key: InstanceKey, _ content: InstanceContent, in zone: [UInt8])
        -> InstanceKey?
    {
        covering(key, content, in: zone).first { !exemptions.contains($0.key) }?.key
    }

    /// Returns `rule(excluding:)` for the instances of one zone.
    func finder(in zone: [UInt8]) -> (Instance) -> InstanceKey? {
        guard isByZone else { return { rule(excluding: $0.key, $0.content, in: zone) } }
        let key = evacuations.of(zone: zone).flatMap { exemptions.contains($0.key) ? nil : $0.key }
        return { _ in key }
    }
}

extension [ZoneGroup] {
    /// Which instances of this app could take traffic and count for traffic decisions: the healthy
    /// ones, or all if none of them is healthy.
    var countsForTraffic: (Instance) -> Bool {
        let hasHealthy = contains { $0.members.contains { $0.instance.standing == .healthy } }
        return { hasHealthy ? $0.standing == .healthy : $0.standing.isUp }
    }
}
