/// Routes the results of direct and indirect checks to the table.
extension HealthMonitor {
    /// Handles the timers that are due, and begins the runs for which there is room.
    mutating func advance(_ heartbeats: Heartbeats, in step: inout Step) {
        for index in followers.indices { followers[index].advance(to: step.now) }
        reassign(in: &step)
        var work = 2 * reviewsPerStep
        while let result = direct.nextResult(table, heartbeats, work: &work, in: &step) {
            take(result, heartbeats, in: &step)
        }
        for _ in 0..<reviewsPerStep {
            guard let index = indirect.popDue(at: step.now) else { break }
            beginRound(index, heartbeats, in: &step)
        }
        direct.beginRuns(table, work: visitsPerStep, in: &step)
    }

    // MARK: This node's results

    mutating func checked(
        _ id: UInt64, _ result: CheckRun.Result, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let since = heartbeats.stability.listeningSince
        guard let result = direct.checked(id, result, table, listeningSince: since, in: &step)
        else { return }
        take(result, heartbeats, in: &step)
    }

    /// Called for a heartbeat of an instance, here or at a peer, if `hasSuspicions`.
    mutating func noteHeartbeat(of slot: Slot, at now: Instant) {
        // A heartbeat bears on no other kind of check.
        guard hasTTL(slot), let index = table.index(of: slot) else { return }
        let entry = table[index]
        direct.noteHeartbeat(of: index, entry, at: now)
        let isInQuestion = entry.checks.indices.contains {
            entry.checks[$0].kind == .ttl
                && (entry.timeout?.health.result(of: $0).state ?? .passing != .passing
                    || entry.hasUnconfirmedReport)
        }
        if isInQuestion { indirect.hasten(index, at: now) }
    }

    /// The entry may be gone afterwards.
    private mutating func take(
        _ result: DirectChecker.Result, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let (index, now) = (result.index, step.now)
        if result.isUnanswered { table.update(index) { $0.failingSince = now } }
        let entry = table[index]
        if entry.raisesSuspicion(result.status) { indirect.suspect(index, at: now) }
        if result.isNews { indirect.announceNews(of: index, entry, roster, at: now) }
        guard entry.port == nil, isReporter(of: index) else { return }
        let progress = direct[index]
        if entry.isImplicit {
            let isOff =
                progress[0].outcome == .skipped && !direct.mayProbe(entry, from: table.origin)
            return table.takePortOutcome(progress[0].outcome, isOff: isOff, of: index)
        }
        var stillFails = false
        reporting(on: index, at: now) {
            stillFails = $0.reportResults(progress, of: index, in: &step)
        }
        guard stillFails, let limit = entry.removeAfter,
            now - max(entry.failingSince, heartbeats.stability.listeningSince) >= limit
        else { return }
        let length = DurationText.text(milliseconds: Int(limit / TimeSpan.millisecond))
        removeForGood(entry.slot, because: "it was critical for \(length)", in: &step)
    }

    /// Whether this node's results count: it is the checking node, or the first in line after nodes
    /// at which the checks time out.
    private func isReporter(of index: Int) -> Bool {
        if table[index].isOwnCheck { return true }
        guard let suspicion = indirect[index],
            !direct[index].contains(where: { $0.outcome == .skipped })
        else { return false }
        let first = roster.checkingNode(of: table[index]) { member in
            let statuses = suspicion.peerResult(of: member)?.response.statuses ?? []
            return !statuses.contains(.timedOut) && !statuses.contains(.unable)
        }
        return first?.id == roster.ownID
    }

    // MARK: Asking other nodes

    private mutating func beginRound(_ index: Int, _ heartbeats: Heartbeats, in step: inout Step) {
        weigh(index, heartbeats, in: &step)
        guard let entry = table.entries[index] else { return }
        let view = view(heartbeats, at: step.now)
        let panel = roster.panel(of: entry)
        var members = isAnsweredByLog(index, at: step.now) ? [] : panel.members
        if indirect[index] != nil, direct.alarms(about: index, entry, view) {
            members += roster.bystanders(of: entry, panel)
        }
        if !indirect.proceed(index, entry, with: members, view), !entry.isWatched {
            direct.stop(index)
        }
    }

    mutating func hasRequests(for peer: String) -> Bool { indirect.hasRequests(for: peer) }

    /// One step weighs all responses in a message, so a message has a step's budget. A smaller
    /// budget would put off recoveries, because a peer gets only one message per round trip.
    mutating func nextRequests(
        to peer: String, bytesMax: Int, _ heartbeats: Heartbeats, at now: Instant
    ) -> [IndirectCheckRequest]? {
        let view = view(heartbeats, at: now)
        let limits = (bytesMax, visitsPerStep)
        return indirect.nextRequests(to: peer, table, limits, view) { [direct, table] in
            direct.alarms(about: $0, table[$0], view)
        }
    }

