import DiscoveryCore

/// Checks that every consumer has the present list in the end, so that no wake-up was lost.
final class WatcherChecker: Checker {
    let name = "watchers"

    func see(_ observation: Observation, _ world: World) -> String? {
        // Behind a balancer a list may come from a node that is ahead. Then the next poll is told
        // of the present list only at its deadline.
        let isBalanced = world.options.faults.contains(.balancer)
        let patience = TimeSpan.second + (isBalanced ? 2 * world.options.pollHold : .zero)
        guard case .ended = observation, world.now - world.lastChange > patience else { return nil }
        for watcher in world.watchers {
            let host = world.hosts[watcher.host]
            // If the last instance went while the watcher was not polling, it is not told of the
            // empty list.
            guard
                let look = world.look(
                    at: Names.app(watcher.app), zone: watcher.zone, statuses: 1, on: host)
            else { continue }
            if watcher.signature != Names.signature(look) {
                let zone = watcher.zone.isEmpty ? "" : " in \(watcher.zone)"
                return "w\(watcher.index) at \(host.name) has not seen the last of "
                    + "app.\(watcher.app)\(zone): it has \(Trace.version(watcher.latest)), "
                    + "there is \(Trace.version(look.latest))"
            }
        }
        return nil
    }
}
