/// What this node finds of an instance, by its own runs and the heartbeats that it knows.
extension DirectChecker {
    /// Heartbeats that other nodes have passed on count too. Runs from `since` on are recent.
    func testimony(
        on index: Int, _ entry: CheckedInstance, since: Instant, _ heartbeats: Heartbeats,
        at now: Instant
    ) -> Testimony {
        var testimony = entry.blankTestimony(at: now)
        let all = self[index]
        for (position, check) in entry.checks.enumerated() {
            let progress = all.isEmpty ? nil : all[position]
            var (finding, reason) = (progress?.finding ?? .unable, progress?.reason ?? .none)
            if check.kind != .ttl {
                if progress?.began ?? since < since { testimony.isRecent = false }
                // A result from before a pause of this node may be hours old.
                if progress?.began ?? now < heartbeats.stability.listeningSince {
                    finding = .pending
                }
            } else if heartbeats.age(of: entry.slot, check: position, at: now) < check.interval {
                finding = .passing
            } else if progress != nil, now - heartbeats.stability.listeningSince >= check.interval {
                (finding, reason) = (.silent, .expired(check))
            } else {
                finding = .unable
            }
            if finding == .silent, testimony.reason == .none { testimony.reason = reason }
            testimony.findings.append(finding)
        }
        return testimony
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
