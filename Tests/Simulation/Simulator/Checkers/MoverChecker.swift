import DiscoveryCore

/// Checks that a node removes a `Mover` only if that service has moved away, and that no node holds
/// such a service beside both signs of its move. No stranger sets a maintenance. The maintenance of
/// a retired machine ends with its heir, and only then.
final class MoverChecker: Checker {
    let name = "movers"
    let seesSteps = true

    /// How far the clocks of two nodes may be apart.
    private static let clockMargin = 3 * TimeSpan.second

    /// By the clock of the node that has taken each registration.
    private var registered: [Mover: WallTime] = [:]
    /// When `retired` was deregistered, by the clock of each host.
    private var retirement: [WallTime] = []
    /// The hosts that have removed `retired` during its machine's maintenance, since their start.
    private var observers: Set<Int> = []
    /// Whether the heir has come to a node without `retired`, and the node that has to take it in.
    private var hasHeir = false
    private var owingHost: Int?

    private func hasMoved(_ world: World) -> Bool {
        guard let old = registered[.old], let moved = registered[.moved],
            let taker = registered[.taker], !Mover.hasImpostors(world.options)
        else { return false }
        return moved > old && taker - old >= TimeSpan.minute
    }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(_, .added(let instance)):
            if let service = service(instance.key) { registered[service] = instance.registered }
        case .noted(let host, .removed(let key)): return judge(removalOf: key, at: host, world)
        case .stopped(let host): observers.remove(host.index)
        case .moving(_, .deregisterRetired):
            retirement = world.hosts.map { $0.clock.moment(at: world.now).wall }
        case .moving(let host, .register(.heir)) where !Mover.hasImpostors(world.options):
            hasHeir = world.instance(Mover.retired.key, on: host) == nil
            guard hasHeir, observers.contains(host.index), let began = registered[.maintenance],
                began + Self.clockMargin < retirement[host.index]
            else { break }
            owingHost = host.index
        case .stepped(let host): return judge(host, world)
        default: break
        }
        return nil
    }

    private func judge(removalOf key: InstanceKey, at host: Host, _ world: World) -> String? {
        switch service(key) {
        case nil: return nil
        case .old where hasMoved(world), .maintenance where hasHeir: return nil
        case .retired where !retirement.isEmpty:
            if world.instance(Mover.maintenance.key, on: host) != nil {
                observers.insert(host.index)
            }
            return nil
        default: return "\(host.name) removes \(Names.text(key)), which nothing has replaced"
        }
    }

    private func judge(_ host: Host, _ world: World) -> String? {
        func held(_ service: Mover) -> Instance? { world.instance(service.key, on: host) }
        if held(.named)?.actions.maintenance != nil {
            return "\(host.name) lets another machine set the maintenance of a service"
        }
        if owingHost == host.index, owingHost.take() != nil, held(.heir) != nil,
            held(.maintenance) != nil
        {
            return "\(host.name) keeps a service out by the maintenance of a retired machine"
        }
        guard hasMoved(world), [.old, .moved, .taker].allSatisfy({ held($0) != nil }) else {
            return nil
        }
        return "\(host.name) lists a service at another app's port"
    }

    private func service(_ key: InstanceKey) -> Mover? { Mover.allCases.first { $0.key == key } }
}
