import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that an acknowledged write is on all healthy nodes of the zone, unless the node has
/// waited long enough for them. Also checks that in the end each instance is as the newest write
/// left it, of the writes that can have survived.
final class AckChecker: Checker {
    let name = "acknowledgements"

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host):
            started[host.index] = world.now
            return nil
        case .replied(let host, let call, let reply):
            // An answer that does not name a node, such as garbage, also ends the wait for that
            // node.
            if reply.node == nil, let peer = world.host(at: call.address), !peer.isBilibili {
                failed[Road(from: host.index, to: peer.index)] = world.now
            }
            return nil
        case .noted(let host, .evicted(let key, _, _)),
            .noted(let host, .evictedElsewhere(let key, _)):
            evicted[Place(host: host.index, key: key)] = world.now
            return nil
        case .acknowledged(let write, let elapsed): return promised(write, elapsed, world)
        case .mustHaveConverged: return survived(world)
        default: return nil
        }
    }

    private func promised(_ write: SourceWrite, _ elapsed: TimeSpan, _ world: World) -> String? {
        let host = world.hosts[write.host]
        // While a node is stopping, it answers at once. It waits for the other nodes only before it
        // ends.
        guard let own = host.own, own.settings.cluster.acknowledgementWait > elapsed,
            !host.isStopping
        else { return nil }
        let reports = own.node.peerReports(at: host.clock.moment(at: world.now))
        for before in write.healthy {
            guard let now = reports.first(where: { $0.address == before.address }), now.isReachable,
                let peer = world.host(at: before.address), peer !== host, peer.own != nil,
                peer.zone == host.zone
            else { continue }
            // The outbox for the peer was full and was emptied. A comparison finds the write, and
            // no client waits for that.
            if now.statistics.overflows != before.statistics.overflows { continue }
            if write.heldBy.contains(where: { $0.host == peer.index }) { continue }
            // The peer may have been unreachable since.
            let failure = failed[Road(from: host.index, to: peer.index)] ?? .min
            if failure >= write.time { continue }
            // The peer may have evicted the instance, because its client had sent no heartbeat for
            // long before this write.
            let eviction = evicted[Place(host: peer.index, key: write.key)] ?? .min
            if eviction >= write.time { continue }
            // Behind a thin link, one node of a zone may evict an instance long before another
            // does.
            if eviction > .min, world.options.faults.contains(.thinLinks) { continue }
            // A newer version on the peer has replaced this one.
            let held = world.instance(write.key, on: peer)
            if let held, held.version >= write.version { continue }
            // The peer may know of the deregistration without ever having held the instance. And a
            // deregistration of a bilibili node has no version, so it removes whatever there is.
            if held == nil, write.kind == .cancel || !world.options.bilibiliNodes.isEmpty {
                continue
            }
            // This write does not count if there is one with a higher version, made by a clock that
            // is ahead. It need not count if another write got the same version, at another node in
            // the same nanosecond.
            let writes = world.oracle.writes(of: write.key)
            if writes.contains(where: {
                $0.version > write.version || ($0.kind == .cancel && $0.wall > write.version.time)
                    || ($0.version == write.version && $0.number != write.number)
            }) {
                continue
            }
            // The peer may have restarted.
            if started[peer.index] ?? .zero >= write.time - TimeSpan.second { continue }
            return "\(host.name) acknowledged \(write.kind) of \(Names.text(write.key)) "
                + "\(Trace.version(write.version)) after \(Trace.text(elapsed)) s, and healthy "
                + "\(peer.name) does not have it"
        }
        return nil
    }

    private struct Place: Hashable {
        let host: Int
        let key: InstanceKey
    }

    private struct Road: Hashable {
        let from: Int
        let to: Int
    }

    /// When a call from one host to another failed last.
    private var failed: [Road: TimeSpan] = [:]
    private var started: [Int: TimeSpan] = [:]
    /// When a host last evicted an instance, and forgot what was written to it.
    private var evicted: [Place: TimeSpan] = [:]

    private func survived(_ world: World) -> String? {
        // bilibili nodes lose writes, and versions with them.
        guard world.options.bilibiliNodes.isEmpty else { return nil }
        for provider in world.providers where !world.oracle.uncertain.contains(provider.key) {
            let writes = world.oracle.writes(of: provider.key).filter { $0.version != .min }
            guard !writes.isEmpty else { continue }
            var allowed: [SourceWrite] = []
            var safe: RecordVersion?
            for write in writes.sorted(by: { $0.version > $1.version }) {
                // If two writes got the same version at the same moment, either may have won.
                if let safe, write.version < safe { break }
                allowed.append(write)
                if isSafe(write, world), !world.oracle.mayBeCancelled(write) {
                    safe = write.version
                }
            }
            for host in world.hosts where host.own != nil {
                let held = world.instance(provider.key, on: host)
                if let what = judge(held, allowed, isSafe: safe != nil, provider, host) {
                    return what
                }
            }
        }
        return nil
    }

    /// Whether a process that took the write is still running and has not evicted the instance
    /// since.
    private func isSafe(_ write: SourceWrite, _ world: World) -> Bool {
        let holders = [(host: write.host, incarnation: write.incarnation)] + write.heldBy
        return holders.contains { holder in
            let host = world.hosts[holder.host]
            let lost = evicted[Place(host: holder.host, key: write.key)] ?? .min
            return host.isRunning && host.incarnation == holder.incarnation && lost < write.time
        }
    }

    private func judge(
        _ held: Instance?, _ allowed: [SourceWrite], isSafe: Bool, _ provider: Provider,
        _ host: Host
    ) -> String? {
        let last = allowed.map {
            "\($0.kind) \(Trace.version($0.version)) at n\($0.host).\($0.incarnation)"
        }.joined(separator: " or ")
        let text = "\(host.name), \(Names.text(provider.key)), last written: \(last)"
        guard let held else {
            // An instance whose client renews must be there. The exceptions: its last write is a
            // deregistration, or all nodes that knew it are gone and the client has not noticed
            // yet.
            let isExpected =
                isSafe && provider.state == .alive && allowed.allSatisfy { $0.kind != .cancel }
            return isExpected ? "lost a live instance: \(text)" : nil
        }
        let signature = Names.signature(held.content, held.status)
        let fits = allowed.contains {
            $0.kind != .cancel && $0.version == held.version && $0.signature == signature
        }
        return fits ? nil : "holds \(Trace.version(held.version)): \(text)"
    }
}
