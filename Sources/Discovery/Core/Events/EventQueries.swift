/// Why an instance is there, or why not: the events of this node and of all peers. The client gets
/// them when the last peer has responded, or its call has failed.
struct EventSurvey {
    let request: RequestID
    let query: EventQuery
    private(set) var events: [Event]
    /// The places of the events. Never walked: the order differs from run to run.
    private var places: [Event.Identity: Int] = [:]
    /// The addresses of the nodes that have not responded yet, by the number of the call.
    fileprivate var missing: [UInt64: String] = [:]
    fileprivate var unheard: [String] = []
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
            unheard: unheard.sorted(), rows: rows, isSelfPreserving: isSelfPreserving)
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
    static func events(_ query: EventQuery, in ring: EventRing) -> [Event] {
        ring.latest(eventsPerResponseMax) { event in
            let packed = event.key.packed.span
            return event.time > query.since
                && query.app.packed.holdsSame(as: packed.extracting(event.key.application.range))
                && (query.hostname.isEmpty
                    || query.hostname.holdsSame(as: packed.extracting(event.key.hostname.range)))
        }
    }

    /// Passes the query on to the peers. Returns the survey if it has none to wait for.
    mutating func begin(
        _ query: EventQuery, for id: RequestID, permit: (any Sendable)?, _ cluster: inout Cluster,
        in step: inout Step
    ) -> EventSurvey? {
        let own = Self.events(query, in: step.journal.events)
        var survey = EventSurvey(request: id, query: query, events: own)
        survey.permit = permit
        (survey.missing, survey.unheard) = cluster.fanOut(query, in: &step)
        return keepUnlessDone(survey)
    }

    func awaits(_ call: UInt64) -> Bool { open.contains { $0.missing[call] != nil } }

    /// Returns the survey if this was the last response that it waited for.
    mutating func take(_ reply: PeerReply, to call: UInt64) -> EventSurvey? {
        guard let index = open.firstIndex(where: { $0.missing[call] != nil }) else { return nil }
        var survey = open.remove(at: index)
        let address = survey.missing.removeValue(forKey: call)
        if case .answered(.events(let events)) = reply.outcome {
            for event in events.prefix(Self.eventsPerResponseMax) { survey.add(event) }
        } else if let address {
            survey.unheard.append(address)
        }
        return keepUnlessDone(survey)
    }

    private mutating func keepUnlessDone(_ survey: EventSurvey) -> EventSurvey? {
        if survey.missing.isEmpty { return survey }
        open.append(survey)
        return nil
    }
}

extension Event {
    /// Only the node that a client has asked knows the client's address. Some of the other nodes do
    /// not even know which node the client has asked.
    fileprivate func saysMore(than other: Event) -> Bool {
        (author.isEmpty ? 0 : 2) + (origin.isEmpty ? 0 : 1)
            > (other.author.isEmpty ? 0 : 2) + (other.origin.isEmpty ? 0 : 1)
    }
}
