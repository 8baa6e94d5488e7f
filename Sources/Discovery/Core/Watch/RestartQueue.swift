/// The apps in which an instance has restarted without a change of the list. `WatchThrottle` sees
/// only changes, so this gathers an app's restarts into one wake-up a second.
struct RestartQueue {
    private var due = Queue<(app: AppIndex, time: Instant)>()
    private var queued: Set<AppIndex> = []

    @inline(__always)
    var isEmpty: Bool { due.isEmpty }
    var nextDue: Instant? { due.first?.time }

    mutating func add(_ app: AppIndex, at now: Instant) {
        if queued.insert(app).inserted { due.append((app, now + TimeSpan.second)) }
    }

    mutating func popDue(at now: Instant) -> AppIndex? {
        guard nextDue ?? .max <= now, let app = due.popFirst()?.app else { return nil }
        return queued.remove(app)
    }
}
