/// What operators ask of drains.
extension Registry {
    enum DrainPlan {
        /// `Drain.remembered` is not set yet.
        case made(InstanceKey, Drain)
        case rejected(Outcome)
    }

    func plan(_ request: DrainRequest, at now: Instant) -> DrainPlan {
        let keys = instances(namedBy: request)
        guard let key = keys.first, keys.count == 1 else {
            let isNotDrained = request.length == nil && keys.isEmpty
            return .rejected(
                isNotDrained ? .notFound() : .refused(.invalid, ambiguity(request, keys)))
        }
        guard let length = request.length else {
            guard let old = drains.record(of: key.drain, at: now)?.drain, drains.isOn(key) else {
                return .rejected(.notFound())
            }
            return .made(key, Drain(length: 0, reason: old.reason, author: request.author))
        }
        if let rejection = rejection(of: request, key) { return .rejected(rejection) }
        return .made(key, Drain(length: length, reason: request.reason, author: request.author))
    }

    /// The instances that the request may mean: registered ones and drained ones.
    private func instances(namedBy request: DrainRequest) -> [InstanceKey] {
        guard let appKey = AppKey(env: request.env, appid: request.appid) else { return [] }
        if !request.zone.isEmpty {
            return InstanceKey(appKey, zone: request.zone, hostname: request.hostname).map { [$0] }
                ?? []
        }
        var keys = drains.keys(in: appKey, hostname: request.hostname).map(\.instance)
            .filter { drains.isOn($0) }
        guard let app = findApp(appKey.packed.span) else { return keys }
        for zone in apps[Int(app)].zones {
            guard let key = InstanceKey(appKey, zone: zone.name, hostname: request.hostname),
                find(key) != nil, !keys.contains(key)
            else { continue }
            keys.append(key)
        }
        return keys
    }

    /// Why the request does not name one instance.
    private func ambiguity(_ request: DrainRequest, _ keys: [InstanceKey]) -> String {
        let hostname = String(decoding: request.hostname, as: UTF8.self)
        if keys.isEmpty {
            return "hostname \(hostname) is not registered: to drain it before it registers, give "
                + "its zone too"
        }
        let zones = keys.map { String(decoding: $0.packed[$0.zone.range], as: UTF8.self) }
        return "hostname \(hostname) is in several zones, so give one of them: "
            + zones.joined(separator: ", ")
    }

    private func rejection(of request: DrainRequest, _ key: InstanceKey) -> Outcome? {
        if key.isOfNode { return .refused(.invalid, "the nodes of the registry cannot be drained") }
        if !drains.holds(key.drain), drains.isFull {
            return .refused(
                .overloaded,
                "there are \(Drains.countMax) drains already, which is the limit. A drain that was "
                    + "ended early counts until it would have ended by itself")
        }
        guard !request.isForced, let slot = find(key), self[slot].status == .up,
            upCount(beside: slot) == 0
        else { return nil }
        return .refused(
            .invalid,
            "this is the last instance of the application that takes traffic: to drain it "
                + "anyway, give force=true")
    }

    /// The drains in effect, in the order of their keys.
    func drainEntries(at now: Moment) -> [DrainEntry] {
        drains.keys.compactMap { key in
            guard let record = drains.record(of: key, at: now.instant), let drain = record.drain,
                drains.isOn(key.instance)
            else { return nil }
            let begin = now.wall.subtractingSaturated(record.silence)
            return DrainEntry(
                key: key.instance, drain: drain, begin: begin,
                end: begin.addingSaturated(drain.length), status: instance(key.instance)?.ownStatus)
        }
    }
}
