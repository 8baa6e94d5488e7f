/// Judges an operator's request to drain an instance, or to end its drain.
extension Registry {
    func instance(meantBy request: DrainRequest) throws(TrafficRejection) -> InstanceKey {
        let (keys, isEnd) = (instances(namedBy: request), request.length == nil)
        if isEnd, keys.count <= 1, !keys.contains(where: traffic.rules.isDrained) {
            throw TrafficRejection(outcome: .notFound())
        }
        guard let key = keys.first, keys.count == 1 else {
            throw TrafficRejection(outcome: .refused(.invalid, ambiguity(request, keys)))
        }
        if !isEnd, let outcome = rejection(of: request, key) {
            throw TrafficRejection(outcome: outcome)
        }
        return key
    }

    /// The instances that the request may mean: registered ones and drained ones.
    private func instances(namedBy request: DrainRequest) -> [InstanceKey] {
        guard let appKey = AppKey(env: request.env, appid: request.appid) else { return [] }
        if !request.zone.isEmpty {
            return InstanceKey(appKey, zone: request.zone, hostname: request.hostname).map { [$0] }
                ?? []
        }
        var keys = traffic.rules.drainedInstances(of: appKey).filter {
            $0.packed[$0.hostname.range].elementsEqual(request.hostname)
        }
        for zone in groups(of: appKey) {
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
        let (rules, countMax) = (traffic.rules, RuleTable.drainsMax)
        let isFull = rules.countsInForce[.drain] ?? 0 >= countMax / 2 && !rules.isDrained(key)
        if isFull || !rules.hasRoom(for: .drain(key), by: request.ruleAuthor) {
            return .refused(
                .overloaded,
                "there may be \(countMax / 2) drains in force, and \(countMax) with those that "
                    + "have ended and are remembered, which can take up to a week")
        }
        guard !request.isForced, let slot = find(key), self[slot].status == .up,
            upCount(beside: slot) == 0
        else { return nil }
        return .refused(
            .invalid,
            "this is the last instance of the application that takes traffic: to drain it "
                + "anyway, give force=true")
    }

    /// Whether a drain of the instance leaves its app only instances that may be dead.
    func isLastHealthy(_ key: InstanceKey) -> Bool {
        guard let slot = find(key), self[slot].status == .up, self[slot].standing == .healthy,
            upCount(beside: slot) > 0
        else { return false }
        return apps[Int(app(of: slot))].zones.reduce(0) { $0 + $1.healthy.count } == 1
    }

    /// The drains in force, in the order of their keys.
    func drainEntries(at now: Moment) -> [DrainEntry] {
        traffic.rules.drains.filter(\.isOn).map { entry in
            let key = entry.record.key.instance
            let begin = now.wall - entry.record(at: now.monotonic).age
            return DrainEntry(
                key: key, drain: entry.rule, begin: begin,
                end: begin + entry.rule.length, status: instance(key)?.ownStatus)
        }
    }
}
