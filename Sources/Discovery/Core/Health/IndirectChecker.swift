/// Asks other nodes to check an instance, as in SWIM's indirect probe.
///
/// A time-out says something of one path through the network, so no node passes it on as a fact. A
/// node at which a check times out tells the others of the zone that it suspects the instance. Each
/// of them makes the checks, and asks those that it reaches for their check statuses. So a node's
/// result holds on its own side of a partition alone.
///
/// The other nodes must time out too, so an indirect check adds one `timeout` to the time until the
/// instance leaves the lists.
///
/// Indices are those of the `CheckTable`.
struct IndirectChecker {
    /// What this node knows of the cluster at one moment.
    struct View {
        let roster: Roster
        let heartbeats: Heartbeats
        let time: Instant
    }

    /// What the nodes have said of an instance so far.
    struct Round {
        /// The greatest status of each check.
        let statuses: [CheckStatus]
        /// Nil unless a check times out at all nodes.
        let agreement: Suspicion.Agreement?
        /// A probe that passes has done so at this time or later.
        let since: Instant
        fileprivate let peerResults: [Suspicion.PeerResult]
        fileprivate let isComplete: Bool
        fileprivate let notBefore: Instant

        /// Whether all nodes have spoken of runs after the last `recheck`.
        var isAllNew: Bool {
            isComplete && peerResults.allSatisfy { $0.isRecent(since: notBefore) }
        }

        /// Whether all nodes have spoken, none of a time-out, but some only of earlier runs.
        var awaitsNewRuns: Bool { isComplete && !isAllNew && !statuses.contains(.timedOut) }

        /// What the probes after the last `recheck` say together.
        func newStatus(of checks: [Check]) -> CheckStatus {
            let new = peerResults.filter { $0.isRecent(since: notBefore) }
            let statuses = checks.indices.filter { checks[$0].kind != .ttl }.map { check in
                new.map { $0.response[check] }.max() ?? .pending
            }
            return [.failing, .timedOut, .pending, .unable].first(where: statuses.contains)
                ?? .passing
        }
    }

    /// After one node has come or gone, any other that can be reached answers within this time.
    static let reconnectionTime = 5 * TimeSpan.second
    /// The longest time between two rounds. News brings the next round forward.
    private static let roundMax = 10 * TimeSpan.second
    /// How long a node goes on checking after it was asked: a little over the longest round.
    private static let dutyTime = roundMax + 2 * TimeSpan.second
    /// An older response confirms no time-out.
    private static let responseAgeMax = 5 * TimeSpan.second
    /// How long nodes that come and go can put off the decision on a time-out.
    private static let postponementMax = 30 * TimeSpan.second

    /// No result depends on the order of these three tables.
    private var suspicions: [Int: Suspicion] = [:]
    /// Until when other nodes want this node's check statuses.
    private var askedUntil: [Int: Instant] = [:]
    /// When this node last wanted a sign of life.
    private var answerWanted: [Int: Instant] = [:]
    /// One queue for each peer for which requests wait or are under way.
    private var queues: [IndirectCheckQueue] = []
    /// The next round of each suspicion, or the end of each duty.
    private var wheel: TimerWheel

    init(now: Instant) {
        wheel = TimerWheel(tick: 50 * TimeSpan.millisecond, buckets: 512, now: now)
    }

    @inline(__always)
    var hasSuspicions: Bool { !suspicions.isEmpty }
    @inline(__always)
    var hasRequests: Bool { !queues.isEmpty }
    var suspicionCount: Int { suspicions.count }
    var nextDue: Instant? { wheel.nextDue }

    subscript(index: Int) -> Suspicion? { suspicions[index] }

    /// Whether a round or the end of a duty is still to come.
    func isBusy(with index: Int) -> Bool { wheel.isScheduled(UInt32(index)) }

    // MARK: Suspicions

    mutating func suspect(_ index: Int, at now: Instant) {
        guard suspicions[index] == nil else { return }
        suspicions[index] = Suspicion(at: now)
        hasten(index, at: now)
    }

    /// Brings the next round forward, if the instance is suspected.
    mutating func hasten(_ index: Int, at now: Instant) {
        if suspicions[index] != nil { schedule(index, at: now, now: now) }
    }

