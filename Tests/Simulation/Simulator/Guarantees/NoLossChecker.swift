import DiscoveryCore

/// "No loss": no node removes a permanent instance that has always been healthy. Every node lists
/// every healthy instance within 5 s of the partition's end, plus one interval of its checks.
final class NoLossChecker: Checker {
    let name = "no-loss"
    let seesSteps = true

    private static let bound = 5 * TimeSpan.second
    private let facts: Facts
    /// By provider: when a node last removed the instance for its failing checks. The provider
    /// learns of the removal at its next heartbeat.
    private var removals: [Int: TimeSpan] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped(let host) = observation else { return nil }
        for change in facts.changes where change.to == .absent {
            let profile = change.provider.profile
            if profile.removeAfter != nil, profile.service == .flaky {
                removals[change.provider.index] = world.now
            }
            guard profile.isPermanent, profile.isSteady, profile.service == .healthy,
                !change.provider.hasBeenOff
            else { continue }
            return "\(host.name) removed \(Names.text(change.provider.key)), which is healthy"
        }
        guard world.phase != .faults, world.now > world.partitionEndedAt + Self.bound,
            world.options.hasPlainLinks
        else { return nil }
        for index in world.providers.indices
        where facts.listings[host.index][index] != .up && facts.wellSince[index] != nil {
            let provider = world.providers[index]
            guard let start = owedSince(provider, world),
                world.freeTime(since: start) > Self.bound + world.recovery(of: provider)
            else { continue }
            return "\(host.name) does not list \(Names.text(provider.key)), which is healthy, "
                + "\(Trace.text(world.now - world.partitionEndedAt)) s after the partition"
        }
        return nil
    }

    /// Nil while the instance need not be listed.
    private func owedSince(_ provider: Provider, _ world: World) -> TimeSpan? {
        var starts = facts.servingSince + [facts.wellSince[provider.index], world.partitionEndedAt]
        // No node can know that an instance lives if none gets its heartbeats.
        if provider.profile.patience(usual: world.options.lease) != nil,
            !world.hosts.contains(where: { host in
                facts.pathSince(from: host, to: provider, world) ?? .max < world.partitionEndedAt
            })
        {
            starts.append(facts.firstHeardAfterPartition[provider.index])
        }
        if let removed = removals[provider.index],
            let patience = provider.profile.patience(usual: world.options.lease)
        {
            starts.append(removed + patience / 3)
        }
        return starts.contains(nil) ? nil : starts.compactMap(\.self).max()
    }
}

extension World {
    /// How long the probes of all nodes may take to find that the provider times out.
    func detection(of provider: Provider) -> TimeSpan {
        let profile = provider.profile
        let isImplicit = hasPorts && profile.isPermanent && !profile.hasChecks
        return isImplicit ? 37 * TimeSpan.second : profile.detection
    }

    /// How long the nodes may take to find that the provider's service is well again.
    func recovery(of provider: Provider) -> TimeSpan {
        let profile = provider.profile
        if profile.probe != nil || !hasPorts { return profile.recovery }
        // The port of a permanent instance is probed, and any other instance ends a crash report by
        // a renewal.
        return profile.patience(usual: options.lease).map { $0 / 3 } ?? 30 * TimeSpan.second
    }
}
