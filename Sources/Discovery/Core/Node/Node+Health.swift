/// Commits what the checks find.
extension Node {
    @inline(__always)
    var hasHealthWork: Bool {
        mutating get { !checks.isEmpty || !crashes.reports.isEmpty || !leases.permanents.isEmpty }
    }

    /// Called for a heartbeat, received here or at a peer.
    @inline(__always)
    mutating func noteSignOfLife(of slot: Slot, in step: inout Step) {
        if checks.hasSuspicions { checks.noteHeartbeat(of: slot, at: step.now) }
        if leases[slot].lateness != .timely || leases[slot].isOutOfReach
            || checks.port(of: slot) != nil
            || (!lostZones.isEmpty && registry[slot].liveness == .unknown)
        {
            regrade(slot, in: &step)
        }
    }

    /// Follows each input, and a call of the monitor whose result the same input reads.
    mutating func carryOutCheckActions(in step: inout Step) {
        while let action = checks.nextAction() {
            switch action {
            case .show(let slot, let news): commitConditions(of: slot, news: news, in: &step)
            case .note(let finding, let slot): note(finding, of: slot, in: &step)
            case .persist(let slot): registry.markUnsaved(slot)
            case .replicate(let slot):
                cluster.replicate([registry[slot].key], as: .withdrawal, at: step.now)
            case .replicateHeartbeat(let slot):
                cluster.replicateRenewal(of: slot, as: .urgent, at: step.now)
            case .replicatePort(let slot):
                cluster.replicateToCheckers(slot, at: step.now)
            case .reviewMachine(let slot, let since):
                followTimeout(of: slot, since: since, in: &step)
            case .remove(let slot, let reason): deregister(slot, because: reason, in: &step)
            }
        }
    }

    mutating func advanceChecks(in step: inout Step) {
        if hasHealthWork {
            if checks.takeRosterReviewDue(at: step.now) {
                if checks.entries.declaredCount + checks.entries.overduePortCount > 0 {
                    cluster.pingCheckers(idleFor: HealthMonitor.pingInterval, in: &step)
                }
                if !checks.isEmpty { checks.reviewCheckingNodes(among: checkers(), at: step.now) }
                if checks.entries.ttlCount > 0, !cluster.withholdingPeers.isEmpty {
                    ttlSweep.begin(count: checks.entries.entries.count)
                }
                reviewBilibiliPeers(in: &step)
            }
            checks.advance(leases.heartbeats, in: &step)
        }
        if ttlSweep.isRunning { queryWithheldHeartbeats(at: step.now) }
        carryOutCheckActions(in: &step)
        checks.reviewTimeouts(registry, leases, in: &step)
        carryOutCheckActions(in: &step)
        for slot in checks.takeNewlyFailed() { followFailure(of: slot, in: &step) }
    }

    /// An indirect check asks only the nodes of the instance's zone, but a client may have failed
    /// over to a node of another zone.
    private mutating func queryWithheldHeartbeats(at now: Instant) {
        let indices = (0..<settings.visitsPerStepMax).compactMap { _ in ttlSweep.next() }
        let slots = checks.entries.slotsAwaitingHeartbeat(
            among: indices, leases.heartbeats, at: now)
        cluster.queryRenewals(of: slots, at: cluster.withholdingPeers, now: now)
    }

    mutating func checkers() -> Roster.Nodes {
        let isServing = !cluster.address.isEmpty && !watches.isStopping
        return cluster.checkers(own: isServing ? hasResigned() ? .stuttering : .steady : nil)
    }

    /// A stuttering node gives up its checks once every peer has had the time to learn of it.
    private mutating func hasResigned() -> Bool {
        pauses.stutterTime > 4 * HealthMonitor.pingInterval && cluster.hasSubstitute
    }

    mutating func checkIndirectly(_ requests: [IndirectCheckRequest], in step: inout Step)
        -> [IndirectCheckResponse]
    {
        var responses: [IndirectCheckResponse] = []
        let hasResigned = hasResigned()
        for (position, request) in requests.enumerated() {
            let slot = registry.find(request.key)
            let new = checks.checkIndirectly(request, about: slot, leases.heartbeats, at: step.now)
            guard var response = new else { continue }
            // Pauses spoil each time-out here, so the asking node would wait for ever.
            if hasResigned, !response.isRecent || response.statuses.contains(.pending) {
                response = IndirectCheckResponse()
            }
            response.request = UInt32(position)
            responses.append(response)
        }
        return responses
    }
}
