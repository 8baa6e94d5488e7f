/// The apps in which an instance has restarted without a change of the list. `WatchThrottle` sees
/// only changes, so this gathers an app's restarts into one wake-up a second.
struct RestartQueue {
    private var due = DeadlineQueue<AppIndex>()
    private var queued: Set<AppIndex> = []

    @inline(__always)
    var isEmpty: Bool { due.isEmpty }
    var nextDue: Instant? { due.nextDue }

    mutating func add(_ app: AppIndex, at now: Instant) {
        if queued.insert(app).inserted { due.add(app, due: now + TimeSpan.second) }
    }

    mutating func popDue(at now: Instant) -> AppIndex? {
        due.popDue(at: now).flatMap { queued.remove($0) }
    }
}
