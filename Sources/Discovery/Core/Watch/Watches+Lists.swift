/// What a poll gets of one app: a delta, or the whole list as often as that can be afforded.
extension Watches {
    /// A few milliseconds of work. Further polls of the step get whole lists, which are shared.
    static let deltaChangesPerStepMax = 2_000

    mutating func view(
        of polled: PolledApp, for waiter: Waiter, _ registry: inout Registry, at now: Instant
    ) -> AppView {
        guard let app = polled.app else {
            return registry.emptyView(of: polled.key(in: registry), at: now)
        }
        if polled.base > 0, registry.hasDeltaLog(of: app, since: polled.base),
            let delta = registry.delta(
                app, since: polled.base, zone: waiter.zone, statuses: waiter.statuses, at: now)
        {
            startAging(app, &registry, at: now)
            return delta
        }
        let (zone, env) = polled.isNodesApp ? (nil, waiter.env) : (waiter.zone, nil)
        let view = view(app, zone, waiter.statuses, env, &registry, at: now)
        if polled.latest > 0 { charge(view, of: app, for: waiter, registry, at: now) }
        return view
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
