extension Node {
    /// Removes instances whose lease has ended. `Leases` says which, and how many at once.
    mutating func evict(at now: Moment) {
        findOverdue(at: now.monotonic)
        var budget = settings.evictionsPerStepMax
        while budget > 0, let slot = leases.nextEviction(at: now.monotonic) {
            budget -= 1
            let instance = registry.instance(at: slot)
            let silence = leases.silence(of: slot, at: now.monotonic)
            effects.append(.note(.evicted(instance.key, silence: silence)))
            evict(slot, version: instance.version, at: now)
        }
        leases.isInterrupted = budget == 0
        // The last evictions may have ended a protection.
        findOverdue(at: now.monotonic)
    }

    private mutating func findOverdue(at now: Int64) {
        leases.check(at: now, notes: &effects)
        askAbout(leases.newlyOverdue, at: now)
        for slot in leases.newlyOverdue { noteSilence(of: slot) }
    }

    mutating func evict(_ slot: UInt32, version: Int64, at now: Moment) {
        statistics.evictions += 1
        let key = registry.instance(at: slot).key
        remember(
            .evicted, key, version: version, origin: leases.isHeardHere(slot) ? selfOrigin : [],
            silence: leases.silence(of: slot, at: now.monotonic), at: now.wall)
        remove(slot, cancelled: nil, at: now)
        evictions.bury(key, version: version, at: now.monotonic)
    }
}
