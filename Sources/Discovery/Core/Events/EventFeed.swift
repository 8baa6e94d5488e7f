/// Gives readers the events of the cluster, each once.
///
/// A reader waits for a round of the `EventSync` that begins after its request, and until all
/// that this round has brought is settled. So a response has every change that a reachable node had
/// acknowledged before the request, with its author.
struct EventFeed {
    private struct Reader {
        let id: RequestID
        var query: FeedQuery
        /// See `Batch.places`.
        let permit: (any Sendable)?
        let deadline: Instant
        /// How many rounds must have ended.
        let roundCount: Int
        /// How many events must be settled; nil until those rounds have ended.
        var eventCount: Int?
    }

    /// The least time between two rounds, and the most while somebody waits.
    private static let pause = 100 * TimeSpan.millisecond
    private static let idlePause = 2 * TimeSpan.second
    /// How far before the time of its cursor a reader resumes that comes from another node.
    private static let overlap = TimeSpan.minute

    var eventSync: EventSync
    private var readers: [Reader] = []
    /// How many readers have not been looked at since the last round, and the earliest deadline.
    private var staleCount = 0
    private var nextDeadline = Instant.max
    private var isRoundWanted = false
    private var lastRound = Instant.longAgo

    init(id: NodeID, at wall: WallTime) { eventSync = EventSync(run: id.rawValue, at: wall) }

    @inline(__always)
    var isIdle: Bool { readers.isEmpty && !isRoundWanted }

    func nextDue(eventCount: Int) -> Instant? {
        if isIdle { return nil }
        let look = staleCount > 0 ? .min : nextDeadline
        return min(look, nextRound(eventCount: eventCount))
    }

    private func nextRound(eventCount: Int) -> Instant {
        if eventSync.isRunning { return .max }
        let isUrgent = isRoundWanted || eventCount > eventSync.settled
        return lastRound + (isUrgent ? Self.pause : Self.idlePause)
    }

    // MARK: Peers

    /// Brings the ring up to date for somebody who does not wait for that.
    mutating func requestRound() { isRoundWanted = true }

    /// Returns the question for all peers. `endRound` must follow.
    mutating func beginRoundIfDue(peerCount: Int, in step: borrowing Step) -> Exchange? {
        let eventCount = step.journal.events.total
        guard nextRound(eventCount: eventCount) <= step.now else { return nil }
        (isRoundWanted, lastRound) = (false, step.now)
        return eventSync.beginRound(peerCount: peerCount, eventCount: eventCount)
    }

    mutating func endRound(of members: Set<String>, unheard: [String], in step: inout Step) {
        eventSync.endRound(of: members, unheard: unheard, in: &step)
        staleCount = readers.count
    }

    // MARK: Readers

    mutating func add(
        _ query: FeedQuery, for id: RequestID, of batch: borrowing Batch, at now: Instant
    ) {
        let hold = if case .cursor(_, let hold) = query.start { hold } else { TimeSpan.zero }
        readers.append(
            Reader(
                id: id, query: query, permit: batch.places[id], deadline: now.addingSaturated(hold),
                roundCount: eventSync.roundCount + (eventSync.isRunning ? 2 : 1)))
        isRoundWanted = true
    }

    mutating func clientLeft(_ id: RequestID) {
        guard let index = readers.firstIndex(where: { $0.id == id }) else { return }
        readers.remove(at: index)
        staleCount = readers.count
    }

    mutating func refuseAll(_ outcome: Outcome, in step: inout Step) {
        for reader in exchange(&readers, with: []) { step.respond(to: reader.id, outcome) }
        (staleCount, nextDeadline) = (0, .max)
    }

    /// Called when a peer has left the cluster, and has taken its events along.
    mutating func noteDeparture(at wall: WallTime) { eventSync.noteLoss(until: wall) }

    /// Called when the ring has been numbered anew. `hasStored`: the store has had events.
    mutating func restart(hasStored: Bool, in step: inout Step) {
        eventSync.restart(with: step.journal.events, hasStored: hasStored)
        refuseAll(.refused(.notReady, "this node has just read its store: ask again"), in: &step)
    }

