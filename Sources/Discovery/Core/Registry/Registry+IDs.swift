/// The rule for which service a machine means by an ID.
///
/// 1. The machine's own: the service at its address, or else those that it has registered. The
///    caller's zone comes first.
/// 2. Or else the only one with the ID, if `IDQuery.Reach` allows that. In Consul no machine can
///    remove the service of another, so a deregistration leaves a living service of another machine
///    or zone alone.
/// 3. A registration replaces the service at its address, and those that the machine has registered
///    at other addresses, unless they are alive: then the caller is a proxy before replicas.
/// 4. A service has moved away once its ID has registered at another machine, and another app has
///    taken its host and port. Its checks cannot show that, because the other app passes them.
extension Registry {
    /// A query, with what the node adds to it.
    struct IDSearch {
        let query: IDQuery
        /// The hash of env and ID.
        let subject: UInt64
        /// The caller's zone.
        let zone: [UInt8]
    }

    private enum Role: Int { case address, registrar }

    private static let candidatesMax = 100
    /// For so long after its registration, a service that has not passed may still be starting.
    private static let startTime = 30 * TimeSpan.second

    func search(for query: IDQuery, in zone: String) -> IDSearch {
        IDSearch(
            query: query, subject: externalIDs.subject(env: query.env.span, id: query.id.span),
            zone: query.zone ?? Array(zone.utf8))
    }

    /// Rule 1. Several are replicas behind a proxy.
    func ownServices(_ search: IDSearch, _ admits: (AppKey) -> Bool) -> [Slot] {
        for isLocal in search.passes {
            let own = services(at: search.query.machine, as: .address, search, isLocal, admits)
            if !own.isEmpty { return newest(of: own) }
            var registered = services(
                at: search.query.machine, as: .registrar, search, isLocal, admits)
            // A heartbeat is not meant for a dead predecessor. Any other request may come from a
            // replica that is shutting down.
            if search.query.purpose == .heartbeat {
                let latest = newest(of: registered)
                registered.removeAll { [$0] != latest && self[$0].isCritical }
            }
            if !registered.isEmpty { return registered }
        }
        return []
    }

    /// Rule 2, for a service of rule 1: in another zone, its address may be another machine's.
    func isOutOfReach(_ slot: Slot, _ search: IDSearch, judgingAt wall: WallTime?) -> Bool {
        search.query.purpose == .deregister && search.query.addresses != .unique
            && !search.isLocal(self[slot].key) && !mayTake(slot, search, judgingAt: wall)
    }

    /// Rule 2.
    func foreignServices(_ search: IDSearch, judgingAt wall: WallTime?, _ admits: (AppKey) -> Bool)
        -> [Slot]
    {
        let (query, isHeartbeat) = (search.query, search.query.purpose == .heartbeat)
        if query.reach == .machine { return [] }
        let all = slots(
            named: search.subject, search, query.addresses == .overlapping, countMax: 2, admits)
        guard let slot = all.first, all.count == 1, let ids = ExternalIDs(self[slot].content)
        else { return query.reach == .any && !isHeartbeat ? all : [] }
        // Otherwise a repeated deregistration would remove another replica.
        let removed = [Role.address, .registrar].map {
            externalIDs.removal(of: name(search, query.machine, $0), in: self[slot].key)
        }
        if removed.contains(where: { self[slot].registered <= $0 }) { return [] }
        if !ids.isDirect, query.purpose != .deregister { return all }
        return !isHeartbeat && mayTake(slot, search, judgingAt: wall) ? all : []
    }

    /// Rule 3.
    func predecessors(
        _ search: IDSearch, at address: [UInt8], isAlive: (Slot) -> Bool, _ admits: (AppKey) -> Bool
    ) -> (same: [Slot], replaced: [Slot], elsewhere: [Slot]) {
        let isLocal = search.query.addresses != .unique
        let all = services(at: address, as: .address, search, isLocal, admits)
        let same = newest(of: all)
        let others =
            registered(by: search, isLocal, admits).filter {
                ExternalIDs(self[$0].content)?.hosts.first?.elementsEqual(address) == false
                    && !isAlive($0)
            } + all.filter { other in same.contains { isDuplicate(other, of: $0, search) } }
        guard same.isEmpty, search.query.addresses == .unknown else { return (same, others, []) }
        return (same, others, services(at: address, as: .address, search, false, admits))
    }

    /// Rule 4: the services that have moved away, among those that this registration concerns.
    func movedServices(shownBy slot: Slot) -> [Slot] {
        let (byID, byEndpoint) = rivals(of: slot)
        let oldest = byID.prefix(Self.candidatesMax) + byEndpoint.prefix(Self.candidatesMax)
        return Set(oldest).sorted().filter(hasMoved)
    }

    private func hasMoved(_ slot: Slot) -> Bool {
        let (since, (byID, byEndpoint)) = (self[slot].registered, rivals(of: slot))
        // The apps of one process share a port. They start together, and may register again later.
        let isTaken = byEndpoint.suffix(Self.candidatesMax).contains {
            let start = min(self[$0].upSince, self[$0].registered)
            return app(of: $0) != app(of: slot) && start - since >= TimeSpan.minute
        }
        return isTaken
            && byID.contains { app(of: $0) == app(of: slot) && self[$0].registered > since }
    }

