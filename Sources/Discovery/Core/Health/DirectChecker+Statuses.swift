/// What this node finds of an instance, by its own runs and the heartbeats that it knows.
extension DirectChecker {
    /// Heartbeats that other nodes have passed on count too. Runs from `since` on are recent.
    func response(
        on index: Int, _ entry: CheckedInstance, since: Instant, _ heartbeats: Heartbeats,
        at now: Instant
    ) -> IndirectCheckResponse {
        var response = entry.blankResponse(at: now)
        let all = self[index]
        for (position, check) in entry.checks.enumerated() {
            let progress = all.isEmpty ? nil : all[position]
            var (status, reason) = (progress?.status ?? .unable, progress?.reason ?? .none)
            if check.kind != .ttl {
                if progress?.began ?? since < since { response.isRecent = false }
                // A result from before a pause of this node may be hours old.
                if progress?.began ?? now < heartbeats.stability.listeningSince {
                    status = .pending
                }
            } else if heartbeats.age(of: entry.slot, check: position, at: now) < check.interval {
                status = .passing
            } else if progress != nil, now - heartbeats.stability.listeningSince >= check.interval {
                (status, reason) = (.timedOut, .expired(check))
            } else {
                status = .unable
            }
            if status == .timedOut, response.reason == .none { response.reason = reason }
            response.statuses.append(status)
        }
        return response
    }

    /// Whether an answer or a heartbeat is outstanding; nil if no run has begun since `time`.
    func isLate(
        _ index: Int, _ entry: CheckedInstance, since time: Instant, _ heartbeats: Heartbeats,
        at now: Instant
    ) -> Bool? {
        var isLate: Bool?
        let all = self[index]
        for (position, check) in entry.checks.enumerated() {
            if check.kind == .ttl {
                let age = heartbeats.age(of: entry.slot, check: position, at: now)
                if age > check.interval / 2 { return true }
                isLate = false
            } else if !all.isEmpty {
                if all[position].isSlow || all[position].began < all[position].wanted {
                    return true
                }
                if all[position].began >= time { isLate = false }
            }
        }
        return isLate
    }
}
