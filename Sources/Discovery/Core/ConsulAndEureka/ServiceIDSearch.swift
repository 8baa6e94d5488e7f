/// The rule for which service a machine means by an ID.
///
/// 1. The machine's own: the service at its address, or else those that it has registered. The
///    caller's zone comes first.
/// 2. Or else the only one with the ID, if `IDQuery.Reach` allows that. In Consul no machine can
///    change the service of another. So an update leaves such a service alone, and so does a
///    deregistration while the service lives, also if it is only in another zone.
/// 3. A registration replaces the service at its address, and those that the machine has registered
///    at other addresses, unless they are alive: then the caller is a proxy before replicas.
///
/// A search shares the registry's arrays. So it must be gone before an instance changes, or those
/// arrays are copied.
struct ServiceIDSearch {
    typealias Admits = (AppKey) -> Bool

    private enum Role: Int { case address, registrar }

    private static let candidatesMax = 100
    /// For so long after its registration, a service that has not passed may still be starting.
    private static let startTime = 30 * TimeSpan.second

    /// The hash of env and ID.
    let subject: UInt64
    private let query: IDQuery
    /// The caller's zone.
    private let zone: [UInt8]
    private let index: ServiceIDIndex
    private let slots: [Registry.Entry]
    private let apps: PagedArray<App>

    /// `zone`: that of the node.
    init(_ query: IDQuery, in zone: String, _ index: ServiceIDIndex, _ registry: Registry) {
        subject = index.subject(env: query.env.span, id: query.id.span)
        (self.query, self.zone) = (query, query.zone ?? Array(zone.utf8))
        (self.index, slots, apps) = (index, registry.slots, registry.apps)
    }

    /// Rules 1 and 2. `wall`: nil while the node may be wrong about which services are dead.
    func services(judgingAt wall: WallTime?, _ result: inout LookupResult, _ admits: Admits)
        -> [Slot]
    {
        let own = ownServices(admits).filter { !isOutOfReach($0, judgingAt: wall) }
        if own.isEmpty { return foreignServices(judgingAt: wall, admits) }
        if query.purpose == .deregister {
            result.hasSiblings = allServices(isLocal: true, admits).contains { other in
                !own.contains { $0 == other || isDuplicate(other, of: $0) }
            }
        }
        if query.purpose == .update, query.addresses == .unknown, own.count == 1 {
            let twins = allServices(isLocal: false, admits).filter { hasSameName($0, as: own[0]) }
            result.elsewhere = twins.map { slots[$0] }
        }
        return own
    }

    /// Rule 1. Several are replicas behind a proxy.
    private func ownServices(_ admits: Admits) -> [Slot] {
        for isLocal in passes {
            let own = services(at: query.machine, as: .address, isLocal, admits)
            if !own.isEmpty { return slots.newest(of: own) }
            var registered = services(at: query.machine, as: .registrar, isLocal, admits)
            // A heartbeat is not meant for a dead predecessor. Any other request may come from a
            // replica that is shutting down.
            if query.purpose == .heartbeat {
                let latest = slots.newest(of: registered)
                registered.removeAll { [$0] != latest && slots[$0].isCritical }
            }
            if !registered.isEmpty { return registered }
        }
        return []
    }

    /// Rule 2, for a service of rule 1: in another zone, its address may be another machine's.
    private func isOutOfReach(_ slot: Slot, judgingAt wall: WallTime?) -> Bool {
        guard query.purpose == .deregister || query.purpose == .removeCheck else { return false }
        return query.addresses != .unique && !isInZone(slot) && !mayTake(slot, judgingAt: wall)
    }

    /// Rule 2.
    private func foreignServices(judgingAt wall: WallTime?, _ admits: Admits) -> [Slot] {
        let isHeartbeat = query.purpose == .heartbeat
        let isUpdate = query.purpose == .update || query.purpose == .removeCheck
        if query.reach == .machine || isUpdate && query.reach != .any { return [] }
        let all = find(subject, query.addresses == .overlapping, countMax: 2, admits)
        guard let slot = all.first, all.count == 1, let ids = ExternalIDs(slots[slot].content)
        else { return query.reach == .any && !isHeartbeat ? all : [] }
        // Otherwise a repeated deregistration would remove another replica.
        let removed = [Role.address, .registrar].map {
            index.removal(of: name(query.machine, $0), in: slots[slot].key)
        }
        if removed.contains(where: { slots[slot].registered <= $0 }) { return [] }
        if !ids.isDirect, query.purpose != .deregister { return all }
        return !isHeartbeat && mayTake(slot, judgingAt: wall) ? all : []
    }