    /// Moves the next round to `due`, if the instance is suspected.
    mutating func planRound(of index: Int, at due: Instant, now: Instant) {
        if suspicions[index] != nil { schedule(index, at: due, now: now) }
    }

    /// Lets only new runs decide, after the time that a change of the network takes.
    mutating func recheck(_ index: Int, at now: Instant) {
        suspect(index, at: now)
        suspicions[index]?.requireNewRuns(at: now)
        hasten(index, at: now)
    }

    /// Asks whether the instance still answers, unless that has been asked since `time`.
    mutating func requireAnswer(of index: Int, since time: Instant, at now: Instant) {
        let last = answerWanted[index] ?? .min
        guard last < time || (suspicions[index] == nil && last + Self.roundMax <= now) else {
            return
        }
        answerWanted[index] = now
        suspect(index, at: now)
        hasten(index, at: now)
    }

    mutating func forget(_ index: Int) {
        (suspicions[index], askedUntil[index], answerWanted[index]) = (nil, nil, nil)
        wheel.cancel(UInt32(index))
    }

    private mutating func schedule(_ index: Int, at due: Instant, now: Instant) {
        wheel.catchUp(to: now)
        wheel.schedule(UInt32(index), at: due)
    }

    mutating func popDue(at now: Instant) -> Int? { wheel.popDue(at: now).map(Int.init) }

    // MARK: Rounds

    /// The last sign that the network has changed.
    func lastDisturbance(_ index: Int, _ entry: CheckedInstance, _ view: View) -> Instant {
        let suspicion = suspicions[index]
        let limit = suspicion?.agreement.map { $0.since + Self.postponementMax } ?? .max
        return max(
            min(view.roster.lastChange(in: entry.zone), limit),
            view.heartbeats.stability.listeningSince,
            suspicion?.notBefore ?? .min)
    }

    /// From when on runs count as recent.
    func runsSince(_ index: Int, _ entry: CheckedInstance, _ view: View) -> Instant {
        max(lastDisturbance(index, entry, view), answerWanted[index] ?? .min)
    }

    /// When a time-out of the check can be confirmed at the earliest. After a change of the
    /// network, responses and heartbeats need time to arrive again.
    private func graceEnd(_ index: Int, _ entry: CheckedInstance, _ check: Int, _ view: View)
        -> Instant
    {
        let heartbeat = min(entry.checks[check].ttl, TimeSpan.minute)
        return lastDisturbance(index, entry, view)
            + max(heartbeat, view.roster.isAlone ? .zero : Self.reconnectionTime)
    }

    /// Puts together what the nodes have said. `own`: this node's check statuses since `runsSince`.
    mutating func weigh(
        _ index: Int, _ entry: CheckedInstance, own: IndirectCheckResponse, _ view: View
    ) -> Round? {
        guard var suspicion = suspicions[index] else { return nil }
        let (since, now) = (runsSince(index, entry, view), view.time)
        let peers = view.roster.panel(of: entry).members.filter { $0.id != view.roster.ownID }
        suspicion.forgetAll(but: peers)
        let peerResults =
            [.init(node: view.roster.ownAddress, response: own, asked: now, since: since)]
            + peers.compactMap(suspicion.peerResult)
        let isComplete = peerResults.count > peers.count
        let statuses = entry.checks.enumerated().map { position, check in
            let status = peerResults.reduce(isComplete ? CheckStatus.unable : .pending) {
                max($0, $1.status(of: check, at: position, since: since))
            }
            // A node that has yet to answer may have an earlier pass, which would undo a refusal.
            return status == .failing && entry.port != nil && !isComplete ? .pending : status
        }
        let agreement = statuses.firstIndex(of: .timedOut).map {
            self.agreement(on: index, entry, $0, peerResults, view)
        }
        suspicion.update(statuses, agreement, at: now)
        suspicions[index] = suspicion
        return Round(
            statuses: statuses, agreement: agreement, since: since, peerResults: peerResults,
            isComplete: isComplete, notBefore: suspicion.notBefore)
    }

