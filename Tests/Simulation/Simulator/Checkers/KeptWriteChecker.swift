import DiscoveryCore

/// Checks that no running node lets a `KeptWrite` undo a write that was acknowledged later.
final class KeptWriteChecker: Checker {
    let name = "kept-writes"
    let seesSteps = true

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    /// The number of the last registration that a node has held, and whether it still does.
    private var held: [Place: (number: Int, isPresent: Bool)] = [:]
    private var latestDeregistration: [InstanceKey: Int] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .delivering(let write) where !write.isRegistration:
            latestDeregistration[write.key] = max(
                write.number, latestDeregistration[write.key] ?? 0)
        case .noted(let host, .removed(let key)):
            guard let last = held[Place(host: host.index, incarnation: host.incarnation, key: key)],
                latestDeregistration[key] ?? 0 < last.number
            else { break }
            return "\(host.name) removes registration \(last.number) of \(Names.text(key)), "
                + "although no deregistration is later"
        case .stepped(let host):
            return KeptWrite.keys.lazy.compactMap { self.look(at: $0, on: host, world) }.first
        default: break
        }
        return nil
    }

    private func look(at key: InstanceKey, on host: Host, _ world: World) -> String? {
        let place = Place(host: host.index, incarnation: host.incarnation, key: key)
        guard let number = world.instance(key, on: host).flatMap(KeptWrite.number) else {
            held[place]?.isPresent = false
            return nil
        }
        // Without its tombstone, a node cannot know what has been deregistered.
        if let last = held[place], number < last.number,
            last.isPresent || host.own?.node.tombstonesDropped == 0
        {
            return "\(host.name) goes back from registration \(last.number) of \(Names.text(key)) "
                + "to \(number)"
        }
        held[place] = (number, true)
        return nil
    }
}
