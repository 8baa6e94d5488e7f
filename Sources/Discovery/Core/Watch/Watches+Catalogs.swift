/// Reads of the catalog of an env, and the waits for its changes.
extension Watches {
    private typealias CatalogWait = Watchers<CatalogIndex>.Subscription

    /// Gives the catalog, or parks the query and returns nil.
    mutating func readCatalog(
        _ id: RequestID, of env: [UInt8], since known: Int64, _ query: Query,
        _ registry: Registry, in step: inout Step
    ) -> Outcome? {
        if isStopping, query.wait?.options.contains(.endsWithList) == false { return .stopping }
        if let withheld = withholding(of: query, at: step.now) { return withheld.outcome }
        let (index, now) = (catalogs.ensure(env), step.now)
        defer { catalogs.tidy(index) }
        guard let wait = query.wait else {
            if let client = query.client { readiness.noteRead(by: client, isWhole: true) }
            return catalog(index, registry, at: now)
        }
        let latest = catalogs.latest(index)
        let waiter = Waiter(
            request: id, endsWithList: wait.options.contains(.endsWithList),
            needsAllInstances: query.needsAllInstances,
            deadline: now.addingSaturated(max(.zero, min(wait.hold, settings.pollHold))))
        let reader =
            query.needsAllApps
            ? readiness.reader(with: known, present: latest, at: step.moment) : .consumer
        let isNews = LatestTimestamp.isNews(latest, to: known)
        if isNews, reader == .consumer {
            step.journal.statistics.answeredAtOnce += 1
            return catalog(index, registry, at: now)
        }
        if isStopping { return .stopping }
        // A change that is withheld counts as one that comes later.
        let subscription = CatalogWait(
            topic: index, latest: known, latestHere: isNews ? known : latest,
            hadInstances: !catalogs.isEmpty(index), isNodesApp: false, reader: reader)
        catalogs.watchers.park(waiter, [subscription], at: now)
        return nil
    }

    /// If the changes do not lead to the node's catalog, the client takes the catalog instead. So
    /// the changes can take away as much as the catalog.
    mutating func readChanges(
        of env: [UInt8], by client: UInt64, _ registry: Registry, at now: Instant
    ) -> Outcome {
        var query = Query(.changes(env: env), needsAllInstances: true)
        query.reader = readiness.reader(askingForChanges: client)
        if let withheld = withholding(of: query, at: now) { return withheld.outcome }
        let index = catalogs.ensure(env)
        defer { catalogs.tidy(index) }
        return .catalog(catalogs.viewWithChanges(index, of: registry, at: now))
    }

    /// Ends the waits whose catalog has changed or whose time is over, up to `wakesPerStepMax`.
    mutating func wakeCatalogWaiters(_ registry: Registry, in step: inout Step) {
        let now = step.now
        var budget = settings.wakesPerStepMax
        while budget > 0, let index = catalogs.watchers.dueTopic(at: now) {
            guard let wait = catalogs.watchers.nextToWake(index, at: now) else {
                catalogs.watchers.finishWake(index, at: now)
                catalogs.tidy(index)
                continue
            }
            budget -= 1
            let latest = catalogs.latest(index)
            if LatestTimestamp.differ(latest, wait.latest), latest != wait.latestHere,
                withholding(of: wait, at: now) == nil
            {
                step.journal.statistics.wokenByChange += 1
                endWait(wait.waiter, with: catalog(index, registry, at: now), in: &step)
            }
            if budget == 0 { catalogs.watchers.yieldWake() }
        }
        while budget > 0, let waiter = catalogs.watchers.popExpired(at: now) {
            budget -= 1
            step.journal.statistics.wokenByTimeout += 1
            endWait(waiter, with: outcome(atDeadlineOf: waiter, registry, at: now), in: &step)
        }
    }

    private mutating func outcome(
        atDeadlineOf waiter: WaiterIndex, _ registry: Registry, at now: Instant
    ) -> Outcome {
        let wait = catalogs.watchers.subscriptions(of: waiter)[0]
        let (waiter, latest) = (catalogs.watchers.waiter(at: waiter), catalogs.latest(wait.topic))
        if let withheld = withholding(of: wait, at: now) {
            return waiter.endsWithList ? withheld.outcome : .unchanged
        }
        // Two catalogs may share a hash, so only the exact timestamp counts as unchanged.
        return latest != wait.latest || waiter.endsWithList
            ? catalog(wait.topic, registry, at: now) : .unchanged
    }

    mutating func forgetCatalogWaiter(_ id: RequestID, in step: inout Step) {
        guard catalogs.isWatched, let waiter = catalogs.watchers.waiter(of: id) else { return }
        step.journal.statistics.wokenByHangUp += 1
        endWait(waiter, with: nil, in: &step)
    }

    mutating func stopCatalogWaiters(in step: inout Step) {
        while let waiter = catalogs.watchers.popEarliest() {
            step.journal.statistics.wokenByStop += 1
            endWait(waiter, with: .stopping, in: &step)
        }
    }

    /// For a query of a catalog, or of everything.
    func withholding(of query: Query, at now: Instant) -> WithheldLists? {
        let list = readiness.catalog(
            needsAllInstances: query.needsAllInstances, needsAllApps: query.needsAllApps)
        return readiness.withholding(list, from: query.reader, at: now)
    }

    private func withholding(of wait: CatalogWait, at now: Instant) -> WithheldLists? {
        let needsAll = catalogs.watchers.waiter(at: wait.waiter).needsAllInstances
        let list = readiness.catalog(needsAllInstances: needsAll)
        return readiness.withholding(list, from: wait.reader, at: now)
    }

    private mutating func catalog(_ index: CatalogIndex, _ registry: Registry, at now: Instant)
        -> Outcome
    {
        .catalog(catalogs.view(index, of: registry, at: now))
    }

    private mutating func endWait(
        _ waiter: WaiterIndex, with outcome: Outcome?, in step: inout Step
    ) {
        let index = catalogs.watchers.subscriptions(of: waiter)[0].topic
        if let outcome { step.respond(to: catalogs.watchers.waiter(at: waiter).request, outcome) }
        catalogs.watchers.remove(waiter)
        catalogs.tidy(index)
    }
}

extension Query {
    /// Whether the client would drop an app that a catalog lacks. The dashboard and the importers
    /// ask without `endsWithList`.
    fileprivate var needsAllApps: Bool {
        wait.map { $0.options.contains(.endsWithList) && !$0.options.contains(.hasOwnList) } == true
    }
}
