/// Serves all reads of the registry: fetches, long polls, catalogs and snapshots of everything.
///
/// The registry is passed `inout` because reading fills its caches of views, and because an app
/// exists there while a poll waits for it. No instance is changed here.
struct Watches {
    private(set) var settings: NodeSettings
    /// The key of `infra.discovery` in this node's env.
    let nodesAppKey: AppKey
    private(set) var isStopping = false
    /// Apps with views that may be too old, and when to look at them.
    private var aging = DeadlineQueue<AppIndex>()
    /// When a refilling node has started. No list is dated earlier, so that none passes for a list
    /// from before the start.
    private var start: RecordVersion?
    private var viewBuilder: RegistryViewBuilder

    var readiness: Readiness
    /// That of `readiness` at the end of the last step.
    private var phase: Readiness.Phase
    var polls: Watchers<AppIndex>
    var throttle = WatchThrottle()
    private var restarts = RestartQueue()
    var catalogs: Catalogs
    /// Requests whose clients have gone, and which may still be among the polls.
    var hungUp = Queue<RequestID>()

    init(settings: NodeSettings, nodesAppKey: AppKey, at now: Moment) {
        (self.settings, self.nodesAppKey) = (settings, nodesAppKey)
        viewBuilder = RegistryViewBuilder(at: now.monotonic)
        readiness = Readiness(settings: settings, at: now.monotonic)
        phase = readiness.phase
        polls = Watchers(wakeInterval: settings.wakeInterval, now: now.monotonic)
        catalogs = Catalogs(wakeInterval: settings.wakeInterval, now: now.monotonic)
    }

    mutating func setPollHold(_ hold: TimeSpan) { settings.pollHold = hold }

    var waiterCount: Int { polls.count + catalogs.watchers.count }

    static let subscriptionBytes = 68

    var byteCount: Int {
        (polls.subscriptionCount + catalogs.watchers.count) * Self.subscriptionBytes
            + (polls.deniedCount + catalogs.count) * App.byteCount
    }

    func checkInvariants(_ registry: Registry) {
        polls.checkInvariants()
        catalogs.checkInvariants(registry.apps)
    }

    // MARK: Time

    @inline(__always)
    var nextDue: Instant? {
        if !hungUp.isEmpty { return .min }
        var due = earlier(polls.nextDue, throttle.nextDue)
        if catalogs.isWatched { due = earlier(due, catalogs.watchers.nextDue) }
        due = earlier(due, earlier(catalogs.viewsEnd, viewBuilder.nextDue))
        if !restarts.isEmpty { due = earlier(due, restarts.nextDue) }
        return earlier(due, earlier(readiness.nextDue, aging.nextDue))
    }

    /// Ends the polls whose time is over, and drops old views.
    mutating func advance(_ registry: inout Registry, in step: inout Step) {
        let now = step.now
        readiness.take(.timePassed, in: &step)
        while let app = throttle.popDue(at: now) { polls.release(app, at: now) }
        while !restarts.isEmpty, let app = restarts.popDue(at: now) {
            registry.noteRestart(in: app)
            polls.changed(app, at: now)
        }
        expirePolls(&registry, in: &step)
        if let end = catalogs.viewsEnd, end <= now { catalogs.dropViews() }
        while let index = aging.popDue(at: now) {
            // Each view is as large as its app. The next reader gets a new one.
            registry.dropViews(index, madeBefore: now - AppView.ageMax)
            let app = registry.apps[Int(index)]
            if !app.views.isEmpty || app.deltaLog != nil { startAging(index, &registry, at: now) }
        }
    }

    /// The end of a step: responds to the waiters whose topics have changed.
    @inline(__always)
    mutating func flush(_ registry: inout Registry, in step: inout Step) {
        if exchange(&phase, with: readiness.phase) != phase, waiterCount > 0 {
            wakeForWithheld(registry, at: step.now)
        }
        if polls.hasWakeUps { wakePolls(&registry, in: &step) }
        if catalogs.isWatched { wakeCatalogWaiters(registry, in: &step) }
        if !viewBuilder.isIdle { viewBuilder.advance(registry, in: &step) }
    }

    mutating func clientLeft(_ id: RequestID, in step: inout Step) {
        hungUp.append(id)
        forgetCatalogWaiter(id, in: &step)
    }

    /// Called when the port opens.
    mutating func open(_ registry: inout Registry, in step: inout Step) {
        readiness.take(.portOpens(at: step.now), in: &step)
        guard readiness.isRefilling else { return }
        start = RecordVersion(at: readiness.start(at: step.moment))
        for app in 0..<registry.apps.count where registry.apps[app].instanceCount > 0 {
            publish(AppIndex(UInt32(app)), version: start, &registry, at: step.now)
        }
    }

