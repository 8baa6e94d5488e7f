/// The consumers of apps, and the states of each app's instances.
extension Node {
    /// A query for what an app reads looks at so many names and addresses of its instances.
    private static let machinesMax = 10_000

    package var consumerCount: Int { consumers.count }

    /// `onlyTroubled`: only the apps that have no serving instance, fail open, or mostly fail.
    package func appCensus(at now: Instant, onlyTroubled: Bool = false) -> AppCensus {
        var apps = emptiedApps.all(at: now).map { AppFigures(app: $0, states: StateCounts()) }
        if !onlyTroubled { apps.reserveCapacity(apps.count + registry.appCount) }
        for index in registry.apps.indices where registry.apps[index].states.total > 0 {
            let (key, states) = (registry.apps[index].key, registry.apps[index].states)
            let isFailingOpen = states[.serving] < states.total && checks.isFailingOpen(key)
            if onlyTroubled, states[.serving] > 0, !isFailingOpen, !states.isMostlyFailed {
                continue
            }
            if MachineRecords.isRecord(key.packed.span) { continue }
            apps.append(AppFigures(app: key, states: states, isFailingOpen: isFailingOpen))
        }
        return AppCensus(apps: apps, consumers: consumers.entries, now: now)
    }

    mutating func note(_ report: ReadReport, at now: Instant) {
        consumers.note(report, at: now) { [registry, emptiedApps] app in
            guard app.appid.isEmpty else {
                return registry.states(of: app).total > 0 || emptiedApps.contains(app, at: now)
            }
            let env = app.packed.copy(app.env)
            return env.isEmpty || registry.census.counts.keys.contains { $0.env == env }
        }
    }

    mutating func consumerPage(_ filter: ConsumerFilter, at now: Moment) -> ConsumerPage {
        consumers.page(filter, at: now) { [registry] in registry.states(of: $0).total > 0 }
    }

    mutating func survey(
        _ query: ConsumerQuery, for id: RequestID, permit: (any Sendable)?, in step: inout Step
    ) {
        var (filter, isCut) = (ConsumerFilter.app(query.app), false)
        if query.direction == .dependencies {
            let machines = registry.groups(of: query.app).machines(countMax: Self.machinesMax)
            filter = .machines(machines.sorted())
            isCut = machines.count >= Self.machinesMax
        }
        var own = consumerPage(filter, at: step.moment)
        if isCut { own.isTruncated = true }
        let report = ConsumerReport(query: query, time: step.wall, pages: [(cluster.address, own)])
        survey(.consumers(id, report), asking: .consumers(filter), permit: permit, in: &step)
    }
}
