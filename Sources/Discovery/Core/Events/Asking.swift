/// Answers why an instance is there, or why not: what this node and all others remember of it.
///
/// A question takes a millisecond, so it waits in a `Backlog`. A client's question is passed on to
/// the other nodes, and answered when the last of them has answered or given no answer in time.
struct EventSurvey {
    let request: RequestID
    let query: EventQuery
    private(set) var events: [Event]
    /// The places of the events. Never walked: the order differs from run to run.
    private var places: [Event.Identity: Int] = [:]
    /// The addresses of the nodes that have not answered yet, by the number of the call.
    var missing: [UInt64: String] = [:]
    var unheard: [String] = []
    /// See `Batch.places`. The calls go on if the client hangs up, and so does the survey.
    var place: (any Sendable)?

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
                known.subtractingSaturated(event.time).magnitude < Duration.second
            {
                continue
            }
            places[event.identity] = self.events.count
            self.events.append(event)
        }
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

/// A question about events that has not been looked up yet.
struct EventQuestion {
    let query: EventQuery
    /// The version in which another node asks; nil for a client. Only a client's question is passed
    /// on.
    let version: ExchangeVersion?
}

extension Node {
    mutating func answer(
        _ id: RequestID, _ question: EventQuestion, _ place: (any Sendable)?, at now: Moment
    ) {
        let events = events(question.query)
        if let version = question.version {
            effects.append(.answer(id, .exchanged(.events(events), version)))
            return
        }
        var survey = EventSurvey(request: id, query: question.query, events: events)
        survey.place = place
        for peer in cluster.peers.indices
        where cluster.peers[peer].state != .thisNode && !cluster.isAlias(peer) {
            let address = cluster.peers[peer].address
            if !cluster.peers[peer].isReachable {
                survey.unheard.append(address)
            } else if !cluster.peers[peer].isGoNode {
                survey.missing[call(peer, .events(question.query))] = address
            }
        }
        finish(survey, at: now)
    }

    /// Takes in the answer of another node. Returns false if the call was no question about events.
    mutating func surveyed(_ call: UInt64, _ reply: PeerReply, at now: Moment) -> Bool {
        guard let index = surveys.firstIndex(where: { $0.missing[call] != nil }) else {
            return false
        }
        var survey = surveys.remove(at: index)
        let address = survey.missing.removeValue(forKey: call)
        if case .answered(.events(let events)) = reply.outcome {
            for event in events.prefix(Node.eventsPerAnswerMax) { survey.add(event) }
        } else if let address {
            survey.unheard.append(address)
        }
        finish(survey, at: now)
        return true
    }

    /// Answers the client if no node is missing any more.
    private mutating func finish(_ survey: EventSurvey, at now: Moment) {
        if !survey.missing.isEmpty { return surveys.append(survey) }
        let report = EventReport(
            events: survey.events.sorted { ($0.time, $0.version) < ($1.time, $1.version) },
            unheard: survey.unheard.sorted(),
            rows: rows(survey.query, at: now.monotonic), isSelfPreserving: isSelfPreserving)
        effects.append(.answer(survey.request, .events(report)))
    }

    private static let eventsPerAnswerMax = 200

    private func events(_ query: EventQuery) -> [Event] {
        events.latest(Node.eventsPerAnswerMax) { event in
            let packed = event.key.packed.span
            return event.time > query.since
                && query.app.packed.holdsSame(as: packed.extracting(event.key.application.range))
                && (query.hostname.isEmpty
                    || query.hostname.holdsSame(as: packed.extracting(event.key.hostname.range)))
        }
    }

    /// The registered instances with the hostname that the question names.
    private func rows(_ query: EventQuery, at now: Int64) -> [EventReport.Row] {
        let key = query.app
        guard !query.hostname.isEmpty, let app = registry.findApplication(key.packed.span) else {
            return []
        }
        var zones = registry.applications[Int(app)].zones.map(\.name)
        for index in registry.applications[Int(app)].hiddenCount > 0
            ? hidden.values.joined().sorted() : []
        {
            let key = registry.instance(at: checks[index].slot).key
            let zone = Array(key.packed[key.zone.range])
            if key.app == query.app, !zones.contains(zone) { zones.append(zone) }
        }
        return zones.prefix(EventReport.rowsMax).compactMap { zone in
            let key = InstanceKey(
                env: Array(key.packed[key.env.range]), appid: Array(key.packed[key.appid.range]),
                zone: zone, hostname: query.hostname)
            guard let key, let slot = registry.find(key.packed.span) else { return nil }
            let instance = registry.instance(at: slot)
            let silence = leases.silence(of: slot, at: now)
            return EventReport.Row(
                key: key, status: instance.status, isDrained: instance.isDrained,
                silence: silence, isOverdue: silence >= leases.overdueAfter(of: slot),
                health: health(of: slot), isPermanent: permanents.contains(slot),
                isHidden: instance.isHidden, checker: checker(of: slot))
        }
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
