/// The apps whose schedules, exclusions and weights may be out of date. A step reviews only some,
/// so that renewals get in between.
struct TrafficReviews {
    /// The work of a step: some milliseconds.
    static let workPerStep = 40_000
    /// The work of an app, of an instance that is looked at, and of one that changes.
    static let (appWork, instanceWork, commitWork) = (40, 3, 40)
    /// So many instances of an urgent app change in any case, so that no reader finds it empty.
    static let urgentCommitsMin = 16
    static let weightWork = 10
    /// One review changes so many weights, so that readers see all of them at once. The number is
    /// also the size up to which an app is reviewed in the step that has changed it.
    static let weightsPerReviewMax = 4_096
    /// A larger app waits so long for each of its instances, so that its changes cannot keep the
    /// node busy with reviews.
    private static let delayPerInstance = 2_000 * TimeSpan.nanosecond

    /// The next app of a pass through all.
    private var sweep: Int?
    private var due = Queue<AppIndex>()
    private var queued: Set<AppIndex> = []
    private var urgent: [AppIndex] = []
    private var queuedAsUrgent: Set<AppIndex> = []
    /// When apps are due. Never walked.
    private var planned: [AppIndex: Instant] = [:]
    /// Nil until a review is planned.
    private var timers: TimerWheel?

    @inline(__always)
    var nextDue: Instant? { planned.isEmpty ? nil : timers?.nextDue }

    @inline(__always)
    var isEmpty: Bool { sweep == nil && due.isEmpty && urgent.isEmpty }

    mutating func addAll() { sweep = 0 }

    mutating func add(_ app: AppIndex) { if queued.insert(app).inserted { due.append(app) } }

    /// Called when an app with a split or a warm-up has changed.
    mutating func add(_ app: AppIndex, instanceCount: Int, at now: Instant) {
        guard instanceCount > Self.weightsPerReviewMax else { return add(app) }
        plan(app, in: instanceCount * Self.delayPerInstance, from: now)
    }

    /// An earlier plan for the app stays. That review makes the later plan again.
    mutating func plan(_ app: AppIndex, in wait: TimeSpan, from now: Instant) {
        guard now + wait < planned[app] ?? .max else { return }
        if timers == nil { timers = TimerWheel(tick: 10 * .millisecond, buckets: 4_096, now: now) }
        planned[app] = now + wait
        timers?.catchUp(to: now)
        timers?.schedule(app.index, at: now + wait)
    }

    mutating func addPlanned(at now: Instant) {
        while let app = timers?.popDue(at: now).map(AppIndex.init) {
            if let time = planned[app], time > now {
                timers?.schedule(app.index, at: time)
            } else {
                planned[app] = nil
                add(app)
            }
        }
    }

    /// The app is reviewed before the next reader comes.
    mutating func addUrgent(_ app: AppIndex) {
        if queuedAsUrgent.insert(app).inserted { urgent.append(app) }
    }

    mutating func takeUrgent() -> [AppIndex] {
        queuedAsUrgent = []
        return exchange(&urgent, with: [])
    }

    /// Apps that change all the time take turns with the pass, and so cannot hold it up.
    mutating func next(appCount: Int) -> [AppIndex] {
        var apps: [AppIndex] = []
        if let app = due.popFirst() { apps += queued.remove(app).map { [$0] } ?? [] }
        if let index = sweep {
            sweep = index + 1 < appCount ? index + 1 : nil
            if index < appCount { apps.append(AppIndex(UInt32(index))) }
        }
        return apps
    }
}
