/// How parked polls end: by a change, at their deadline, by a hang-up, or with the node. A step
/// handles a limited number of each, so that renewals get in between.
extension Watches {
    /// The last response of a wake-up that is about one app only, and who got it.
    private struct SharedResponse {
        let waiter: Waiter
        let base: UInt64
        let outcome: Outcome

        func fits(_ other: Waiter, base: UInt64) -> Bool {
            base == self.base && other.statuses == waiter.statuses && other.zone == waiter.zone
                && other.env == waiter.env
        }
    }

    /// Removing this many subscriptions takes a millisecond or two.
    private static let forgottenPerStepMax = 4_096

    @inline(__always)
    var hasHangUps: Bool { !hungUp.isEmpty }

    mutating func forgetHungUp(_ registry: inout Registry, in step: inout Step) {
        let end = polls.subscriptionCount - Self.forgottenPerStepMax
        while polls.subscriptionCount > end, let id = hungUp.popFirst() {
            guard let waiter = polls.waiter(of: id) else { continue }
            step.journal.statistics.wokenByHangUp += 1
            release(waiter, polls.subscriptions(of: waiter), &registry)
        }
    }

    mutating func expirePolls(_ registry: inout Registry, in step: inout Step) {
        let (end, now) = (polls.subscriptionCount - settings.wakesPerStepMax, step.now)
        while polls.subscriptionCount > end, let index = polls.popExpired(at: now) {
            step.journal.statistics.wokenByTimeout += 1
            let (waiter, subscriptions) = (polls.waiter(at: index), polls.subscriptions(of: index))
            let isDue = subscriptions.contains {
                isIncluded($0, waiter, isLast: true, registry, at: now)
            }
            let outcome =
                if isDue {
                    response(to: waiter, subscriptions, isLast: true, &registry, at: now)
                } else if waiter.endsWithList, let only = subscriptions.first {
                    repeatList(of: only, for: waiter, &registry, at: now)
                } else {
                    Outcome.unchanged
                }
            step.respond(to: waiter.request, outcome)
            release(index, subscriptions, &registry)
        }
    }

    mutating func stopPolls(_ registry: inout Registry, in step: inout Step) {
        forgetHungUp(&registry, in: &step)
        while let waiter = polls.popEarliest() {
            step.journal.statistics.wokenByStop += 1
            step.respond(to: polls.waiter(at: waiter).request, .stopping)
            release(waiter, polls.subscriptions(of: waiter), &registry)
        }
    }

    /// Removes a waiter, and the apps that existed only for it.
    private mutating func release(
        _ waiter: WaiterIndex, _ subscriptions: [Subscription], _ registry: inout Registry
    ) {
        polls.remove(waiter)
        for subscription in subscriptions { prune(subscription.topic, &registry) }
    }

    mutating func wakePolls(_ registry: inout Registry, in step: inout Step) {
        let now = step.now
        var budget = settings.wakesPerStepMax
        while budget > 0, let app = polls.dueTopic(at: now) {
            var shared: SharedResponse?
            let isThrottled = polls.isPaced(app, ifStarting: isHeldBack(app, registry, at: now))
            while budget > 0 {
                guard let subscription = polls.nextToWake(app, at: now) else {
                    polls.finishWake(app, at: now)
                    prune(app, &registry)
                    break
                }
                let before = polls.subscriptionCount
                if !isThrottled || subscription.latest <= 0
                    || registry.hasDeltaLog(of: app, since: subscription.base)
                {
                    respondIfChanged(subscription, &shared, &registry, in: &step)
                } else if !throttle.startTimer(of: app) {
                    // The pause has ended during the wake-up.
                    polls.release(app, at: now)
                }
                budget -= max(1, before - polls.subscriptionCount)
                if budget <= 0 { polls.yieldWake() }
            }
        }
    }

