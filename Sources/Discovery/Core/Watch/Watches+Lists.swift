/// What a poll gets of one app: a delta, or the whole list as often as that can be afforded.
extension Watches {
    /// A few milliseconds of work. Further polls of the step get whole lists, which are shared.
    static let deltaChangesPerStepMax = 2_000

    /// `latest`, `base`: what the client has, as in `Subscription`.
    mutating func view(
        of app: AppIndex, for waiter: Waiter, latest: Int64, base: UInt64, isNodesApp: Bool,
        _ registry: inout Registry, at now: Instant
    ) -> AppView {
        if base > 0, registry.hasDeltaLog(of: app, since: base),
            let delta = registry.delta(
                app, since: base, zone: waiter.zone, statuses: waiter.statuses, at: now)
        {
            startAging(app, &registry, at: now)
            return delta
        }
        let (zone, env) = isNodesApp ? (nil, waiter.env) : (waiter.zone, nil)
        let view = view(app, zone, waiter.statuses, env, &registry, at: now)
        if latest > 0 { charge(view, of: app, for: waiter, registry, at: now) }
        return view
    }

    /// To a client that replaces all it knows, a response says "nothing" of each missing app.
    @inline(__always)
    func outcome(_ list: ViewList, missing: [MissingApp], for waiter: Waiter, at now: Instant)
        -> Outcome
    {
        let takesListAway =
            waiter.includesUnchanged
            && !missing.allSatisfy {
                readiness.mayServe(.app($0.key), isEmpty: true, replacing: waiter.held(), at: now)
            }
        return takesListAway ? .notReady : .apps(list.views, missing: missing)
    }

    /// Whether the last instance went while the client was between two polls. That is no reason to
    /// respond, but every response says it.
    @inline(__always)
    func hasEmptied(
        _ app: AppIndex, since latest: Int64, _ zone: [UInt8]?, _ waiter: Waiter,
        _ registry: borrowing Registry, at now: Instant
    ) -> Bool {
        let held = registry.apps[Int(app)]
        return latest > 0 && held.count(in: zone, waiter.statuses) == 0
            && LatestTimestamp.differ(held.latest(in: zone), latest)
            && readiness.mayServe(
                .app(held.key), isEmpty: true, replacing: waiter.held(latest), at: now)
    }

    @inline(__always)
    mutating func charge(
        _ view: AppView, of app: AppIndex, for waiter: Waiter, _ registry: borrowing Registry,
        at now: Instant
    ) {
        guard view.byteCount > WatchThrottle.freeBytes, view.delta == nil else { return }
        throttle.charge(
            app, latest: registry.apps[Int(app)].latest(), byteCount: view.byteCount,
            isCompressed: waiter.isCompressed, at: now)
    }

    @inline(__always)
    func isHeldBack(_ app: AppIndex, _ registry: borrowing Registry, at now: Instant) -> Bool {
        if throttle.isEmpty { return false }
        return throttle.holdsBack(app, latest: registry.apps[Int(app)].latest(), at: now)
    }
}
