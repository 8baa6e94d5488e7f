/// Reads of the catalog of an env, and the waits for its changes.
extension Watches {
    private typealias CatalogWait = Watchers<CatalogIndex>.Subscription

    /// Gives the catalog, or parks the query and returns nil.
    mutating func readCatalog(
        _ id: RequestID, of env: [UInt8], since known: Int64, _ query: Query,
        _ registry: Registry, in step: inout Step
    ) -> Outcome? {
        if isStopping, query.wait?.options.contains(.endsWithList) == false { return .stopping }
        guard readiness.mayServe(.names, at: step.now) else { return .notReady }
        let (index, now) = (catalogs.ensure(env), step.now)
        defer { catalogs.tidy(index) }
        guard let wait = query.wait else {
            guard mayServe(index, replacing: .unstated, registry, at: now) else { return .notReady }
            let hasApp = catalogs.hasApp(index, besides: nodesApp(registry))
            readiness.noteCatalogGiven(hasApp: hasApp, to: query.eagerClient)
            return catalog(index, registry, at: now)
        }
        let latest = catalogs.latest(index)
        // Only the dashboard waits without `endsWithList`, and it keeps no list.
        let endsWithList = wait.options.contains(.endsWithList)
        let waiter = Waiter(
            request: id, endsWithList: endsWithList, isJudgedAlone: !endsWithList,
            needsAllInstances: query.needsAllInstances,
            deadline: now.addingSaturated(max(.zero, min(wait.hold, settings.pollHold))))
        if endsWithList { readiness.noteClientList(known, present: latest, of: nil) }
        let isServed = mayServe(index, to: waiter, replacing: waiter.held(known), registry, at: now)
        if known <= 0, !isServed { return .notReady }
        let isNews = LatestTimestamp.isNews(latest, to: known)
        if isServed, isNews {
            step.journal.statistics.answeredAtOnce += 1
            return catalog(index, registry, at: now)
        }
        if isStopping { return .stopping }
        // A change that is withheld counts as one that comes later.
        let subscription = CatalogWait(
            topic: index, latest: known, latestHere: isNews && readiness.isBehind ? known : latest,
            hadInstances: !catalogs.isEmpty(index),
            isNodesApp: false)
        catalogs.watchers.park(waiter, [subscription], at: now)
        return nil
    }

    /// The caller is no consumer, so its read tells `Readiness` nothing about their catalogs.
    mutating func readOwnCatalog(
        of env: [UInt8], partial: Bool, _ registry: Registry, at now: Instant
    ) -> Outcome {
        let index = catalogs.ensure(env)
        defer { catalogs.tidy(index) }
        let isReady = mayServe(index, replacing: .unstated, registry, at: now)
        guard isReady || (partial && readiness.wantsBackfill(at: now)) else { return .notReady }
        return catalog(index, registry, at: now)
    }

    mutating func readCatalogAsItIs(of env: [UInt8], _ registry: Registry, at now: Instant)
        -> Outcome
    {
        let index = catalogs.ensure(env)
        defer { catalogs.tidy(index) }
        return catalog(index, registry, at: now)
    }

    /// If the changes do not lead to the node's catalog, the client takes that instead. After an
    /// empty start it would lose each app that has not registered again.
    mutating func readChanges(of env: [UInt8], _ registry: Registry, at now: Instant) -> Outcome {
        guard readiness.mayServe(.allInstances, at: now) else { return .notReady }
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
            let waiter = catalogs.watchers.waiter(at: wait.waiter)
            let held = readiness.isBehind ? waiter.held(wait.latest) : .own
            if LatestTimestamp.differ(latest, wait.latest), latest != wait.latestHere,
                mayServe(index, to: waiter, replacing: held, registry, at: now)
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
        // Two catalogs may share a hash, so only the exact timestamp counts as unchanged.
        if latest != wait.latest,
            mayServe(wait.topic, to: waiter, replacing: waiter.held(wait.latest), registry, at: now)
        {
            return catalog(wait.topic, registry, at: now)
        }
        guard waiter.endsWithList else { return .unchanged }
        return LatestTimestamp.differ(latest, wait.latest)
            ? .notReady : catalog(wait.topic, registry, at: now)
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

    /// A catalog with nothing but `infra.discovery` is empty. To a client with a catalog, one that
    /// lacks apps is as bad.
    private func mayServe(
        _ index: CatalogIndex, to waiter: Waiter? = nil, replacing held: Readiness.HeldList,
        _ registry: Registry, at now: Instant
    ) -> Bool {
        if waiter?.isJudgedAlone == true { return true }
        var isEmpty = !catalogs.hasApp(index, besides: nodesApp(registry))
        if case .named = held, readiness.isBehind { isEmpty = true }
        let list: Readiness.List = waiter?.needsAllInstances == true ? .allInstances : .names
        return readiness.mayServe(list, isEmpty: isEmpty, replacing: held, at: now)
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