    /// Whether a request reaches the service of another machine, which must usually be dead.
    private func mayTake(_ slot: Slot, judgingAt wall: WallTime?) -> Bool {
        if query.reach == .any { return true }
        guard let wall else { return false }
        let instance = slots[slot]
        let isWaiting = instance.clientStatus == .waiting
        let mayBeStarting = isWaiting || instance.declared.checks.contains(where: \.startsCritical)
        if mayBeStarting, wall - instance.registered < Self.startTime { return false }
        return isWaiting || instance.isCritical
    }

    /// Rule 3. Returns the service that the registration is about.
    func predecessors(
        at address: [UInt8], isAlive: (Slot) -> Bool, _ result: inout LookupResult, _ admits: Admits
    ) -> [Slot] {
        let isLocal = query.addresses != .unique
        let all = services(at: address, as: .address, isLocal, admits)
        let same = slots.newest(of: all)
        let givenUp = registered(isLocal, admits).filter {
            ExternalIDs(slots[$0].content)?.hosts.first?.elementsEqual(address) == false
                && !isAlive($0)
        }
        let duplicates = all.filter { other in same.contains { isDuplicate(other, of: $0) } }
        result.replaced = (givenUp + duplicates).map { slots[$0] }
        if same.isEmpty, query.addresses == .unknown {
            result.elsewhere = services(at: address, as: .address, false, admits).map { slots[$0] }
        }
        return same
    }

    /// Whether both are one service, which has registered in two zones during a partition.
    private func isDuplicate(_ other: Slot, of slot: Slot) -> Bool {
        query.addresses == .unique && hasSameName(other, as: slot)
    }

    /// Whether two instances have the same app, ID and address, and so differ in their zones.
    private func hasSameName(_ other: Slot, as slot: Slot) -> Bool {
        let (one, two) = (slots[slot].key, slots[other].key)
        return other != slot && app(of: other) == app(of: slot)
            && one.packed[one.hostname.range] == two.packed[two.hostname.range]
    }

    /// All that the machine has with the ID. `isLocal`: only in the caller's zone.
    func allServices(isLocal: Bool, _ admits: Admits) -> [Slot] {
        services(at: query.machine, as: .address, isLocal, admits)
            + services(at: query.machine, as: .registrar, isLocal, admits)
    }

    /// The machine's service in each app, whoever may write it.
    var namesakes: [Instance] {
        var (found, apps) = ([Instance](), Set<AppIndex>())
        for isLocal in passes {
            for role in [Role.address, .registrar] {
                let all = find(name(query.machine, role), isLocal, countMax: .max) { _ in true }
                for slot in all.sorted(by: { slots[$0].registered > slots[$1].registered })
                where apps.insert(app(of: slot)).inserted {
                    found.append(slots[slot])
                }
            }
        }
        return found
    }

    /// The services that the machine has registered with the ID.
    func registered(_ isLocal: Bool, _ admits: Admits) -> [Slot] {
        services(at: query.machine, as: .registrar, isLocal, admits)
            + services(at: query.machine, as: .address, isLocal, admits).filter {
                ExternalIDs(slots[$0].content)?.isDirect == true
            }
    }

    private func services(at host: [UInt8], as role: Role, _ isLocal: Bool, _ admits: Admits)
        -> [Slot]
    {
        find(name(host, role), isLocal, countMax: Self.candidatesMax, admits)
    }

    private func name(_ host: [UInt8], _ role: Role) -> UInt64 {
        index.name(subject, host: host.span, rank: role.rawValue)
    }

    /// `isLocal`: only the services in the caller's zone.
    private func find(_ name: UInt64, _ isLocal: Bool, countMax: Int, _ admits: Admits) -> [Slot] {
        var found: [Slot] = []
        for slot in index.slots(of: name) where found.count < countMax {
            if isLocal, !isInZone(slot) { continue }
            if admits(apps[Int(app(of: slot))].key) { found.append(slot) }
        }
        return found
    }

    private func app(of slot: Slot) -> AppIndex { slots[Int(slot)].app }

    private func isInZone(_ slot: Slot) -> Bool {
        let key = slots[slot].key
        return key.packed[key.zone.range].elementsEqual(zone)
    }

    /// For each pass of a search, whether it is limited to the caller's zone.
    private var passes: [Bool] {
        switch query.addresses {
        case .unique: [false]
        case .unknown: [true, false]
        case .overlapping: [true]
        }
    }
}
