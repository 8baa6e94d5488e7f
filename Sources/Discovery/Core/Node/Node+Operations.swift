extension Node {
    /// Responds in this step, or leaves the operation with the part that responds later.
    mutating func perform(
        _ operation: Operation, _ id: RequestID, _ batch: borrowing Batch, in step: inout Step
    ) {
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
        case .set(let request): backlogs.sets.add(request, for: id, of: batch)
        case .drain(let request): step.acting(for: request.author) { drain(id, request, in: &$0) }
        case .steer(let request): queue(request, for: id, of: batch)
        case .orders(let app):
            step.respond(to: id, .orders(trafficRules(of: app, at: step.moment)))
        case .query(let query):
            guard let outcome = watches.run(query, id, batch, &registry, in: &step) else { return }
            step.respond(to: id, outcome)
        case .nodes(let ofAllZones):
            step.respond(to: id, .nodes(cluster.nodes(ofAllZones: ofAllZones)))
        case .drains:
            let drains = listDrains(in: &step)
            step.respond(to: id, .drains(drains))
        case .why(let query): backlogs.events.add((query, nil), for: id, of: batch)
        case .inspect(let env, let app):
            let inspection = inspect(env, app, in: &step)
            watches.respond(to: id, with: inspection, permit: batch.places[id])
        case .exchange(let exchange, let version):
            guard let reply = respond(to: exchange, id, version, batch, in: &step) else { return }
            step.respond(to: id, .exchanged(reply, version))
        }
    }

    /// Nil: the request waits in a backlog.
    private mutating func respond(
        to exchange: Exchange, _ id: RequestID, _ version: ExchangeVersion,
        _ batch: borrowing Batch,
        in step: inout Step
    ) -> ExchangeReply? {
        switch exchange {
        case .changes(let changes): return .changes(take(changes, in: &step))
        case .compare(let digest, let orders):
            let isComplete =
                !watches.readiness.isProtected && watches.readiness.isComplete(at: step.now)
                && !pauses.isJustOver(at: step.now)
            return records.compare(
                with: digest, orders: orders, in: version, isComplete: isComplete)
        case .inquiries(let inquiries): return .testimonies(testify(inquiries, in: &step))
        case .entries(let entries): backlogs.entries.add((entries, version), for: id, of: batch)
        case .events(let query): backlogs.events.add((query, version), for: id, of: batch)
        }
        return nil
    }

    mutating func workOffBacklogs(in step: inout Step) {
        var cost = 0
        while cost < Backlogs.bytesPerStep, let (id, request, _) = backlogs.sets.next() {
            step.acting(for: request.author) { cost += set(id, request, in: &$0) }
        }
        cost = 0
        while cost < Backlogs.bytesPerStep, let (id, request, _) = backlogs.entries.next() {
            let differences = records.differences(
                from: request.entries, bytesMax: settings.cluster.replyBytesMax,
                withEvictions: !pauses.isJustOver(at: step.now), at: step.now)
            step.respond(to: id, .exchanged(.entries(differences), request.version))
            cost += request.entries.instances.count * Backlogs.bytesPerLookUp
            cost += differences.records.reduce(0) { $0 + $1.sizeEstimate }
        }
        // A search of all events takes half a millisecond.
        for _ in 0..<2 {
            guard let (id, request, permit) = backlogs.events.next() else { break }
            if let version = request.version {
                let events = EventQueries.events(request.query, in: step.journal.events)
                step.respond(to: id, .exchanged(.events(events), version))
            } else if let survey = eventQueries.begin(
                request.query, for: id, permit: permit, &cluster, in: &step)
            {
                respond(to: survey, in: &step)
            }
        }
    }
}
