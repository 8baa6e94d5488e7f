import DiscoveryCore

/// Checks that an instance loses its protection only to another one of its app and zone, and that
/// this one replaces no second instance. Providers never share an address here.
final class ReplacementChecker: Checker {
    let name = "replacements"

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    private var replaced: Set<Place> = []
    private var successors: Set<Place> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .noted(let host, let note) = observation else { return nil }
        func place(_ key: InstanceKey) -> Place {
            Place(host: host.index, incarnation: host.incarnation, key: key)
        }
        switch note {
        case .added(let instance):
            successors.remove(place(instance.key))
            replaced.remove(place(instance.key))
        case .takenOver(let old, let new):
            replaced.insert(place(old))
            let what = "\(host.name) lets \(Names.text(new)) replace \(Names.text(old))"
            let homes = [old, new].map { $0.packed[..<$0.hostname.range.lowerBound].dropLast() }
            if homes[0] != homes[1] || old == new { return what }
            if !successors.insert(place(new)).inserted { return what + ", and another before" }
        case .evicted(let key, _, uncounted: .replaced) where !replaced.contains(place(key)):
            return "\(host.name) evicted \(Names.text(key)) as replaced, and names no successor"
        default: break
        }
        return nil
    }
}
