extension Node {
    /// Gives the outcome in this step, or leaves the operation with the part that gives it later.
    mutating func perform(
        _ operation: Operation, _ id: RequestID, _ batch: borrowing Batch, at now: Moment
    ) {
        switch operation {
        case .renew(let renewal):
            let key = batch.bytes.span.extracting(renewal.key.range)
            effects.append(.answer(id, renew(key, renewal, at: now)))
        case .register(let registration): register(id, registration, at: now)
        case .cancel(let cancellation):
            let key = InstanceKey(packed: batch.bytes.copy(cancellation.key))
            cancel(id, key, cancellation, at: now)
        case .set(let setting): sets.add(setting, for: id, of: batch)
        case .drain(let request): drain(id, request, at: now)
        case .query(let query):
            if let outcome = run(query, id, batch, at: now) { effects.append(.answer(id, outcome)) }
        case .nodes(let ofAllZones):
            effects.append(.answer(id, .nodes(nodes(ofAllZones: ofAllZones))))
        case .drains: effects.append(.answer(id, .drains(sharedDrains(at: now))))
        case .why(let query):
            eventQuestions.add(EventQuestion(query: query, version: nil), for: id, of: batch)
        case .inspect(let env, let app):
            let inspection = inspect(env, app, at: now)
            fullCopy.waiting.append(.init(id: id, inspection: inspection, place: batch.places[id]))
        case .exchange(let exchange, let version):
            respond(to: exchange, id, in: version, batch, at: now)
        }
    }

    /// Nil: the outcome comes later.
    private mutating func run(
        _ query: Query, _ id: RequestID, _ batch: borrowing Batch, at now: Moment
    ) -> Outcome? {
        if query.isFilteredLater, withholdsEmpty(at: now.monotonic) { return Node.notReady }
        switch query.scope {
        case .apps(let apps, let filter):
            guard let wait = query.wait else { return fetch(apps, filter, batch, at: now) }
            return poll(id, apps, filter, wait, batch, at: now)
        case .catalog(let env, let latest):
            return readCatalog(id, of: env, since: latest, query.wait, at: now)
        case .changes(let env): return readChanges(of: env, at: now)
        case .everything:
            if protectedUntil != nil { return Node.notReady }
            if withholdsEmpty(at: now.monotonic), holdsOnlyNodes { return Node.notReady }
            fullCopy.waiting.append(.init(id: id))
            return nil
        }
    }

    /// The drains, listed once in a step.
    mutating func sharedDrains(at now: Moment) -> [DrainEntry] {
        let drains = listedDrains ?? drains(at: now)
        listedDrains = drains
        return drains
    }

    private mutating func respond(
        to exchange: Exchange, _ id: RequestID, in version: ExchangeVersion,
        _ batch: borrowing Batch, at now: Moment
    ) {
        switch exchange {
        case .changes(let changes):
            effects.append(.answer(id, .exchanged(.changes(take(changes, at: now)), version)))
        case .compare(let sum):
            effects.append(
                .answer(id, .exchanged(compare(with: sum, in: version, at: now), version)))
        case .inquiries(let inquiries):
            let testimonies = testify(inquiries, at: now.monotonic)
            effects.append(.answer(id, .exchanged(.testimonies(testimonies), version)))
        case .entries(let entries): comparisons.add((entries, version), for: id, of: batch)
        case .events(let query):
            eventQuestions.add(EventQuestion(query: query, version: version), for: id, of: batch)
        }
    }
}
