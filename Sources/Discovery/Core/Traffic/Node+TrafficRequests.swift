/// Takes traffic rules from operators. A rule waits until its `TrafficPreview` is complete.
extension Node {
    /// A step works on one rule. Rules about many apps go first, so no team can hold them up.
    mutating func queue(
        _ request: TrafficRequest, for id: RequestID, of batch: borrowing Batch, in step: inout Step
    ) {
        let preview = TrafficPreview(request, for: id, permit: batch.places[id], at: step.now)
        if request.change != .replacement { return beginUpdate(preview, in: &step) }
        let place =
            request.subject.app == nil ? previews.firstIndex { $0.request.subject.app != nil } : nil
        previews.insert(preview, at: place ?? previews.count)
    }

    /// After a pause, the waiting rules would beat rules that were given during the pause.
    mutating func refusePreviews(because cause: String, in step: inout Step) {
        for id in removePreviews(where: { _ in true }) {
            step.respond(to: id, .refused(.notReady, "\(cause): try again"))
        }
    }

    /// Removes waiting rules, also those that wait for a survey. Returns their requests.
    mutating func removePreviews(where isGone: (TrafficPreview) -> Bool) -> [RequestID] {
        let gone = (previews + surveys.compactMap(\.preview)).filter(isGone)
        previews.removeAll(where: isGone)
        surveys.removeAll { $0.preview.map(isGone) == true }
        return gone.map(\.id)
    }

    mutating func advancePreviews(in step: inout Step) {
        var preview = previews.removeFirst()
        if !advance(&preview, in: &step) { previews.insert(preview, at: 0) }
    }

    /// Returns whether the request is dealt with.
    private mutating func advance(_ preview: inout TrafficPreview, in step: inout Step) -> Bool {
        do throws(TrafficRejection) {
            guard try settleMachine(of: &preview) else { return false }
            try settleUpdate(of: &preview)
            try judge(preview.request)
        } catch {
            step.respond(to: preview.id, error.outcome)
            return true
        }
        let record = record(of: preview.request, in: step)
        guard preview.compare(with: record, registry, at: step.moment) else { return false }
        let request = preview.request
        if !request.isForced, !request.isDryRun, let cause = preview.effect.split?.objections.first
        {
            step.respond(to: preview.id, .needingForce(cause))
            return true
        }
        var report = TrafficReport(
            entry: TrafficEntry(
                subject: request.subject, rule: request.rule, begin: step.wall),
            effect: preview.effect, isDryRun: request.isDryRun)
        if preview.hasUnreachablePeer {
            report.effect.split?.warnings.append(
                "a node does not respond, and this update replaces any later split that it has")
        }
        report.unable = cluster.addresses(unableToFollow: request.subject)
        if !request.rule.shares.isEmpty
            || (request.rule.percent > 0 && request.subject.kind != .machine)
        {
            report.shape = registry.traffic.format.name
        }
        if request.isDryRun {
            step.respond(to: preview.id, .steered(report))
            return true
        }
        refuseUpdates(overtakenBy: preview, in: &step)
        step.acting(for: request.author) { [id = preview.id] in
            give(record, record.rule ?? request.rule, report, for: id, in: &$0)
        }
        return true
    }

    /// Returns false while the search for the machine goes on.
    private mutating func settleMachine(of preview: inout TrafficPreview) throws(TrafficRejection)
        -> Bool
    {
        guard case .machine(let host, let given) = preview.request.subject,
            given.isEmpty || preview.machineZones != nil
        else { return true }
        let known = registry.traffic.rules.evacuations.of(machine: host)
        var found = Set(known.map(\.zone))
        if preview.request.rule.isEnd {
            // The end of an unknown evacuation cannot be recorded without a zone, and a peer that
            // is unreachable may know the evacuation.
            if found.isEmpty {
                throw TrafficRejection(
                    outcome: cluster.hasUnreachablePeer ? .mayBeElsewhere : .notFound())
            }
        } else if given.isEmpty, known.count == 1, known[0].coversAllZones {
            // The evacuation is extended, whichever zone the machine's instances are in by now.
            preview.request.rule.coversAllZones = true
        } else {
            preview.request.rule.coversAllZones = given.isEmpty
            guard preview.locate(host, in: registry) else { return false }
            found.formUnion(preview.machineZones ?? [])
        }
        let isForced = preview.request.isForced
        let zone = try Registry.zone(of: host, given: given, found: found, isForced: isForced)
        preview.settle(.machine(host, zone: zone))
        return true
    }

    /// Called in each step of the preview, so an update builds on a split that comes in between.
    private mutating func settleUpdate(of preview: inout TrafficPreview) throws(TrafficRejection) {
        guard case .update(let key) = preview.request.change, let app = preview.request.subject.app,
            let changes = preview.typed
        else { return }
        if isTransferring {
            throw TrafficRejection(
                outcome: .refused(.notReady, "this node may lack the app's split yet: try again"))
        }
        let present = registry.traffic.rules.split(of: app)?.rule.split
        if present != nil, present == preview.updated { return }
        preview.updated = present
        preview.request.rule.split = try registry.split(of: app, updatedWith: changes, by: key)
    }

    /// The end of an unknown rule is accepted while an unreachable peer may have that rule.
    private mutating func judge(_ request: TrafficRequest) throws(TrafficRejection) {
        if request.rule.isEnd, !registry.hasRule(about: request.subject),
            !cluster.hasUnreachablePeer
        {
            throw TrafficRejection(outcome: .notFound())
        }
        if let outcome = registry.rejection(of: request, nodeZones: cluster.zones) {
            throw TrafficRejection(outcome: outcome)
        }
    }

    private mutating func record(of request: TrafficRequest, in step: borrowing Step) -> Record {
        let (subject, rules) = (request.subject, registry.traffic.rules)
        let known = rules.siblings(of: subject) ?? rules.rivals(of: subject)
        let version = step.nextVersion(after: known.map(\.record.version).max())
        var rule = request.rule
        var old = rules[subject.key].flatMap { $0.isOn ? $0 : nil }
        if case .warmUp(let app) = subject { old = rules.warmUp(of: app) }
        if let old = old?.rule {
            // A longer warm-up takes over those under way, and slows down no instance that is warm.
            let underWay = RecordVersion(at: step.wall - old.window)
            rule.since = rule.window > old.window ? max(old.since, underWay) : old.since
        } else {
            rule.since =
                subject.evacuatedZone == nil
                ? step.version : rules.evacuations.nextSince(at: version)
        }
        return Record(key: subject.key, version: version, kind: .rule(rule), origin: own.origin)
    }
}
