/// Copies the events of all peers into this node's ring, in rounds.
///
/// No node records everything by itself: only the origin of a write knows its author, and an outbox
/// replaces a write by a later one. Rounds run only while somebody reads events.
struct EventSync {
    private struct Round {
        /// How many events the ring had at the beginning.
        let eventCount: Int
        /// Ends the round even if a peer has more for ever.
        var pagesLeft: Int
    }

    private static let positionsMax = 512

    /// See `EventPosition.run`.
    private(set) var run: UInt64
    private let began: WallTime
    /// Every node has all its events since this time. Before, a node was started without its
    /// events, or was a member that has left.
    private(set) var completeSince: WallTime
    /// How far this node has the events of its peers. The latest to respond is last.
    private var positions: [EventPosition] = []
    private var round: Round?
    private(set) var roundCount = 0
    /// The events before this number have their authors, because a round has begun after them.
    private(set) var settled = 0
    /// The addresses of the peers that gave no answer in the last round.
    private(set) var unheard: [String] = []
    /// The addresses of the peers in the last round. Never walked.
    private var members: Set<String> = []

    init(run: UInt64, at wall: WallTime) { (self.run, began, completeSince) = (run, wall, wall) }

    var isRunning: Bool { round != nil }

    /// `app`: nil for all apps, of which some may have kept older events than others.
    func rememberedSince(in ring: EventRing, of app: AppKey? = nil) -> WallTime {
        let oldest = app == nil ? ring.places(from: 0).first.map { ring[$0.slot].time } : nil
        let dropped = min(ring.forgottenUntil(of: app), oldest ?? WallTime(.max))
        return max(dropped, ring.missedUntil, min(began, ring.earliest ?? began))
    }

    /// Called when the ring has got the events of the store, and has been numbered anew.
    mutating func restart(with ring: EventRing, hasStored: Bool) {
        (run, settled) = (run &+ 1, 0)
        if hasStored, completeSince == began { completeSince = rememberedSince(in: ring) }
    }

    mutating func noteLoss(until time: WallTime) { completeSince = max(completeSince, time) }

    /// Responds to a peer.
    func page(after positions: [EventPosition], of ring: EventRing) -> PeerEventPage {
        let known = positions.first { $0.run == run }?.number
        let places = Array(ring.places(from: known ?? 0).prefix(PeerEventPage.eventsMax + 1))
        let end = places.dropFirst(PeerEventPage.eventsMax).first?.number ?? ring.total
        var page = PeerEventPage(end: EventPosition(run: run, number: end))
        page.events = places.prefix(PeerEventPage.eventsMax).map { ring[$0.slot] }
        page.hasGap =
            known.map { $0 <= ring.lastDropped.number } ?? (ring.forgottenUntil(of: nil) > .min)
        (page.hasMore, page.completeSince) = (end < ring.total, completeSince)
        return page
    }

    mutating func beginRound(peerCount: Int, eventCount: Int) -> Exchange? {
        let pagesLeft = (peerCount + 1) * Event.countMax / PeerEventPage.eventsMax
        round = Round(eventCount: eventCount, pagesLeft: pagesLeft)
        return nextQuery(eventCount: eventCount)
    }

    /// Nil if the round has had all its pages. The query has this node's own position, because a
    /// load balancer may send it back.
    mutating func nextQuery(eventCount: Int) -> Exchange? {
        guard let pagesLeft = round?.pagesLeft, pagesLeft > 0 else { return nil }
        round?.pagesLeft -= 1
        return .eventSync(positions + [EventPosition(run: run, number: eventCount)])
    }

    /// Returns whether the peer has more.
    mutating func take(
        _ page: PeerEventPage, from address: String, _ registry: Registry, in step: inout Step
    ) -> Bool {
        if page.end.run == self.run { return false }
        let run = page.end.run
        let known = positions.firstIndex { $0.run == run }.map { positions.remove(at: $0).number }
        noteLoss(until: min(page.completeSince, step.wall))
        // A new run of an earlier member may follow one whose last events nobody has.
        var isLoss = known == nil ? members.contains(address) : page.hasGap
        if known == nil, page.hasGap, let first = page.events.first {
            let missed = min(first.time, began) - .nanosecond
            step.journal.events.missedUntil = max(step.journal.events.missedUntil, missed)
        }
        // Two addresses of one node give the same events.
        let repeated = known.map { max(0, $0 - (page.end.number - page.events.count)) } ?? 0
        for event in page.events.dropFirst(repeated) where !event.isRefuted(by: registry) {
            if !step.journal.add(event, from: run), known != nil { isLoss = true }
        }
        if isLoss { step.journal.losses += 1 }
        let end = EventPosition(run: run, number: max(known ?? 0, page.end.number))
        positions = positions.suffix(Self.positionsMax - 1) + [end]
        return page.hasMore
    }

    mutating func endRound(of present: Set<String>, unheard: [String], in step: inout Step) {
        // A peer that has left has taken its last events along.
        if !members.isSubset(of: present) { step.journal.losses += 1 }
        (settled, self.unheard) = (round.take()?.eventCount ?? settled, unheard)
        (members, roundCount) = (present, roundCount + 1)
    }
}

extension Event {
    /// Whether a node that was cut off has evicted an instance that has been here all the time.
    func isRefuted(by registry: Registry) -> Bool {
        guard kind == .evicted, let held = registry.instance(key) else { return false }
        return held.version >= version && held.registered < time
    }
}
