import DiscoveryCore

/// "Dead instances attract no traffic": an instance whose machine has no power leaves the lists
/// unless its app fails open, keeps no healthy instance out of traffic, and earns no share.
///
/// The world alone says which instances are dead or healthy. From a node the checker reads only
/// what consumers get: statuses and the schedule.
final class DeadTrafficChecker: Checker {
    let name = "dead-traffic"
    let seesSteps = true

    private static let bound = 15 * TimeSpan.second
    /// A node reviews every second whether an app fails open.
    private static let review = 2 * TimeSpan.second
    /// When failing open ends, the nodes check an unreachable instance once more.
    private static let recheck = 5 * TimeSpan.second
    /// The 30 s, and the time that all nodes take to find and tell that they cannot reach the zone.
    private static let zoneLoss = 55 * TimeSpan.second
    private let facts: Facts
    private var nextLook: TimeSpan = .zero
    /// By provider: when a node in a whole network first found its port open after its last
    /// registration. guarantees.md excepts an instance whose probes have never succeeded.
    private var accepted: [Int: TimeSpan] = [:]
    /// By provider: when it last began a write.
    private var written: [Int: TimeSpan] = [:]
    private var drained: Set<InstanceKey> = []
    /// By host and app: the instances that rules keep out, and since when these are the same.
    private var exclusions: [[Int]: (keys: Set<InstanceKey>, since: TimeSpan)] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .ordered(let key, _): drained.insert(key)
        case .wrote(let write):
            guard let index = world.providers.firstIndex(where: { $0.key == write.key }) else {
                break
            }
            written[index] = world.now
            if write.kind != .set { accepted[index] = nil }
        case .probed(let host, let index, .open): noteOpen(index, at: host, world)
        case .checked(let host, let index) where world.providers[index].profile.isPermanent:
            let isOpen = !world.network.isCut(machine: index, from: host)
            if isOpen, world.providers[index].state == .alive { noteOpen(index, at: host, world) }
        case .stepped where world.phase == .faults && world.now >= nextLook:
            nextLook = world.now + TimeSpan.second
            guard world.providers.contains(where: \.isOff) else { break }
            for host in world.hosts where host.isServing {
                for app in 0..<world.options.apps {
                    if let what = judge(app, at: host, world) { return "\(host.name) \(what)" }
                }
            }
        default: break
        }
        return nil
    }

    private func noteOpen(_ index: Int, at host: Host, _ world: World) {
        let isWhole = world.hosts.allSatisfy {
            $0.isServing && ($0 === host || world.network.carriesCalls(from: host, to: $0))
        }
        if isWhole, accepted[index] == nil { accepted[index] = world.now }
    }

    private func judge(_ app: Int, at host: Host, _ world: World) -> String? {
        let all = world.providers.filter { $0.app == app }
        // Instances that a traffic rule keeps out have no part in failing open.
        let excluded = Set(all.map(\.key).filter { world.instance($0, on: host)?.exclusion != nil })
        let known = exclusions[[host.index, app]] ?? ([], .zero)
        let since = known.keys == excluded ? known.since : world.now
        exclusions[[host.index, app]] = (excluded, since)
        let listed = all.filter { facts.listings[host.index][$0.index] == .up }
        let dead = listed.filter { isKnownDead($0, at: host, world) }
        let healthy = all.filter { isHealthy($0, at: host, world) }
        guard !dead.isEmpty, let living = healthy.first else { return nil }
        if dead.count == listed.count {
            return "lists only dead instances, and keeps out \(Names.text(living.key))"
        }
        if world.freeTime(since: since) > Self.review + Self.recheck,
            healthy.count(where: { !excluded.contains($0.key) }) * 4 >= all.count - excluded.count,
            let gone = dead.first(where: { isUnreachable($0, at: host, world) })
        {
            return "lists \(Names.text(gone.key)), whose machine has had no power for "
                + "\(Trace.text(world.now - (gone.offSince ?? .zero))) s"
        }
        guard healthy.contains(where: { facts.listings[host.index][$0.index] == .up }),
            let schedule = world.look(at: Names.app(app), on: host)?.schedule
        else { return nil }
        for zone in Set(dead.map(\.zone)).sorted()
        where dead.count(where: { $0.zone == zone }) == listed.count(where: { $0.zone == zone }) {
            let name = Array(Host.zoneName(zone).utf8)
            if schedule.rules.flatMap(\.shares).contains(where: { $0.zone == name && $0.weight > 0 }
            ) {
                return "gives \(Host.zoneName(zone)) a share of app.\(app), which is dead there"
            }
        }
        return nil
    }

    /// Whether the provider has deserved traffic for long, and the host can know that.
    private func isHealthy(_ provider: Provider, at host: Host, _ world: World) -> Bool {
        let settled = world.now - 45 * TimeSpan.second
        return provider.state == .alive && provider.status == .up
            && provider.profile.service == .healthy && !drained.contains(provider.key)
            && facts.failingSince[provider.index] == nil
            && provider.process.closed.upperBound < settled
            && written[provider.index] ?? .max < settled
            && !facts.isMisdated(provider.key)
            && facts.pathSince(from: host, to: provider, world) ?? .max < settled
    }

    /// Whether the host has had the time to find that the provider is not healthy.
    private func isKnownDead(_ provider: Provider, at host: Host, _ world: World) -> Bool {
        guard provider.isOff else { return false }
        let (profile, calm) = (provider.profile, world.freeTime(since: facts.lastRewiring))
        if world.hosts.allSatisfy({ $0.zone != provider.zone || !$0.isRunning }) {
            return calm > Self.zoneLoss + (profile.patience(usual: world.options.lease) ?? .zero)
        }
        if profile.hasChecks || profile.isPermanent {
            return isUnreachable(provider, at: host, world, after: TimeSpan.minute)
        }
        return calm > (profile.patience(usual: world.options.lease) ?? .zero) + Self.bound
    }

    /// Whether the nodes of its zone can probe the provider, and the time for that has passed.
    private func isUnreachable(
        _ provider: Provider, at host: Host, _ world: World, after more: TimeSpan = .zero
    ) -> Bool {
        let (profile, lease) = (provider.profile, world.options.lease)
        let near = world.hosts.filter { $0.zone == provider.zone && $0.isServing }
        guard let offSince = provider.offSince, facts.reachesZoneNode(host, of: provider, world),
            near.allSatisfy({ facts.holds(provider, at: $0) }), facts.holds(provider, at: host),
            profile.hasChecks || accepted[provider.index] ?? .max < offSince - 3 * TimeSpan.second
        else { return false }
        var time = max(profile.patience(usual: lease) ?? .zero, world.detection(of: provider))
        if profile.hasChecks { time = max(profile.detection, (profile.ttl ?? 0) * TimeSpan.second) }
        // The app fails open until the heartbeats of its other instances have come, and the
        // instance is then checked anew.
        if time < lease { time += lease / 3 + TimeSpan.second * Int(profile.ttl ?? 0) }
        return world.freeTime(since: facts.lastRewiring) > time + Self.bound + more
    }
}
