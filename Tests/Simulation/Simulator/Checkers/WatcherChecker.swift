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
            guard
                let look = world.look(
                    at: Names.app(watcher.app), zone: watcher.zone, statuses: 1, on: host)
            else {
                guard missesEmptyList(watcher, world) else { continue }
                return "w\(watcher.index) at \(host.name) keeps instances of the empty "
                    + "app.\(watcher.app)"
            }
            if watcher.signature != Names.signature(look) {
                let zone = watcher.zone.isEmpty ? "" : " in \(watcher.zone)"
                return "w\(watcher.index) at \(host.name) has not seen the last of "
                    + "app.\(watcher.app)\(zone): it has \(Trace.version(watcher.latest)), "
                    + "there is \(Trace.version(look.latest))"
            }
        }
        return nil
    }

    /// sdk-api.md: the empty list may come only at the end of the next poll's wait, and does not
    /// come for a timestamp of 0.
    private func missesEmptyList(_ watcher: Watcher, _ world: World) -> Bool {
        watcher.hasInstances && watcher.latest != 0
            && world.now - world.lastChange > 2 * world.options.pollHold + TimeSpan.second
    }
}
