/// What a poll gets: at its arrival, after a change, and at its deadline.
extension Watches {
    enum Occasion {
        /// `emptyIsChange`: as in the options of the wait.
        case arrival(emptyIsChange: Bool)
        case change
        case deadline
    }

    /// What a response says of one app.
    enum Part {
        /// The client keeps its list.
        case nothing
        /// The whole list, which may be empty, or a delta.
        case list
        case missing
        /// The app is neither listed nor missing. The poll waits for it as for an unchanged app.
        case withheld
    }

    @inline(__always)
    func withholding(of polled: PolledApp, _ registry: borrowing Registry, at now: Instant)
        -> WithheldLists?
    {
        guard readiness.mayWithhold(from: polled.reader) else { return nil }
        let list = readiness.list(of: polled.key(in: registry))
        return readiness.withholding(list, from: polled.reader, at: now)
    }

    /// Decides what a client gets of one app. `isDue`: whether the app is a reason to respond.
    /// Otherwise its part only goes with a response that is due to another app.
    @inline(__always)
    func response(
        to polled: PolledApp, _ waiter: Waiter, on occasion: Occasion,
        _ registry: borrowing Registry, at now: Instant
    ) -> (part: Part, isDue: Bool) {
        if withholding(of: polled, registry, at: now) != nil { return (.withheld, false) }
        if let subscription = polled.subscription,
            hasChanged(subscription, waiter, registry, at: now)
        {
            return (.list, true)
        }
        if polled.isDenied { return (.missing, false) }
        let (app, zone, known) = (polled.app, polled.zone(of: waiter), polled.latest)
        let latest = app.map { registry.apps[Int($0)].latest(in: zone) } ?? registry.emptyLatest
        let count = app.map { registry.apps[Int($0)].count(in: zone, waiter.statuses) } ?? 0
        let isPresent = count > 0 || app.map { registry.apps[Int($0)].isPresent(in: zone) } == true
        // The last instance went while the client was between two polls. Every response says so.
        let hasEmptied =
            count == 0 && known > 0 && (app == nil || LatestTimestamp.differ(latest, known))
        switch occasion {
        case .arrival(let emptyIsChange):
            if LatestTimestamp.isNews(latest, to: known), count > 0 || emptyIsChange {
                return (.list, true)
            }
        case .change: break
        case .deadline:
            // The wake-up for the last change may not have run yet. Also, two lists may share a
            // hash: only a client with exactly the present timestamp is sure to have the list.
            if hasEmptied || (count > 0 && latest != known) { return (.list, true) }
        }
        if hasEmptied || (waiter.includesUnchanged && isPresent) { return (.list, false) }
        return (isPresent ? .nothing : .missing, false)
    }

    /// Whether the app has changed for its waiter since the poll was parked. Only such an app is
    /// due on a change, so a wake-up asks thousands of waiters no more than this.
    @inline(__always)
    func hasChanged(
        _ subscription: Subscription, _ waiter: Waiter, _ registry: borrowing Registry,
        at now: Instant
    ) -> Bool {
        let zone = subscription.isNodesApp ? nil : waiter.zone
        let app = Int(subscription.topic)
        let latest = registry.apps[app].latest(in: zone)
        guard LatestTimestamp.differ(latest, subscription.latest), latest != subscription.latestHere
        else {
            return waiter.endsAtRestart && subscription.hadInstances
                && latest == subscription.latest
                && registry.apps[app].restarts != subscription.restarts
        }
        let isEmpty = registry.apps[app].count(in: zone, waiter.statuses) == 0
        return (!isEmpty || subscription.hadInstances)
            && withholding(of: PolledApp(subscription), registry, at: now) == nil
    }

    /// Puts the parts of a response together. One of the apps must be due.
    mutating func outcome(
        of polledApps: some Sequence<PolledApp>, _ waiter: Waiter, on occasion: Occasion,
        _ registry: inout Registry, at now: Instant
    ) -> Outcome {
        var list = ViewList(settings)
        var missing: [MissingApp] = []
        var denied = waiter.denied[...]
        for (position, polled) in polledApps.enumerated() {
            while denied.first?.position == position {
                missing.append(MissingApp(denied.removeFirst().key))
            }
            switch response(to: polled, waiter, on: occasion, registry, at: now).part {
            case .nothing: break
            case .list:
                let view = view(of: polled, for: waiter, &registry, at: now)
                // A client that forgets what a response leaves out would lose apps. Other clients
                // get the rest when they ask again, because it is still new to them then.
                if !list.add(view), waiter.includesUnchanged { return list.overflow }
            case .missing: missing.append(MissingApp(polled.key(in: registry)))
            case .withheld:
                // A client that replaces all it knows would lose the app.
                guard waiter.includesUnchanged else { break }
                if let cause = withholding(of: polled, registry, at: now) { return cause.outcome }
            }
        }
        for app in denied { missing.append(MissingApp(app.key)) }
        return .apps(list.views, missing: missing)
    }
}
