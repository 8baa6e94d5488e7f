import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a write without a lease is on the disk or at a peer when its client is told so.
final class DurabilityChecker: Checker {
    let name = "durability"

    /// By host: the latest version of each key that a peer has acknowledged.
    private var copied: [Int: [InstanceKey: RecordVersion]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .replied(let host, let call, let reply):
            guard case .exchange(.changes(let changes)) = call.request,
                case .exchanged(.changes) = reply.outcome
            else { return nil }
            for record in changes.records {
                let known = copied[host.index]?[record.key] ?? .min
                copied[host.index, default: [:]][record.key] = max(known, record.version)
            }
            return nil
        case .answered(let host, _, let request, .done(isStored: true)) where world.hasStore(host):
            return request.write.flatMap { judge(world.oracle.writes[$0], at: host, world) }
        default: return nil
        }
    }

    private func judge(_ write: SourceWrite, at host: Host, _ world: World) -> String? {
        let (row, held) = (host.disk.rows[write.key], world.instance(write.key, on: host))
        let isPermanent = held?.version == write.version && held?.declared.lifetime == .permanent
        let safe = max(row?.record?.version ?? .min, copied[host.index]?[write.key] ?? .min)
        guard isPermanent || row?.isPermanentInstance == true, safe < write.version else {
            return nil
        }
        return "\(host.name) acknowledged \(write.kind) of \(Names.text(write.key)), which is "
            + "neither on its disk nor at a peer"
    }
}