    mutating func dropRequests(to peer: String) {
        indirect.dropRequests(to: peer)
        readers.removeAll { $0.address == peer }
    }

    mutating func takeResponses(
        _ responses: [IndirectCheckResponse], from peer: String, _ heartbeats: Heartbeats,
        in step: inout Step
    ) {
        for index in indirect.take(responses, from: peer, table) {
            weigh(index, heartbeats, in: &step)
        }
    }

    /// Acts on the responses that the nodes have given so far. The entry may be gone then.
    private mutating func weigh(_ index: Int, _ heartbeats: Heartbeats, in step: inout Step) {
        guard indirect[index] != nil else { return }
        let (entry, view, now) = (table[index], view(heartbeats, at: step.now), step.now)
        let since = indirect.runsSince(index, entry, view)
        if roster.panel(of: entry).hasThisNode { runChecks(index, since: since, at: now) }
        let own = direct.response(on: index, entry, since: since, heartbeats, at: now)
        guard let round = indirect.weigh(index, entry, own: own, view) else { return }
        if round.statuses.allSatisfy({ $0 == .passing }) {
            table.update(index) { $0.lastAnswer = max($0.lastAnswer, round.since) }
        }
        if entry.port != nil { table.takePortStatus(round.statuses[0], of: index, in: &step) }
        if entry.hasUnconfirmedReport {
            let wait =
                indirect.lastDisturbance(index, entry, view) + IndirectChecker.reconnectionTime
            reporting(on: index, at: now) {
                $0.confirmReport(of: index, by: round, mayGiveUp: now > wait, heartbeats, in: &step)
            }
            // A node of another zone does not say when its new run has ended.
            if round.awaitsNewRuns {
                indirect.planRound(of: index, at: now + TimeSpan.second, now: now)
            }
        }
        reviewTimeout(of: index, round.statuses, heartbeats, in: &step)
        guard let entry = table.entries[index] else { return }
        if let agreement = round.agreement, agreement.isConfirmed, entry.awaitsTimeout {
            timeouts.propose(index, entry, agreedSince: agreement.since)
        }
        // The log would not name the instance a second time.
        if follower(of: entry)?.isDown(entry) == true { return }
        indirect.close(index, entry, after: round, view)
    }

    // MARK: Being asked

    /// `slot`: the slot of the instance that the request names, if it is here.
    mutating func checkIndirectly(
        _ request: IndirectCheckRequest, about slot: Slot?, _ heartbeats: Heartbeats,
        at now: Instant
    ) -> IndirectCheckResponse? {
        guard let slot, let index = table.index(of: slot),
            table[index].signature == request.signature
        else { return request.ageMax == nil ? nil : IndirectCheckResponse() }
        let entry = table[index]
        if request.isSuspected { suspectOnAlarm(index, heartbeats, at: now) }
        if request.hasNews { indirect.hasten(index, at: now) }
        guard let ageMax = request.ageMax else { return nil }
        let panel = roster.panel(of: entry)
        if panel.isRelayed { return IndirectCheckResponse() }
        if !panel.hasThisNode { indirect.suspect(index, at: now) }
        indirect.noteAsked(about: index, at: now)
        guard panel.hasThisNode else { return indirect.relayedResponse(on: index, entry, at: now) }
        let since = max(now.subtractingSaturated(ageMax), heartbeats.stability.listeningSince)
        runChecks(index, since: since, at: now)
        return direct.response(on: index, entry, since: since, heartbeats, at: now)
    }

    /// Called when the instance times out at another node.
    mutating func suspectOnAlarm(_ index: Int, _ heartbeats: Heartbeats, at now: Instant) {
        let slot = table[index].slot
        indirect.suspect(index, at: now)
        // The client may renew here, outside its zone, and that zone may have missed it.
        if table[index].isWithinTTL(heartbeats, at: now),
            heartbeats[slot].isDirect || !heartbeats.checkAges(of: slot, at: now).isEmpty
        {
            table.request(.replicateHeartbeat(slot))
        }
    }

    private mutating func runChecks(_ index: Int, since: Instant, at now: Instant) {
        if direct[index].isEmpty { direct.start(index, table[index], due: now, now: now) }
        direct.requireRuns(of: index, table[index], since: since, at: now)
    }

    // MARK: Time-outs that last

