/// Finds the `StoreVerdict` on this node's store, and tells peers what they need for theirs.
extension Node {
    /// A running node cannot wait for its seeds, so it goes by what they have said last.
    mutating func find(_ stored: Transaction, in step: inout Step) {
        guard !cluster.hasStarted else {
            let verdict = verdict(on: stored, isTimeOver: true, at: step.wall)
            return step.effects.append(.judged(verdict == .wait ? .outdated : verdict))
        }
        let deadline = step.now.addingSaturated(settings.cluster.joinTimeout)
        restoration.judgement = Restoration.Judgement(store: stored, deadline: deadline)
        removals.noteForgotten(until: stored.forgottenUntil)
        judgeStore(in: &step)
    }

    mutating func judgeStore(in step: inout Step) {
        guard let judgement = restoration.judgement else { return }
        let isTimeOver = judgement.deadline <= step.now
        let verdict = verdict(on: judgement.store, isTimeOver: isTimeOver, at: step.wall)
        guard verdict == .wait else {
            restoration.judgement = nil
            cluster.stopAsking()
            restartTimers(at: step.moment)
            return step.effects.append(.judged(verdict))
        }
        cluster.askSeeds()
        restoration.judgement?.nextLook = step.now + TimeSpan.second
        // Where the first calls settle the matter, clients never find an open port that refuses.
        guard !restoration.isWaiting, isTimeOver || cluster.hearing.pending == 0 else { return }
        restoration.isWaiting = true
        step.effects.append(.waiting)
    }

    private func verdict(on stored: Transaction, isTimeOver: Bool, at wall: WallTime)
        -> StoreVerdict
    {
        var hearing = cluster.hearing
        hearing.isTimeOver = isTimeOver
        let now = cluster.machineTime(at: wall)
        return StoreVerdict(on: stored, clusterName: settings.clusterName, now: now, hearing)
    }

    /// No client could reach the node while it waited. These parts hold nothing yet.
    private mutating func restartTimers(at moment: Moment) {
        watches.readiness = Readiness(settings: settings, at: moment.monotonic)
        leases = Leases(settings: settings, now: moment.monotonic)
        feed = EventFeed(id: id, at: moment.wall)
        consumers.noteDeparture(at: moment.monotonic)
    }

    /// Whether the node has loaded a store with history, has copied from a peer with history, or
    /// has found its cluster new. A node that has begun empty knows nothing of what old stores
    /// missed.
    mutating func hasHistory(at now: Instant) -> Bool {
        if cluster.hasCopiedHistory { return true }
        if restoration.isStoreLost { return false }
        if !restoration.hasOwnHistory, !isJoining {
            let isComplete = watches.readiness.holdsAll(at: now)
            restoration.hasOwnHistory = cluster.isNew(isComplete: isComplete)
        }
        return restoration.hasOwnHistory
    }

    mutating func past(in step: borrowing Step) -> RemovalHistory {
        let hasHistory = hasHistory(at: step.now)
        var past = RemovalHistory(forgottenUntil: forgottenUntil(in: step), hasHistory: hasHistory)
        past.hasLostStore = restoration.isStoreLost
        return past
    }
}
