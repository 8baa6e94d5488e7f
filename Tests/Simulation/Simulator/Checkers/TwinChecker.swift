import DiscoveryCore

/// Checks that a clone's heartbeats keep no crashed machine registered; see `Neighbour`. The first
/// heartbeat after the crash may make a node probe, and the next one is not found.
final class TwinChecker: Checker {
    let name = "twins"

    /// The processes that have found the machine's port open.
    private var probers: Set<Int> = []
    /// A node that has not learnt the machine's address takes the clone for the machine.
    private var hasCloneRenewed = false
    /// When the clone's node first renewed the crashed machine.
    private var firstRenewal: TimeSpan?

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): probers.remove(host.index)
        case .probedTwin(let host, .open) where !hasCloneRenewed: probers.insert(host.index)
        case .noted(let host, .added(let instance)) where instance.key == Neighbour.twinKey:
            probers.remove(host.index)
        case .cloneRenewed(let host, let isFound):
            hasCloneRenewed = true
            let held = world.instance(Neighbour.twinKey, on: host)?.content
            guard isFound, world.hasTwinCrashed, probers.contains(host.index),
                held == Names.content(provider: Neighbour.original, revision: 0)
            else { return nil }
            let first = firstRenewal ?? world.now
            firstRenewal = first
            // A pause spoils a probe.
            guard first < world.now, host.resumed < first - TimeSpan.second else { return nil }
            return "\(host.name) renews a crashed machine for its clone"
        default: break
        }
        return nil
    }
}
