/// What a poll gets of one app: a delta, or the whole list at the pace that it can be afforded.
extension Node {
    /// A few milliseconds of work. Further polls of the step get whole lists, which are shared.
    static let deltaChangesPerStepMax = 2_000

    /// `infra.discovery` has no deltas, because it is shown differently in each env.
    mutating func take(
        _ cursor: Cursor, of polled: inout PolledApp, _ waiter: Watchers.Waiter, at now: Int64
    ) {
        polled.takesDeltas = !polled.isNodesApp
        guard polled.takesDeltas, let app = polled.app else { return }
        keepHistory(of: app, at: now)
        let own = registry.cursor(of: app, zone: waiter.zone, statuses: waiter.statuses)
        if polled.latest > 0, cursor.list == own.list, cursor.change <= own.change {
            polled.base = cursor.change
        }
    }

    /// Aging drops the history a minute or two after the last poll with a cursor.
    mutating func keepHistory(of app: UInt32, at now: Int64) {
        registry.keepHistory(of: app)
        startAging(app, at: now)
    }

    /// `latest`, `base`: what the client has, as in `Watchers.Subscription`.
    mutating func view(
        of app: UInt32, for waiter: Watchers.Waiter, latest: Int64, base: UInt64, isNodesApp: Bool,
        at now: Moment
    ) -> AppView {
        if base > 0, registry.hasHistory(of: app, since: base),
            let delta = registry.delta(
                app, since: base, zone: waiter.zone, statuses: waiter.statuses, at: now.monotonic)
        {
            startAging(app, at: now.monotonic)
            return delta
        }
        let (zone, env) = isNodesApp ? (nil, waiter.env) : (waiter.zone, nil)
        let view = view(app, zone, waiter.statuses, env, at: now, ageMax: .max)
        if latest > 0 { charge(view, of: app, for: waiter, at: now) }
        return view
    }

    /// The outcome of a wait with `endsWithList` at its deadline. An empty list that is not the
    /// client's own would be news, if this node could be sure of it.
    mutating func repeatList(
        of subscription: Watchers.Subscription, for waiter: Watchers.Waiter, at now: Moment
    ) -> Outcome {
        let view = view(
            of: subscription.app, for: waiter, latest: 0, base: 0,
            isNodesApp: subscription.isNodesApp, at: now)
        let isDoubtful =
            view.instanceCount == 0 && LatestTimestamp.differ(view.latest, subscription.latest)
        return isDoubtful ? Node.notReady : .apps([view])
    }

    @inline(__always)
    mutating func charge(
        _ view: AppView, of app: UInt32, for waiter: Watchers.Waiter, at now: Moment
    ) {
        guard view.byteCount > Pacing.freeBytes, view.delta == nil else { return }
        pacing.charge(
            app, latest: registry.applications[Int(app)].latest(), byteCount: view.byteCount,
            isCompressed: waiter.isCompressed, at: now.monotonic)
    }

    mutating func isHeldBack(_ app: UInt32, at now: Moment) -> Bool {
        !pacing.isEmpty
            && pacing.holdsBack(
                app, latest: registry.applications[Int(app)].latest(), at: now.monotonic)
    }

    /// Called for a waiter that a wake-up leaves out. The pause may have ended during the wake-up.
    mutating func holdBack(_ app: UInt32, at now: Moment) {
        if !pacing.startTimer(of: app) { watchers.release(app, at: now.monotonic) }
    }
}
