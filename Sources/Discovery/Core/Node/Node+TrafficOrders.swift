/// Takes traffic orders from operators, peers and the store. `Node+Traffic` puts them into effect.
extension Node {
    /// A step works on one order. Those about many apps go first, so no team can hold them up.
    mutating func queue(_ request: TrafficRequest, for id: RequestID, of batch: borrowing Batch) {
        let place =
            request.subject.app == nil ? previews.firstIndex { $0.request.subject.app != nil } : nil
        previews.insert(
            TrafficPreview(request, for: id, permit: batch.places[id]), at: place ?? previews.count)
    }

    /// Called after a pause: these orders would be dated after others that were given since.
    mutating func refusePreviews(in step: inout Step) {
        for preview in exchange(&previews, with: []) {
            step.respond(to: preview.id, .refused(.notReady, "this node was paused: try again"))
        }
    }

    mutating func advancePreviews(in step: inout Step) {
        var preview = previews.removeFirst()
        if !advance(&preview, in: &step) { previews.insert(preview, at: 0) }
    }

    /// Returns whether the request is dealt with.
    private mutating func advance(_ preview: inout TrafficPreview, in step: inout Step) -> Bool {
        do throws(TrafficRejection) {
            guard try settleMachine(of: &preview) else { return false }
            try judge(preview.request)
        } catch {
            step.respond(to: preview.id, error.outcome)
            return true
        }
        let record = record(of: preview.request, in: step)
        guard preview.compare(with: record, registry, at: step.now) else { return false }
        let request = preview.request
        var report = TrafficReport(
            entry: TrafficEntry(
                subject: request.subject, order: request.order, begin: step.version),
            effect: preview.effect, isDryRun: request.isDryRun)
        report.unable = cluster.addresses(unableToFollow: request.subject)
        if !request.order.shares.isEmpty || request.order.percent > 0 {
            report.shape = registry.traffic.format.name
        }
        if request.isDryRun {
            step.respond(to: preview.id, .steered(report))
            return true
        }
        // Not by `merge`: the version may follow one that a wrong clock has left in the store.
        _ = mergeOrder(record, record.trafficOrder ?? request.order, in: &step)
        report.isStored = store.isOn ? false : nil
        let waiting = cluster.replicate(report, for: preview.id, in: &step)
        if store.isOn { store.append(record.key, waiting: waiting, since: step.now) }
        return true
    }

    /// Returns false while the search for the machine goes on.
    private mutating func settleMachine(of preview: inout TrafficPreview) throws(TrafficRejection)
        -> Bool
    {
        guard case .machine(let host, let given) = preview.request.subject,
            given.isEmpty || preview.machineZones != nil
        else { return true }
        var found = registry.traffic.orders.evacuations.zones(ofMachine: host)
        if preview.request.order.isEnd {
            if found.isEmpty {
                throw TrafficRejection(outcome: cluster.missesPeer ? .mayBeElsewhere : .notFound())
            }
        } else {
            guard preview.locate(host, in: registry) else { return false }
            found.formUnion(preview.machineZones ?? [])
        }
        let isForced = preview.request.isForced
        let zone = try Registry.zone(of: host, given: given, found: found, isForced: isForced).get()
        preview.settle(.machine(host, zone: zone))
        return true
    }

    /// An end that finds nothing is kept by name while a missed peer may have the order.
    private mutating func judge(_ request: TrafficRequest) throws(TrafficRejection) {
        if request.order.isEnd, !registry.hasOrder(about: request.subject), !cluster.missesPeer {
            throw TrafficRejection(outcome: .notFound())
        }
        guard let outcome = registry.rejection(of: request, nodeZones: cluster.zones) else {
            return
        }
        throw TrafficRejection(outcome: outcome)
    }

    private mutating func record(of request: TrafficRequest, in step: borrowing Step) -> Record {
        let (subject, orders) = (request.subject, registry.traffic.orders)
        let known = subject.app.map(orders.held(of:)) ?? orders.rivals(of: subject)
        let version = step.nextVersion(after: known.map(\.record.version).max())
        var order = request.order
        order.since =
            orders[subject.key].flatMap { $0.isOn ? $0.order.since : nil }
            ?? (subject.evacuatedZone == nil ? version : orders.evacuations.nextSince(at: version))
        return Record(key: subject.key, version: version, kind: .ordered(order), origin: own.origin)
    }

    mutating func mergeOrder(_ record: Record, _ order: TrafficOrder, in step: inout Step) -> Merged
    {
        var record = record
        record.silence = min(max(0, record.silence), 36_500 * Duration.day)
        // The record may have waited for any part of a pause. Its version says for how much.
        let byClock = step.version.subtractingSaturated(record.version)
        record.silence = max(record.silence, min(byClock, step.aged(record.silence)))
        guard let subject = TrafficOrder.Subject(record.key), record.silence < order.lifetime else {
            return .same
        }
        let begin = step.beginning(of: record)
        for rival in registry.traffic.orders.rivals(of: subject) {
            let known = rival.record(at: step.now)
            if known.digest == record.digest {
                guard let begin = rival.begin.settled(by: begin) else { return .same }
                registry.traffic.orders.put(known, subject, order, from: begin, at: step.now)
                applyOrder(about: subject, in: &step)
                return .same
            }
            let wins =
                rival.subject == subject
                ? (known.version, known.digest) > (record.version, record.digest)
                : known.version >= record.version
            if wins { return .stale(known) }
        }
        guard registry.traffic.orders.hasRoom(for: subject, by: nil) else {
            return .refused(.refused(.overloaded, "too many traffic orders"))
        }
        registry.traffic.orders.put(record, subject, order, from: begin, at: step.now)
        if !step.input.isCatchUp { step.log(.ordered(subject, order)) }
        applyOrder(about: subject, in: &step)
        return .taken
    }

    /// Ends the orders whose time is over.
    mutating func endOrders(in step: inout Step) {
        for subject in registry.traffic.orders.end(at: step.now) {
            step.log(.orderExpired(subject))
            applyOrder(about: subject, in: &step)
        }
    }
}