    private func agreement(
        on index: Int, _ entry: CheckedInstance, _ check: Int,
        _ peerResults: [Suspicion.PeerResult],
        _ view: View
    ) -> Suspicion.Agreement {
        let timedOut = peerResults.filter { $0.response[check] == .timedOut }
        // All nodes name the same one.
        let checkingNode = view.roster.checkingNode(of: entry, prefersSteady: false) { member in
            timedOut.contains { $0.node == member.address }
        }
        let first = timedOut.first { $0.node == checkingNode?.address } ?? timedOut[0]
        let since = lastDisturbance(index, entry, view)
        let askedFrom = max(graceEnd(index, entry, check, view), view.time - Self.responseAgeMax)
        return Suspicion.Agreement(
            check: check, reason: first.response.reason, node: first.node,
            since: suspicions[index]?.agreement?.since ?? view.time,
            outSince: timedOut.compactMap(\.outSince).min(),
            lastOutSince: timedOut.compactMap(\.outSince).max(),
            isOfMass: timedOut.contains(where: \.response.isOfMassTimeout),
            isConfirmed: peerResults.allSatisfy {
                $0.isRecent(since: since) && $0.asked >= askedFrom
            })
    }

    /// Ends the suspicion if nothing is in question any more.
    mutating func close(_ index: Int, _ entry: CheckedInstance, after round: Round, _ view: View) {
        let isOpen =
            !round.isComplete || entry.timeout != nil || entry.hasUnconfirmedReport
            || entry.port?.status ?? .passing != .passing || round.statuses.contains(.pending)
            || round.peerResults.contains(where: \.isUnanswered)
        // A node of another zone can answer only from a suspicion of its own.
        let isRelay = isAsked(index, at: view.time) && !view.roster.panel(of: entry).hasThisNode
        if !isOpen, !isRelay { suspicions[index] = nil }
    }

    /// Begins the next round. Returns false if this node neither suspects the instance nor is asked
    /// about it. `members`: the nodes that are asked, or told of the suspicion.
    mutating func proceed(
        _ index: Int, _ entry: CheckedInstance, with members: [Roster.Member], _ view: View
    ) -> Bool {
        let now = view.time
        guard let suspicion = suspicions[index] else {
            guard let end = askedUntil[index], now < end else {
                askedUntil[index] = nil
                return false
            }
            schedule(index, at: end, now: now)
            return true
        }
        enqueue(index, for: members, hasNews: false, view.roster)
        var due = now + min(max(now - suspicion.lastChange, TimeSpan.second), Self.roundMax)
        if let agreement = suspicion.agreement, entry.awaitsTimeout {
            let graceEnd = graceEnd(index, entry, agreement.check, view)
            due = min(due, max(graceEnd, now + TimeSpan.second))
        }
        if let unlistingDue = entry.unlistingDue, unlistingDue > now {
            due = min(due, unlistingDue)
        }
        if !isBusy(with: index) { schedule(index, at: due, now: now) }
        return true
    }

    // MARK: Asking

    /// Called when this node would answer differently. Whoever cares asks again at once.
    mutating func announceNews(
        of index: Int, _ entry: CheckedInstance, _ roster: Roster, at now: Instant
    ) {
        hasten(index, at: now)
        guard suspicions[index] != nil || isAsked(index, at: now) else { return }
        let panel = roster.panel(of: entry)
        if panel.hasThisNode { enqueue(index, for: panel.members, hasNews: true, roster) }
        enqueue(index, for: roster.bystanders(of: entry, panel), hasNews: true, roster)
    }

    func hasRequests(for peer: String) -> Bool {
        queues.contains { $0.isReady && $0.peer == peer }
    }

    private mutating func enqueue(
        _ index: Int, for members: [Roster.Member], hasNews: Bool, _ roster: Roster
    ) {
        for member in members where member.id != roster.ownID {
            let queue = queues.firstIndex { $0.peer == member.address } ?? queues.count
            if queue == queues.count { queues.append(IndirectCheckQueue(peer: member.address)) }
            queues[queue].append(index, hasNews: hasNews)
        }
    }

