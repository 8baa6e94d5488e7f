/// Decides which node makes which checks. Each node decides by itself. While they disagree on who
/// is reachable, an instance may have two owners, but it always has one.
extension CheckScheduler {
    /// With a call's time-out and two reviews, a dead owner is replaced within 7 s.
    static let pingInterval = 3 * Duration.second
    /// How long a change of the roster waits for others, because acting on it walks all checks.
    private static let rosterDelay = 100 * Duration.millisecond

    /// True once a second, and soon after the roster has changed.
    mutating func takeReviewDue(at now: Instant) -> Bool {
        guard nextReview <= now else { return false }
        nextReview = now + Duration.second
        return true
    }

    /// Called when a node may have come or gone.
    mutating func noteNodes(_ nodes: Roster.Nodes, at now: Instant) {
        roster.update(nodes, at: now)
        if roster.hasNewMembers { nextReview = min(nextReview, now + Self.rosterDelay) }
    }

    mutating func noteForgottenNode(in zone: String) {
        roster.noteForgotten(in: Roster.zone(zone.utf8.span))
    }

    mutating func reviewOwners(among nodes: Roster.Nodes, in step: inout Step) {
        let now = step.now
        roster.update(nodes, at: now)
        guard exchange(&roster.hasNewMembers, with: false) else { return }
        for index in table.allIndices {
            assign(index, due: now + step.random.jittered(Duration.second, downTo: 0), at: now)
            if suspicions[index] != nil { table.scheduleReview(index, at: now, now: now) }
        }
    }

    /// Starts or stops the checks of an entry, if its owner has changed.
    mutating func assign(_ index: Int, due: Instant, at now: Instant) {
        let isOwner = roster.owner(of: table[index])?.id == id
        if isOwner == table[index].isOwned { return }
        table.update(index) { $0.isOwned = isOwner }
        if isOwner, table[index].progress.isEmpty { table.start(index, due: due, now: now) }
        // The review of a witness ends its runs.
        if !isOwner, !table.isReviewScheduled(index) { table.stop(index) }
    }

    /// Whether this node's evidence counts: it is the owner, or the first in line after nodes to
    /// which the instance is silent.
    func isReporter(of index: Int) -> Bool {
        if table[index].isOwned { return true }
        guard let suspicion = suspicions[index],
            !table[index].progress.contains(where: { $0.outcome == .skipped })
        else { return false }
        let first = roster.owner(of: table[index]) { member in
            let findings = suspicion.statement(of: member)?.testimony.findings ?? []
            return member.isWitness && !findings.contains(.silent) && !findings.contains(.unable)
        }
        return first?.id == id
    }

    /// host:port of the node that makes the declared checks of the instance; nil if none does.
    func owner(of slot: Slot) -> String? {
        guard let entry = table.entry(of: slot), !entry.isImplicit else { return nil }
        return roster.owner(of: entry)?.address
    }
}
