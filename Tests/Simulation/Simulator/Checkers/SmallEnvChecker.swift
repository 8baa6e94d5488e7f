import DiscoveryCore

/// Checks that the loss of one or two machines starts no self-preservation where their instances
/// are fewer than half, and that no budget delays their eviction.
final class SmallEnvChecker: Checker {
    let name = "small-env"
    let seesSteps = true

    private static let slack = 5 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(let host, .protectionEntered(let scope, let overdue, let expected, _))
        where areFewLost(in: scope.zone, world):
            return "\(host.name) begins self-preservation for \(overdue) of \(expected) instances, "
                + "which are on at most two machines"
        case .stepped(let host):
            let deadline = world.now - world.options.lease - Self.slack
            let kept = world.providers.first {
                $0.hasBeenOff && $0.lastSign < deadline && world.instance($0.key, on: host) != nil
            }
            guard let kept, world.hosts.allSatisfy({ areFewLost(in: $0.zoneName, world) }) else {
                return nil
            }
            return "\(host.name) keeps \(Names.text(kept.key)) after its lease, although at most "
                + "two machines are lost"
        default: return nil
        }
    }

    /// `zone`: nil for the whole env.
    private func areFewLost(in zone: String?, _ world: World) -> Bool {
        let all = world.providers.filter { zone == nil || Host.zoneName($0.zone) == zone }
        let lost = all.count { $0.state != .alive }
        return lost == 0 || 2 * lost < all.count
    }
}
