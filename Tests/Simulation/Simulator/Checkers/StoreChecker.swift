import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a store ends up with all that its node holds, and what becomes of the stores of
/// `Past`: the ghost reaches no node with history and is gone in the end, and a cluster that
/// returns from its disks loses no store.
final class StoreChecker: Checker {
    let name = "stores"

    /// Whether the first host may have lost its store, or most hosts have none. These may then
    /// begin a history of their own.
    private var isPastLost = false
    private var hasForgottenName = false

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host):
            if host.index == 0, world.options.faults.contains(.lostStores) {
                isPastLost = isPastLost || host.incarnation > 1 || host.disk.isDoomed
            }
            let emptyCount = world.hosts.count { $0.incarnation <= 1 && $0.disk.stored == nil }
            isPastLost = isPastLost || 2 * emptyCount > world.hosts.count
            // A node knows the cluster's former name only until its next start.
            hasForgottenName =
                hasForgottenName
                || host.incarnation > 1 && host.disk.stored?.label?.cluster == Past.clusterName
        case .noted(_, .startingOver(.foreign))
        where hasForgottenName && world.options.faults.contains(.longOutage):
            isPastLost = true
        case .noted(let host, .added(let instance)) where instance.key == Past.ghost:
            if host.index == 0, !isPastLost { return "\(host.name) merges an old or foreign store" }
        case .noted(let host, .startingOver) where world.options.faults.contains(.longOutage):
            return "\(host.name) sets aside a store that no peer with history has refused"
        case .mustHaveConverged where !isPastLost: return judgePast(world)
        case .ended: return world.hosts.lazy.compactMap { self.unstored(at: $0, world) }.first
        default: break
        }
        return nil
    }

    private func judgePast(_ world: World) -> String? {
        let faults = world.options.faults
        for host in world.hosts {
            if world.instance(Past.ghost, on: host) != nil {
                return "\(host.name) keeps an old or foreign store"
            }
            guard faults.contains(.longOutage), !faults.contains(.lostStores) else { continue }
            for other in world.hosts.dropFirst()
            where world.instance(Past.heirloom(of: other), on: host) == nil {
                return "\(host.name) lacks what the store of \(other.name) has held"
            }
        }
        return nil
    }

    private func unstored(at host: Host, _ world: World) -> String? {
        guard let own = host.own, own.read({ $0.unsavedCount }) == 0 else { return nil }
        for app in (0..<world.options.apps).map(Names.app) + [Tenant.app] {
            for instance in own.read({ $0.held(app) })?.instances ?? []
            where host.disk.rows[instance.key]?.record?.state == nil {
                return "the store of \(host.name) lacks \(Names.text(instance.key))"
            }
        }
        return nil
    }
}
