import DiscoveryCore

/// Checks that the loss of one or two machines starts no self-preservation where their instances
/// are fewer than half, and that no budget delays their eviction.
final class SmallEnvChecker: Checker {
    let name = "small-env"
    let seesSteps = true

    private static let slack = 5 * TimeSpan.second

    /// Whether half of the env or of a zone has been overdue at some node.
    private var isHalfLost = false

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(let host, .protectionEntered(_, let overdue, let expected, _)):
            isHalfLost = 2 * overdue >= expected
            if isHalfLost { return nil }
            return "\(host.name) begins self-preservation for \(overdue) of \(expected) instances, "
                + "which are on at most two machines"
        case .stepped(let host) where !isHalfLost:
            let deadline = world.now - world.options.lease - Self.slack
            let kept = world.providers.first {
                $0.hasBeenOff && $0.lastSign < deadline && world.instance($0.key, on: host) != nil
            }
            return kept.map {
                "\(host.name) keeps \(Names.text($0.key)) after its lease, although at most two "
                    + "machines are lost"
            }
        default: return nil
        }
    }
}
