/// Why an instance is there, or why not: the events of this node and of all peers. The client gets
/// them when the last peer has responded, or its call has failed.
struct EventSurvey {
    let request: RequestID
    let query: EventQuery
    private var ring = EventRing()
    private var index = EventIndex(EventRing())
    fileprivate var fanOut = FanOut()
    /// See `Batch.places`. The calls go on if the client hangs up, and so does the survey.
    fileprivate var permit: (any Sendable)?

    /// `events`: what this node remembers itself, the latest first.
    init(request: RequestID, query: EventQuery, events: [Event]) {
        (self.request, self.query) = (request, query)
        for event in events.reversed() { _ = index.add(event, from: nil, to: &ring) }
    }

    /// The oldest first.
    var events: [Event] {
        ring.events(from: 0).sorted { ($0.time, $0.version) < ($1.time, $1.version) }
    }

    func report(rows: [EventReport.Row], isSelfPreserving: Bool) -> EventReport {
        EventReport(
            events: events, unheard: fanOut.unheard.sorted(), rows: rows,
            isSelfPreserving: isSelfPreserving)
    }

    /// Adds what a peer remembers, the latest first, by the rules of `HistoryExchange`.
    mutating func add(
        _ events: some BidirectionalCollection<Event>, from peer: UInt64, _ registry: Registry
    ) {
        for event in events.reversed() where !event.isRefuted(by: registry) {
            _ = index.add(event, from: peer, to: &ring)
        }
    }
}

/// The queries of clients about events that wait for peers.
struct EventQueries {
    private static let eventsPerResponseMax = 200

    private var open: [EventSurvey] = []

    /// What this node itself has recorded, the latest first.
    static func events(_ query: EventQuery, in ring: EventRing, _ registry: Registry) -> [Event] {
        var matcher = EventMatcher(EventFilter(query), groups: registry.groups(of: query.app))
        return ring.latest(eventsPerResponseMax) { matcher.matches($0) }
    }

    /// Passes the query on to the peers. Returns the survey if it has none to wait for.
    mutating func begin(
        _ query: EventQuery, for id: RequestID, permit: (any Sendable)?, _ cluster: inout Cluster,
        _ registry: Registry, in step: inout Step
    ) -> EventSurvey? {
        let own = Self.events(query, in: step.journal.events, registry)
        var survey = EventSurvey(request: id, query: query, events: own)
        survey.permit = permit
        survey.fanOut = cluster.fanOut(.events(query), in: &step)
        return keepUnlessDone(survey)
    }

    func awaits(_ call: UInt64) -> Bool { open.contains { $0.fanOut.awaits(call) } }

    /// Returns the survey if this was the last response that it waited for.
    mutating func take(_ reply: PeerReply, to call: UInt64, _ registry: Registry) -> EventSurvey? {
        guard let index = open.firstIndex(where: { $0.fanOut.awaits(call) }) else { return nil }
        var survey = open.remove(at: index)
        let address = survey.fanOut.take(call)
        if case .answered(.events(let events)) = reply.outcome {
            survey.add(events.prefix(Self.eventsPerResponseMax), from: call, registry)
        } else if let address {
            survey.fanOut.unheard.append(address)
        }
        return keepUnlessDone(survey)
    }

    private mutating func keepUnlessDone(_ survey: EventSurvey) -> EventSurvey? {
        if survey.fanOut.isDone { return survey }
        open.append(survey)
        return nil
    }
}
