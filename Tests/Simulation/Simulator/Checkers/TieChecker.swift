import DiscoveryCore

/// Checks that the order of arrival does not decide between two contents with one version: if a
/// node has replaced the first by the second, no node replaces the second by the first.
final class TieChecker: Checker {
    let name = "ties"

    private struct Decision: Hashable {
        let key: InstanceKey
        let version: RecordVersion
        let loser: [UInt8]
        let winner: [UInt8]
    }

    /// By host: the instances as their last writes have left them.
    private var held: [Int: [InstanceKey: Instance]] = [:]
    private var decisions: Set<Decision> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(let host, .added(let new)): held[host.index, default: [:]][new.key] = new
        case .noted(let host, .replaced(let new)):
            guard let old = held[host.index, default: [:]].updateValue(new, forKey: new.key),
                old.version == new.version, old.content != new.content
            else { return nil }
            let (before, after) = (old.content.packed, new.content.packed)
            decisions.insert(
                Decision(key: new.key, version: new.version, loser: before, winner: after))
            let opposite = Decision(
                key: new.key, version: new.version, loser: after, winner: before)
            guard decisions.contains(opposite) else { return nil }
            return
                "\(host.name) lets the content of \(Names.text(new.key)) win that has lost before"
        default: break
        }
        return nil
    }
}
