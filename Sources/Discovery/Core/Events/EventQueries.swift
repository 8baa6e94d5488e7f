/// Why an instance is there, or why not: the events of this node and of all peers. The client gets
/// them when the last peer has responded, or its call has failed.
struct EventSurvey {
    let request: RequestID
    let query: EventQuery
    private(set) var events: [Event]
    /// The places of the events. Never walked: the order differs from run to run.
    private var places: [Event.Identity: Int] = [:]
    fileprivate var fanOut = FanOut()
    /// See `Batch.places`. The calls go on if the client hangs up, and so does the survey.
    fileprivate var permit: (any Sendable)?

    /// `events`: what this node remembers itself.
    init(request: RequestID, query: EventQuery, events: [Event]) {
        self.request = request
        self.query = query
        self.events = []
        for event in events {
            // An eviction may happen again to the same version.
            let known = places[event.identity].map { self.events[$0].time }
            if known == event.time { continue }
            // A restarted node has a crash in its store, and dates it anew when a peer sends it.
            if event.kind == .critical, let known,
                (known - event.time).magnitude < TimeSpan.second
            {
                continue
            }
            places[event.identity] = self.events.count
            self.events.append(event)
        }
    }

    func report(rows: [EventReport.Row], isSelfPreserving: Bool) -> EventReport {
        EventReport(
            events: events.sorted { ($0.time, $0.version) < ($1.time, $1.version) },
            unheard: fanOut.unheard.sorted(), rows: rows, isSelfPreserving: isSelfPreserving)
    }

    /// Adds what another node remembers. Of the same event the one that says more is kept.
    mutating func add(_ event: Event) {
        guard let place = places[event.identity] else {
            places[event.identity] = events.count
            return events.append(event)
        }
        if event.saysMore(than: events[place]) { events[place] = event }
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
    mutating func take(_ reply: PeerReply, to call: UInt64) -> EventSurvey? {
        guard let index = open.firstIndex(where: { $0.fanOut.awaits(call) }) else { return nil }
        var survey = open.remove(at: index)
        let address = survey.fanOut.take(call)
        if case .answered(.events(let events)) = reply.outcome {
            for event in events.prefix(Self.eventsPerResponseMax) { survey.add(event) }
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
