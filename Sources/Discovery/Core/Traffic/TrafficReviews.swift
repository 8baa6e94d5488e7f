/// The apps whose schedules and evacuations may be out of date. A step reviews only some, so that
/// renewals get in between.
struct TrafficReviews {
    /// The work of a step: some milliseconds.
    static let workPerStep = 40_000
    /// The work of an app, of an instance that is looked at, and of one that changes.
    static let (appWork, instanceWork, commitWork) = (40, 3, 40)
    /// So many instances of an urgent app change in any case, so that no reader finds it empty.
    static let urgentCommitsMin = 16

    /// The next app of a pass through all.
    private var sweep: Int?
    private var due = Queue<AppIndex>()
    private var queued: Set<AppIndex> = []
    private var urgent: [AppIndex] = []
    private var queuedAsUrgent: Set<AppIndex> = []

    @inline(__always)
    var isEmpty: Bool { sweep == nil && due.isEmpty && urgent.isEmpty }

    mutating func addAll() { sweep = 0 }

    mutating func add(_ app: AppIndex) { if queued.insert(app).inserted { due.append(app) } }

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
