/// What a node reports about its cluster to clients, operators and tests.
extension Node {
    /// `/nodes`: this node and the others of its zone, and whether they are reachable.
    package var nodes: [NodeEntry] { nodes(ofAllZones: false) }

    func nodes(ofAllZones: Bool) -> [NodeEntry] {
        var entries = [NodeEntry(address: address, status: 0, zone: settings.zone)]
        for index in cluster.peers.indices {
            let peer = cluster.peers[index]
            guard ofAllZones || peer.zone == settings.zone, peer.state != .thisNode,
                !cluster.isAlias(index)
            else {
                continue
            }
            // A node that has not been called yet counts as reachable.
            let status = peer.isReachable || peer.failures == 0 ? 0 : 1
            entries.append(
                NodeEntry(
                    address: peer.address, status: status, zone: peer.zone,
                    isRefusing: ofAllZones && peer.isRefusing))
        }
        return entries
    }

    /// The instance, if this node holds it. For tests: has no side effects.
    package func held(_ key: InstanceKey) -> Instance? {
        registry.find(key.packed.span).map { registry.instance(at: $0) }
    }

    /// All instances of an application, in no particular order, with its timestamp and its
    /// schedule; nil if there are none. For tests: has no side effects.
    package func held(
        _ app: AppKey
    ) -> (latest: Int64, instances: [Instance], schedule: ZoneSchedule?)? {
        guard let index = registry.findApplication(app.packed.span) else { return nil }
        let instances = registry.applications[Int(index)].zones.flatMap(\.members).map(\.instance)
        if instances.isEmpty { return nil }
        let application = registry.applications[Int(index)]
        return (application.latest(), instances, application.schedule)
    }

    /// The addresses of all nodes that are told of writes made here, in no particular order.
    package var targets: [String] {
        cluster.peers.filter { $0.target != nil }.map(\.address)
    }

    /// Whether every reachable target has acknowledged everything.
    package var isFlushed: Bool { cluster.isFlushed }

    package var id: NodeID { cluster.id }

    /// How many clients wait until other nodes have their writes.
    package var waitingWrites: Int { cluster.acknowledgements.count }

    /// Whether the node does not listen yet.
    package var isJoining: Bool { address.isEmpty }

    /// How many announced nodes are not called because there are too many.
    package var membersRefused: Int { cluster.membersRefused }

    /// Reports on all other nodes, sorted by address.
    package func peerReports(at now: Moment) -> [PeerReport] {
        let others = cluster.peers.indices.filter { cluster.peers[$0].state != .thisNode }
        return others.map { index in
            let peer = cluster.peers[index]
            var report = PeerReport(address: peer.address, zone: peer.zone)
            report.isReachable = peer.isReachable
            report.isRefusing = peer.isRefusing
            report.isConfigured = peer.isConfigured
            report.statistics = peer.statistics
            report.silence = peer.lastAnswered.map { max(0, now.monotonic - $0) }
            report.kind = peer.isGoNode ? .go : peer.node == nil ? .unknown : .own
            report.version = peer.node == nil ? nil : peer.version
            guard peer.target != nil else { return report }
            let underWay = peer.delivery?.writes ?? []
            let oldest = underWay.map { now.monotonic - $0.write.since }.max() ?? 0
            report.isTarget = true
            report.writesQueued = peer.outbox.writeCount + underWay.count
            report.renewalsQueued = peer.outbox.renewalCount
            report.lag = max(oldest, peer.outbox.lag(at: now.monotonic))
            return report
        }.sorted { $0.address < $1.address }
    }
}

/// What a node knows of one other node, at one moment.
package struct PeerReport: Equatable, Sendable {
    package enum Kind: Sendable {
        /// The node has not answered yet, or refuses every message.
        case unknown
        case own
        /// A node of bilibili/discovery.
        case go
    }

    package var address: String
    package var zone: String
    package var isReachable = false
    /// Whether the node answers, but refuses every message.
    package var isRefusing = false
    package var kind = Kind.unknown
    /// The exchange version in use; nil unless `kind` is `own`.
    package var version: ExchangeVersion?
    package var isConfigured = false
    /// Whether the node is told of writes made here: it is in this zone, or the contact of its own.
    package var isTarget = false
    package var writesQueued = 0
    package var renewalsQueued = 0
    /// The age of the oldest write that the node has not acknowledged, nanoseconds.
    package var lag: Int64 = 0
    /// How long ago the node answered last, nanoseconds; nil if it never has.
    package var silence: Int64?
    package var statistics = PeerStatistics()
}
