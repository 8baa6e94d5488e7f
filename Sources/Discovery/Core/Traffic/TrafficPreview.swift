/// Works out what a traffic rule would change, some apps in each step.
struct TrafficPreview {
    /// The rules of one app, before or after the change.
    private struct Rules {
        let traffic: Traffic
        let shaping: Shaping?
        let exclusions: Exclusions
        let wall: WallTime

        init(of app: AppKey, _ traffic: Traffic, at wall: WallTime) {
            (self.traffic, self.wall) = (traffic, wall)
            shaping = Shaping(of: app, traffic.rules)
            exclusions = Exclusions(of: app, traffic.rules.evacuations, shaping?.split)
        }

        func cohort(of instance: Instance, in zone: [UInt8]) -> Cohort {
            Cohort(of: instance, in: zone, shaping, exclusions, at: wall)
        }
    }

    /// What a caller in each zone would do.
    private struct Forecast {
        let exemptions: [InstanceKey]
        let excludedCount: Int
        let zones: [ZoneWeight]
        let schedule: ZoneSchedule?
        let state: SplitEffect.State

        init(_ sample: AppSample, under rules: Rules) {
            let cohorts = sample.zones.map { zone in
                ZoneCohorts(
                    name: zone.name,
                    members: zone.members.map { (rules.cohort(of: $0, in: zone.name), $1) })
            }
            let plan = AppPlan(cohorts, rules.shaping, rules.exclusions) {
                rules.traffic.schedule(of: sample.app, $0)
            }
            (exemptions, schedule) = (plan.exclusions.exemptions, plan.schedule)
            excludedCount = cohorts.flatMap(\.members).reduce(0) {
                $0 + (plan.exclusions.rule(excluding: $1.cohort) == nil ? 0 : $1.count)
            }
            let weights = cohorts.map { zone in
                zone.members.map { cohort, count -> Int64 in
                    guard plan.exclusions.lists(cohort) else { return 0 }
                    let shaped = plan.weight(of: cohort, in: zone.name)
                    return (shaped?.value ?? cohort.place.weight) * Int64(count)
                }
            }
            zones = zip(cohorts, weights.map { $0.reduce(0, +) })
                .map { ZoneWeight(name: $0.name, weight: $1, listedWeight: $1) }
                .filter { $0.weight > 0 }
            state = SplitEffect.State(
                split: rules.shaping?.split, shape: plan.shape, weights: weights)
        }

        /// In thousandths.
        func shares(from caller: [UInt8]) -> [ZoneSchedule.Share] {
            let ruled = schedule?.shares(from: caller, to: zones.lazy.map(\.name))
            let finals = Balancing.weights(
                of: zones.map { [$0.weight] }, shares: ruled,
                own: zones.firstIndex { $0.name == caller }
            ).finals.map { $0[0] }
            let total = finals.reduce(0, +)
            return zip(zones, finals).filter { $1 > 0 }.map {
                ZoneSchedule.Share(zone: $0.name, weight: ($1 * 1_000 + total / 2) / total)
            }
        }
    }

    let id: RequestID
    let permit: (any Sendable)?
    let arrived: Instant
    var request: TrafficRequest
    /// Whether a peer has not answered the `Survey` for the update of a split.
    var hasUnreachablePeer = false
    private(set) var effect = TrafficEffect()
    /// The zones in which the machine has instances; nil once that is settled.
    private(set) var machineZones: Set<[UInt8]>?
    private var nextApp = 0
    /// The sample of the app that is under way.
    private var sample: AppSample?
    /// The percentages that the operator has typed.
    let typed: Split?
    /// The split in force from which the result of an update was derived.
    var updated: Split?
    let isUpdate: Bool

    /// The work for one instance, in the unit of `TrafficReviews`.
    private static let instanceWork = TrafficReviews.workPerStep / AppSample.instancesPerStep

    init(_ request: TrafficRequest, for id: RequestID, permit: (any Sendable)?, at now: Instant) {
        (self.request, self.id, self.permit, arrived) = (request, id, permit, now)
        typed = request.rule.split
        isUpdate = request.change != .replacement
        if request.subject.kind == .machine, !request.rule.isEnd { machineZones = [] }
    }

    /// Returns whether all apps are searched.
    mutating func locate(_ host: [UInt8], in registry: Registry) -> Bool {
        let wanted = EvacuationIndex.hash(of: host)
        var found = machineZones ?? []
        defer { machineZones = found }
        return walk(registry) { _, app in
            for zone in app.zones where !found.contains(zone.name) {
                let isThere = zone.members.contains { $0.instance.isOnMachine(wanted) }
                if isThere { found.insert(zone.name) }
            }
            return true
        }
    }

