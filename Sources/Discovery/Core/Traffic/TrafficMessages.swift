/// An operator's request to give a traffic rule, or to end one.
package struct TrafficRequest: Sendable {
    package enum Change: Equatable, Sendable {
        /// The rule takes the place of the one in force.
        case replacement
        /// The rule's split has only the percentages that change. `by`: the key that the split in
        /// force must have, if the operator has given one.
        case update(by: Split.Key?)
    }

    /// The zone of a machine may be empty: the one zone that has the machine is meant then.
    package var subject: OperatorRule.Subject
    package var rule: OperatorRule
    package var change = Change.replacement
    package var author = ClientIdentity()
    /// Only the effect is wanted.
    package var isDryRun: Bool
    /// Whether zones and machines may be named that the node does not know.
    package var isForced: Bool

    package init(
        _ subject: OperatorRule.Subject, _ rule: OperatorRule, isDryRun: Bool = false,
        isForced: Bool = false
    ) {
        (self.subject, self.rule) = (subject, rule)
        (self.isDryRun, self.isForced) = (isDryRun, isForced)
    }
}

/// What a rule changes, by the instances of one node at about one moment.
package struct TrafficEffect: Sendable {
    package struct Caller: Equatable, Sendable {
        package let zone: [UInt8]
        /// In thousandths.
        package let before: [ZoneSchedule.Share]
        package let after: [ZoneSchedule.Share]
    }

    package struct App: Sendable {
        package let key: AppKey
        package let callers: [Caller]
        /// The zones that lose their last listed instance.
        package var emptiedZones: [[UInt8]] = []
    }

    package struct ExemptApp: Equatable, Sendable {
        package let app: AppKey
        /// Whether an earlier evacuation has taken another zone of the app.
        package let isPartlyEvacuated: Bool
    }

    static let (appsMax, exemptMax) = (20, 1_000)

    /// The app of the rule, or else the first apps whose shares change.
    package var apps: [App] = []
    package var changedCount = 0
    /// Nil unless the rule is a split, or its end.
    package var split: SplitEffect?
    /// How many more instances are kept out than before.
    package var excludedDifference = 0
    /// The first apps that are exempt from the evacuation.
    package var exempt: [ExemptApp] = []
    package var exemptCount = 0
    /// By zone: how many apps lose their last listed instance there.
    var emptiedCounts: [[UInt8]: Int] = [:]
    /// How many apps get a schedule that the Go SDK cannot follow closely; see `GoSDKLimit`.
    var coarseCount = 0

    package var warnings: [String] {
        let emptied = emptiedCounts.sorted { $0.key.precedes($1.key) }
        let coarse =
            "the Go SDK would overflow with these shares and weights, so it gets coarser shares or "
            + "fewer zones: use smaller weights"
        return (split.map { $0.objections + $0.warnings } ?? [])
            + emptied.map { KnownClient.warning(emptying: $0.key, apps: $0.value) }
            + (coarseCount > 0 ? [coarse] : [])
    }
}

/// The response to a `TrafficRequest`.
package struct TrafficReport: Sendable {
    package let entry: TrafficEntry
    package var effect: TrafficEffect
    package let isDryRun: Bool
    /// As in `DrainReport`.
    package var told: [String] = []
    package var untold: [String] = []
    package var isStored: Bool?
    /// The nodes whose consumers do not follow the rule, because they are of another release.
    package var unable: [String] = []
    /// The name of the `ScheduleFormat`, if the rule may give apps a schedule.
    package var shape: String?
}

/// A traffic rule as operators see it.
package struct TrafficEntry: Equatable, Sendable {
    package let subject: OperatorRule.Subject
    package let rule: OperatorRule
    package let begin: WallTime
    /// The instances that an evacuation or a split keeps out, and the apps that are exempt from it.
    package var excludedCount = 0
    package var exemptCount = 0

    package var end: WallTime? {
        rule.length == OperatorRule.endless ? nil : begin + rule.length
    }
}

