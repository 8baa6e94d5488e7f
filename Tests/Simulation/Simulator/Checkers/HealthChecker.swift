import DiscoveryCore

/// Checks declared checks and permanent instances, once the faults have been over for a while.
///
/// One node checks each instance, in its zone if that has such a node. All nodes show it as
/// critical if its service fails, and as up if not: bilibili nodes too. No
/// node takes the status that it has told those for the client's. A permanent instance is
/// everywhere, and is renewed at bilibili nodes.
final class HealthChecker: Checker {
    let name = "health"

    /// How long indirect checks may go on after the end of the partition.
    private static let aftermath = 45 * TimeSpan.second

    /// By provider: the hosts that have checked it since the nodes had to agree, and when last.
    private var checkers: [Int: [Int: TimeSpan]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .checked(let host, let provider) where world.phase == .settled:
            checkers[provider, default: [:]][host.index] = world.now
        case .ended where world.freeTime(since: world.lastChange) > world.options.convergenceBound:
            return world.providers.lazy.compactMap { self.fault(of: $0, world) }.first
        default: break
        }
        return nil
    }

    private func fault(of provider: Provider, _ world: World) -> String? {
        let aware = world.hosts.filter { $0.own != nil }
        let name = Names.text(provider.key)
        guard let held = aware.lazy.compactMap({ world.instance(provider.key, on: $0) }).first
        else {
            return nil
        }
        if provider.neverWaits, held.ownStatus != .up { return "\(name) is stuck at status 2" }
        guard provider.state == .alive || (provider.profile.isPermanent && provider.state == .dead)
        else {
            return nil
        }
        let profile = provider.profile
        // All nodes of the zone check an instance that times out.
        let timesOut =
            profile.service == .hanging || (profile.ttl != nil && provider.state == .dead)
        if profile.probe != nil, !timesOut,
            let what = wrongCheckingNode(provider, among: aware, world)
        {
            return "\(name) \(what)"
        }
        if let host = world.hosts.first(where: { missesRenewals($0, of: provider, aware, world) }) {
            return "\(host.name) gets no renewals of \(name), which is permanent"
        }
        // Only crash detection finds that such an instance has died, and it may have missed that:
        // guarantees.md excepts an instance whose probes have never succeeded.
        if provider.state == .dead, profile.probe == nil, profile.ttl == nil { return nil }
        // Its app may fail open.
        if timesOut, aware.contains(where: { $0.own?.node.healthSummary.isInMassTimeout == true }) {
            return nil
        }
        let fails = timesOut || provider.state == .dead || world.isSick(provider.index)
        let others = aware.first.flatMap {
            world.look(at: Names.app(provider.app), statuses: 1, on: $0)
        }
        // bilibili nodes repair nothing among themselves, so one that is not compared may miss a
        // write.
        for host in world.hosts
        where !host.isBilibili || aware.contains(where: { $0.zone == host.zone }) {
            // bilibili nodes are not kept up to date on an instance whose TTL has expired.
            let isOlder = !aware.contains { $0 === host }
            if isOlder, provider.state == .dead, profile.ttl != nil { continue }
            guard let status = status(of: provider.key, on: host, world) else {
                if provider.state == .alive || profile.removeAfter != nil { continue }
                return "\(host.name) lacks \(name), which is permanent"
            }
            // Nobody tells bilibili nodes of an app in which no instance takes traffic.
            if isOlder, fails, others == nil, !world.options.bilibiliNodes.isEmpty { continue }
            // `TrafficChecker` judges who is evacuated.
            let evacuation = (world.instance(provider.key, on: host) ?? held).exclusion
            if status != (fails || held.isDrained || evacuation != nil ? .waiting : held.ownStatus)
            {
                return
                    "\(host.name) shows \(name) as \(status), which \(fails ? "fails" : "passes")"
            }
        }
        return nil
    }

    /// The eviction that follows would seldom be seen: it comes late, and a comparison repairs it.
    private func missesRenewals(
        _ host: Host, of provider: Provider, _ aware: [Host], _ world: World
    ) -> Bool {
        guard provider.profile.isPermanent, provider.profile.ttl == nil,
            aware.contains(where: { $0.zone == host.zone }),
            let renewed = host.bilibili?.instances[provider.key]?.renewed
        else { return false }
        return host.clock.moment(at: world.now).wall - renewed > 2 * BilibiliNode.renewalInterval
    }

    private func wrongCheckingNode(_ provider: Provider, among aware: [Host], _ world: World)
        -> String?
    {
        guard let all = checkers[provider.index] else { return "is checked by no node" }
        // A delayed request still starts indirect checks.
        let delay = world.options.faults.contains(.delays) ? world.options.slowestDelay : .zero
        let hosts = Set(all.filter { $1 > world.partitionEndedAt + delay + Self.aftermath }.keys)
        if hosts.count > 1 { return "is checked by \(hosts.count) nodes" }
        let zone = String(decoding: provider.key.packed[provider.key.zone.range], as: UTF8.self)
        let near = aware.filter { $0.zoneName == zone }.map(\.index)
        return near.isEmpty || hosts.isSubset(of: near) ? nil : "is checked from another zone"
    }

    private func status(of key: InstanceKey, on host: Host, _ world: World) -> InstanceStatus? {
        host.bilibili.map { $0.instances[key]?.status } ?? world.instance(key, on: host)?.status
    }
}
