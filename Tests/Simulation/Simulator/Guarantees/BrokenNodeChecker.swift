import DiscoveryCore

/// "A partly broken node does no more harm than a stopped one": no other node has an instance wrong
/// for 30 s longer than it would need with that node off.
final class BrokenNodeChecker: Checker {
    let name = "broken-node"
    let seesSteps = true

    private struct Place: Hashable {
        let host: Int
        let provider: Int
        let isListed: Bool
    }

    private static let bound = 30 * TimeSpan.second
    /// How long the other nodes take to replace a node that is off.
    private static let takeOver = 7 * TimeSpan.second
    private let facts: Facts
    private var nextLook: TimeSpan = .zero
    private var wrongSince: [Place: TimeSpan] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped = observation, world.phase == .faults, world.now >= nextLook else {
            return nil
        }
        nextLook = world.now + TimeSpan.second
        let sound = world.hosts.filter { $0.defect == nil }
        let before = exchange(&wrongSince, with: [:])
        // With the only node of its zone off, no node could judge an instance.
        for provider in world.providers where sound.contains(where: { $0.zone == provider.zone }) {
            for host in sound {
                let isListed = facts.listings[host.index][provider.index] == .up
                guard let usual = timeToMend(provider, isListed: isListed, at: host, world) else {
                    continue
                }
                let place = Place(host: host.index, provider: provider.index, isListed: isListed)
                let since = before[place] ?? world.now
                wrongSince[place] = since
                if world.now - since <= usual + Self.takeOver + Self.bound { continue }
                return "\(host.name) has had \(Names.text(provider.key)) wrongly "
                    + "\(isListed ? "listed" : "out") for \(Trace.text(world.now - since)) s"
            }
        }
        return nil
    }

    /// How long a sound cluster takes to correct the listing; nil if the listing may be right.
    private func timeToMend(_ provider: Provider, isListed: Bool, at host: Host, _ world: World)
        -> TimeSpan?
    {
        let profile = provider.profile
        guard isListed else {
            return facts.wellSince[provider.index].map { _ in world.recovery(of: provider) }
        }
        guard facts.failingSince[provider.index] != nil else { return nil }
        if profile.probe != nil { return profile.detection }
        let mayFailOpen = host.own?.read { $0.healthSummary.isInMassTimeout } == true
        return profile.ttl == nil || mayFailOpen ? nil : profile.decision
    }
}
