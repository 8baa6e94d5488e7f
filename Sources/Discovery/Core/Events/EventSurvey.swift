/// Why an instance is there, or why not: the events of this node and of all peers.
struct EventSurvey {
    static let eventsPerResponseMax = 200

    let request: RequestID
    let query: EventQuery
    private var ring = EventRing()
    private var index = EventIndex(EventRing())
    /// Events up to this time may be missing, because they were dropped or are too many.
    var cutUntil = WallTime.min

    /// `events`: what this node remembers itself, the latest first.
    init(request: RequestID, query: EventQuery, events: [Event]) {
        (self.request, self.query) = (request, query)
        for event in events.reversed() { _ = index.add(event, from: nil, to: &ring) }
        noteCut(of: events)
    }

    private mutating func noteCut(of events: some BidirectionalCollection<Event>) {
        guard events.count >= Self.eventsPerResponseMax, let oldest = events.last else { return }
        cutUntil = max(cutUntil, oldest.time)
    }

    /// The oldest first.
    var events: [Event] {
        ring.events(from: 0).sorted { ($0.time, $0.version) < ($1.time, $1.version) }
    }

    /// Adds what a peer remembers, the latest first, by the rules of `EventSync`.
    mutating func add(
        _ events: some BidirectionalCollection<Event>, from peer: UInt64, _ registry: Registry
    ) {
        for event in events.reversed() where !event.isRefuted(by: registry) {
            _ = index.add(event, from: peer, to: &ring)
        }
        noteCut(of: events)
    }

    /// What this node itself has recorded, the latest first.
    static func events(_ query: EventQuery, in ring: EventRing, _ registry: Registry) -> [Event] {
        var matcher = EventMatcher(EventFilter(query), groups: registry.groups(of: query.app))
        return ring.latest(eventsPerResponseMax) { matcher.matches($0) }
    }
}
