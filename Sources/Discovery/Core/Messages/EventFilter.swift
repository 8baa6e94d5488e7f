/// Which events a reader wants. An empty part fits all.
package struct EventFilter: Sendable {
    package var env: [UInt8]
    package var appid: [UInt8]
    package var hostname: [UInt8] = []
    package var kinds: [Event.Kind]
    /// Only events after this time.
    package var since: WallTime

    package init(
        env: [UInt8] = [], appid: [UInt8] = [], kinds: [Event.Kind] = [], since: WallTime = .min
    ) {
        (self.env, self.appid, self.kinds, self.since) = (env, appid, kinds, since)
    }

    init(_ query: EventQuery) {
        let app = query.app
        self.init(env: app.packed.copy(app.env), appid: app.packed.copy(app.appid))
        (hostname, since) = (query.hostname, query.since)
    }

    package var app: AppKey? { appid.isEmpty ? nil : AppKey(env: env, appid: appid) }
}

/// Applies an `EventFilter`. An evacuation belongs to the events of the apps that have an instance
/// in its zone or on its machine at present. The events of a hostname include the rules that can
/// take its instance out of traffic.
struct EventMatcher {
    private let filter: EventFilter
    /// The instances of the filter's app.
    private let groups: [ZoneGroup]
    /// The hashes of their machines, once an event has needed them.
    private var machines: Set<UInt64>?
    /// The zones of the app, or of the hostname. Events come latest first where there is a
    /// hostname, so the removal of an instance adds its zone before the rules of its lifetime come.
    private var zones: Set<[UInt8]> = []

    init(_ filter: EventFilter, groups: [ZoneGroup]) {
        (self.filter, self.groups) = (filter, groups)
        if filter.hostname.isEmpty {
            zones = Set(groups.map(\.name))
            return
        }
        var hashes: Set = [EvacuationIndex.hash(of: filter.hostname)]
        for group in groups {
            guard let app = filter.app,
                let key = InstanceKey(app, zone: group.name, hostname: filter.hostname),
                let instance = group.find(key)
            else { continue }
            zones.insert(group.name)
            EvacuationIndex.forEachMachine(of: key, instance.content) { hashes.insert($0) }
        }
        machines = hashes
    }

    var instancesVisited: Int { machines == nil ? 0 : groups.reduce(0) { $0 + $1.count } }

    mutating func matches(_ event: borrowing Event) -> Bool {
        guard event.time > filter.since, filter.kinds.isEmpty || filter.kinds.contains(event.kind)
        else { return false }
        let (isOfAllApps, isOfHost) = (filter.appid.isEmpty, !filter.hostname.isEmpty)
        guard event.kind.isOfRule || event.kind.isOfExemption else {
            guard matches(event.key) else { return false }
            if isOfHost { zones.insert(event.key.packed.copy(event.key.zone)) }
            return true
        }
        if isOfHost, zones.isEmpty { return false }
        switch event.subject {
        case nil: return event.kind.isOfExemption && matchesApp(of: event.key)
        case .drain, .shares, .schedule, .split: return matchesApp(of: event.key)
        case .spillOver, .warmUp: return !isOfHost && matchesApp(of: event.key)
        case .envSpillOver(let env), .envWarmUp(let env):
            return !isOfHost && (filter.env.isEmpty || filter.env == env)
                && (isOfAllApps || !groups.isEmpty)
        case .zone(let zone): return isOfAllApps || zones.contains(zone)
        case .machine(let host, _): return isOfAllApps || hasInstance(on: host)
        }
    }

    private func matches(_ key: InstanceKey) -> Bool {
        let packed = key.packed.span
        let hostname = packed.extracting(key.hostname.range)
        return (filter.hostname.isEmpty || filter.hostname.holdsSame(as: hostname))
            && matchesApp(of: key)
    }

    private func matchesApp(of key: InstanceKey) -> Bool {
        let packed = key.packed.span
        return
            (filter.appid.isEmpty || filter.appid.holdsSame(as: packed.extracting(key.appid.range)))
            && (filter.env.isEmpty || filter.env.holdsSame(as: packed.extracting(key.env.range)))
    }

    private mutating func hasInstance(on host: [UInt8]) -> Bool {
        let known = machines ?? groups.machines()
        machines = known
        return known.contains(EvacuationIndex.hash(of: host))
    }
}

extension [ZoneGroup] {
    /// The hashes of the names and addresses of the instances. Stops once there are `countMax`.
    func machines(countMax: Int = .max) -> Set<UInt64> {
        var hashes: Set<UInt64> = []
        for member in lazy.flatMap(\.members) {
            if hashes.count >= countMax { break }
            let instance = member.instance
            EvacuationIndex.forEachMachine(of: instance.key, instance.content) { hashes.insert($0) }
        }
        return hashes
    }
}
