/// Long polls as they arrive.
extension Watches {
    typealias Subscription = Watchers<AppIndex>.Subscription

    /// One app that a poll asks for.
    private struct PolledApp {
        var key: ByteRange
        /// As in `Target`.
        var app: AppIndex?
        var isNodesApp: Bool
        var isDenied: Bool
        var latest: Int64
        /// As in `Subscription`.
        var base: UInt64 = 0
        var takesDeltas = false
        /// Whether its whole list has to wait for the `WatchThrottle`.
        var isHeldBack = false
        /// Whether `Readiness` withholds its list. The poll waits for it as for an unchanged app.
        var isWithheld = false

        func zone(of waiter: Waiter) -> [UInt8]? { isNodesApp ? nil : waiter.zone }
    }

    /// Responds at once, or parks the poll and returns nil. Both happen in one step, so no change
    /// can be missed in between.
    mutating func poll(
        _ id: RequestID, _ apps: Range<Int>, _ filter: Query.Filter, _ wait: Query.Wait,
        isJudgedAlone: Bool, _ batch: borrowing Batch, _ registry: inout Registry,
        in step: inout Step
    ) -> Outcome? {
        if isStopping, !wait.options.contains(.endsWithList) { return .stopping }
        let now = step.now
        var polledApps: [PolledApp] = []
        polledApps.reserveCapacity(apps.count)
        let hold = max(.zero, min(wait.hold, settings.pollHold))
        var waiter = Waiter(
            request: id, zone: batch.zone(of: filter), statuses: filter.statuses,
            includesUnchanged: wait.options.contains(.includesUnchanged),
            isCompressed: wait.options.contains(.isCompressed),
            endsWithList: wait.options.contains(.endsWithList),
            endsAtRestart: wait.options.contains(.endsAtRestart),
            isJudgedAlone: isJudgedAlone, hasOwnList: wait.options.contains(.hasOwnList),
            deadline: now.addingSaturated(hold))
        for index in apps {
            let asked = batch.askedApps[index]
            let target = target(of: asked, batch, registry)
            if readiness.isProtected, !target.isNodesApp { return .notReady }
            if let env = target.env { waiter.env = env }
            var polled = PolledApp(
                key: asked.app, app: target.app, isNodesApp: target.isNodesApp,
                isDenied: asked.isDenied, latest: asked.latest)
            if let cursor = asked.cursor { take(cursor, of: &polled, waiter, &registry, at: now) }
            if !throttle.isEmpty, let app = target.app, asked.latest > 0 {
                polled.isHeldBack =
                    !registry.hasDeltaLog(of: app, since: polled.base)
                    && isHeldBack(app, registry, at: now) && throttle.hasServed(app, asked.latest)
            }
            if readiness.takesSigns, !asked.isDenied {
                let present = target.app.map { registry.apps[Int($0)].latest(in: waiter.zone) }
                readiness.noteClientList(
                    asked.latest, present: present ?? 0, of: batch.appKey(asked.app))
            }
            polled.isWithheld = !readiness.mayServe(.app(batch.appKey(asked.app)), at: now)
            polledApps.append(polled)
        }
        // A client without any list does better at another node.
        if polledApps.allSatisfy({ $0.isWithheld && $0.latest <= 0 }) { return .notReady }
        if let outcome = respondNow(polledApps, waiter, wait.options, batch, &registry, at: now) {
            step.journal.statistics.answeredAtOnce += 1
            return outcome
        }
        if isStopping { return .stopping }
        park(waiter, polledApps, batch, &registry, at: now)
        return nil
    }

    /// `infra.discovery` has no deltas, because it is shown differently in each env.
    private mutating func take(
        _ cursor: Cursor, of polled: inout PolledApp, _ waiter: Waiter, _ registry: inout Registry,
        at now: Instant
    ) {
        polled.takesDeltas = !polled.isNodesApp
        guard polled.takesDeltas, let app = polled.app else { return }
        keepDeltaLog(of: app, &registry, at: now)
        let own = registry.cursor(of: app, zone: waiter.zone, statuses: waiter.statuses)
        if polled.latest > 0, cursor.list == own.list, cursor.change <= own.change {
            polled.base = cursor.change
        }
    }

    /// Aging drops the delta log a minute or two after the last poll with a cursor.
    private mutating func keepDeltaLog(
        of app: AppIndex, _ registry: inout Registry, at now: Instant
    ) {
        registry.keepDeltaLog(of: app)
        startAging(app, &registry, at: now)
    }