    /// The services with the same ID, and those with the same host and port, oldest first.
    private func rivals(of slot: Slot) -> (byID: [Slot], byEndpoint: [Slot]) {
        let (key, content) = (self[slot].key, self[slot].content)
        guard let id = ExternalIDs(content)?.ids.first,
            let endpoint = externalIDs.endpoint(of: key, content)
        else { return ([], []) }
        let subject = externalIDs.subject(
            env: key.packed.span.extracting(key.env.range), id: id.span)
        return (externalIDs.slots(of: subject), externalIDs.slots(of: endpoint))
    }

    /// Whether both are one service, which has registered in two zones during a partition.
    func isDuplicate(_ other: Slot, of slot: Slot, _ search: IDSearch) -> Bool {
        let (one, two) = (self[slot].key, self[other].key)
        return search.query.addresses == .unique && other != slot && app(of: other) == app(of: slot)
            && one.packed[one.hostname.range] == two.packed[two.hostname.range]
    }

    /// All that the machine has with the ID. `isLocal`: only in the caller's zone.
    func allServices(_ search: IDSearch, isLocal: Bool, _ admits: (AppKey) -> Bool) -> [Slot] {
        let machine = search.query.machine
        return services(at: machine, as: .address, search, isLocal, admits)
            + services(at: machine, as: .registrar, search, isLocal, admits)
    }

    /// The machine's service in each app, whoever may write it.
    func namesakes(_ search: IDSearch) -> [Slot] {
        var (slots, apps) = ([Slot](), Set<AppIndex>())
        for isLocal in search.passes {
            for role in [Role.address, .registrar] {
                let name = name(search, search.query.machine, role)
                let all = self.slots(named: name, search, isLocal, countMax: .max) { _ in true }
                for slot in all.sorted(by: { self[$0].registered > self[$1].registered })
                where apps.insert(app(of: slot)).inserted {
                    slots.append(slot)
                }
            }
        }
        return slots
    }

    /// The latest other service of the app that the same machine has registered with the ID.
    func successor(of slot: Slot, inAnyZone: Bool) -> Slot? {
        let old = self[slot]
        guard let ids = ExternalIDs(old.content), let id = ids.ids.first, let machine = ids.machine
        else { return nil }
        let query = IDQuery(
            env: old.key.packed.copy(old.key.env), id: Array(id), machine: Array(machine),
            purpose: .other)
        let zone = String(decoding: old.key.packed[old.key.zone.range], as: UTF8.self)
        let all = registered(by: search(for: query, in: zone), !inAnyZone) { $0 == old.key.app }
        return newest(of: all).first.flatMap { $0 == slot ? nil : $0 }
    }

    /// Whether a request reaches the service of another machine, which must usually be dead.
    /// `wall`: nil while the node may be wrong about which services are dead.
    private func mayTake(_ slot: Slot, _ search: IDSearch, judgingAt wall: WallTime?) -> Bool {
        if search.query.reach == .any { return true }
        guard let wall else { return false }
        let instance = self[slot]
        let isWaiting = instance.clientStatus == .waiting
        let mayBeStarting = isWaiting || instance.declared.checks.contains(where: \.startsCritical)
        if mayBeStarting, wall - instance.registered < Self.startTime { return false }
        return isWaiting || instance.isCritical
    }

    private func registered(by search: IDSearch, _ isLocal: Bool, _ admits: (AppKey) -> Bool)
        -> [Slot]
    {
        let machine = search.query.machine
        return services(at: machine, as: .registrar, search, isLocal, admits)
            + services(at: machine, as: .address, search, isLocal, admits).filter {
                ExternalIDs(self[$0].content)?.isDirect == true
            }
    }

    private func services(
        at host: [UInt8], as role: Role, _ search: IDSearch, _ isLocal: Bool,
        _ admits: (AppKey) -> Bool
    ) -> [Slot] {
        slots(
            named: name(search, host, role), search, isLocal, countMax: Self.candidatesMax, admits)
    }

    private func name(_ search: IDSearch, _ host: [UInt8], _ role: Role) -> UInt64 {
        externalIDs.name(search.subject, host: host.span, rank: role.rawValue)
    }

    /// `isLocal`: only those in the caller's zone.
    private func slots(
        named name: UInt64, _ search: IDSearch, _ isLocal: Bool, countMax: Int,
        _ admits: (AppKey) -> Bool
    ) -> [Slot] {
        var found: [Slot] = []
        for slot in externalIDs.slots(of: name) where found.count < countMax {
            if isLocal, !search.isLocal(self[slot].key) { continue }
            if admits(apps[Int(app(of: slot))].key) { found.append(slot) }
        }
        return found
    }
}

extension Registry.IDSearch {
    fileprivate func isLocal(_ key: InstanceKey) -> Bool {
        key.packed[key.zone.range].elementsEqual(zone)
    }

    /// For each pass of a search, whether it is limited to the caller's zone.
    fileprivate var passes: [Bool] {
        switch query.addresses {
        case .unique: [false]
        case .unknown: [true, false]
        case .overlapping: [true]
        }
    }
}
