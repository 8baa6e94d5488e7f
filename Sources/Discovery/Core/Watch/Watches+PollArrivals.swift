/// Long polls as they arrive.
extension Watches {
    typealias Subscription = Watchers<AppIndex>.Subscription

    /// Responds at once, or parks the poll and returns nil. Both happen in one step, so no change
    /// can be missed in between.
    mutating func poll(
        _ id: RequestID, _ apps: Range<Int>, _ filter: Query.Filter, _ wait: Query.Wait,
        _ batch: borrowing Batch, _ registry: inout Registry, in step: inout Step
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
            deadline: now.addingSaturated(hold))
        var lacksInstance = wait.options.contains(.needsInstance)
        var (refusal, mayGetList): (WithheldLists?, Bool) = (nil, false)
        for index in apps {
            var asked = batch.askedApps[index]
            let target = target(of: asked, batch, registry)
            let zone = target.isNodesApp ? nil : waiter.zone
            let present = target.app.map { registry.apps[Int($0)].latest(in: zone) } ?? 0
            if wait.options.contains(.mayBeRounded),
                LatestTimestamp.rounded(present) == LatestTimestamp.rounded(asked.latest)
            {
                asked.latest = present
            }
            if let env = target.env { waiter.env = env }
            var polled = PolledApp(
                app: target.app, isNodesApp: target.isNodesApp, isDenied: asked.isDenied,
                latest: asked.latest)
            let hasInstance = target.app.map { registry.apps[Int($0)].instanceCount > 0 } == true
            if target.app == nil || (target.env != nil && !hasInstance) {
                polled.askedKey = batch.appKey(asked.app)
            }
            if let cursor = asked.cursor { take(cursor, of: &polled, waiter, &registry, at: now) }
            if !throttle.isEmpty, let app = target.app, asked.latest > 0 {
                polled.isHeldBack =
                    !registry.hasDeltaLog(of: app, since: polled.base)
                    && isHeldBack(app, registry, at: now) && throttle.hasServed(app, asked.latest)
            }
            if !wait.options.contains(.hasOwnList), !asked.isDenied, !target.isNodesApp {
                polled.reader = readiness.reader(
                    with: asked.latest, present: present, at: step.moment)
            }
            let withheld = withholding(of: polled, registry, at: now)
            if let withheld, withheld.cause == .protection { return withheld.outcome }
            (refusal, mayGetList) = (withheld, mayGetList || withheld == nil || asked.latest > 0)
            if hasInstance || withheld != nil { lacksInstance = false }
            polledApps.append(polled)
        }
        // A client without any list does better at another node.
        if let refusal, !mayGetList { return refusal.outcome }
        if lacksInstance {
            step.journal.statistics.answeredAtOnce += 1
            return .apps([], missing: polledApps.map { MissingApp($0.key(in: registry)) })
        }
        let emptyIsChange = wait.options.contains(.emptyIsChange)
        let arrival = Occasion.arrival(emptyIsChange: emptyIsChange)
        let isDue = polledApps.contains {
            !$0.isHeldBack && response(to: $0, waiter, on: arrival, registry, at: now).isDue
        }
        if isDue {
            step.journal.statistics.answeredAtOnce += 1
            return outcome(of: polledApps, waiter, on: arrival, &registry, at: now)
        }
        if isStopping { return .stopping }
        park(waiter, polledApps, emptyIsChange: emptyIsChange, &registry, at: now)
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

    private func addApp(for polled: PolledApp, _ registry: inout Registry) -> AppIndex {
        let key = polled.isNodesApp ? nodesAppKey : polled.key(in: registry)
        return registry.ensureApp(key.packed.span)
    }

    private mutating func park(
        _ waiter: Waiter, _ polledApps: [PolledApp], emptyIsChange: Bool,
        _ registry: inout Registry, at now: Instant
    ) {
        var waiter = waiter
        var subscriptions: [Subscription] = []
        subscriptions.reserveCapacity(polledApps.count)
        for polled in polledApps {
            if polled.isDenied {
                waiter.denied.append((subscriptions.count, polled.key(in: registry)))
                continue
            }
            let app = polled.app ?? addApp(for: polled, &registry)
            if subscriptions.contains(where: { $0.topic == app }) { continue }
            let zone = polled.zone(of: waiter)
            let latest = registry.apps[Int(app)].latest(in: zone)
            let count = registry.apps[Int(app)].count(in: zone, waiter.statuses)
            // The change that is held back counts as one that comes later.
            let isPending =
                (polled.isHeldBack || withholding(of: polled, registry, at: now) != nil)
                && (count > 0 || emptyIsChange && !polled.isHeldBack)
                && LatestTimestamp.isNews(latest, to: polled.latest)
            if isPending, polled.isHeldBack { throttle.startTimer(of: app) }
            subscriptions.append(
                Subscription(
                    topic: app, latest: polled.latest,
                    latestHere: isPending ? polled.latest : latest,
                    base: polled.base, hadInstances: count > 0 || isPending,
                    isNodesApp: polled.isNodesApp, reader: polled.reader,
                    restarts: registry.apps[Int(app)].restarts))
            if polled.takesDeltas { keepDeltaLog(of: app, &registry, at: now) }
        }
        polls.park(waiter, subscriptions, at: now)
    }
}
