extension Node {
    /// Gives the catalog, or parks the query and returns nil.
    mutating func readCatalog(
        _ id: RequestID, of env: [UInt8], since known: Int64, _ wait: Query.Wait?, at now: Moment
    ) -> Outcome? {
        if wait != nil, isStopping { return Node.stopping }
        if protectedUntil != nil { return Node.notReady }
        let index = catalogs.ensure(env)
        defer { catalogs.tidy(index) }
        guard let wait else { return firstCatalog(index, at: now) }
        let latest = catalogs.latest(index)
        let endsWithList = wait.options.contains(.endsWithList)
        if endsWithList {
            if emptyStart.isFromBefore(known, present: latest) { emptyStart.isBehindClients = true }
            if known <= 0, isWithheld(index, from: known, at: now) { return Node.notReady }
        }
        if LatestTimestamp.isNews(latest, to: known),
            mayReport(index, to: known, countsNodes: !endsWithList, at: now)
        {
            statistics.answeredAtOnce += 1
            return catalog(index, at: now)
        }
        if let refusal = refuseForCount(pollOf: []) { return refusal }
        let deadline = now.monotonic.addingSaturated(max(0, min(wait.hold, settings.pollHold)))
        let subscription = Watchers.Subscription(
            app: index, latest: known, latestHere: latest, hadInstances: !catalogs.isEmpty(index),
            isNodesApp: false)
        let waiter = Watchers.Waiter(
            request: id, endsWithList: endsWithList, deadline: deadline)
        catalogs.watchers.park(waiter, hostname: [], [subscription], at: now.monotonic)
        return nil
    }

    /// The outcome for a client that does not say what it holds.
    private mutating func firstCatalog(_ index: UInt32, at now: Moment) -> Outcome {
        if isWithheld(index, from: 0, at: now) { return Node.notReady }
        if !emptyStart.hasGivenCatalog {
            emptyStart.hasGivenCatalog = catalogs.hasApp(index, besides: nodesApp)
        }
        return catalog(index, at: now)
    }

    /// A client that asks for changes holds a catalog. If the changes do not lead to the node's, it
    /// takes that instead, and would lose each app that has not registered again.
    mutating func readChanges(of env: [UInt8], at now: Moment) -> Outcome {
        if !emptyStart.hasGivenCatalog { emptyStart.isBehindClients = true }
        if protectedUntil != nil || withholdsEmpty(at: now.monotonic) { return Node.notReady }
        let index = catalogs.ensure(env)
        defer { catalogs.tidy(index) }
        return .catalog(catalogs.viewWithChanges(index, of: registry, at: now.monotonic))
    }

    /// Ends the waits whose catalog has changed or whose time is over, up to `wakesPerStepMax`.
    mutating func wakeCatalogWaiters(at now: Moment) {
        var budget = settings.wakesPerStepMax
        while budget > 0, let index = catalogs.watchers.dueApplication(at: now.monotonic) {
            guard let waiting = catalogs.watchers.nextToWake(index, at: now.monotonic) else {
                catalogs.watchers.finishWake(index, at: now.monotonic)
                catalogs.tidy(index)
                continue
            }
            budget -= 1
            let latest = catalogs.latest(index)
            let isHeld =
                catalogs.watchers.waiter(at: waiting.waiter).endsWithList
                && !mayReportEmptying(to: waiting, at: now)
                && isWithheld(index, from: waiting.latest, at: now)
            if LatestTimestamp.differ(latest, waiting.latest), latest != waiting.latestHere, !isHeld
            {
                statistics.wokenByChange += 1
                endCatalogWait(waiting.waiter, with: catalog(index, at: now))
            }
        }
        while budget > 0, let waiter = catalogs.watchers.popExpired(at: now.monotonic) {
            budget -= 1
            statistics.wokenByTimeout += 1
            let waiting = catalogs.watchers.subscriptions(of: waiter)[0]
            let endsWithList = catalogs.watchers.waiter(at: waiter).endsWithList
            let outcome = outcome(atDeadlineOf: waiting, endsWithList: endsWithList, at: now)
            endCatalogWait(waiter, with: outcome)
        }
    }

    private mutating func outcome(
        atDeadlineOf waiting: Watchers.Subscription, endsWithList: Bool, at now: Moment
    ) -> Outcome {
        let (latest, mayReport) = (
            catalogs.latest(waiting.app),
            mayReport(waiting.app, to: waiting.latest, countsNodes: !endsWithList, at: now)
        )
        // Two catalogs may share a hash, so only the exact timestamp counts as unchanged.
        if latest != waiting.latest, mayReport { return catalog(waiting.app, at: now) }
        guard endsWithList else { return .unchanged }
        return LatestTimestamp.differ(latest, waiting.latest)
            ? Node.notReady : catalog(waiting.app, at: now)
    }

    mutating func forgetCatalogWaiter(_ id: RequestID) {
        guard catalogs.isWatched, let waiter = catalogs.watchers.waiter(of: id) else { return }
        statistics.wokenByHangUp += 1
        endCatalogWait(waiter, with: nil)
    }

    mutating func stopCatalogWaiters() {
        while let waiter = catalogs.watchers.popEarliest() {
            statistics.wokenByStop += 1
            endCatalogWait(waiter, with: Node.stopping)
        }
    }

    /// `countsNodes`: false for clients of other protocols, to whom a catalog with nothing but
    /// `infra.discovery` is empty.
    private func mayReport(_ index: UInt32, to known: Int64, countsNodes: Bool, at now: Moment)
        -> Bool
    {
        if !countsNodes, isWithheld(index, from: known, at: now) { return false }
        return catalogs.hasApp(index, besides: countsNodes ? nil : nodesApp)
            || mayReportEmpty(to: known, at: now)
    }

    /// Whether the catalog would say "nothing" after an `EmptyStart`: of all apps, or of those in
    /// the client's catalog from before the start.
    @inline(__always)
    private func isWithheld(_ index: UInt32, from known: Int64, at now: Moment) -> Bool {
        withholdsEmpty(at: now.monotonic)
            && (!catalogs.hasApp(index, besides: nodesApp)
                || emptyStart.isFromBefore(known, present: catalogs.latest(index)))
    }

    private mutating func catalog(_ index: UInt32, at now: Moment) -> Outcome {
        .catalog(
            catalogs.view(
                index, of: registry.applications, registry.makeAttachment, at: now.monotonic))
    }

    private mutating func endCatalogWait(_ waiter: UInt32, with outcome: Outcome?) {
        let index = catalogs.watchers.subscriptions(of: waiter)[0].app
        if let outcome {
            effects.append(.answer(catalogs.watchers.waiter(at: waiter).request, outcome))
        }
        catalogs.watchers.remove(waiter)
        catalogs.tidy(index)
    }
}
