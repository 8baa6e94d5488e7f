/// What an app's schedule was last derived from.
final class SteeredApp: Sendable {
    let zones: [ZoneWeight]
    /// Sorted.
    let spilling: [[UInt8]]

    init(_ steering: Steering, _ zones: [ZoneWeight]) {
        self.zones = zones
        let kept = steering.keptParts(of: zones)
        spilling = zones.map(\.name).filter { kept[$0] != nil }
    }
}

/// Operators' files and rules, and what they do to the apps of a registry.
struct Traffic {
    var format = ScheduleFormat()
    /// Also of apps that do not exist.
    var files: [AppKey: ZoneSchedule] = [:]
    var rules = RuleTable()
    /// By zone: how many apps spill over there.
    private(set) var spillingCounts: [[UInt8]: Int] = [:]
    /// By evacuation or split: how many instances it keeps out, and how many apps are exempt.
    private(set) var excludedCounts: [InstanceKey: Int] = [:]
    private(set) var exemptCounts: [InstanceKey: Int] = [:]
    /// As the last review of each app has found them.
    private(set) var splitProblems: [AppKey: SplitProblems] = [:]
    /// The instances that count for no traffic decision.
    private(set) var unhealthyCounts: [Liveness: Int] = [:]

    /// Whether an evacuation is in force, or any traffic rule keeps an instance out.
    @inline(__always)
    var isExcluding: Bool { !rules.evacuations.isEmpty || !excludedCounts.isEmpty }

    /// Nil if the app has no schedule.
    func steering(of app: AppKey) -> Steering? {
        var steering = Steering(file: files.isEmpty ? nil : files[app])
        for entry in rules.entries(of: app) where entry.isOn {
            guard case .shares(_, let caller) = entry.subject else { continue }
            steering.rules.append(ZoneSchedule.Rule(caller: caller, shares: entry.rule.shares))
        }
        steering.spillOver = rules.spillOver(of: app)?.rule.percent ?? 0
        return steering == Steering() ? nil : steering
    }

    /// The rules of the schedule that the app would have with these zones.
    func schedule(of app: AppKey, _ zones: [ZoneWeight]) -> ZoneSchedule? {
        steering(of: app)?.schedule(for: zones, ScheduleFormat())
    }

    /// Called when a file or a rule has changed. Returns whether the app shows another schedule.
    mutating func steer(_ app: inout App) -> Bool {
        if !rules.hasTrafficRules, files.isEmpty, app.schedule == nil, app.steered == nil,
            app.shaping == nil
        {
            return false
        }
        app.shaping = Shaping(of: app.key, rules)
        let steering = steering(of: app.key)
        app.weighsZones = steering.map { $0.spillOver > 0 || format.isForGoSDK } ?? false
        if let steering { return show(steering, in: &app) }
        replace(&app.steered, with: nil)
        return app.schedule.take() != nil
    }

    /// The same when the instances have changed. Costs nothing for an app without a schedule.
    @inline(__always)
    mutating func follow(_ app: inout App) -> Bool {
        guard let steered = app.steered else { return false }
        return app.zoneWeights != steered.zones && steer(&app)
    }

    private mutating func show(_ steering: Steering, in app: inout App) -> Bool {
        let zones = app.zoneWeights
        replace(&app.steered, with: SteeredApp(steering, zones))
        return exchange(&app.schedule, with: steering.schedule(for: zones, format)) != app.schedule
    }

    private mutating func replace(_ steered: inout SteeredApp?, with new: SteeredApp?) {
        for zone in steered?.spilling ?? [] { spillingCounts.add(-1, to: zone) }
        for zone in new?.spilling ?? [] { spillingCounts.add(1, to: zone) }
        steered = new
    }

    mutating func exempt(_ app: inout App, from rules: [InstanceKey]) {
        for key in exchange(&app.exemptions, with: rules) { exemptCounts.add(-1, to: key) }
        for key in rules { exemptCounts.add(1, to: key) }
    }

    /// `weighting`: nil for an app without a split and a warm-up.
    mutating func take(_ weighting: Weighting?, for app: inout App) {
        app.take(weighting)
        let isExempt = app.exemptions.contains(where: \.isOfSplit)
        let problems = weighting.flatMap { SplitProblems(of: $0.shape, isExempt: isExempt) }
        if problems != splitProblems[app.key] { splitProblems[app.key] = problems }
    }

    @inline(__always)
    mutating func count(_ instance: Instance, by difference: Int) {
        if let key = instance.exclusion { excludedCounts.add(difference, to: key) }
        if instance.liveness != .healthy { unhealthyCounts.add(difference, to: instance.liveness) }
    }
}

extension Registry {
    /// `key`: nil for all traffic rules.
    func trafficListing(of key: AppKey?, maintenances: [MachineMaintenance], at moment: Moment)
        -> TrafficListing
    {
        let app = key.flatMap { findApp($0.packed.span) }.map { apps[Int($0)] }
        let scope: TrafficListing.Scope =
            key.map { .app($0, app?.zones ?? [], exemptions: app?.exemptions ?? []) }
            ?? .all(evacuated: traffic.excludedCounts, exempt: traffic.exemptCounts)
        let spilling =
            key == nil
            ? traffic.spillingCounts.keys.sorted { $0.precedes($1) } : app?.steered?.spilling ?? []
        return TrafficListing(
            rules: traffic.rules, scope: scope, moment: moment, spilling: spilling,
            splitProblems: traffic.splitProblems, files: traffic.files,
            names: traffic.files.isEmpty ? nil : KnownNames(census),
            maintenances: maintenances)
    }

    var trafficFigures: TrafficFigures {
        func ofEvacuations(_ counts: [InstanceKey: Int]) -> Int {
            counts.reduce(0) { $0 + ($1.key.isOfSplit ? 0 : $1.value) }
        }
        return TrafficFigures(
            rules: traffic.rules.countsInForce, evacuated: ofEvacuations(traffic.excludedCounts),
            exempt: ofEvacuations(traffic.exemptCounts), spilling: traffic.spillingCounts,
            overloaded: traffic.splitProblems.values.count(where: \.isOverloaded))
    }

    /// The key of the traffic rule that keeps an instance of this app out.
    @inline(__always)
    func exclusion(of key: InstanceKey, _ content: InstanceContent, in app: AppIndex)
        -> InstanceKey?
    {
        let split = apps[Int(app)].shaping?.split
        if split == nil, traffic.rules.evacuations.isEmpty { return nil }
        return Exclusions(
            of: apps[Int(app)].key, traffic.rules.evacuations, split,
            exemptions: apps[Int(app)].exemptions
        ).rule(excluding: key, content, in: key.packed.copy(key.zone))
    }
}