    /// Ends the time-out of an instance that answers. A time-out that lasts beyond the ceiling
    /// removes an unlisted instance, so the entry may be gone afterwards.
    private mutating func reviewTimeout(
        of index: Int, _ statuses: [CheckStatus], _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let (entry, now) = (table[index], step.now)
        guard let timeout = entry.timeout else { return }
        // After a failure the time-out stays until the report of it has come.
        let isAnswered = statuses.allSatisfy {
            $0 == .passing || $0 == .unable || ($0 == .failing && entry.probing == .fails)
        }
        if isAnswered, statuses[timeout.check] != .unable {
            table.update(index) { $0.failingSince = now }
            // The runs may have been slowed down.
            if entry.isPastRemoveAfter || Timeout.isSettled(outSince: entry.outSince, at: now) {
                direct.requireRuns(of: index, entry, since: now, at: now)
            }
            table.set(nil, of: index, in: &step)
            return indirect.announceNews(of: index, entry, roster, at: now)
        }
        table.unlistIfDue(index, in: &step)
        guard let agreement = indirect[index]?.agreement else { return }
        // All nodes show the same reason, also those that read it in a log and confirm nothing.
        if entry.isOut, agreement.isConfirmed || follower(of: entry)?.isDown(entry) == true {
            let decision = TimeoutReview.Decision(
                index: index, listing: .out, began: timeout.began, isOfMass: timeout.isOfMass)
            decide(decision, in: &step)
        }
        guard agreement.isConfirmed, entry.isOwnCheck,
            let majority = roster.majoritySince(in: entry.zone)
        else { return }
        // A registration from the machine's address shows that the path of heartbeats works, but
        // not that of probes. So a probe that is kept stays, unless some node has it out.
        let check = entry.checks[timeout.check]
        if entry.key.isOfMachine, !entry.isImplicit,
            check.kind == .ttl || entry.isOut || agreement.outSince != nil
        {
            // A partition may put off the confirmation, or hide a short end of the time-out. The
            // last heartbeat is the same at all nodes.
            let unheard = heartbeats.age(of: entry.slot, check: timeout.check, at: now)
            let since = max(entry.outSince ?? timeout.began, agreement.lastOutSince ?? .min)
            let length = check.kind == .ttl ? unheard - check.ttl : now - since
            table.request(.reviewMachine(entry.slot, timedOutSince: step.wall - length))
        }
        // The removal waits while failing open keeps any checked instance of the zone listed. The
        // ceiling counts anew when most nodes of the zone are back.
        guard entry.isPastRemoveAfter, let outSince = entry.outSince,
            now - max(outSince, majority, heartbeats.stability.listeningSince) >= ceiling,
            table.keptByZone[entry.zone] == nil
        else { return }
        let seconds = Int((now - outSince) / TimeSpan.second)
        let length = DurationText.text(milliseconds: seconds * 1_000)
        removeForGood(entry.slot, because: "it was unreachable for \(length)", in: &step)
    }

    /// Decides which of the instances that time out are listed.
    mutating func reviewTimeouts(_ registry: Registry, _ leases: Leases, in step: inout Step) {
        guard nextCount ?? .max <= step.now else { return }
        let decisions = timeouts.review(table, &direct, &indirect, registry, leases, in: &step)
        for decision in decisions { decide(decision, in: &step) }
        timeouts.noteFailingOpen(table, in: &step)
    }

    private mutating func decide(_ decision: TimeoutReview.Decision, in step: inout Step) {
        let (index, old, now) = (decision.index, table[decision.index], step.now)
        if decision.listing == .rechecking {
            table.update(index) { $0.timeout?.listing = .rechecking }
            return indirect.recheck(index, at: now)
        }
        guard let suspicion = indirect[index], let agreement = suspicion.agreement else { return }
        table.show(
            decision.listing, began: decision.began, isOfMass: decision.isOfMass, by: agreement,
            suspicion.statuses, of: index, in: &step)
        let entry = table[index]
        if entry.timeout?.health.state != old.timeout?.health.state {
            indirect.announceNews(of: index, entry, roster, at: now)
            // The next run was planned at the usual interval.
            if entry.role == .permanent {
                direct.requireRuns(of: index, entry, since: now, at: now)
            }
        }
        // A peer may have missed that the port once accepted, because no digest covers that.
        if entry.isImplicit, entry.isWatched, old.timeout == nil {
            table.request(.replicatePort(entry.slot))
        }
    }
}

extension DirectChecker {
    /// Whether other nodes should ask about the instance, because of what this node finds.
    fileprivate func alarms(
        about index: Int, _ entry: CheckedInstance, _ view: IndirectChecker.View
    ) -> Bool {
        entry.isOut
            || response(on: index, entry, since: .min, view.heartbeats, at: view.time).statuses
                .contains(where: entry.raisesSuspicion)
    }
}
