/// Gathers what the dashboard shows. Another queue counts, searches and encodes it.
extension Node {
    mutating func inspect(_ env: [UInt8], _ key: AppKey?, listsApps: Bool, in step: inout Step)
        -> Outcome
    {
        let (drains, now) = (listDrains(in: &step), step.now)
        let app = key.flatMap { registry.findApp($0.packed.span) }
        let zones = app.map { registry.apps[Int($0)].zones } ?? []
        let heartbeats = leases.heartbeats
        let inspection = Inspection(
            moment: step.moment, facts: facts(step.journal.statistics, at: step.moment),
            catalogLatest: watches.catalogLatest(of: env), drains: drains,
            rules: trafficRules(of: key, at: step.moment),
            app: app.map { watches.view($0, nil, InstanceStatus.up.mask, nil, &registry, at: now) },
            inspected: key.map { InspectedApp(key: $0, zones: zones) },
            heartbeatAges: zones.flatMap(\.slots).map { heartbeats.age(of: $0, at: now) },
            unheard: feed.eventSync.unheard, ring: step.journal.events)
        return .inspection(inspection, listsApps ? view(of: env, at: now) : nil)
    }

    private mutating func view(of env: [UInt8], at now: Instant) -> EnvView {
        var apps: [InspectedApp] = []
        for index in registry.apps.indices where registry.apps[index].instanceCount > 0 {
            let key = registry.apps[index].key
            guard env.holdsSame(as: key.packed.span.extracting(key.env.range)),
                !AppKey.namesNodes(key.packed.span)
            else { continue }
            apps.append(InspectedApp(key: key, zones: registry.apps[index].zones))
        }
        let number = Int((now - Instant(0)).nanoseconds)
        // Clients invent names of envs, and each view may keep its own copy of the times.
        if apps.isEmpty { return EnvView([], env: env, number: number) { _ in .zero } }
        let heartbeats = leases.heartbeats
        return EnvView(apps, env: env, number: number) { heartbeats.age(of: $0, at: now) }
    }
}
