import DiscoveryCore

/// Checks that all nodes of this project hold the same, once the faults have been over for a while.
final class ConvergenceChecker: Checker {
    let name = "convergence"

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .mustHaveConverged: compare(world)
        // If a lease has just run out, one node evicts the instance before the others.
        case .ended where world.freeTime(since: world.lastChange) > world.options.convergenceBound:
            compare(world)
        default: nil
        }
    }

    private func compare(_ world: World) -> String? {
        let own = world.hosts.filter { $0.own != nil }
        guard let first = own.first else { return "no node of ours is running" }
        // No lease would end a difference about a tenant whose deregistration has been lost.
        let apps =
            (0..<world.options.apps).map(Names.app) + [Names.nodesApp]
            + (world.options.isGuaranteed
                ? [Tenant.app, Tenant(0, world.options).recordKey.app] : [])
        for app in apps {
            let reference = world.look(at: app, on: first)
            for other in own.dropFirst() {
                let view = world.look(at: app, on: other)
                if let what = difference(reference, view, app, first, other, world) {
                    return what
                }
            }
        }
        return nil
    }

    private func difference(
        _ left: Look?, _ right: Look?, _ app: AppKey, _ leftHost: Host, _ rightHost: Host,
        _ world: World
    ) -> String? {
        let lefts = left?.instances ?? []
        let rights = right?.instances ?? []
        let keys = (lefts + rights).map(\.key)
        var isAgeEqual = true
        let pair = "\(leftHost.name) and \(rightHost.name) differ in \(Names.text(app)): "
        for key in keys {
            let one = lefts.first { $0.key == key }
            let two = rights.first { $0.key == key }
            // `CrashChecker` and `HealthChecker` say what nodes must show of health.
            if one?.health != two?.health || states(one) != states(two) { isAgeEqual = false }
            if machineHealth(one) != machineHealth(two) { isAgeEqual = false }
            if one?.liveness != two?.liveness { isAgeEqual = false }
            // A drain ends later by the time that it has spent on a thin link.
            if world.options.faults.contains(.thinLinks), one?.isDrained != two?.isDrained {
                isAgeEqual = false
            }
            // The clocks of two nodes reach a tick of a warm-up at different times.
            if let one, let two, one.shapedWeight != nil,
                ShapingChecker.mayWarmUp(one, at: leftHost, world)
                    || ShapingChecker.mayWarmUp(two, at: rightHost, world)
            {
                isAgeEqual = false
            }
            if one?.content.markedState != two?.content.markedState { isAgeEqual = false }
            // The digest covers everything that is compared. The text below is only for people.
            if one?.digest == two?.digest { continue }
            // Each node finds out by itself that the lease of an instance has run out.
            let held = max(one?.version ?? .min, two?.version ?? .min)
            if hasStopped(key, held, world) {
                isAgeEqual = false
            } else {
                return pair + "\(Names.text(key)) \(text(one)) and \(text(two))"
            }
        }
        if isAgeEqual, let left, let right, LatestTimestamp.differ(left.latest, right.latest) {
            return pair + "latest_timestamp \(Trace.version(left.latest)) and "
                + Trace.version(right.latest)
        }
        return nil
    }

    /// Whether the client of an instance has stopped its heartbeats, so that nodes may differ about
    /// it. `held`: the newer one of the versions that the two nodes hold.
    private func hasStopped(_ key: InstanceKey, _ held: RecordVersion, _ world: World) -> Bool {
        guard let provider = world.providers.first(where: { $0.key == key }) else { return false }
        // All nodes must know of an acknowledged deregistration, as long as the node that took it
        // remembers it. But a bilibili node whose clock is ahead may have taken a registration with
        // a newer version.
        let last = world.oracle.writes(of: key).max { $0.version < $1.version }
        if let last, last.kind == .cancel, last.isAcknowledged, last.version >= held,
            remembers(last, world)
        {
            return false
        }
        return provider.state != .alive
    }

    private func states(_ instance: Instance?) -> [Health.State] {
        instance?.conditions.health?.results.map(\.state) ?? []
    }

    private func machineHealth(_ instance: Instance?) -> [Health.State] {
        instance?.conditions.machine?.records.map(\.health) ?? []
    }

    private func remembers(_ cancel: SourceWrite, _ world: World) -> Bool {
        let host = world.hosts[cancel.host]
        // So few providers cannot fill the table, and a load test displaces only its own.
        let (faults, providers) = (world.options.faults, world.options.providers)
        let hasRoom = providers <= 30 && faults.isDisjoint(with: [.oldStores, .longOutage])
        return host.isRunning && host.incarnation == cancel.incarnation
            && (hasRoom || host.own?.node.tombstonesDropped == 0)
    }

    private func text(_ instance: Instance?) -> String {
        guard let instance else { return "missing" }
        let digest = Names.signature(instance.content, instance.status)
        return "\(Trace.version(instance.version)) \(instance.ownStatus) "
            + (instance.isDrained ? "drained " : "")
            + String(digest % 65_536, radix: 16)
    }
}
