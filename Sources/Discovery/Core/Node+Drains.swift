/// Drains: an operator keeps an instance out of traffic, whatever its program does.
///
/// A drain is a record of its own beside the instance. So registering, renewing and cancelling the
/// instance leave it alone, and the other nodes and the store get it like any other record.
extension Node {
    mutating func drain(_ id: RequestID, _ request: DrainRequest, at now: Moment) {
        author = request.author
        defer { author = [] }
        let keys = instances(namedBy: request)
        guard let key = keys.first, keys.count == 1 else {
            let isNotDrained = request.length == nil && keys.isEmpty
            effects.append(
                .answer(
                    id, isNotDrained ? .notFound() : .refused(.invalid, sentence(request, keys))))
            return
        }
        let known = registry.drains.record(of: key.drain, at: now.monotonic)
        var drain: Drain
        if let length = request.length {
            if let refusal = refusal(of: request, key, isKnown: known != nil) {
                effects.append(.answer(id, refusal))
                return
            }
            drain = Drain(length: length, reason: request.reason, author: request.author)
        } else {
            guard let old = known?.drain, registry.drains.isOn(key) else {
                effects.append(.answer(id, .notFound()))
                return
            }
            drain = Drain(length: 0, reason: old.reason, author: request.author)
        }
        // Peers cut a longer time to the maximum, and would then hold another record.
        drain.remembered = min(drain.length + Drain.grace, Drain.lengthMax)
        if let known, let old = known.drain {
            drain.remembered = max(drain.remembered, old.remembered - known.silence)
        }
        let record = Record(
            key: key.drain, version: nextVersion(after: known?.version, at: now),
            kind: .drained(drain), origin: selfOrigin)
        _ = mergeDrain(record, drain, at: now)
        let report = DrainReport(
            key: key, end: now.wall.addingSaturated(drain.length))
        tellOfDrain(id, report, at: now.monotonic)
    }

    /// The instances that the request may mean: registered ones and drained ones.
    private func instances(namedBy request: DrainRequest) -> [InstanceKey] {
        func key(_ zone: [UInt8]) -> InstanceKey? {
            InstanceKey(
                env: request.env, appid: request.appid, zone: zone, hostname: request.hostname)
        }
        if !request.zone.isEmpty { return key(request.zone).map { [$0] } ?? [] }
        guard let appKey = AppKey(env: request.env, appid: request.appid) else { return [] }
        var keys = registry.drains.keys(in: appKey, hostname: request.hostname).map(\.instance)
            .filter { registry.drains.isOn($0) }
        guard let app = registry.findApplication(appKey.packed.span) else { return keys }
        for zone in registry.applications[Int(app)].zones {
            guard let key = key(zone.name), registry.find(key.packed.span) != nil,
                !keys.contains(key)
            else { continue }
            keys.append(key)
        }
        return keys
    }

    /// Why the request does not name one instance.
    private func sentence(_ request: DrainRequest, _ keys: [InstanceKey]) -> String {
        let hostname = String(decoding: request.hostname, as: UTF8.self)
        if keys.isEmpty {
            return "hostname \(hostname) is not registered: to drain it before it registers, give "
                + "its zone too"
        }
        let zones = keys.map { String(decoding: $0.packed[$0.zone.range], as: UTF8.self) }
        return "hostname \(hostname) is in several zones, so give one of them: "
            + zones.joined(separator: ", ")
    }

    private func refusal(of request: DrainRequest, _ key: InstanceKey, isKnown: Bool) -> Outcome? {
        if request.appid == Node.nodesAppID {
            return .refused(.invalid, "the nodes of the registry cannot be drained")
        }
        if !isKnown, registry.drains.isFull {
            return .refused(
                .overloaded,
                "there are \(Drains.countMax) drains already, which is the limit. A drain that was "
                    + "ended early counts until it would have ended by itself")
        }
        guard !request.isForced, let slot = registry.find(key.packed.span),
            registry.instance(at: slot).status == .up, upCount(beside: slot) == 0
        else { return nil }
        return .refused(
            .invalid,
            "this is the last instance of the application that takes traffic: to drain it "
                + "anyway, give force=true")
    }

