import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks the batches that a node sends to another zone. After a failed batch the node begins with
/// a small batch, and a backlog of writes does not starve the heartbeats.
final class BatchChecker: Checker {
    let name = "batches"

    private struct Flow {
        /// Whether a batch has failed, and no work has been delivered since.
        var hasFailed = false
        /// The node's count of failed calls before that batch. A call that it has given up, as when
        /// the relay changes, does not raise the count.
        var failedBefore = 0
        /// The node gives up all calls at one failure, and ignores how the earlier calls end.
        var lastFailure = TimeSpan.min
        /// The full batches in a row, sent while heartbeats waited and none were under way.
        var starving = 0
    }

    /// The least window. Each lane may exceed its share by one record.
    private static let window = 1_024
    private static let lanes = 4
    /// What a record counts for, besides its key and its content.
    private static let recordBytes = 48
    /// Express batches have no heartbeats, and several may pass one slow batch.
    private static let starvingMax = 5

    /// By host and address.
    private var flows: [Int: [String: Flow]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): flows[host.index] = [:]
        // A peer that is found again has a new link.
        case .noted(let host, .peerForgotten(let address, _)): flows[host.index]?[address] = nil
        case .replied(let host, let call, let reply):
            guard case .exchange(let exchange) = call.request else { break }
            var flow = flows[host.index]?[call.address] ?? Flow()
            let sent = call.limit - ClusterSettings().callDurationMax
            switch (exchange, reply.outcome) {
            case (.changes, .noAnswer(_)) where sent >= flow.lastFailure:
                if let report = world.report(of: call.address, at: host), report.isReachable {
                    (flow.hasFailed, flow.failedBefore) = (true, report.statistics.callsFailed)
                }
            case (.compare, _), (_, .noAnswer(_)): break
            case (.changes(let changes), _)
            where changes.records.isEmpty && changes.renewals.isEmpty:
                break
            default: flow.hasFailed = false
            }
            // Operator actions go first after each failure, and no heartbeat would have arrived.
            if case .noAnswer(_) = reply.outcome {
                (flow.lastFailure, flow.starving) = (world.now, 0)
            }
            flows[host.index]?[call.address] = flow
        case .sent(let host, let call):
            guard case .exchange(.changes(let changes)) = call.request,
                world.host(at: call.address)?.zone != host.zone
            else { break }
            // The heartbeats for a zone may go through another relay for a while.
            for peer in world.hosts
            where !changes.renewals.isEmpty && peer.zone == world.host(at: call.address)?.zone {
                flows[host.index]?[peer.address]?.starving = 0
            }
            return judge(changes, to: call.address, host, world).map {
                "\(host.name) sends \(world.name(of: call.address)) \($0)"
            }
        default: break
        }
        return nil
    }

    private func judge(_ changes: Changes, to address: String, _ host: Host, _ world: World)
        -> String?
    {
        var flow = flows[host.index]?[address] ?? Flow()
        defer { flows[host.index]?[address] = flow }
        let sizes = changes.records.map {
            $0.key.packed.count + Self.recordBytes + ($0.state?.content.packed.count ?? 0)
        }
        let size = sizes.reduce(0, +)
        if flow.hasFailed, size > Self.window + Self.lanes * (sizes.max() ?? 0),
            world.report(of: address, at: host)?.statistics.callsFailed != flow.failedBefore
        {
            return "\(size) bytes at once, although the last call has failed"
        }
        if host.calls.values.contains(where: { $0.address == address && $0.request.hasRenewals }) {
            flow.starving = 0
        } else if size >= Self.window {
            let waits = world.report(of: address, at: host)?.renewalsQueued ?? 0 > 0
            flow.starving = waits ? flow.starving + 1 : 0
        }
        guard flow.starving > Self.starvingMax else { return nil }
        return "\(flow.starving) full batches in a row without the heartbeats that wait"
    }
}

extension World {
    /// What the host shows an operator of one peer.
    func report(of address: String, at host: Host) -> PeerReport? {
        host.own?.node.peerReports(at: host.clock.moment(at: now)).first { $0.address == address }
    }
}

extension NodeRequest {
    fileprivate var hasRenewals: Bool {
        if case .exchange(.changes(let changes)) = self { !changes.renewals.isEmpty } else { false }
    }
}