    mutating func settle(_ subject: OperatorRule.Subject) {
        (request.subject, machineZones, nextApp) = (subject, nil, 0)
    }

    /// Returns whether `effect` is complete. `record`: that of the request.
    mutating func compare(with record: Record, _ registry: Registry, at moment: Moment) -> Bool {
        let now = moment.monotonic
        var after = registry.traffic
        let subject = request.subject
        after.rules.put(
            record, subject, record.rule ?? request.rule, from: RuleStart(instant: now),
            at: now)
        if let key = subject.app {
            guard let app = registry.findApp(key.packed.span) else { return true }
            return add(registry.apps[Int(app)], registry.traffic, after, at: moment.wall)
        }
        return walk(registry) { preview, app in
            let isConcerned =
                subject.evacuatedZone.map { subject.kind == .machine || app.isPresent(in: $0) }
                ?? (subject.env == app.key.packed.copy(app.key.env))
            return !isConcerned || preview.add(app, registry.traffic, after, at: moment.wall)
        }
    }

    /// `visit` returns false if it needs another step for the app.
    private mutating func walk(_ registry: Registry, _ visit: (inout Self, App) -> Bool) -> Bool {
        var work = 0
        while nextApp < registry.apps.count, work < TrafficReviews.workPerStep {
            let app = registry.apps[nextApp]
            nextApp += 1
            work += 1
            if app.instanceCount == 0 || EvacuationIndex.isInternal(app.key.packed.span) {
                continue
            }
            work += app.instanceCount * Self.instanceWork
            work += app.zones.count * app.zones.count * TrafficReviews.appWork
            guard visit(&self, app) else {
                nextApp -= 1
                return false
            }
        }
        return nextApp >= registry.apps.count
    }

    /// Returns whether the app is done.
    private mutating func add(_ app: App, _ present: Traffic, _ planned: Traffic, at wall: WallTime)
        -> Bool
    {
        let old = Rules(of: app.key, present, at: wall)
        let new = Rules(of: app.key, planned, at: wall)
        let split = new.shaping?.split ?? old.shaping?.split
        if sample?.app != app.key { sample = AppSample(of: app.key, app.zones) }
        let isComplete = sample?.advance {
            AppSample.Kind(
                before: old.cohort(of: $0, in: $1), after: new.cohort(of: $0, in: $1),
                value: split?.value(of: $0.content))
        }
        guard isComplete == true, let whole = sample.take() else { return false }
        let after = Forecast(whole, under: new)
        add(whole, from: Forecast(whole, under: old), to: after)
        guard planned.format.isForGoSDK, let rules = after.schedule?.rules else { return true }
        if !rules.allSatisfy({ GoSDKLimit.isAccurate($0, after.zones) }) { effect.coarseCount += 1 }
        return true
    }

    private mutating func add(_ sample: AppSample, from before: Forecast, to after: Forecast) {
        if request.subject.kind == .split {
            effect.split = SplitEffect(
                from: before.state, to: after.state, typed: typed?.shares ?? [], isUpdate: isUpdate,
                in: sample.zones
            )
        }
        effect.excludedDifference += after.excludedCount - before.excludedCount
        if after.exemptions.contains(request.subject.key) {
            effect.exemptCount += 1
            if effect.exempt.count < TrafficEffect.exemptMax {
                let usable = sample.zones.count {
                    $0.members.contains { $0.instance.standing.isUp }
                }
                effect.exempt.append(
                    .init(app: sample.app, isPartlyEvacuated: after.zones.count < usable))
            }
        }
        let ruled = [before, after].flatMap { $0.schedule?.rules.map(\.caller) ?? [] }
        let callers = Set(sample.zones.map(\.name) + ruled).sorted { $0.precedes($1) }.map {
            TrafficEffect.Caller(
                zone: $0, before: before.shares(from: $0), after: after.shares(from: $0))
        }
        let emptied = before.zones.map(\.name).filter { name in
            !after.zones.contains { $0.name == name }
        }
        for zone in emptied { effect.emptiedCounts[zone, default: 0] += 1 }
        let isChanged = callers.contains { $0.before != $0.after }
        if isChanged { effect.changedCount += 1 }
        if isChanged || !emptied.isEmpty || request.subject.app != nil,
            effect.apps.count < TrafficEffect.appsMax
        {
            effect.apps.append(.init(key: sample.app, callers: callers, emptiedZones: emptied))
        }
    }
}
