import DiscoveryCore

/// Checks that an instance stays away once a node has evicted it and its heartbeats have stopped:
/// no node takes it in again, and none keeps it. Also checks that an instance that renews is not
/// evicted because a node was paused.
final class DeadChecker: Checker {
    let name = "dead"

    private struct Eviction {
        let host: Host
        let incarnation: Int
        let time: TimeSpan
    }

    /// A renewal or a registration that a node took.
    private struct Sign {
        let host: Host
        let incarnation: Int
        let time: TimeSpan
    }

    /// A dead instance that a host did not hold before.
    private struct Arrival {
        let host: Host
        let key: InstanceKey
        let time: TimeSpan
    }

    private var evictions: [InstanceKey: Eviction] = [:]
    private var signs: [InstanceKey: Sign] = [:]
    private var arrivals: [Arrival] = []

    /// How long a renewal may take to reach all nodes.
    private static let spreading = 2 * TimeSpan.second
    /// How long it may take until a node that took in a dead instance is told that it is dead.
    private static let comparing = 15 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        // bilibili nodes do not tell how old a renewal is.
        guard world.options.bilibiliNodes.isEmpty else { return nil }
        if let what = overdueArrival(world) { return what }
        switch observation {
        case .answered(let host, _, let request, let answer): note(request, answer, host, world)
        case .noted(let host, .evicted(let key, _, _)),
            .noted(let host, .evictedElsewhere(let key, _)):
            if let what = eviction(of: key, host, world) { return what }
            evictions[key] = Eviction(
                host: host, incarnation: host.incarnation, time: world.now)
        case .noted(let host, .added(let instance)):
            let isWhole = world.options.faults.isSubset(of: FaultKind.harmlessToNetwork)
            if isWhole, isDead(instance.key, slack: 10 * TimeSpan.second, world) {
                arrivals.append(Arrival(host: host, key: instance.key, time: world.now))
            }
        case .ended: return leftOver(world)
        default: break
        }
        return nil
    }

    private func note(
        _ request: PendingRequest, _ answer: Outcome, _ host: Host, _ world: World
    ) {
        // Right after a pause, the age of a request is unknown: it may have waited as long as the
        // pause.
        guard Delivery.code(answer) == 0, request.arrived >= host.resumed + TimeSpan.second else {
            return
        }
        let sign = Sign(host: host, incarnation: host.incarnation, time: request.sent)
        switch request.request {
        case .client(.register(let registration)): signs[registration.key] = sign
        case .client(.renew(let key)): signs[key] = sign
        default: break
        }
    }

    // MARK: Dead instances

    private func isDead(_ key: InstanceKey, slack: TimeSpan, _ world: World) -> Bool {
        guard let provider = world.providers.first(where: { $0.key == key }),
            let eviction = evictions[key], eviction.host.isRunning,
            eviction.host.incarnation == eviction.incarnation
        else { return false }
        return eviction.time > provider.lastSign + world.options.lease
            && eviction.time < world.now - DeadChecker.comparing
            && world.now - provider.lastSign > world.options.lease + slack
    }

    private func overdueArrival(_ world: World) -> String? {
        while let first = arrivals.first, first.time + DeadChecker.comparing < world.now {
            arrivals.removeFirst()
            if world.instance(first.key, on: first.host) != nil,
                isDead(first.key, slack: 10 * TimeSpan.second, world)
            {
                return
                    "\(first.host.name) took in \(Names.text(first.key)), \(text(first.key, world))"
            }
        }
        return nil
    }

    private func leftOver(_ world: World) -> String? {
        // If a message was under way for long, the renewal in it looks more recent than it is.
        // guarantees.md names delayed heartbeats.
        let delaying: Set<FaultKind> = [.delays, .slowNodes, .halfOpen, .garbage, .pauses]
        guard world.options.faults.isDisjoint(with: delaying) else { return nil }
        for host in world.hosts where host.own != nil {
            for provider in world.providers where world.instance(provider.key, on: host) != nil {
                let slack = 30 * TimeSpan.second + 2 * world.longestTransit
                if isDead(provider.key, slack: slack, world) {
                    return "\(host.name) still holds \(Names.text(provider.key)), "
                        + text(provider.key, world)
                }
            }
        }
        return nil
    }

    private func text(_ key: InstanceKey, _ world: World) -> String {
        guard let provider = world.providers.first(where: { $0.key == key }),
            let eviction = evictions[key]
        else { return "" }
        return "which ran out at \(eviction.host.name) "
            + "\(Trace.text(world.now - eviction.time)) s ago; its client has not renewed for "
            + "\(Trace.text(world.now - provider.lastSign)) s"
    }

    // MARK: Live instances

    private func eviction(of key: InstanceKey, _ host: Host, _ world: World) -> String? {
        guard world.options.faults.isSubset(of: FaultKind.harmlessToNetwork),
            world.providers.contains(where: { $0.key == key && $0.state == .alive }),
            let sign = signs[key], sign.host.isServing, sign.host.incarnation == sign.incarnation,
            world.now - sign.time < world.options.lease * 2 / 3,
            world.now - sign.time > DeadChecker.spreading
        else { return nil }
        return "\(host.name) evicted \(Names.text(key)), which renewed at \(sign.host.name) "
            + "\(Trace.text(world.now - sign.time)) s before"
    }
}
