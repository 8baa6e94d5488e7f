import DiscoveryCore

/// Checks the rules for evictions. An instance that renews at a node is not evicted there, and not
/// anywhere once the network is healthy. No node evicts more than its share in any minute, or
/// anything while too many instances are late. No instance stays longer than the ceiling without
/// renewing.
final class LeaseChecker: Checker {
    let name = "leases"
    let seesSteps = true

    private struct Place: Hashable {
        let host: Int
        let key: InstanceKey
    }

    /// When a client last renewed or registered at a host, by the host's monotonic clock.
    private var renewals: [Place: Instant] = [:]
    /// Instances that have renewed at a host, not only registered. Other instances are no reason
    /// for self-preservation when they are overdue.
    private var tried: Set<Place> = []
    /// The step in which a host last removed an instance.
    private var removals: [Place: Int] = [:]
    /// When any node last took a renewal or register of an instance, by the world's time.
    private var signs: [InstanceKey: TimeSpan] = [:]
    private var takers: [InstanceKey: (host: Host, incarnation: Int)] = [:]
    /// For each host, the times of its evictions in the last minute or so, and the number of its
    /// instances.
    private var evictions: [[(time: Instant, isExempt: Bool)]] = []
    private var counts: [Int] = []
    /// The ages of the last heartbeats of the instances that were evicted in this step.
    private var heartbeatAges: [TimeSpan] = []
    private static let percentMax = NodeSettings().evictionPercentMax
    private static let overduePercentMax = NodeSettings().overduePercentMax

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): forget(host, world)
        case .answered(let host, _, let request, let answer):
            if Delivery.code(answer) == 0 { heard(request, host) }
        case .willStep(let host):
            if counts.count != world.hosts.count { reset(world) }
            counts[host.index] = host.own?.node.instanceCount ?? 0
            heartbeatAges = []
        case .stepped(let host): return unprotected(host, world)
        case .noted(let host, let note):
            switch note {
            case .added: counts[host.index] += 1
            case .removed(let key):
                counts[host.index] -= 1
                renewals[Place(host: host.index, key: key)] = nil
                tried.remove(Place(host: host.index, key: key))
                removals[Place(host: host.index, key: key)] = world.stepCount
            case .evictedElsewhere(let key, _), .evicted(let key, _, uncounted: .some):
                // The instance is known to be gone, so this eviction does not count towards the
                // share of a minute.
                counts[host.index] -= 1
                return unrenewed(key, host, world)
            case .evicted(let key, _, _) where key == Neighbour.twinKey:
                // Its env has a share of its own.
                counts[host.index] -= 1
            case .evicted(let key, let age, _):
                if tried.remove(Place(host: host.index, key: key)) != nil {
                    heartbeatAges.append(age)
                }
                return evicted(key, host, world)
            default: break
            }
        case .ended: return outlived(world)
        default: break
        }
        return nil
    }

    private func reset(_ world: World) {
        counts = Array(repeating: 0, count: world.hosts.count)
        evictions = Array(repeating: [], count: world.hosts.count)
    }

    private func forget(_ host: Host, _ world: World) {
        if counts.count != world.hosts.count { reset(world) }
        evictions[host.index] = []
        for provider in world.providers {
            renewals[Place(host: host.index, key: provider.key)] = nil
            tried.remove(Place(host: host.index, key: provider.key))
        }
    }

    private func heard(_ request: PendingRequest, _ host: Host) {
        guard case .client(let client) = request.request else { return }
        switch client {
        case .register(let registration): note(registration.key, request, host)
        case .renew(let key):
            let place = Place(host: host.index, key: key)
            // A renewal that comes together with the registration does not count.
            let time = host.clock.moment(at: request.sent).monotonic
            if let last = renewals[place], time - last >= TimeSpan.second { tried.insert(place) }
            note(key, request, host)
        case .cancel, .set, .poll: break
        }
    }

    private func note(_ key: InstanceKey, _ request: PendingRequest, _ host: Host) {
        // Right after a pause, the age of a request is unknown: it may have waited as long as the
        // pause.
        if request.arrived < host.resumed + TimeSpan.second { return }
        // The answer may have waited for other nodes, and the instance may have been cancelled
        // since. If it is there again, its lease comes from an older renewal.
        let place = Place(host: host.index, key: key)
        if removals[place] ?? 0 < request.step {
            renewals[place] = host.clock.moment(at: request.sent).monotonic
        }
        signs[key] = request.sent
        takers[key] = (host, host.incarnation)
    }

    private func evicted(_ key: InstanceKey, _ host: Host, _ world: World) -> String? {
        unrenewed(key, host, world) ?? tooMany(host, world)
    }

    private func unrenewed(_ key: InstanceKey, _ host: Host, _ world: World) -> String? {
        let now = host.clock.moment(at: world.now).monotonic
        let lease = world.options.lease
        if let renewed = renewals[Place(host: host.index, key: key)], now - renewed < lease {
            return "\(host.name) evicted \(Names.text(key)), which renewed there "
                + "\(Trace.text(now - renewed)) s before"
        }
        // bilibili nodes do not pass on the renewals of instances that are registered in another
        // zone.
        if world.phase == .settled, world.options.bilibiliNodes.isEmpty,
            let provider = world.providers.first(where: { $0.key == key }),
            provider.state == .alive, let sign = signs[key], world.now - sign < lease * 2 / 3,
            // The node that took the renewal may be gone, and the renewal with it.
            let taker = takers[key], taker.host.isRunning,
            taker.host.incarnation == taker.incarnation
        {
            return "\(host.name) evicted \(Names.text(key)) in a whole network, "
                + "\(Trace.text(world.now - sign)) s after it renewed"
        }
        return nil
    }

    /// Checks that the node did not have to protect the instances that it has evicted. They were
    /// late when it decided, so they are added to the late ones.
    private func unprotected(_ host: Host, _ world: World) -> String? {
        guard let own = host.own, heartbeatAges.contains(where: { $0 < world.options.ceiling })
        else {
            return nil
        }
        let counts = own.node.leaseCounts(in: String(decoding: Names.env, as: UTF8.self))
        let overdue = counts.overdue + heartbeatAges.count
        let expected = counts.expected + heartbeatAges.count
        heartbeatAges = []
        if overdue <= max(1, expected * LeaseChecker.overduePercentMax / 100) { return nil }
        // So few instances may be on two machines, which `SmallEnvChecker` judges.
        if overdue <= 2 * world.options.instancesPerMachine, 2 * overdue < expected { return nil }
        // Heartbeats that only wait for a thin link start no self-preservation.
        if world.awaitsHeartbeats(host) { return nil }
        return "\(host.name) evicted while \(overdue) of \(expected) were late"
    }

    private func tooMany(_ host: Host, _ world: World) -> String? {
        let now = host.clock.moment(at: world.now).monotonic
        // The budget does not hold back the instances of two machines in each zone.
        let few = 2 * world.options.instancesPerMachine * world.options.nodes.count
        let overdue = host.own?.node.leaseCounts(in: String(decoding: Names.env, as: UTF8.self))
        let isExempt = overdue?.overdue ?? 0 < few
        // The node counts in whole seconds.
        evictions[host.index].removeAll { now - $0.time > 61 * TimeSpan.second }
        let spent = evictions[host.index].count
        let allowed = max(1, (counts[host.index] + spent) * LeaseChecker.percentMax / 100)
        counts[host.index] -= 1
        evictions[host.index].append((now, isExempt))
        let inMinute = evictions[host.index].count {
            !$0.isExempt && now - $0.time < TimeSpan.minute
        }
        guard !isExempt, inMinute > allowed else { return nil }
        return "\(host.name) evicted \(inMinute) within a minute, \(allowed) are allowed"
    }

    private func renews(_ key: InstanceKey, _ world: World) -> Bool {
        world.providers.contains { $0.key == key && $0.state == .alive }
    }

    private func outlived(_ world: World) -> String? {
        for host in world.hosts where host.own != nil {
            for app in 0..<world.options.apps {
                if let look = world.look(at: Names.app(app), on: host) {
                    for instance in look.instances {
                        // The checker does not see renewals at bilibili nodes.
                        if renews(instance.key, world) { continue }
                        let provider = world.providers.first { $0.key == instance.key }
                        // After a pause a node starts every lease anew.
                        let sign = max(provider?.lastSign ?? .zero, host.resumed)
                        let age = world.now - sign
                        // Perhaps only one instance per minute may be evicted, so many of them take
                        // their time.
                        let longest = world.options.ceiling + 5 * TimeSpan.minute
                        if age > longest {
                            return
                                "\(host.name) still holds \(Names.text(instance.key)), unrenewed "
                                + "for \(Trace.text(age)) s"
                        }
                    }
                }
            }
        }
        return nil
    }
}
