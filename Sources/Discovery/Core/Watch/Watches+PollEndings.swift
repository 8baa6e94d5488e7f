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
            let polledApps = subscriptions.lazy.map { PolledApp($0) }
            let isDue = polledApps.contains {
                response(to: $0, waiter, on: .deadline, registry, at: now).isDue
            }
            let outcome =
                if isDue {
                    self.outcome(of: polledApps, waiter, on: .deadline, &registry, at: now)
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
                } else {
                    throttle.startTimer(of: app)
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
        let polledApps = subscriptions.lazy.map { PolledApp($0) }
        let outcome = outcome(of: polledApps, waiter, on: .change, &registry, at: now)
        if isAlone { shared = SharedResponse(waiter: waiter, base: changed.base, outcome: outcome) }
        step.respond(to: waiter.request, outcome)
        release(changed.waiter, subscriptions, &registry)
    }

    /// The outcome of a wait with `endsWithList` at its deadline.
    private mutating func repeatList(
        of subscription: Subscription, for waiter: Waiter, _ registry: inout Registry,
        at now: Instant
    ) -> Outcome {
        if let withheld = withholding(of: PolledApp(subscription), registry, at: now) {
            return withheld.outcome
        }
        let polled = PolledApp(app: subscription.topic, isNodesApp: subscription.isNodesApp)
        return .apps([view(of: polled, for: waiter, &registry, at: now)])
    }
}