    /// How many other instances of the application take traffic.
    func upCount(beside slot: UInt32) -> Int {
        let app = registry.applications[Int(registry.slots[Int(slot)].app)]
        let isUp = registry.instance(at: slot).status == .up
        return app.count(in: nil, InstanceStatus.up.mask) - (isUp ? 1 : 0)
    }

    // MARK: Merging

    mutating func mergeDrain(_ record: Record, _ drain: Drain, at now: Moment) -> Merged {
        var record = record
        // `inputAge` is not added. If this node was stopped, nobody knows for how much of that time
        // the record has waited. So its drain may end late here, but never early.
        record.silence = max(0, record.silence)
        // Nobody has to know of the drain any more.
        if record.silence >= drain.remembered { return .same }
        if let known = registry.drains.record(of: record.key, at: now.monotonic) {
            if known.version > record.version { return .stale(known) }
            if known.version == record.version {
                if known.digest == record.digest { return .same }
                if known.digest > record.digest { return .stale(known) }
            }
        } else if registry.drains.isFull {
            return .refused(.refused(.overloaded, "too many drains"))
        }
        registry.drains.put(record, drain, at: now.monotonic)
        effects.append(.note(.drained(record.key.instance, drain)))
        remember(
            drain.isEnded ? .undrained : .drained, record.key.instance, version: record.version,
            origin: record.origin, text: drain.reason,
            at: now.wall.subtractingSaturated(record.silence))
        showDrain(of: record.key.instance, at: now)
        return .taken
    }

    /// Corrects the versions of drains that a wrong clock has dated too far ahead.
    mutating func renumberDrains(
        after limit: Int64, _ corrected: (Int64) -> Int64, at now: Int64
    ) {
        for key in registry.drains.keys {
            guard var record = registry.drains.record(of: key, at: now),
                let drain = record.drain, record.version > limit
            else { continue }
            record.version = corrected(record.version)
            registry.drains.put(record, drain, at: now)
            tell([key], from: .client, at: now)
        }
    }

    /// Ends the drains whose time is over.
    mutating func endDrains(at now: Moment) {
        for key in registry.drains.end(at: now.monotonic) {
            guard let slot = registry.find(key.instance.packed.span),
                registry.instance(at: slot).isDrained
            else { continue }
            effects.append(.note(.drainEnded(key.instance)))
            showDrain(of: key.instance, at: now)
            // All nodes give the instance the same version, so this is one event.
            let version = registry.instance(at: slot).version
            remember(.drainEnded, key.instance, version: version, at: now.wall)
        }
    }

    /// Lets consumers see the instance as its drain says.
    mutating func showDrain(of key: InstanceKey, at now: Moment) {
        let isDrained = registry.drains.isOn(key)
        guard let slot = registry.find(key.packed.span) else { return }
        let old = registry.instance(at: slot)
        // A drain that replaces another one has another mark.
        if old.isDrained == isDrained, registry.drains.marking(old).shown == old.shown { return }
        overrule(slot, isDrained: isDrained, at: now)
        publish(registry.slots[Int(slot)].app, version: now.wall, at: now)
    }

    /// Called when an application has changed. Go nodes are told that a drained instance is up
    /// while no other instance is. So they are told again when that begins, and when it ends.
    mutating func retellDrains(of app: UInt32, at now: Moment) {
        let application = registry.applications[Int(app)]
        guard registry.drains.nextEnd != nil, cluster.peers.contains(where: \.isGoNode),
            application.count(in: nil, InstanceStatus.up.mask) <= 1,
            application.count(in: nil, InstanceStatus.waiting.mask) > 0
        else { return }
        for key in registry.drains.keys(in: application.key).map(\.instance) {
            guard let slot = registry.find(key.packed.span),
                registry.instance(at: slot).isDrained,
                registry.drains.tellGoNodes(upCount(beside: slot) > 0, of: key)
            else { continue }
            overrule(slot, isDrained: true, at: now)
        }
    }

