import DiscoveryCore

/// Checks that a clone's heartbeats keep no dead machine registered; see `Neighbour`. The first
/// heartbeat after a crash may make a node probe, and the next one is not found. After a loss of
/// power, the probes must first time out for a lease.
final class TwinChecker: Checker {
    let name = "twins"

    /// The processes that have found the machine's port open.
    private var probers: Set<Int> = []
    /// A node that has not learnt the machine's address takes the clone for the machine.
    private var hasCloneRenewed = false
    /// When the clone's node first renewed the dead machine.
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
            guard isFound, world.hasTwinDied, probers.contains(host.index),
                held == Neighbour.content(number: Neighbour.original, world.options)
            else { return nil }
            let first = firstRenewal ?? world.now
            firstRenewal = first
            let lease = Neighbour.shortLease * TimeSpan.second + 2 * Neighbour.heartbeatInterval
            let wait = world.options.faults.contains(.twinOutage) ? lease : .zero
            // A pause spoils a probe.
            guard first + wait < world.now, host.resumed < first - TimeSpan.second else {
                return nil
            }
            return "\(host.name) renews a dead machine for its clone"
        default: break
        }
        return nil
    }
}
