/// Turns the names of foreign protocols into instances.
extension Node {
    /// `isForRenewal`: the caller renews what is found. `admits`: the apps that it may mean.
    package mutating func lookUp(
        _ lookup: Lookup, isForRenewal: Bool = false, admits: (AppKey) -> Bool
    ) -> LookupResult {
        var result = LookupResult()
        result.isComplete = !watches.readiness.isProtected && !cluster.address.isEmpty
        result.isWithheld = watches.readiness.phase == .refusedBySeeds
        result.hasUnreachablePeer = cluster.hasUnreachablePeer
        result.wall = cluster.wall(at: pauses.lastStep)
        var slots: [Slot] = []
        switch lookup {
        case .app(let keys, let foldsEnv):
            for key in keys where result.app == nil {
                result.app = registry.spelling(of: key) { $0.isInEnv(of: key) && admits($0) }
                if result.app == nil, foldsEnv {
                    result.app = registry.spelling(of: key, admits: admits)
                }
            }
            // Where teams are kept apart, another spelling may be another team's app.
            if let app = result.app, !settings.isolatesApps {
                result.spellings = registry.allSpellings(of: app) {
                    $0.isInEnv(of: app) && admits($0)
                }
            }
            if result.app == nil, let first = keys.first {
                result.isSuffix = registry.hasApp(endingWith: first) {
                    (foldsEnv || $0.isInEnv(of: first)) && admits($0)
                }
                result.lastAdmitted = keys.last(where: admits)
                let short = watches.readiness.incompleteApps
                if !short.isEmpty, keys.contains(where: { short.contains($0) && admits($0) }) {
                    result.isWithheld = true
                }
            }
        case .instances(let key):
            result.app = registry.spelling(of: key) { $0.isInEnv(of: key) && admits($0) }
            result.instances = result.app.flatMap { held($0)?.instances } ?? []
        case .host(let app, let hostname, let zone, let isExact):
            // An ID that a client of Eureka has given is listed without a zone, so it comes first.
            slots = registry.slots(of: hostname, in: app) {
                $0.content.value(for: Instance.eurekaKey) != nil
            }
            if slots.isEmpty {
                // A registration does not replace another protocol's instance in another zone.
                let own = isExact ? absentKeys(of: hostname, in: app, preferring: zone).first : nil
                slots = registry.slots(of: hostname, in: app) { !isExact || $0.key == own }
            }
            if slots.isEmpty, !isExact { slots = instances(withOtherName: hostname, in: app) }
            if slots.isEmpty, isForRenewal,
                let key = InstanceKey(app, zone: Array(settings.zone.utf8), hostname: hostname)
            {
                noteUnknown(key.packed.span, at: pauses.lastStep)
            } else if slots.isEmpty {
                result.absentKeys = absentKeys(of: hostname, in: app, preferring: zone)
            }
        case .machine(let name, let env):
            result.zones = cluster.zones
            findMachine(name, env: env, &result, admits)
        case .node: result.zones = cluster.zones
        case .id(let query):
            if watches.readiness.incompleteApps.lacksApp { result.isWithheld = true }
            slots = services(query, isForRenewal: isForRenewal, &result, admits)
        }
        result.isAmbiguous = slots.count > 1
        guard slots.count == 1 else { return result }
        result.instance = registry[slots[0]]
        result.app = registry.apps[Int(registry.app(of: slots[0]))].key
        return result
    }

    /// The services that the machine has with the ID, one for each app.
    package mutating func namesakes(of query: IDQuery) -> [Instance] {
        search(for: query).namesakes
    }

    /// The instances with this alias, or else the instance that `HOSTNAME@ZONE` names.
    private mutating func instances(withOtherName name: [UInt8], in app: AppKey) -> [Slot] {
        let (alias, env) = (ExternalIDs.alias(hostname: name), app.packed.copy(app.env))
        let aliased = protocolRules.machines.instances(withAlias: alias[...], env: env)
            .filter { [registry] in registry[$0].key.app == app }
        guard aliased.isEmpty, let at = name.lastIndex(of: UInt8(ascii: "@")),
            let key = InstanceKey(app, zone: Array(name[(at + 1)...]), hostname: Array(name[..<at]))
        else { return aliased }
        return registry.find(key).map { [$0] } ?? []
    }

    private mutating func absentKeys(
        of hostname: [UInt8], in app: AppKey, preferring preferred: String?
    ) -> [InstanceKey] {
        var keys: [InstanceKey] = []
        let zones = cluster.zones
        for zone in zones.filter({ $0 == preferred }) + zones.filter({ $0 != preferred }) {
            guard let key = InstanceKey(app, zone: Array(zone.utf8), hostname: hostname) else {
                continue
            }
            let hasAction =
                registry.traffic.rules.isDrained(key)
                || !actionLog(of: key, nil, at: pauses.lastStep).actions.isEmpty
            keys.insert(key, at: hasAction ? 0 : keys.count)
        }
        return keys
    }

    private mutating func services(
        _ query: IDQuery, isForRenewal: Bool, _ result: inout LookupResult,
        _ admits: (AppKey) -> Bool
    ) -> [Slot] {
        let search = search(for: query)
        if case .register(let address) = query.purpose {
            let entries = checks.entries
            return search.predecessors(
                at: address, isAlive: { entries.entry(of: $0)?.mayAnswer == true }, &result, admits)
        }
        let wall = result.hasUnreachablePeer ? nil : result.wall
        let slots = search.services(judgingAt: wall, &result, admits)
        if slots.isEmpty, isForRenewal, findsShortApps, !protocolRules.ids.hasKnown(search.subject)
        {
            watches.readiness.incompleteApps.noteHeartbeat(ofID: search.subject)
        }
        return slots
    }
}

extension AppKey {
    fileprivate func isInEnv(of other: AppKey) -> Bool {
        packed[env.range] == other.packed[other.env.range]
    }
}
