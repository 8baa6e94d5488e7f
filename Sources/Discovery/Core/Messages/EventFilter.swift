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
/// in its zone or on its machine at present.
struct EventMatcher {
    private let filter: EventFilter
    /// The instances of the filter's app.
    private let groups: [ZoneGroup]
    /// The hashes of their machines, once an event has needed them.
    private var machines: Set<UInt64>?

    init(_ filter: EventFilter, groups: [ZoneGroup]) {
        (self.filter, self.groups) = (filter, groups)
    }

    var instancesVisited: Int { machines == nil ? 0 : groups.reduce(0) { $0 + $1.count } }

    mutating func matches(_ event: borrowing Event) -> Bool {
        guard event.time > filter.since, filter.kinds.isEmpty || filter.kinds.contains(event.kind)
        else { return false }
        guard event.kind.isOfRule else { return matches(event.key) }
        guard filter.hostname.isEmpty, let subject = event.subject else { return false }
        let isOfAllApps = filter.appid.isEmpty
        switch subject {
        case .drain, .shares, .spillOver, .schedule, .split, .warmUp: return matches(event.key)
        case .envSpillOver(let env), .envWarmUp(let env):
            return (filter.env.isEmpty || filter.env == env) && (isOfAllApps || !groups.isEmpty)
        case .zone(let zone): return isOfAllApps || groups.contains { $0.name == zone }
        case .machine(let host, _): return isOfAllApps || hasInstance(on: host)
        }
    }

    private func matches(_ key: InstanceKey) -> Bool {
        let packed = key.packed.span
        return
            (filter.appid.isEmpty || filter.appid.holdsSame(as: packed.extracting(key.appid.range)))
            && (filter.env.isEmpty || filter.env.holdsSame(as: packed.extracting(key.env.range)))
            && (filter.hostname.isEmpty
                || filter.hostname.holdsSame(as: packed.extracting(key.hostname.range)))
    }

    private mutating func hasInstance(on host: [UInt8]) -> Bool {
        let known = machines ?? groups.machines()
        machines = known
        return known.contains(Evacuations.hash(of: host))
    }
}

extension [ZoneGroup] {
    /// The hashes of the names and addresses of the instances. Stops once there are `countMax`.
    func machines(countMax: Int = .max) -> Set<UInt64> {
        var hashes: Set<UInt64> = []
        for member in lazy.flatMap(\.members) {
            if hashes.count >= countMax { break }
            let instance = member.instance
            Evacuations.forEachMachine(of: instance.key, instance.content) { hashes.insert($0) }
        }
        return hashes
    }
}
