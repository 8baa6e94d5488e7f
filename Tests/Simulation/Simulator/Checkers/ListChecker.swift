import DiscoveryCore

/// Checks that in a healthy network no consumer is given a list that lacks an instance that renews.
final class ListChecker: Checker {
    let name = "lists"
    /// How long it takes until a write is on all nodes, also on one that has just found the others.
    private static let spreading = 2 * TimeSpan.second

    /// When a client last changed something that consumers see of an instance.
    private var changed: [InstanceKey: TimeSpan] = [:]
    /// When there was last no node running, so that everything was forgotten.
    private var forgotten = TimeSpan.min

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        // Also at a start, because an answer may still have been under way when the last node
        // stopped.
        case .stopped, .started:
            // `blackouts` restarts all nodes on purpose, to show what consumers miss then.
            let isDown = !world.hosts.contains { $0.isRunning && $0.isListening }
            if isDown, !world.options.faults.contains(.blackouts) { forgotten = world.now }
        case .received(_, _, let request): note(request, world)
        case .answered(let host, _, let request, .apps(let views, missing: _)):
            return judge(views, request, host, world)
        default: break
        }
        return nil
    }

    private func note(_ request: PendingRequest, _ world: World) {
        guard case .client(let client) = request.request else { return }
        switch client {
        case .register(let registration): changed[registration.key] = world.now
        case .cancel(let key): changed[key] = world.now
        case .set(let change): changed[change.key] = world.now
        case .renew, .poll: break
        }
    }

    private func judge(
        _ views: [AppView], _ request: PendingRequest, _ host: Host, _ world: World
    ) -> String? {
        guard world.options.bilibiliNodes.isEmpty, world.options.script.isEmpty,
            world.options.faults.isSubset(of: FaultKind.harmlessToNetwork),
            case .client(.poll(let app, _, let zone, hold: _)) = request.request,
            let view = views.first,
            // After a pause a node must first be told what it missed.
            world.now > host.resumed + ListChecker.spreading
        else { return nil }
        let listed = Set(view.zones.flatMap { $0.rows.map(\.instance.key) })
        for provider in world.providers where provider.app == app && !listed.contains(provider.key)
        {
            let isInZone =
                zone.isEmpty
                || provider.key.packed[provider.key.zone.range].elementsEqual(zone.utf8)
            let isSettled =
                provider.operation == nil && provider.state == .alive && provider.status == .up
                && changed[provider.key] ?? .max < world.now - ListChecker.spreading
                && provider.lastRenewal > max(forgotten, world.now - world.options.lease / 2)
            if isInZone, isSettled {
                return
                    "\(host.name) gave a list of app.\(app) without \(Names.text(provider.key)), "
                    + "which renewed \(Trace.text(world.now - provider.lastRenewal)) s before"
            }
        }
        return nil
    }
}