    private mutating func respondNow(
        _ polledApps: [PolledApp], _ waiter: Waiter, _ options: Query.Wait.Options,
        _ batch: borrowing Batch, _ registry: inout Registry, at now: Instant
    ) -> Outcome? {
        let hasChange = polledApps.contains {
            !$0.isHeldBack && isChanged($0, waiter, options, batch, registry, at: now)
        }
        let hasInstance = polledApps.contains { polled in
            polled.isWithheld || polled.app.map { registry.apps[Int($0)].instanceCount > 0 } == true
        }
        var missing: [MissingApp] = []
        if !hasInstance, options.contains(.needsInstance) {
            for polled in polledApps { missing.append(MissingApp(batch.appKey(polled.key))) }
            return .apps([], missing: missing)
        }
        guard hasChange else { return nil }
        var list = ViewList(settings)
        for polled in polledApps {
            if polled.isWithheld, waiter.includesUnchanged { return .notReady }
            if polled.isWithheld { continue }
            let isChanged = isChanged(polled, waiter, options, batch, registry, at: now)
            let zone = polled.zone(of: waiter)
            let isPresent = polled.app.map { registry.apps[Int($0)].isPresent(in: zone) } == true
            let mayBeEmpty = isPresent ? true : mayEmpty(polled, waiter, batch, at: now)
            if isChanged, !mayBeEmpty { return .notReady }
            guard let app = polled.app else {
                let key = batch.appKey(polled.key)
                if isChanged || (polled.latest > 0 && mayBeEmpty && !polled.isDenied) {
                    _ = list.add(registry.emptyView(of: key, at: now))
                } else {
                    missing.append(MissingApp(key))
                }
                continue
            }
            if isChanged || waiter.includesUnchanged && isPresent
                || hasEmptied(app, since: polled.latest, zone, waiter, registry, at: now)
            {
                let view = view(
                    of: app, for: waiter, latest: polled.latest, base: polled.base,
                    isNodesApp: polled.isNodesApp, &registry, at: now)
                // A client that forgets what a response leaves out would lose apps. Other clients
                // get the rest when they ask again, because it is still new to them then.
                if !list.add(view), waiter.includesUnchanged { return list.overflow }
            } else if !isPresent {
                missing.append(MissingApp(batch.appKey(polled.key)))
            }
        }
        return outcome(list, missing: missing, for: waiter, at: now)
    }

    @inline(__always)
    private func mayEmpty(
        _ polled: PolledApp, _ waiter: Waiter, _ batch: borrowing Batch, at now: Instant
    ) -> Bool {
        readiness.mayServe(
            .app(batch.appKey(polled.key)), isEmpty: true, replacing: waiter.held(polled.latest),
            at: now)
    }

    /// Whether the app is a reason to respond to an arriving poll at once.
    @inline(__always)
    private func isChanged(
        _ polled: PolledApp, _ waiter: Waiter, _ options: Query.Wait.Options,
        _ batch: borrowing Batch, _ registry: borrowing Registry, at now: Instant
    ) -> Bool {
        if polled.isWithheld { return false }
        var countsEmpty = options.contains(.emptyIsChange)
        if countsEmpty, polled.latest > 0 { countsEmpty = mayEmpty(polled, waiter, batch, at: now) }
        guard let app = polled.app else {
            guard countsEmpty, !polled.isDenied else { return false }
            return LatestTimestamp.isNews(registry.emptyLatest, to: polled.latest)
        }
        let (held, zone) = (registry.apps[Int(app)], polled.zone(of: waiter))
        return LatestTimestamp.isNews(held.latest(in: zone), to: polled.latest)
            && (countsEmpty || held.count(in: zone, waiter.statuses) > 0)
    }

    private func addApp(for polled: PolledApp, _ batch: borrowing Batch, _ registry: inout Registry)
        -> AppIndex
    {
        let key = polled.isNodesApp ? nodesAppKey.packed : batch.bytes.copy(polled.key)
        return registry.ensureApp(key.span)
    }

    private mutating func park(
        _ waiter: Waiter, _ polledApps: [PolledApp], _ batch: borrowing Batch,
        _ registry: inout Registry, at now: Instant
    ) {
        var waiter = waiter
        var subscriptions: [Subscription] = []
        subscriptions.reserveCapacity(polledApps.count)
        for polled in polledApps {
            if polled.isDenied {
                waiter.denied.append((subscriptions.count, batch.appKey(polled.key)))
                continue
            }
            let app = polled.app ?? addApp(for: polled, batch, &registry)
            if subscriptions.contains(where: { $0.topic == app }) { continue }
            let zone = polled.zone(of: waiter)
            let latest = registry.apps[Int(app)].latest(in: zone)
            let count = registry.apps[Int(app)].count(in: zone, waiter.statuses)
            // The change that is held back counts as one that comes later.
            let isPending =
                (polled.isHeldBack || polled.isWithheld) && count > 0
                && LatestTimestamp.isNews(latest, to: polled.latest)
            if isPending, polled.isHeldBack { throttle.startTimer(of: app) }
            subscriptions.append(
                Subscription(
                    topic: app, latest: polled.latest,
                    latestHere: isPending ? polled.latest : latest,
                    base: polled.base, hadInstances: count > 0, isNodesApp: polled.isNodesApp,
                    restarts: registry.apps[Int(app)].restarts))
            if polled.takesDeltas { keepDeltaLog(of: app, &registry, at: now) }
        }
        polls.park(waiter, subscriptions, at: now)
    }
}
