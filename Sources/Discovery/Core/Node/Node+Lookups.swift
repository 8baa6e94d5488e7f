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
        case .app(let keys):
            for key in keys where result.app == nil {
                result.app = registry.spelling(of: key, admits: admits)
            }
            // Where teams are kept apart, another spelling may be another team's app.
            if let app = result.app, !settings.isolatesApps {
                result.spellings = registry.allSpellings(of: app, admits: admits)
            }
            if result.app == nil, let first = keys.first {
                result.isSuffix = registry.hasApp(endingWith: first, admits: admits)
                result.lastAdmitted = keys.last(where: admits)
                let short = watches.readiness.shortApps
                if !short.isEmpty, keys.contains(where: { short.contains($0) && admits($0) }) {
                    result.isWithheld = true
                }
            }
        case .instances(let key):
            result.app = registry.spelling(of: key, admits: admits)
            result.instances = result.app.flatMap { held($0)?.instances } ?? []
        case .host(let app, let hostname, let zone, let isExact):
            slots = registry.slots(of: hostname, in: app)
            if slots.isEmpty, !isExact { slots = registry.slots(withAlias: hostname, in: app) }
            if slots.isEmpty, isForRenewal,
                let key = InstanceKey(app, zone: Array(settings.zone.utf8), hostname: hostname)
            {
                noteUnknown(key.packed.span, at: pauses.lastStep)
            } else if slots.isEmpty {
                result.absentKeys = absentKeys(of: hostname, in: app, preferring: zone)
            }
        case .machine(let name, let env):
            result.zones = cluster.zones
            lookUp(machine: name, env: env, &result, admits)
        case .node: result.zones = cluster.zones
        case .id(let query):
            let search = registry.search(for: query, in: settings.zone)
            slots = services(search, &result, admits)
            if watches.readiness.shortApps.lacksApp { result.isWithheld = true }
            if slots.isEmpty, isForRenewal, findsShortApps,
                !registry.externalIDs.hasKnown(search.subject)
            {
                watches.readiness.shortApps.noteHeartbeat(ofID: search.subject)
            }
        }
        result.isAmbiguous = slots.count > 1
        guard slots.count == 1 else { return result }
        result.instance = registry[slots[0]]
        result.app = registry.apps[Int(registry.app(of: slots[0]))].key
        return result
    }

    /// The services that the machine has with the ID, one for each app.
    package mutating func namesakes(of query: IDQuery) -> [Instance] {
        registry.namesakes(registry.search(for: query, in: settings.zone)).map { registry[$0] }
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
        _ search: Registry.IDSearch, _ result: inout LookupResult, _ admits: (AppKey) -> Bool
    ) -> [Slot] {
        guard case .register(let address) = search.query.purpose else {
            let wall = result.hasUnreachablePeer ? nil : result.wall
            var own = registry.ownServices(search, admits)
            own.removeAll { [registry] in registry.isOutOfReach($0, search, judgingAt: wall) }
            if !own.isEmpty, search.query.purpose == .deregister {
                let all = registry.allServices(search, isLocal: true, admits)
                result.hasSiblings = all.contains { [registry] other in
                    !own.contains { $0 == other || registry.isDuplicate(other, of: $0, search) }
                }
            }
            return own.isEmpty ? registry.foreignServices(search, judgingAt: wall, admits) : own
        }
        let entries = checks.entries
        let (same, replaced, elsewhere) = registry.predecessors(
            search, at: address, isAlive: { entries.entry(of: $0)?.mayAnswer == true }, admits)
        for slot in replaced { result.replaced.append(registry[slot]) }
        for slot in elsewhere { result.elsewhere.append(registry[slot]) }
        return same
    }

    /// The deregistration by ID that means an instance which is not here.
    mutating func cancelByID(of key: InstanceKey, _ content: InstanceContent, at now: Instant)
        -> Record?
    {
        guard removals.cancelCount > 0 else { return nil }
        return IDTombstone.latest(for: key, content) { [removals] in
            removals.cancel(of: $0, at: now)
        }
    }

    /// Called with the deregistration of a key that is not here. If that is an `IDTombstone`,
    /// deregisters the services that it means.
    mutating func applyCancelByID(_ key: InstanceKey, in step: inout Step) {
        guard let query = IDTombstone.query(of: key) else { return }
        let search = registry.search(for: query, in: settings.zone)
        let slots = registry.allServices(search, isLocal: false) { _ in true }
        for key in slots.map({ registry[$0].key }) {
            guard let held = registry.instance(key),
                var cancel = cancelByID(of: key, held.content, at: step.now)
            else { continue }
            cancel.key = key
            if case .taken = merge(cancel, in: &step) {
                cluster.replicate([key], as: .withdrawal, at: step.now)
            }
        }
    }

    /// Called when checks have turned critical. A registration could not tell yet that the service
    /// had gone from its old address, or from its old zone; now that shows.
    mutating func removeIfSucceeded(_ slot: Slot, in step: inout Step) {
        guard let entry = checks.entries.entry(of: slot), entry.hasFailed,
            !cluster.hasUnreachablePeer,
            let new = registry.successor(of: slot, inAnyZone: entry.hasTTL)
        else { return }
        let age = step.wall - registry[new].registered
        guard age < entry.detectionTime, !entry.wasHeard(within: age, leases.heartbeats, step.now)
        else { return }
        handOverActions(from: slot, to: new, in: &step)
        checks.removeForGood(slot, because: "its machine has registered the ID anew", in: &step)
        carryOutCheckActions(in: &step)
    }
}