    /// Gives the instance its next version, so that Go nodes take over the status that they are
    /// told. Every node does this by itself, and all get the same version.
    mutating func overrule(_ slot: UInt32, isDrained: Bool, at now: Moment) {
        let old = registry.instance(at: slot)
        let next = old.changed(version: old.version.addingSaturated(1), isDrained: isDrained)
        registry.replace(slot, with: next, renewed: nil)
        _ = registry.drains.tellGoNodes(upCount(beside: slot) > 0, of: old.key)
        for peer in cluster.peers.indices
        where cluster.peers[peer].isGoNode && cluster.peers[peer].target != nil {
            cluster.peers[peer].outbox.append(old.key, since: now.monotonic)
        }
    }

    /// Called when a Go node has told of an instance: it does not know that the instance is
    /// drained.
    mutating func overruleGoNode(_ key: InstanceKey, at now: Moment) {
        guard let slot = registry.find(key.packed.span), registry.instance(at: slot).isDrained,
            registry.instance(at: slot).ownStatus == .up
        else { return }
        overrule(slot, isDrained: true, at: now)
    }

    // MARK: Answers

    /// How long an operator waits for the other nodes and for the store.
    private static let drainWait = 2 * Duration.second

    /// Tells the other nodes of a drain, and answers once they and the store have it.
    private mutating func tellOfDrain(_ id: RequestID, _ report: DrainReport, at now: Int64) {
        let key = report.key.drain
        let targets = cluster.peers.indices.filter { cluster.peers[$0].target != nil }
        let missing = targets.count { cluster.peers[$0].isReachable } + (saving.isOn ? 1 : 0)
        var waiting: [UInt64] = []
        if missing > 0 {
            waiting = [
                cluster.acknowledgements.wait(
                    id, for: missing, until: now.addingSaturated(Node.drainWait), drain: report)
            ]
        }
        for peer in targets {
            cluster.peers[peer].outbox.append(
                key, waiting: cluster.peers[peer].isReachable ? waiting : [], since: now)
        }
        if saving.isOn { saving.append(key, waiting: waiting, since: now) }
        if missing == 0 { effects.append(.answer(id, .drained(completed(report)))) }
    }

    /// The report with the nodes that know of the drain by now, and those that do not.
    func completed(_ report: DrainReport) -> DrainReport {
        var report = report
        let refusing = report.untold
        (report.told, report.untold) = ([address], [])
        report.isStored = saving.isOn ? !saving.isOwed(report.key.drain) : nil
        for index in cluster.peers.indices {
            let peer = cluster.peers[index]
            if peer.state == .thisNode || cluster.isAlias(index) || !peer.isMember { continue }
            // The first node that is told in another zone tells the others there at once.
            if peer.isReachable, !peer.isOwed(report.key.drain), !peer.isOwed(report.key),
                !refusing.contains(peer.address)
            {
                report.told.append(peer.address)
            } else {
                report.untold.append(peer.address)
            }
        }
        return report
    }

    /// The drains in effect, in the order of their keys.
    package func drains(at now: Moment) -> [DrainEntry] {
        registry.drains.keys.compactMap { key in
            guard let record = registry.drains.record(of: key, at: now.monotonic),
                let drain = record.drain, registry.drains.isOn(key.instance)
            else { return nil }
            let begin = now.wall.subtractingSaturated(record.silence)
            let slot = registry.find(key.instance.packed.span)
            return DrainEntry(
                key: key.instance, drain: drain, begin: begin,
                end: begin.addingSaturated(drain.length),
                status: slot.map { registry.instance(at: $0).ownStatus })
        }
    }
}
