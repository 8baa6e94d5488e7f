import DiscoveryCore

/// Checks that an instance loses its protection only to another one of its app and zone, and that
/// this one replaces no second instance. Providers never share an address here. A living
/// instance is replaced only by one that has started around its last heartbeat, or later.
final class ReplacementChecker: Checker {
    let name = "replacements"

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    private var replaced: Set<Place> = []
    private var successors: Set<Place> = []

    /// By provider: its last call, unless the node may have ended before passing the call on.
    private var calls: [Int: (time: TimeSpan, host: Host)] = [:]

    /// With these faults alone, the clocks agree and each heartbeat reaches all running nodes.
    private static let transparent = Set(
        FaultKind.ofCrashes + [.kills, .stores, .drift, .releases])
    private static let slack = 2 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        if case .called(let host, let index) = observation { calls[index] = (world.now, host) }
        if case .stopped(let host) = observation {
            calls = calls.filter { $1.host !== host || $1.time < world.now - Self.slack }
        }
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
            if startedEarlier(new, than: old, host, world) { return what + ", which lives" }
            if !successors.insert(place(new)).inserted { return what + ", and another before" }
        case .evicted(let key, _, uncounted: .replaced) where !replaced.contains(place(key)):
            return "\(host.name) evicted \(Names.text(key)) as replaced, and names no successor"
        default: break
        }
        return nil
    }

    /// Only an instance of a later generation may overlap with its predecessor, by one heartbeat.
    private func startedEarlier(
        _ new: InstanceKey, than old: InstanceKey, _ host: Host, _ world: World
    ) -> Bool {
        guard world.options.faults.isSubset(of: Self.transparent),
            let index = world.providerIndexes[old], world.providers[index].state == .alive,
            let call = calls[index], call.time < world.now - Self.slack,
            let start = world.instance(new, on: host)?.upSince,
            let oldStart = world.instance(old, on: host)?.upSince
        else { return false }
        let overlap = start - oldStart > world.options.lease ? world.options.lease / 3 : .zero
        return host.clock.moment(at: call.time).wall - start > overlap + Self.slack
    }
}
