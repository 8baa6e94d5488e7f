/// Works out what a traffic rule would change, some apps in each step.
struct TrafficPreview {
    /// What a caller in each zone would do.
    private struct Outlook {
        let exemptions: [InstanceKey]
        var evacuatedCount = 0
        var zones: [ZoneWeight] = []
        let schedule: ZoneSchedule?

        init(_ app: App, under traffic: Traffic) {
            let evacuations = traffic.rules.evacuations
            exemptions = evacuations.exemptions(app.key, in: app.zones)
            let counts = app.zones.countsForTraffic
            var (weights, count) = ([Int64](repeating: 0, count: app.zones.count), 0)
            var (zone, seen, living) = (0, 0, weights)
            evacuations.forEachMember(of: app.key, in: app.zones, exemptions: exemptions) {
                member, evacuation in
                while seen == app.zones[zone].count { (zone, seen) = (zone + 1, 0) }
                seen += 1
                if evacuation != nil { return count += 1 }
                if member.instance.isUpUnlessEvacuated {
                    weights[zone] += member.instance.boundedWeight
                    if counts(member.instance) { living[zone] += member.instance.boundedWeight }
                }
            }
            evacuatedCount = count
            let used = weights.indices.filter { weights[$0] > 0 }
            zones = used.map { ZoneWeight(name: app.zones[$0].name, weight: weights[$0]) }
            let steered = used.map { ZoneWeight(name: app.zones[$0].name, weight: living[$0]) }
            let steering = traffic.steering(
                of: app.key, hasWeightlessZone: steered.contains { $0.weight == 0 })
            schedule =
                steering.map { $0.schedule(for: steered, ScheduleFormat()) }
                ?? traffic.files[app.key]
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
    private(set) var effect = TrafficEffect()
    /// The zones in which the machine has instances; nil once that is settled.
    private(set) var machineZones: Set<[UInt8]>?
    private var nextApp = 0

    /// The work for one instance, in the unit of `TrafficReviews`. It reads addresses and weights.
    private static let instanceWork = 8

    init(_ request: TrafficRequest, for id: RequestID, permit: (any Sendable)?) {
        (self.request, self.id, self.permit) = (request, id, permit)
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
    mutating func compare(with record: Record, _ registry: Registry, at now: Instant) -> Bool {
        var after = registry.traffic
        let subject = request.subject
        after.rules.put(
            record, subject, record.rule ?? request.rule, from: Beginning(instant: now),
            at: now)
        if let key = subject.app {
            if let app = registry.findApp(key.packed.span) {
                add(registry.apps[Int(app)], registry.traffic, after)
            }
            return true
        }
        return walk(registry) { preview, app in
            let isConcerned =
                subject.evacuatedZone.map { subject.kind == .machine || app.isPresent(in: $0) }
                ?? (subject == .envSpillOver(app.key.packed.copy(app.key.env)))
            if isConcerned { preview.add(app, registry.traffic, after) }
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

    private mutating func add(_ app: App, _ present: Traffic, _ planned: Traffic) {
        let before = Outlook(app, under: present)
        let after = Outlook(app, under: planned)
        effect.evacuatedDifference += after.evacuatedCount - before.evacuatedCount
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
                    $0.instance.isUpUnlessEvacuated && $0.instance.content.hasIPAddress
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
        zones.count { $0.members.contains { $0.instance.isUpUnlessEvacuated } }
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
