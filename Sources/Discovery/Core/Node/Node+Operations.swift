extension Node {
    static let stopping = Outcome.refused(.stopping, "this node is about to stop: ask another node")
    package static let waiting = "this node waits for its seeds, because its store is old"

    /// Responds in this step, or leaves the operation with the part that responds later.
    mutating func perform(
        _ operation: Operation, _ id: RequestID, _ batch: borrowing Batch, in step: inout Step
    ) {
        if restoration.isWaiting, !isServedWhileWaiting(operation) {
            return step.respond(to: id, .refused(.notReady, Self.waiting))
        }
        switch operation {
        case .renew(let renewal):
            let outcome = renew(batch.bytes.span.extracting(renewal.key.range), renewal, in: &step)
            step.respond(to: id, outcome)
        case .register(let registration):
            step.acting(for: registration.author) { register(id, registration, in: &$0) }
        case .cancel(let cancellation):
            let packed = batch.bytes.copy(cancellation.key)
            let key = packed.isEmpty ? nil : InstanceKey(packed: packed)
            step.acting(for: cancellation.author) { cancel(id, key, cancellation, in: &$0) }
        case .set(let request): workQueues.sets.add(request, for: id, of: batch)
        case .drain(let request): step.acting(for: request.author) { drain(id, request, in: &$0) }
        case .steer(let request): queue(request, for: id, of: batch, in: &step)
        case .rules(let app):
            step.respond(to: id, .rules(trafficRules(of: app, at: step.moment)))
        case .examine(let examination):
            step.respond(to: id, examine(examination, in: step))
        case .query(let query):
            guard let outcome = watches.run(query, id, batch, &registry, in: &step) else { return }
            step.respond(to: id, outcome)
        case .nodes(let ofAllZones):
            step.respond(to: id, .nodes(nodes(ofAllZones: ofAllZones)))
        case .drains: step.respond(to: id, .drains(listDrains(in: &step)))
        case .status: step.respond(to: id, .status(facts(step.journal.statistics, at: step.moment)))
        case .why(let query): workQueues.questions.add(.why(query), for: id, of: batch)
        case .consumers(let query): workQueues.questions.add(.consumers(query), for: id, of: batch)
        case .events(let query):
            if watches.isStopping { return step.respond(to: id, Self.stopping) }
            feed.add(query, for: id, of: batch, at: step.now)
        case .inspect(let env, let app, let listsApps):
            let outcome = inspect(env, app, listsApps: listsApps, in: &step)
            step.respond(to: id, outcome)
            feed.requestRound()
        case .exchange(let exchange):
            guard let reply = respond(to: exchange, id, batch, in: &step) else { return }
            step.respond(to: id, .exchanged(reply))
        }
    }

    /// To a running peer the node stays unreachable, so that it is made no relay.
    private mutating func isServedWhileWaiting(_ operation: Operation) -> Bool {
        switch operation {
        case .nodes, .status, .inspect: true
        case .exchange(.changes(let changes)) where changes.asksForPast: changes.isPing
        case .exchange: cluster.hasStarted
        default: false
        }
    }

    /// Nil: the request waits in a backlog.
    private mutating func respond(
        to exchange: Exchange, _ id: RequestID, _ batch: borrowing Batch, in step: inout Step
    ) -> ExchangeReply? {
        switch exchange {
        case .changes(let changes): return .changes(take(changes, in: &step))
        case .compare(let digest, let rules, let groups):
            let isComplete =
                !watches.readiness.isRefilling && !restoration.isStoreLost
                && !pauses.mayBeBehind(at: step.now, atMost: Readiness.refillTime)
            return records.compare(
                with: digest, rules: rules, groups: groups, isComplete: isComplete)
        case .checkRequests(let checkRequests):
            return .checkResponses(checkIndirectly(checkRequests, in: &step))
        case .zoneResults(let query):
            let page = checks.respond(to: query, registry, leases.heartbeats, at: step.now)
            return page.map(ExchangeReply.zoneResults) ?? .later
        case .entries(let entries): workQueues.entries.add(entries, for: id, of: batch)
        case .events(let query):
            workQueues.questions.add(.peerEvents(query), for: id, of: batch)
        case .eventSync(let positions):
            workQueues.questions.add(.eventSync(positions), for: id, of: batch)
        case .consumers(let filter):
            workQueues.questions.add(.peerConsumers(filter), for: id, of: batch)
        }
        return nil
    }

    mutating func workOffBacklogs(in step: inout Step) {
        var cost = 0
        while cost < WorkQueues.bytesPerStep, let (id, request, _) = workQueues.sets.next() {
            step.acting(for: request.author) { cost += set(id, request, in: &$0) }
        }
        cost = 0
        while cost < WorkQueues.bytesPerStep, let (id, entries, _) = workQueues.entries.next() {
            var differences = records.differences(
                from: entries, bytesMax: settings.cluster.replyBytesMax,
                withEvictions: !pauses.isJustOver(at: step.now), at: step.now)
            if let version = entries.tombstonesAfter {
                differences.past = past(in: step)
                differences.records = removals.lasting(
                    after: version, bytesMax: settings.cluster.replyBytesMax, at: step.now)
            }
            step.respond(to: id, .exchanged(.entries(differences)))
            cost += entries.instances.count * WorkQueues.bytesPerLookUp
            cost += differences.records.reduce(0) { $0 + $1.sizeEstimate }
        }
        // A search of all events or consumers takes up to a millisecond.
        for _ in 0..<2 {
            guard let (id, question, permit) = workQueues.questions.next() else { break }
            answer(question, for: id, permit: permit, in: &step)
        }
    }

    private mutating func answer(
        _ question: WorkQueues.Question, for id: RequestID, permit: (any Sendable)?,
        in step: inout Step
    ) {
        switch question {
        case .why(let query):
            let own = EventSurvey.events(query, in: step.journal.events, registry)
            let found = EventSurvey(request: id, query: query, events: own)
            survey(.why(found), asking: .events(query), permit: permit, in: &step)
        case .consumers(let query): survey(query, for: id, permit: permit, in: &step)
        case .peerEvents(let query):
            let events = EventSurvey.events(query, in: step.journal.events, registry)
            step.respond(to: id, .exchanged(.events(events)))
        case .eventSync(let positions):
            let page = feed.eventSync.page(after: positions, of: step.journal.events)
            step.respond(to: id, .exchanged(.eventSync(page)))
        case .peerConsumers(let filter):
            let page = consumerPage(filter, at: step.moment)
            step.respond(to: id, .exchanged(.consumers(page)))
        }
    }
}
