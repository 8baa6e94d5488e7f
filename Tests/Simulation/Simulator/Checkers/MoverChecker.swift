import DiscoveryCore

/// Checks that a node removes a `Mover` only if that service has moved away, and that no node holds
/// such a service beside both signs of its move.
final class MoverChecker: Checker {
    let name = "movers"
    let seesSteps = true

    /// By the clock of the node that has taken each registration.
    private var registered: [Mover: WallTime] = [:]

    private var hasMoved: Bool {
        guard let old = registered[.old], let moved = registered[.moved],
            let taker = registered[.taker]
        else { return false }
        return moved > old && taker - old >= TimeSpan.minute
    }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(_, .added(let instance)):
            if let service = service(instance.key) { registered[service] = instance.registered }
        case .noted(let host, .removed(let key)):
            guard let service = service(key), service != .old || !hasMoved else { break }
            return "\(host.name) removes the living service \(Names.text(key))"
        case .stepped(let host) where hasMoved:
            let held = [Mover.old, .moved, .taker].compactMap { world.instance($0.key, on: host) }
            if held.count == 3 { return "\(host.name) lists a service at another app's port" }
        default: break
        }
        return nil
    }

    private func service(_ key: InstanceKey) -> Mover? { Mover.allCases.first { $0.key == key } }
}
