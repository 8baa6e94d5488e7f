/// The traffic rules that take instances of one app out of the lists: the evacuations, and a split
/// that gives a subset 0 %.
///
/// An app is *exempt* from a rule that would leave it no instance that takes traffic. Where two
/// rules would do so together, the earlier one holds. The split counts as the earliest: a version
/// that was rolled back is known to be bad, and an evacuated instance still works.
struct Exclusions {
    typealias Exclusion = EvacuationIndex.Evacuation

    private var evacuations = EvacuationIndex()
    private var split: (exclusion: Exclusion, rule: Split)?
    /// The keys of the rules that the app is exempt from.
    private(set) var exemptions: [InstanceKey]

    init(
        of app: AppKey, _ evacuations: EvacuationIndex, _ split: Split?,
        exemptions: [InstanceKey] = []
    ) {
        self.exemptions = exemptions
        if EvacuationIndex.isInternal(app.packed.span) { return }
        self.evacuations = evacuations
        guard let split, split.percents.contains(0) else { return }
        let key = OperatorRule.Subject.split(app).key
        self.split = (Exclusion(key: key, since: .min, zone: [], coversAllZones: true), split)
    }

    mutating func deriveExemptions(from zones: [ZoneCohorts]) {
        exemptions = []
        if evacuations.isEmpty, split == nil { return }
        let counts = zones.countsForTraffic
        // For the instances that could take traffic: which rules cover them.
        var left: Set<[Exclusion]> = []
        for (cohort, _) in zones.lazy.flatMap(\.members) where counts(cohort) {
            if cohort.covering.isEmpty { return }
            left.insert(cohort.covering)
        }
        for exclusion in Set(left.joined()).sorted() {
            let rest = left.filter { !$0.contains(exclusion) }
            if rest.isEmpty { exemptions.append(exclusion.key) } else { left = rest }
        }
    }

    /// The earliest first.
    func covering(_ key: InstanceKey, _ content: InstanceContent, in zone: [UInt8]) -> [Exclusion] {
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

    func rule(excluding cohort: Cohort) -> InstanceKey? {
        cohort.covering.first { !exemptions.contains($0.key) }?.key
    }

    func lists(_ cohort: Cohort) -> Bool { cohort.standing.isUp && rule(excluding: cohort) == nil }
}
