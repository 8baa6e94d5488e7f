import DiscoveryCore

/// Checks crash detection in both directions. No node finds a process crashed that runs, and none
/// keeps a crash report on a process that renews. In a healthy network, every node soon knows of a
/// process that was killed after a probe had found it listening.
final class CrashChecker: Checker {
    let name = "crashes"
    let seesSteps = true

    /// Faults that delay neither hang-ups nor messages.
    static let healthy: Set<FaultKind> = [
        .kills, .skew, .drift, .wallSteps, .tightLimits, .schedules,
    ]

    /// A refusal still counts after a short pause, or when a peer has found it.
    private static let resultAgeMax = 15 * TimeSpan.second

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let provider: Int
    }

    private struct Death {
        let provider: Int
        let started: TimeSpan
        let due: TimeSpan
    }

    /// When the provider sent the last registration that the node has taken.
    private var registers: [Place: TimeSpan] = [:]
    /// By provider: the host that got its last heartbeat, and the hosts that have found its port
    /// open since its last registration.
    private var hearers: [Int: Int] = [:]
    private var heldBy: [Int: Set<Int>] = [:]
    /// By provider: the connection of its last registration or renewal.
    private var channels: [Int: UInt32] = [:]
    private var deaths: [Death] = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .received(let host, _, let request): heard(request, host)
        case .answered(_, _, let request, _): noteChannel(of: request, world)
        case .probed(let host, let provider, .open): heldBy[provider]?.insert(host.index)
        case .killed(let index): killed(world.providers[index], world)
        case .noted(let host, .critical(let key, let report))
        where report.observer.elementsEqual(host.address.utf8):
            return wronged(key, host, report, world)
        case .stepped: return overlooked(world)
        case .ended: return keptOut(world)
        default: break
        }
        return nil
    }

    private func heard(_ request: PendingRequest, _ host: Host) {
        guard case .provider(let index, _) = request.sender else { return }
        if case .client(.renew) = request.request { hearers[index] = host.index }
        guard case .client(.register) = request.request else { return }
        (hearers[index], heldBy[index]) = (host.index, [])
        registers[Place(host: host.index, incarnation: host.incarnation, provider: index)] =
            request.sent
    }

    private func noteChannel(of request: PendingRequest, _ world: World) {
        guard case .provider(let index, _) = request.sender else { return }
        if case .client(.set) = request.request { return }
        channels[index] = world.providers[index].process.connection?.id
    }

    // MARK: Live instances

    /// A node that has not taken the registration of the present process may judge the one before
    /// it. guarantees.md lets a node that is catching up be wrong briefly.
    private func wronged(
        _ key: InstanceKey, _ host: Host, _ report: Health, _ world: World
    ) -> String? {
        guard let provider = world.providers.first(where: { $0.key == key }),
            provider.state == .alive, report.since.time == host.clock.moment(at: world.now).wall
        else { return nil }
        let place = Place(host: host.index, incarnation: host.incarnation, provider: provider.index)
        let isKnown = registers[place] ?? .min >= provider.process.started
        if provider.process.hasEverEnded, !isKnown { return nil }
        if provider.process.closed.upperBound > world.now - Self.resultAgeMax { return nil }
        return "\(host.name) finds \(Names.text(key)) crashed, which runs"
    }

    private func keptOut(_ world: World) -> String? {
        guard world.options.bilibiliNodes.isEmpty else { return nil }
        for provider in world.providers
        where provider.state == .alive && provider.lastRenewal > world.partitionEndedAt {
            for host in world.hosts
            where world.instance(provider.key, on: host)?.isCritical == true
                && world.now - provider.lastRenewal > TimeSpan.second
            {
                return "\(host.name) shows \(Names.text(provider.key)) as critical, which renews"
            }
        }
        return nil
    }

    // MARK: Dead instances

    private func killed(_ provider: Provider, _ world: World) {
        guard world.options.isPrompt, !world.options.faults.contains(.ports),
            world.now > 15 * TimeSpan.second,
            provider.firewall == .absent, provider.operation == nil,
            world.now - provider.lastSign > TimeSpan.second / 2,
            let hearer = hearers[provider.index],
            heldBy[provider.index]?.contains(hearer) == true
        else { return }
        let isWatched =
            provider.process.connection.map { $0.id == channels[provider.index] } == true
        let late = provider.lastSign + world.options.lease * 40 / 90
        let due =
            isWatched ? world.now + TimeSpan.second : max(late, world.now + world.options.lease / 6)
        let transit = world.slowLinks == nil ? .zero : 3 * world.options.link.roundTrip
        deaths.append(
            Death(provider: provider.index, started: provider.process.started, due: due + transit))
    }

    private func overlooked(_ world: World) -> String? {
        guard let index = deaths.firstIndex(where: { $0.due < world.now }) else { return nil }
        let death = deaths.remove(at: index)
        let provider = world.providers[death.provider]
        guard provider.process.started == death.started else { return nil }
        return world.hosts.first { world.instance(provider.key, on: $0)?.isCritical == false }.map {
            "\($0.name) still lists \(Names.text(provider.key)), which was killed"
        }
    }
}
