/// The apps whose schedules, exclusions and weights may be out of date. A step reviews only some,
/// so that renewals get in between.
struct TrafficReviews {
    /// The work of a step: some milliseconds.
    static let workPerStep = 40_000
    /// The work of an app, of an instance that is looked at, and of one that changes.
    static let (appWork, instanceWork, commitWork) = (40, 8, 30)
    /// So many instances return at once to an app that would be empty. The others follow together.
    static let urgentSize = 1_024
    /// An app with more cohorts, such as one whose own weights all differ, waits so long for each
    /// cohort, so that its changes cannot keep the node busy with plans.
    private static let promptCohortsMax = 1_024
    private static let delayPerCohort = 20_000 * TimeSpan.nanosecond

    /// How many instances a review files or commits before the next app has its turn. Tests lower
    /// the number, so that a small app behaves as a large app does.
    var sliceSize = 256
    /// The reviews that are under way, and those that large apps keep. Never walked.
    var states: [AppIndex: AppReview] = [:]
    /// Grows when the cohort of any instance may have changed.
    private(set) var generation = 0
    /// The work of all reviews so far.
    var workDone = 0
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

    /// A smaller app is filed anew for each review, which saves the memory of its index.
    var keptInstancesMin: Int { sliceSize / 4 }
    var sliceWork: Int { sliceSize * (Self.instanceWork + Self.commitWork) }

    @inline(__always)
    var nextDue: Instant? { planned.isEmpty ? nil : timers?.nextDue }

    @inline(__always)
    var isEmpty: Bool { sweep == nil && due.isEmpty && urgent.isEmpty }

    mutating func addAll() {
        sweep = 0
        generation += 1
    }

    mutating func add(_ app: AppIndex) { if queued.insert(app).inserted { due.append(app) } }

    mutating func addChanged(_ app: AppIndex, at now: Instant) {
        let count = states[app]?.index.groupCount ?? 0
        guard count > Self.promptCohortsMax else { return add(app) }
        plan(app, in: count * Self.delayPerCohort, from: now)
    }

    /// Called when an instance has come, changed or gone.
    @inline(__always)
    mutating func noteChange(of slot: Slot, in app: AppIndex, at now: Instant) {
        if !states.isEmpty, states[app]?.noteChange(of: slot) != nil { addChanged(app, at: now) }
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
