import DiscoveryCore
import DiscoveryGoNodes

/// Checks that what a node keeps, and the number of its calls under way, stay within the limits.
final class BoundChecker: Checker {
    let name = "bounds"
    let seesSteps = true

    /// A full window, and three batches of urgent records.
    private static let batchesMax = 11
    /// The step that handles a failed call can leave a few writes more than the limit.
    private static let spareBatches = 2

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped(let host) = observation, let own = host.own else { return nil }
        let settings = own.settings
        if own.node.tombstoneCount > settings.tombstonesMax {
            return "\(host.name) has \(own.node.tombstoneCount) tombstones"
        }
        if let what = tooMuch(host, own, world) { return what }
        // One delivery (many writes, if the peer is a Go node) and one question per node, and as
        // many calls that were given up together with their peer.
        let callsMax = world.hosts.count * 2 * (GoSettings().writesMax + 1)
        if host.calls.count > callsMax {
            return "\(host.name) has \(host.calls.count) calls under way, \(callsMax) are enough"
        }
        return nil
    }

    /// Checks the outboxes, but only if their limit is below the number of instances: an outbox has
    /// at most one entry per instance.
    private func tooMuch(_ host: Host, _ own: OwnNode, _ world: World) -> String? {
        let cluster = own.settings.cluster
        let instances = world.providers.count + world.hosts.count
        guard cluster.outboxMax < instances else { return nil }
        let now = host.clock.moment(at: world.now)
        for peer in own.node.peerReports(at: now) {
            // `writesQueued` includes the batches that are under way, and each batch has a call.
            // An allowance for a full window would exceed the instances of nearly every world.
            let calls = host.calls.values.count { $0.address == peer.address }
            let batches = min(calls + Self.spareBatches, Self.batchesMax)
            let writesMax = cluster.outboxMax + batches * cluster.batchCountMax
            if peer.writesQueued > writesMax {
                return "\(host.name) has \(peer.writesQueued) writes for \(peer.address), "
                    + "\(writesMax) are allowed"
            }
            // An instance may be queued as urgent, as a heartbeat and as a query.
            if peer.renewalsQueued > 3 * own.node.instanceCount {
                return "\(host.name) has \(peer.renewalsQueued) renewals for \(peer.address) of "
                    + "\(own.node.instanceCount) instances"
            }
        }
        return nil
    }
}
