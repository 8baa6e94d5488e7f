internal import DiscoveryJSONAndForms
internal import DiscoveryModel

/// The instances of an app at one moment.
public struct Snapshot: Sendable, Equatable {
    public let appID: String
    /// The instances that take traffic, ordered by zone and hostname.
    public let instances: [Instance]
    /// The registry's timestamp of the app, in nanoseconds. It grows with each change at one node.
    /// Another node may have a different timestamp for the same list.
    public let latestTimestamp: Int64
    /// The shares of the zones, by the caller's zone, from the operator's scheduler file.
    let schedule: [String: [String: Int64]]

    /// Creates a snapshot from instances in any order. Those that take no traffic are left out.
    public init(appID: String, instances: [Instance]) {
        self.init(
            appID: appID,
            instances: instances.filter { $0.status == .up }
                .sorted { ($0.zone, $0.hostname) < ($1.zone, $1.hostname) },
            latestTimestamp: 0, schedule: [:])
    }

    init(
        appID: String, instances: [Instance], latestTimestamp: Int64,
        schedule: [String: [String: Int64]]
    ) {
        self.appID = appID
        self.instances = instances
        self.latestTimestamp = latestTimestamp
        self.schedule = schedule
    }

    /// An instance with its final weight. Its part of the requests is this weight divided by the
    /// sum of all weights.
    public struct Weighted: Sendable, Equatable {
        public let instance: Instance
        /// From 1 to 2^31 - 1.
        public let weight: Int
    }

    /// The instances that a caller in `zone` uses, with their weights.
    ///
    /// The operator's schedule decides, if it has a rule for the zone that leads to an instance.
    /// Otherwise the caller uses the instances of its own zone, or all instances if its zone has
    /// none. The registry's own `/discovery/balance` follows the same rules.
    public func balanced(for zone: String) -> [Weighted] {
        var zones: [(name: String, instances: [Instance])] = []
        for instance in instances {
            if zones.last?.name.exact == instance.zone.exact {
                zones[zones.count - 1].instances.append(instance)
            } else {
                zones.append((instance.zone, [instance]))
            }
        }
        let (_, finals) = Balancing.weights(
            of: zones.map { $0.instances.map(\.ownWeight) },
            shares: schedule[zone].map { shares in zones.map { max(0, shares[$0.name] ?? 0) } },
            own: zones.firstIndex { $0.name.exact == zone.exact })
        var weighted: [Weighted] = []
        for (group, weights) in zip(zones, finals) {
            for (instance, weight) in zip(group.instances, weights) where weight > 0 {
                weighted.append(Weighted(instance: instance, weight: Int(weight)))
            }
        }
        return weighted
    }

    /// Ignores timestamps: another node has other ones for the same list.
    func differs(from other: Snapshot?) -> Bool {
        guard let other, schedule == other.schedule, instances.count == other.instances.count
        else { return true }
        return !zip(instances, other.instances).allSatisfy { $0.isSame(as: $1) }
    }

    func filtered(_ isWanted: (Instance) -> Bool) -> Snapshot {
        Snapshot(
            appID: appID, instances: instances.filter(isWanted),
            latestTimestamp: latestTimestamp, schedule: schedule)
    }
}

extension Instance {
    /// Whether both are equal, apart from their timestamps.
    fileprivate func isSame(as other: Instance) -> Bool {
        hostname.exact == other.hostname.exact && zone.exact == other.zone.exact
            && addresses == other.addresses
            && metadata == other.metadata && version == other.version && region == other.region
            && status == other.status && env == other.env && appID == other.appID
    }

    fileprivate var ownWeight: Int64 { Balancing.weight((metadata["weight"] ?? "").utf8.span) }
}
