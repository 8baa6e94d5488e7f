import DiscoveryCore

/// "The end of a partition does no harm": a node that rightly lists an instance when the partition
/// ends never drops it afterwards. `UnearnedChecker` looks the other way.
///
/// A node that has restarted from its store may list a deregistered instance until a peer has sent
/// the deregistration.
final class PartitionEndChecker: Checker {
    let name = "partition-end"
    let seesSteps = true

    /// Room for the calls between nodes, and for the wait after one has come or gone.
    private static let slack = 12 * TimeSpan.second
    private let facts: Facts
    /// By host: the providers that it has to go on listing.
    private var owed: [Set<Int>] = []
    /// By host: when a mass time-out last ended there. From then on it decides about unreachable
    /// instances anew.
    private var reprieveEnds: [Int: TimeSpan] = [:]
    /// By app: when one of its instances last came or went at any node. That may end its failing
    /// open.
    private var lastChanges: [Int: TimeSpan] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(let host, .massTimeout(isOn: false, _, _)):
            reprieveEnds[host.index] = world.now
        case .willHeal:
            owed = world.hosts.map { host in
                Set(world.providers.filter { isRightlyListed($0, at: host, world) }.map(\.index))
            }
        case .stepped where owed.isEmpty:
            for change in facts.changes { lastChanges[change.provider.app] = world.now }
        case .stepped(let host):
            for change in facts.changes
            where change.from == .up && owed[host.index].contains(change.provider.index) {
                guard facts.wellSince[change.provider.index] ?? .max < world.partitionEndedAt else {
                    continue
                }
                if hasTakenEarlierWithdrawal(of: change.provider, at: host, world) { continue }
                return "\(host.name) drops \(Names.text(change.provider.key)), which is healthy, "
                    + "\(Trace.text(world.now - world.partitionEndedAt)) s after the partition"
            }
        default: break
        }
        return nil
    }

    /// Whether the node holds a status 2 that the provider has set, and has since ended. Such a
    /// node is catching up, as guarantees.md allows.
    private func hasTakenEarlierWithdrawal(of provider: Provider, at host: Host, _ world: World)
        -> Bool
    {
        guard let held = world.instance(provider.key, on: host), held.ownStatus == .waiting else {
            return false
        }
        return world.oracle.writes(of: provider.key).contains { $0.version > held.version }
    }

    /// False if the node is about to take the instance out, for a reason that was true.
    /// guarantees.md lets a node that is catching up be wrong briefly.
    private func isRightlyListed(_ provider: Provider, at host: Host, _ world: World) -> Bool {
        let profile = provider.profile
        let settled =
            world.now - world.recovery(of: provider) - world.detection(of: provider) - Self.slack
        guard facts.listings[host.index][provider.index] == .up,
            facts.servingSince[host.index] ?? .max < settled,
            facts.wellSince[provider.index] ?? .max < settled
        else { return false }
        // The node has missed a deregistration, which may arrive before the registration that
        // followed it. An update that the node has taken since does not outlive the deregistration.
        let instance = world.instance(provider.key, on: host)
        let (held, registered) = (instance?.version ?? .min, instance?.registered ?? .min)
        let writes = world.oracle.writes(of: provider.key)
        let cancels = writes.filter { $0.kind == .cancel }.map(\.version)
        if cancels.contains(where: { $0 >= held || $0.time > registered }) { return false }
        // The provider has moved to another zone, and that write is still behind a thin link. So
        // the node asks the former zone for the heartbeats.
        if world.options.faults.contains(.thinLinks), !profile.isPermanent,
            Set(writes.filter { $0.version >= held }.map { world.hosts[$0.host].zone }).count > 1
        {
            return false
        }
        // The node lists a process that has crashed, and may learn of that before the restart.
        if world.hasPorts, provider.process.hasEverEnded,
            writes.contains(where: { $0.version == held && $0.time < provider.process.started })
        {
            return false
        }
        if facts.pathSince(from: host, to: provider, world) ?? .max < settled { return true }
        // Without a path, a lease may be running out.
        guard profile.isPermanent else { return false }
        // What is still listed after so long a time is kept by failing open, or because no node of
        // its zone is reachable.
        guard facts.reachesZoneNode(host, of: provider, world) else {
            return facts.lastRewiring < settled
        }
        return facts.lastRewiring < settled - profile.decision
            && reprieveEnds[host.index] ?? .zero < settled - (profile.ttl ?? 0) * TimeSpan.second
            && lastChanges[provider.app] ?? .zero < settled - (profile.ttl ?? .zero)
                * TimeSpan.second
    }
}