/// The traffic rules in force at one moment. It shares the table, and any thread may read it.
package struct TrafficListing: Sendable {
    /// By the key of an evacuation or a split.
    typealias Counts = [InstanceKey: Int]

    enum Scope {
        case all(evacuated: Counts, exempt: Counts)
        case app(AppKey, [ZoneGroup], exemptions: [InstanceKey])
    }

    let rules: RuleTable
    let scope: Scope
    let moment: Moment
    /// The zones in which the app spills over, or any app.
    package let spilling: [[UInt8]]
    let splitProblems: [AppKey: SplitProblems]
    let files: [AppKey: ZoneSchedule]
    /// Nil without `files`.
    let names: KnownNames?
    package let maintenances: [MachineMaintenance]

    /// Roughly how many things `entries` and `warnings` look at.
    package var count: Int {
        guard case .app(_, let zones, _) = scope else {
            return rules.trafficRuleCount + files.count + maintenances.count
        }
        return zones.reduce(1) { $0 + $1.count / 100 }
    }

    package var warnings: [String] { faults.map { "\($0.rule): \($0.cause)" } }

    /// The schedules of the scheduler folder, sorted by app.
    package var fileSchedules: [(app: AppKey, schedule: ZoneSchedule)] {
        if case .app(let app, _, _) = scope { return files[app].map { [(app, $0)] } ?? [] }
        return files.map { (app: $0, schedule: $1) }.sorted { $0.app.precedes(before: $1.app) }
    }

    /// The splits and scheduler files that do not do what they say.
    package var faults: [(app: AppKey, rule: String, cause: String)] {
        let apps: Set<AppKey> =
            if case .app(let app, _, _) = scope { [app] } else {
                Set(splitProblems.keys).union(files.keys)
            }
        return apps.sorted { $0.packed.precedes($1.packed) }.flatMap {
            app -> [(app: AppKey, rule: String, cause: String)] in
            let unknown = files[app].flatMap {
                names?.unknown(env: app.packed.copy(app.env), zones: $0.namedZones)
            }
            var faults = (splitProblems[app]?.texts ?? []).map {
                (app: app, rule: OperatorRule.Subject.split(app).name, cause: $0)
            }
            let schedule = OperatorRule.Subject.schedule(app).name
            if let unknown { faults.append((app, "\(schedule), in a scheduler file", unknown)) }
            return faults
        }
    }

    /// Evacuations first.
    package var entries: [TrafficEntry] {
        switch scope {
        case .all(let evacuated, let exempt): return entries(rules.trafficRules, evacuated, exempt)
        case .app(let app, let zones, let exemptions):
            var evacuated = Counts()
            for member in zones.lazy.flatMap(\.members) {
                if let key = member.instance.exclusion { evacuated[key, default: 0] += 1 }
            }
            var held = Set(exemptions).union(evacuated.keys).filter { !$0.isOfSplit }.compactMap {
                rules[$0]
            }
            held += rules.entries(of: app).filter { $0.subject.kind == .shares }
            held += [rules.spillOver(of: app), rules.split(of: app), rules.warmUp(of: app)]
                .compactMap(\.self)
            return entries(held, evacuated, Dictionary(exemptions.map { ($0, 1) }) { $1 })
        }
    }

    private func entries(
        _ all: [RuleTable.Entry], _ evacuated: Counts, _ exempt: Counts
    ) -> [TrafficEntry] {
        let sorted = all.filter(\.isOn).sorted { one, other in
            let isFirst = one.subject.evacuatedZone != nil
            let isOtherFirst = other.subject.evacuatedZone != nil
            return isFirst != isOtherFirst
                ? isFirst : one.record.key.precedes(before: other.record.key)
        }
        return sorted.map { held in
            TrafficEntry(
                subject: held.subject, rule: held.rule,
                begin: moment.wall - (moment.monotonic - held.begin.instant),
                excludedCount: evacuated[held.record.key] ?? 0,
                exemptCount: exempt[held.record.key] ?? 0)
        }
    }
}

/// The effect of traffic rules in numbers.
package struct TrafficFigures: Sendable {
    package let rules: [OperatorRule.Subject.Kind: Int]
    package let evacuated: Int
    /// An app counts once for each evacuation that it is exempt from.
    package let exempt: Int
    /// By zone: how many apps spill over there.
    package let spilling: [[UInt8]: Int]
    /// The apps whose split gives an instance more than three times its share.
    package let overloaded: Int
}
