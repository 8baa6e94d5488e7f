import DiscoveryCore

/// Checks that no store of a `LateStore` is loaded too early or set aside, and that the replaced
/// instance stays out.
final class LateStoreChecker: Checker {
    let name = "late-store"

    func see(_ observation: Observation, _ world: World) -> String? {
        let hasSeedName = LateStore.hasSeedName(world.options)
        switch observation {
        case .judged(let host, let verdict):
            if verdict != .load { return "\(host.name) refuses a good store" }
            if hasSeedName, world.hosts.count(where: \.isRunning) == 1 {
                return "\(host.name) loads an old store before any peer has started"
            }
        case .ended:
            for host in world.hosts {
                let kept = world.hosts.map(Backstory.heirloom)
                if let lost = kept.first(where: { world.instance($0, on: host) == nil }) {
                    return "\(host.name) lacks \(Names.text(lost))"
                }
                let tool = world.instance(LateStore.tool, on: host)
                if !hasSeedName, tool?.declared.lifetime == .permanent {
                    return "\(host.name) lists a permanent instance that a lease has replaced"
                }
            }
        default: break
        }
        return nil
    }
}