    /// Responds to all waiters, and holds none from now on.
    mutating func stop(_ registry: inout Registry, in step: inout Step) {
        isStopping = true
        stopPolls(&registry, in: &step)
        stopCatalogWaiters(in: &step)
    }

    // MARK: Changes of the registry

    /// Gives the app a new timestamp, and plans the wake-up of its waiters. `version`: that of the
    /// write that changed it; nil if no write did.
    mutating func publish(
        _ app: AppIndex, version: RecordVersion?, _ registry: inout Registry, at now: Instant
    ) {
        let version = readiness.isRefilling ? version.map { max($0, start ?? $0) } : version
        registry.change(app, version: version)
        polls.changed(app, at: now)
        catalogs.update(app, registry.apps[Int(app)], version: version, at: now)
    }

    /// The waiters have missed the changes of the lists that were withheld.
    private mutating func wakeForWithheld(_ registry: borrowing Registry, at now: Instant) {
        for app in 0..<registry.apps.count { polls.changed(AppIndex(UInt32(app)), at: now) }
        catalogs.wakeAll(at: now)
    }

    mutating func noteRestart(in app: AppIndex, at now: Instant) {
        if polls.isWatched(app) { restarts.add(app, at: now) }
    }

    /// Wakes the polls that a restart wakes. The second wake-up is for a reader that has just got
    /// its response, and has not asked again yet.
    mutating func noteNewAddresses(in app: AppIndex, _ registry: inout Registry, at now: Instant) {
        registry.dropViews(app)
        registry.noteRestart(in: app)
        polls.changed(app, at: now)
        restarts.add(app, at: now)
    }

    mutating func schedule(_ scheduled: Scheduled, _ registry: inout Registry, at now: Instant) {
        registry.traffic.files[scheduled.app] = scheduled.schedule
        guard let app = registry.findApp(scheduled.app.packed.span), registry.steer(app) else {
            return
        }
        publish(app, version: nil, &registry, at: now)
    }

    /// Removes empty zones, and the app if it has neither instances nor waiters.
    func prune(_ app: AppIndex, _ registry: inout Registry) {
        // The zone may be empty now, but waiters that are still to be woken have to see it.
        if polls.isWaking(app) { return }
        registry.tidy(app, isWanted: polls.isWatched(app))
    }

    /// See `LatestTimestamp.clamp`.
    mutating func clamp(_ registry: inout Registry, to wall: WallTime) {
        start = start.map { min($0, RecordVersion(at: wall)) }
        registry.clamp(to: wall)
        catalogs.clamp(to: wall)
    }

    // MARK: Views

    mutating func dropViews(_ registry: inout Registry) {
        for app in aging.all { registry.dropViews(app) }
        catalogs.dropViews()
    }

    /// For new reasons or times, which wake nobody, but which the next reader has to get.
    mutating func dropCatalog(of app: AppIndex) { catalogs.dropViews(of: app) }

    mutating func view(
        _ app: AppIndex, _ zone: [UInt8]?, _ statuses: UInt8, _ env: [UInt8]?,
        ageMax: TimeSpan = .max,
        _ registry: inout Registry, at now: Instant
    ) -> AppView {
        let view = registry.view(
            app, zone: zone, statuses: statuses, env: env, at: now, ageMax: ageMax)
        startAging(app, &registry, at: now)
        return view
    }

    @inline(__always)
    mutating func startAging(_ app: AppIndex, _ registry: inout Registry, at now: Instant) {
        guard registry.startAging(app) else { return }
        aging.add(app, due: now.addingSaturated(AppView.ageMax))
    }

    // MARK: Queries

    /// Nil: the outcome comes later.
    mutating func run(
        _ query: Query, _ id: RequestID, _ batch: borrowing Batch, _ registry: inout Registry,
        in step: inout Step
    ) -> Outcome? {
        switch query.scope {
        case .apps(let apps, let filter):
            guard let wait = query.wait else {
                return fetch(apps, filter, for: query.reader, batch, &registry, at: step.now)
            }
            return poll(id, apps, filter, wait, batch, &registry, in: &step)
        case .catalog(let env, let latest):
            return readCatalog(id, of: env, since: latest, query, registry, in: &step)
        case .changes(let env):
            return readChanges(of: env, by: query.client ?? 0, registry, at: step.now)
        case .allCatalogs, .everything:
            if let withheld = withholding(of: query, at: step.now) { return withheld.outcome }
            if case .allCatalogs = query.scope {
                return .catalog(catalogs.viewOfAllEnvs(of: registry, at: step.now))
            }
            viewBuilder.request(id)
            return nil
        }
    }

    mutating func catalogOfAllEnvs(of registry: borrowing Registry, at now: Instant) -> CatalogView
    {
        catalogs.viewOfAllEnvs(of: registry, at: now)
    }

    func catalogLatest(of env: [UInt8]) -> Int64 { catalogs.latest(of: env) }
}
