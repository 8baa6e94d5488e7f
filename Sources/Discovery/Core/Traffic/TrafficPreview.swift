/// Works out what a traffic rule would change, some apps in each step.
struct TrafficPreview {
    /// What a caller in each zone would do.
    private struct Outlook {
        let exemptions: [InstanceKey]
        var excludedCount = 0
        var zones: [ZoneWeight] = []
        let schedule: ZoneSchedule?
        let state: SplitEffect.State

        init(_ app: App, under traffic: Traffic, at wall: WallTime) {
            let shaping = Shaping(of: app.key, traffic.rules)
            let split = shaping?.split
            let exclusions = Exclusions(
                of: app.key, traffic.rules.evacuations, split, in: app.zones)
            let shape = shaping.map { AppShape(app.zones, $0, exclusions, at: wall) }
            exemptions = exclusions.exemptions
            let counts = app.zones.countsForTraffic
            var (steered, weights): ([ZoneWeight], [[Int64]]) = ([], [])
            for (index, group) in app.zones.enumerated() {
                let exclusion = exclusions.finder(in: group.name)
                var (own, living) = ([Int64](), Int64(0))
                for instance in group.members.lazy.map(\.instance) {
                    let isOut = exclusion(instance) != nil
                    if isOut { excludedCount += 1 }
                    own.append(!isOut && instance.standing.isUp ? instance.boundedWeight : 0)
                    if counts(instance) { living += own[own.count - 1] }
                }
                weights.append(own)
                guard own.contains(where: { $0 > 0 }) else { continue }
                let capacity = shape?.zones[index].capacity ?? ZoneShape.fullCapacity
                steered.append(ZoneWeight(name: group.name, weight: living, capacity: capacity))
            }
            let steering = traffic.steering(
                of: app.key, hasWeightlessZone: steered.contains { $0.weight == 0 })
            schedule =
                steering.map { $0.schedule(for: steered, ScheduleFormat()) }
                ?? traffic.files[app.key]
            if let shaped = shape?.weights(under: schedule).weights {
                weights = zip(weights, shaped).map { zip($0, $1).map { $0.signum() * $1 } }
            }
            zones = zip(app.zones, weights)
                .map { ZoneWeight(name: $0.name, weight: $1.reduce(0, +)) }.filter { $0.weight > 0 }
            state = SplitEffect.State(split: split, shape: shape, weights: weights)
        }

        /// In thousandths.
        func shares(from caller: [UInt8]) -> [ZoneSchedule.Share] {
            let ruled = schedule?.rule(for: caller).map { rule in
                zones.map { zone in rule.shares.first { $0.zone == zone.name }?.weight ?? 0 }
            }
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
    var request: TrafficRequest
    /// Whether a peer has not answered the `UpdateSurvey`.
    var missesPeer = false
    private(set) var effect = TrafficEffect()
    /// The zones in which the machine has instances; nil once that is settled.
    private(set) var machineZones: Set<[UInt8]>?
    private var nextApp = 0
    /// The percentages that the operator has typed.
    private let typed: [Split.Share]
    private let isUpdate: Bool

    /// The work for one instance, in the unit of `TrafficReviews`. It reads addresses and weights.
    private static let instanceWork = 8

    init(_ request: TrafficRequest, for id: RequestID, permit: (any Sendable)?) {
        (self.request, self.id, self.permit) = (request, id, permit)
        typed = request.rule.split?.shares ?? []
        isUpdate = request.change != .replacement
        if request.subject.kind == .machine, !request.rule.isEnd { machineZones = [] }
    }

    /// Returns whether all apps are searched.
    mutating func locate(_ host: [UInt8], in registry: Registry) -> Bool {
        let wanted = Evacuations.hash(of: host)
        var found = machineZones ?? []
        defer { machineZones = found }
        return walk(registry) { _, app in
            for zone in app.zones where !found.contains(zone.name) {
                var isThere = false
                for member in zone.members where !isThere {
                    Evacuations.forEachMachine(of: member.instance.key, member.instance.content) {
                        if $0 == wanted { isThere = true }
                    }
                }
                if isThere { found.insert(zone.name) }
            }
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
            record, subject, record.rule ?? request.rule, from: Beginning(instant: now),
            at: now)
        if let key = subject.app {
            if let app = registry.findApp(key.packed.span) {
                add(registry.apps[Int(app)], registry.traffic, after, at: moment.wall)
            }
            return true
        }
        return walk(registry) { preview, app in
            let isConcerned =
                subject.evacuatedZone.map { subject.kind == .machine || app.isPresent(in: $0) }
                ?? (subject.env == app.key.packed.copy(app.key.env))
            if isConcerned { preview.add(app, registry.traffic, after, at: moment.wall) }
        }
    }

    private mutating func walk(_ registry: Registry, _ visit: (inout Self, App) -> Void) -> Bool {
        var work = 0
        while nextApp < registry.apps.count, work < TrafficReviews.workPerStep {
            let app = registry.apps[nextApp]
            nextApp += 1
            work += 1
            if app.instanceCount == 0 || Evacuations.isInternal(app.key.packed.span) { continue }
            work += app.instanceCount * Self.instanceWork
            work += app.zones.count * app.zones.count * TrafficReviews.appWork
            visit(&self, app)
        }
        return nextApp >= registry.apps.count
    }

    private mutating func add(_ app: App, _ present: Traffic, _ planned: Traffic, at wall: WallTime)
    {
        let before = Outlook(app, under: present, at: wall)
        let after = Outlook(app, under: planned, at: wall)
        if request.subject.kind == .split {
            effect.split = SplitEffect(
                from: before.state, to: after.state, typed: typed, isUpdate: isUpdate, in: app.zones
            )
        }
        effect.excludedDifference += after.excludedCount - before.excludedCount
        if after.exemptions.contains(request.subject.key) {
            effect.exemptCount += 1
            if effect.exempt.count < TrafficEffect.exemptMax {
                effect.exempt.append(
                    .init(app: app.key, isPartlyEvacuated: after.zones.count < app.usableZoneCount))
            }
        }
        let ruled = [before, after].flatMap { $0.schedule?.rules.map(\.caller) ?? [] }
        let callers = Set(app.zones.map(\.name) + ruled).sorted { $0.precedes($1) }.map {
            TrafficEffect.Caller(
                zone: $0, before: before.shares(from: $0), after: after.shares(from: $0))
        }
        let isChanged = callers.contains { $0.before != $0.after }
        if isChanged { effect.changedCount += 1 }
        if isChanged || request.subject.app != nil, effect.apps.count < TrafficEffect.appsMax {
            let used = Set(callers.flatMap { $0.after.map(\.zone) })
            let lacking = app.zones.filter { zone in
                !zone.members.contains {
                    $0.instance.standing.isUp && $0.instance.content.hasIPAddress
                }
            }.map(\.name)
            effect.apps.append(
                .init(
                    key: app.key, callers: callers,
                    zonesWithoutIP: lacking.count < app.zones.count
                        ? lacking.filter(used.contains) : []))
        }
    }
}

extension App {
    /// The zones that would take traffic without any evacuation.
    fileprivate var usableZoneCount: Int {
        zones.count { $0.members.contains { $0.instance.standing.isUp } }
    }
}

extension InstanceContent {
    /// A host name has a letter, and no colon.
    fileprivate var hasIPAddress: Bool {
        unpacked.addrs.contains { address in
            guard let host = URLParts(address)?.host, !host.isEmpty else { return false }
            return host.contains(UInt8(ascii: ":")) || host.allSatisfy { $0 <= UInt8(ascii: "9") }
        }
    }
}
