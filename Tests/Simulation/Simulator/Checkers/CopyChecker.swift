import DiscoveryCore

/// Checks after each step that a node lists the `Migrant` once if it holds any record of it, and
/// that the provider's own registration wins.
final class CopyChecker: Checker {
    let name = "copies"
    let seesSteps = true

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped(let host) = observation, let node = host.own else { return nil }
        let held = ([Migrant.key] + Migrant.copies).filter { world.instance($0, on: host) != nil }
        let listed = node.read { $0.held(Migrant.key.app) }?.instances.map(\.key) ?? []
        if listed.count != min(1, held.count) {
            return "\(host.name) lists a provider \(listed.count) times, with \(held.count) records"
        }
        guard held.first == Migrant.key, listed != [Migrant.key] else { return nil }
        return "\(host.name) lists a copy in place of the provider's own registration"
    }
}
