import DiscoveryCore

/// Checks that in the end every node holds each instance that renews, with the status that its
/// client wants.
final class LiveChecker: Checker {
    let name = "live"

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .ended = observation else { return nil }
        for provider in world.providers
        where provider.state == .alive && world.now - provider.lastRenewal < world.options.lease {
            for host in world.hosts where host.own != nil {
                guard let held = world.instance(provider.key, on: host) else {
                    return "\(host.name) does not hold \(Names.text(provider.key)), which renewed "
                        + "\(Trace.text(world.now - provider.lastRenewal)) s ago"
                }
                if held.ownStatus != provider.status {
                    return "\(host.name) holds \(Names.text(provider.key)) as \(held.ownStatus)"
                }
            }
        }
        return nil
    }
}
