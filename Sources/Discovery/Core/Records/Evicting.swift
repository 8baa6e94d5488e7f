extension Node {
    /// Removes instances whose lease has ended. `Leases` says which, and how many at once.
    mutating func evict(at now: Moment) {
        findOverdue(at: now.monotonic)
        var budget = settings.evictionsPerStepMax
        while budget > 0, let slot = leases.nextEviction(at: now.monotonic) {
            budget -= 1
            let instance = registry.instance(at: slot)
            let silence = leases.silence(of: slot, at: now.monotonic)
            let exemption = leases[slot].exemption
            effects.append(.note(.evicted(instance.key, silence: silence, exemption: exemption)))
            evict(slot, version: instance.version, at: now)
        }
        leases.isInterrupted = budget == 0
        // The last evictions may have ended a protection.
        findOverdue(at: now.monotonic)
    }

    private mutating func findOverdue(at now: Int64) {
        leases.check(at: now, notes: &effects)
        for peer in cluster.peers.indices where !leases.newlyOverdue.isEmpty {
            ask(peer, about: leases.newlyOverdue, at: now)
        }
        for slot in leases.newlyQuiet { noteSilence(of: slot) }
        for slot in leases.newlyOverdue {
            noteSilence(of: slot)
            noteVacancy(of: slot, at: now)
        }
    }

    mutating func evict(_ slot: UInt32, version: Int64, at now: Moment) {
        statistics.evictions += 1
        let key = registry.instance(at: slot).key
        let isReplaced = leases[slot].exemption == .replaced
        remember(
            .evicted, key, version: version, origin: leases.isHeardHere(slot) ? selfOrigin : [],
            silence: leases.silence(of: slot, at: now.monotonic),
            text: isReplaced ? Array("a newer instance has replaced it".utf8) : [], at: now.wall)
        if !key.isOfNode, cluster.peers.contains(where: { $0.isMissed || $0.isOwed(key) }) {
            keepLapsed(record(at: slot, now.monotonic).unmarked, at: now.monotonic)
        }
        remove(slot, cancelled: nil, at: now)
        evictions.bury(key, version: version, at: now.monotonic)
    }
}
