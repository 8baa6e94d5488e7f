/// Decides what silence means. Silence says something of a path, so no node passes it on as a fact.
///
/// A node to which a check is silent lets all others know that it suspects the instance. Then every
/// node asks the witnesses that it reaches, the nodes of the instance's zone, and these make the
/// checks themselves. A node takes the instance out only if a check is silent to all of them, as in
/// SWIM's indirect probe. So its conclusion holds on its own side of a partition alone.
extension CheckScheduler {
    /// The nodes that this one asks about an instance.
    struct Panel {
        let members: [Roster.Member]
        /// Whether no witness is reachable, so that the other nodes say what theirs have found.
        let isHearsay: Bool

        func includes(_ id: NodeID) -> Bool { members.contains { $0.id == id } }
    }

    /// The longest time between two rounds of inquiries. News brings the next one forward.
    static let roundMax = 10 * Duration.second
    /// After one node has come or gone, any other that can be reached answers within this time.
    static let reconnectionTime = 5 * Duration.second
    /// A testimony that is older confirms no silence.
    private static let testimonyAgeMax = 5 * Duration.second
    /// How long nodes that come and go can put off the decision on a silent instance.
    private static let postponementMax = 30 * Duration.second

    func panel(of index: Int) -> Panel {
        let witnesses = roster.witnesses(of: table[index])
        if !witnesses.isEmpty { return Panel(members: witnesses, isHearsay: false) }
        let others = roster.members.filter { $0.isWitness && $0.id != id }
        return Panel(members: others, isHearsay: true)
    }

    mutating func suspect(_ index: Int, at now: Instant) {
        guard suspicions[index] == nil else { return }
        suspicions[index] = Suspicion(at: now)
        table.scheduleReview(index, at: now, now: now)
    }

    /// Runs count from the last sign that the network has changed.
    func recentSince(_ index: Int, _ heartbeats: Heartbeats) -> Instant {
        let suspicion = suspicions[index]
        let limit = suspicion?.agreement.map { $0.since + Self.postponementMax } ?? .max
        return max(
            min(roster.lastChange(in: table[index].zone), limit), heartbeats.listeningSince,
            suspicion?.notBefore ?? .min)
    }

    /// When the silence of the check can be confirmed at the earliest. After a change of the
    /// network, the other nodes and the client need time to be heard again.
    private func graceEnd(_ index: Int, _ check: Int, _ heartbeats: Heartbeats) -> Instant {
        let declared = table[index].checks[check]
        let heartbeat = declared.kind == .ttl ? min(declared.interval, Duration.minute) : 0
        return recentSince(index, heartbeats)
            + max(heartbeat, roster.isAlone ? 0 : Self.reconnectionTime)
    }

    /// Begins the next round, or ends the duty as a witness.
    mutating func review(_ index: Int, _ heartbeats: Heartbeats, in step: inout Step) {
        let time = step.now
        if suspicions[index] != nil { weigh(index, heartbeats, in: &step) }
        guard let entry = table.entries[index] else { return }
        guard let suspicion = suspicions[index] else {
            if time < entry.askedUntil {
                return table.scheduleReview(index, at: entry.askedUntil, now: time)
            }
            if !entry.isOwned { table.stop(index) }
            return
        }
        inquire(about: index, heartbeats, at: time)
        var due = time + min(max(time - suspicion.lastChange, Duration.second), Self.roundMax)
        if let agreement = suspicion.agreement, !entry.isOutBySilence, !entry.isImplicit,
            entry.silence == nil || !doubt.covers(entry)
        {
            due = min(
                due, max(graceEnd(index, agreement.check, heartbeats), time + Duration.second))
        }
        if let hiding = entry.hiding, hiding > time { due = min(due, hiding) }
        if !table.isReviewScheduled(index) { table.scheduleReview(index, at: due, now: time) }
    }

    /// Draws the conclusions from what the panel has said so far. The entry may be gone then.
    mutating func weigh(_ index: Int, _ heartbeats: Heartbeats, in step: inout Step) {
        let (panel, since, time) = (panel(of: index), recentSince(index, heartbeats), step.now)
        if panel.includes(id) { serveAsWitness(index, since: since, at: time) }
        guard var suspicion = suspicions[index] else { return }
        let peers = panel.members.filter { $0.id != id }
        suspicion.forgetAll(but: peers)
        let own = Suspicion.Statement(
            witness: address, testimony: testimony(on: index, since: since, heartbeats, at: time),
            asked: time,
            since: since)
        let statements = [own] + peers.compactMap(suspicion.statement)
        let isComplete = statements.count > peers.count
        let findings = table[index].checks.enumerated().map { position, check in
            statements.reduce(isComplete ? Finding.unable : .pending) {
                max($0, $1.finding(of: check, at: position, since: since))
            }
        }
        let agreement = findings.firstIndex(of: .silent).map {
            self.agreement(on: index, $0, statements, heartbeats, at: time)
        }
        suspicion.update(findings, agreement, at: time)
        suspicions[index] = suspicion

        if table[index].hasUnconfirmedEvidence {
            confirmEvidence(of: index, statements, isComplete: isComplete, heartbeats, in: &step)
        }
        if table[index].silence != nil { reviewSilence(of: index, findings, heartbeats, in: &step) }
        guard let entry = table.entries[index] else { return }
        if let agreement { propose(agreement, for: index, at: time) }

        let isOpen =
            !isComplete || entry.silence != nil || entry.hasUnconfirmedEvidence
            || findings.contains(.pending) || statements.contains(where: \.isUnanswered)
        // A node that is no witness can answer only from a suspicion of its own.
        let isRelay = !panel.includes(id) && time < entry.askedUntil
        if !isOpen, !isRelay { suspicions[index] = nil }
    }

    private func agreement(
        on index: Int, _ check: Int, _ statements: [Suspicion.Statement], _ heartbeats: Heartbeats,
        at now: Instant
    ) -> Suspicion.Agreement {
        let silent = statements.filter { $0.testimony[check] == .silent }
        // All nodes name the same witness.
        let owner = roster.owner(of: table[index]) { member in
            silent.contains { $0.witness == member.address }
        }
        let first = silent.first { $0.witness == owner?.address } ?? silent[0]
        let since = recentSince(index, heartbeats)
        let askedFrom = max(graceEnd(index, check, heartbeats), now - Self.testimonyAgeMax)
        return Suspicion.Agreement(
            check: check, reason: first.testimony.reason, witness: first.witness,
            since: suspicions[index]?.agreement?.since ?? now,
            outSince: silent.compactMap(\.outSince).min(),
            lastOutSince: silent.compactMap(\.outSince).max(),
            isConfirmed: statements.allSatisfy {
                $0.isRecent(since: since) && $0.asked >= askedFrom
            }
        )
    }
}