    /// The next message for the peer; nil if there is none, or one is under way. `take` or
    /// `dropRequests` must follow. `alarms`: whether the peer should suspect the instance too.
    mutating func nextRequests(
        to peer: String, _ table: CheckTable, _ limits: (bytes: Int, count: Int), _ view: View,
        alarms: (Int) -> Bool
    ) -> [IndirectCheckRequest]? {
        guard let queue = queues.firstIndex(where: { $0.isReady && $0.peer == peer }) else {
            return nil
        }
        var (message, items, size): ([IndirectCheckRequest], [IndirectCheckQueue.Flight.Item], _) =
            ([], [], 0)
        while size < limits.bytes, items.count < limits.count,
            let (index, hasNews) = queues[queue].popFirst()
        {
            guard let entry = table.entries[index] else { continue }
            let isSuspected = suspicions[index] != nil
            let isAsked =
                isSuspected && view.roster.panel(of: entry).members.contains { $0.address == peer }
            let since = isAsked ? runsSince(index, entry, view) : nil
            var request = IndirectCheckRequest(key: entry.key, signature: entry.signature)
            request.ageMax = since.map { max(.zero, view.time - $0) }
            (request.isSuspected, request.hasNews) = (isSuspected && alarms(index), hasNews)
            message.append(request)
            items.append(.init(index: index, created: entry.created, since: since))
            size += request.sizeEstimate
        }
        if !items.isEmpty { queues[queue].flight = .init(sent: view.time, items: items) }
        queues.removeAll(where: \.isIdle)
        return items.isEmpty ? nil : message
    }

    /// Called when the peer is unreachable, or gone.
    mutating func dropRequests(to peer: String) { queues.removeAll { $0.peer == peer } }

    /// Returns the indices that have a new response.
    mutating func take(_ responses: [IndirectCheckResponse], from peer: String, _ table: CheckTable)
        -> [Int]
    {
        guard let queue = queues.firstIndex(where: { $0.peer == peer }),
            let flight = queues[queue].flight.take()
        else { return [] }
        queues.removeAll(where: \.isIdle)
        var indices: [Int] = []
        for response in responses.prefix(flight.items.count)
        where Int(response.request) < flight.items.count {
            let item = flight.items[Int(response.request)]
            guard let since = item.since, suspicions[item.index] != nil,
                table.entries[item.index]?.created == item.created
            else { continue }
            suspicions[item.index]?.add(
                .init(node: peer, response: response, asked: flight.sent, since: since))
            indices.append(item.index)
        }
        return indices
    }

    /// Takes the response that one node has given for the whole panel. It rests on runs of the last
    /// interval before a recent round.
    mutating func take(
        joint response: IndirectCheckResponse, of panel: Roster.Panel, on index: Int,
        _ entry: CheckedInstance,
        asked: Instant
    ) {
        let periods = entry.checks.filter { $0.kind != .ttl }.map { $0.interval + $0.timeout }
        let since = asked - Self.roundMax - (periods.max() ?? .zero)
        for member in panel.members {
            suspicions[index]?.add(
                .init(node: member.address, response: response, asked: asked, since: since))
        }
    }

    // MARK: Being asked

    /// What the nodes of this zone find together. Their runs slow down for a settled time-out.
    func jointResponse(on index: Int, _ entry: CheckedInstance, _ view: View)
        -> IndirectCheckResponse?
    {
        guard let suspicion = suspicions[index], !suspicion.statuses.isEmpty else { return nil }
        var response = entry.blankResponse(at: view.time)
        (response.statuses, response.isRecent) = (suspicion.statuses, false)
        guard let agreement = suspicion.agreement else { return response }
        response.reason = agreement.reason
        response.isRecent =
            agreement.isConfirmed && view.time >= graceEnd(index, entry, agreement.check, view)
            && !Timeout.isSettled(outSince: entry.outSince, at: view.time)
        return response
    }

    func isAsked(_ index: Int, at now: Instant) -> Bool { now < askedUntil[index] ?? .min }

    mutating func noteAsked(about index: Int, at now: Instant) {
        askedUntil[index] = now + Self.dutyTime
        if !isBusy(with: index) { schedule(index, at: now + Self.dutyTime, now: now) }
    }

    /// What the nodes of the instance's zone have said to this one, for a node that reaches none.
    func relayedResponse(on index: Int, _ entry: CheckedInstance, at now: Instant)
        -> IndirectCheckResponse
    {
        guard let suspicion = suspicions[index], !suspicion.statuses.isEmpty else {
            return IndirectCheckResponse(
                statuses: entry.checks.map { _ in .pending }, isRecent: false)
        }
        var response = entry.blankResponse(at: now)
        response.statuses = suspicion.statuses
        response.reason = suspicion.agreement?.reason ?? .none
        response.isRecent =
            suspicion.agreement.map { $0.isConfirmed && entry.isOut } ?? !entry.hasUnconfirmedReport
        return response
    }
}