    private mutating func respondIfChanged(
        _ changed: Subscription, _ shared: inout SharedResponse?, _ registry: inout Registry,
        in step: inout Step
    ) {
        let (waiter, now) = (polls.waiter(at: changed.waiter), step.now)
        guard hasChanged(changed, waiter, registry, at: now) else { return }
        step.journal.statistics.wokenByChange += 1
        let isAlone = polls.hasOneSubscription(waiter)
        if isAlone, shared?.fits(waiter, base: changed.base) == true, let outcome = shared?.outcome
        {
            if changed.latest > 0, case .apps(let views, _) = outcome, let view = views.first {
                charge(view, of: changed.topic, for: waiter, registry, at: now)
            }
            step.respond(to: waiter.request, outcome)
            // `wakePolls` prunes the app at its end.
            return polls.remove(changed.waiter)
        }
        let subscriptions = polls.subscriptions(of: changed.waiter)
        let outcome = response(to: waiter, subscriptions, isLast: false, &registry, at: now)
        if isAlone { shared = SharedResponse(waiter: waiter, base: changed.base, outcome: outcome) }
        step.respond(to: waiter.request, outcome)
        release(changed.waiter, subscriptions, &registry)
    }

    /// Whether the subscription is a reason to respond to its waiter.
    @inline(__always)
    private func hasChanged(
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
        let (key, isEmpty) =
            (registry.apps[app].key, registry.apps[app].count(in: zone, waiter.statuses) == 0)
        let held = waiter.held(subscription.latest, parkedAt: subscription.latestHere)
        return (!isEmpty || subscription.hadInstances)
            && readiness.mayServe(.app(key), isEmpty: isEmpty, replacing: held, at: now)
    }

    /// Whether the app belongs in the response to its waiter. `isLast`: the deadline has come.
    @inline(__always)
    private func isIncluded(
        _ subscription: Subscription, _ waiter: Waiter, isLast: Bool,
        _ registry: borrowing Registry,
        at now: Instant
    ) -> Bool {
        if hasChanged(subscription, waiter, registry, at: now) { return true }
        let (app, zone) = (subscription.topic, subscription.isNodesApp ? nil : waiter.zone)
        if isWithheld(app, registry, at: now) { return false }
        // The wake-up for the last change may not have run yet. Also, two lists may share a hash:
        // only a client with exactly the present timestamp is sure to have the present list.
        if isLast, registry.apps[Int(app)].count(in: zone, waiter.statuses) > 0 {
            return registry.apps[Int(app)].latest(in: zone) != subscription.latest
        }
        return hasEmptied(app, since: subscription.latest, zone, waiter, registry, at: now)
    }

    @inline(__always)
    private func isWithheld(_ app: AppIndex, _ registry: borrowing Registry, at now: Instant)
        -> Bool
    {
        !readiness.mayServe(.app(registry.apps[Int(app)].key), at: now)
    }

    /// `isIncluded` must be true for one of the subscriptions.
    private mutating func response(
        to waiter: Waiter, _ subscriptions: [Subscription], isLast: Bool,
        _ registry: inout Registry, at now: Instant
    ) -> Outcome {
        var list = ViewList(settings)
        var missing: [MissingApp] = []
        var denied = waiter.denied[...]
        for (position, subscription) in subscriptions.enumerated() {
            while denied.first?.position == position {
                missing.append(MissingApp(denied.removeFirst().key))
            }
            let (app, zone) = (subscription.topic, subscription.isNodesApp ? nil : waiter.zone)
            let isPresent = registry.apps[Int(app)].isPresent(in: zone)
            if isWithheld(app, registry, at: now) {
                if waiter.includesUnchanged { return .notReady }
            } else if isIncluded(subscription, waiter, isLast: isLast, registry, at: now)
                || (waiter.includesUnchanged && isPresent)
            {
                let view = view(
                    of: app, for: waiter, latest: subscription.latest, base: subscription.base,
                    isNodesApp: subscription.isNodesApp, &registry, at: now)
                if !list.add(view), waiter.includesUnchanged { return list.overflow }
            } else if !isPresent {
                missing.append(MissingApp(registry.apps[Int(app)].key))
            }
        }
        missing += denied.map { MissingApp($0.key) }
        return outcome(list, missing: missing, for: waiter, at: now)
    }

    /// The outcome of a wait with `endsWithList` at its deadline. An empty list that is not the
    /// client's own would be a change, if this node could be sure of it.
    private mutating func repeatList(
        of subscription: Subscription, for waiter: Waiter, _ registry: inout Registry,
        at now: Instant
    ) -> Outcome {
        if isWithheld(subscription.topic, registry, at: now) { return .notReady }
        let view = view(
            of: subscription.topic, for: waiter, latest: 0, base: 0,
            isNodesApp: subscription.isNodesApp, &registry, at: now)
        let isUncertain =
            view.instanceCount == 0 && LatestTimestamp.differ(view.latest, subscription.latest)
        return isUncertain ? .notReady : .apps([view])
    }
}