    /// A step looks through about as many events as the ring holds, which takes a millisecond.
    mutating func advance(_ registry: Registry, in step: inout Step) {
        if nextDeadline <= step.now { (staleCount, nextDeadline) = (readers.count, .max) }
        var work = Event.countMax
        while staleCount > 0, work > 0 {
            var reader = readers.removeFirst()
            staleCount -= 1
            if let page = look(for: &reader, registry, work: &work, in: step) {
                step.respond(to: reader.id, .feed(page))
            } else {
                readers.append(reader)
            }
        }
    }

    /// Nil if the reader goes on waiting.
    private mutating func look(
        for reader: inout Reader, _ registry: Registry, work: inout Int, in step: borrowing Step
    ) -> FeedPage? {
        let ring = step.journal.events
        if reader.eventCount == nil, eventSync.roundCount >= reader.roundCount {
            reader.eventCount = ring.total
        }
        guard let eventCount = reader.eventCount, eventSync.settled >= eventCount else {
            return nil
        }
        var (cursor, hasGap) = resumption(of: reader.query, in: step)
        var filter = reader.query.filter
        filter.since = cursor.since
        var matcher = EventMatcher(filter, groups: registry.groups(of: filter.app))
        var events: [Event] = []
        let places = ring.places(from: cursor.position.number)
        cursor.position.number = max(cursor.position.number, eventSync.settled)
        for (number, slot) in places {
            if number >= eventSync.settled || events.count == PeerEventPage.eventsMax {
                cursor.position.number = min(cursor.position.number, number)
                break
            }
            if matcher.matches(ring[slot]) { events.append(ring[slot]) }
            work -= 1
        }
        let hasMore = cursor.position.number < eventSync.settled
        events.sort { $0.time < $1.time }
        work -= matcher.instancesVisited
        // `since` selects among past events only. Later ones count whatever their times are.
        (cursor.time, cursor.since) = hasMore ? (events[0].time, cursor.since) : (step.wall, .min)
        if events.isEmpty, !hasGap, step.now < reader.deadline {
            reader.query.start = .cursor(cursor, hold: .zero)
            nextDeadline = min(nextDeadline, reader.deadline)
            return nil
        }
        return FeedPage(
            events: events, cursor: cursor, hasGap: hasGap, hasMore: hasMore,
            unheard: eventSync.unheard,
            rememberedSince: eventSync.rememberedSince(in: ring, of: filter.app),
            completeSince: min(eventSync.completeSince, step.wall))
    }

    /// Where a reader goes on in this ring, and whether it may have missed events before that.
    private func resumption(of query: FeedQuery, in step: borrowing Step)
        -> (cursor: FeedCursor, hasGap: Bool)
    {
        let (ring, losses) = (step.journal.events, step.journal.losses)
        let forgottenUntil = ring.forgottenUntil(of: query.filter.app)
        func cursor(at number: Int, since: WallTime) -> FeedCursor {
            FeedCursor(
                position: EventPosition(run: eventSync.run, number: number),
                losses: losses, since: since, time: since)
        }
        switch query.start {
        case .end: return (cursor(at: eventSync.settled, since: .min), false)
        case .ago(let length):
            return resumption(
                of: FeedQuery(query.filter, from: .since(step.wall - length)), in: step)
        case .since(let time): return (cursor(at: 0, since: time), time < forgottenUntil)
        case .cursor(let old, _):
            guard old.position.run == eventSync.run, old.position.number <= ring.total else {
                return (cursor(at: 0, since: max(old.since, old.time - Self.overlap)), true)
            }
            let isOvertaken =
                old.position.number <= ring.lastDropped.number
                && old.time - Self.overlap <= forgottenUntil
            let hasGap = isOvertaken || old.losses != losses
            return (cursor(at: old.position.number, since: old.since), hasGap)
        }
    }
}
