import DiscoveryBilibiliNodes
import DiscoveryCore

/// "One bad link takes no instance out": while a node of its zone has contact with an instance, the
/// instance is up at every node that talks to this node.
final class OneLinkChecker: Checker {
    let name = "one-link"
    let seesSteps = true

    /// How long a node takes to find that a peer answers again, and to ask it.
    private static let reconnection = 6 * TimeSpan.second
    /// How long a path may take to bring back what was out or unknown: two rounds of anti-entropy.
    private static let comeback = 30 * TimeSpan.second
    /// How often the other nodes probe an unlisted instance, as guarantees.md says.
    private static let slowProbes = TimeSpan.minute
    /// A thin link that is busy and has carried no batch for so long counts as cut.
    private static let stall = 15 * TimeSpan.second
    private let facts: Facts
    /// By host and zone: when the host has last delivered records or heartbeats there.
    private var deliveries: [[Int]: TimeSpan] = [:]
    private var nextLook: TimeSpan = .zero

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        if case .replied(let host, let call, let reply) = observation,
            case .exchange(.changes(let changes)) = call.request, case .exchanged = reply.outcome,
            !changes.records.isEmpty || !changes.renewals.isEmpty,
            let peer = world.host(at: call.address)
        {
            deliveries[[host.index, peer.zone]] = world.now
        }
        guard case .stepped(let host) = observation else { return nil }
        for change in facts.changes where change.from == .up {
            let provider = change.provider
            if isStalled(from: host, to: provider.zone, world) { continue }
            let time = Self.reconnection + world.recovery(of: provider) + provider.profile.detection
            if let age = age(from: host, to: provider, world), age > time {
                return text(host, "drops", provider, age)
            }
        }
        guard world.now >= nextLook else { return nil }
        nextLook = world.now + TimeSpan.second
        for host in world.hosts {
            for provider in world.providers where facts.listings[host.index][provider.index] != .up
            {
                let wait = provider.profile.removeAfter == nil ? .zero : Self.slowProbes
                if let age = age(from: host, to: provider, world),
                    age > Self.comeback + world.recovery(of: provider) + wait
                {
                    return text(host, "does not list", provider, age)
                }
            }
        }
        return nil
    }

    /// guarantees.md demands bandwidth. A node that leaves the link idle has no excuse.
    private func isStalled(from host: Host, to zone: Int, _ world: World) -> Bool {
        let since = world.now - Self.stall
        return world.slowLinks?.isThin == true && zone != host.zone
            && deliveries[[host.index, zone], default: .zero] < since
            && world.freeTime(since: since) < Self.stall / 3
    }

    /// For how long the instance has been healthy, with a path from the host.
    private func age(from host: Host, to provider: Provider, _ world: World) -> TimeSpan? {
        guard let well = facts.wellSince[provider.index],
            let path = facts.pathSince(from: host, to: provider, world)
        else { return nil }
        return world.freeTime(since: max(well, path))
    }

    private func text(_ host: Host, _ verb: String, _ provider: Provider, _ age: TimeSpan) -> String
    {
        "\(host.name) \(verb) \(Names.text(provider.key)), though for \(Trace.text(age)) s it has "
            + "talked to a node that has contact with it"
    }
}
