import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that what a node keeps, and the number of its calls under way, stay within the limits.
final class BoundChecker: Checker {
    let name = "bounds"
    let seesSteps = true
    /// By host and peer: the outboxes that were over their limit at the last look.
    private var overfull: Set<[String]> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .stepped(let host) = observation, let own = host.own else { return nil }
        let settings = own.settings
        if own.node.tombstoneCount > settings.tombstonesMax {
            return "\(host.name) has \(own.node.tombstoneCount) tombstones"
        }
        if let what = tooMuch(host, own, world) { return what }
        // One delivery (many writes, if the peer is a bilibili node) and one question per node, and
        // as many calls that were given up together with their peer.
        let callsMax = world.hosts.count * 2 * (BilibiliSettings().writesMax + 1)
        if host.calls.count > callsMax {
            return "\(host.name) has \(host.calls.count) calls under way, \(callsMax) are enough"
        }
        return nil
    }

    /// Checks all that a node holds for each peer.
    private func tooMuch(_ host: Host, _ own: OwnNode, _ world: World) -> String? {
        let cluster = own.settings.cluster
        // Reports are slow, and only a tight outbox can be over its limit for a single step.
        guard world.options.outboxMax != nil || world.stepCount.isMultiple(of: 16) else {
            return nil
        }
        for peer in own.node.peerReports(at: host.clock.moment(at: world.now)) {
            // The gate may open after an outbox was bounded. The next step bounds what that has let
            // through.
            let outbox = [host.name, "\(peer.address)"]
            let mayOvershoot = overfull.remove(outbox) == nil && peer.zone != host.zoneName
            let writesMax = cluster.outboxMax + (mayOvershoot ? cluster.outboxMax + 1 : 0)
            let waiting = peer.writesQueued - peer.writesUnderWay
            if waiting > cluster.outboxMax { overfull.insert(outbox) }
            if waiting > writesMax {
                return "\(host.name) has \(waiting) writes for \(peer.address), "
                    + "\(writesMax) are allowed"
            }
            // An instance may wait with its record and with a crash report.
            if peer.resendsQueued > 2 * own.node.instanceCount {
                return "\(host.name) has \(peer.resendsQueued) resends for \(peer.address) of "
                    + "\(own.node.instanceCount) instances"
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
