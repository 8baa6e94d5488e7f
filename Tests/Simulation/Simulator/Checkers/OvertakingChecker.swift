import DiscoveryCore
import DiscoveryGoNodes

/// Checks that a node sends another zone a drain or a traffic rule only after the registrations
/// that it had accepted for the same app.
final class OvertakingChecker: Checker {
    let name = "overtaking"

    /// With these faults, a node may drop a write, forget a zone, or replicate as bilibili does.
    static let unjudged: Set<FaultKind> = [
        .goNodes, .releases, .tightLimits, .garbage, .fewSeeds, .balancer, .orders,
    ]

    /// A registration that one zone has not acknowledged.
    private struct Debt {
        let write: SourceWrite
        let zone: String
    }

    /// By host.
    private var debts: [Int: [Debt]] = [:]
    /// By host and rule: when the node last took another version of the rule.
    private var given: [Int: [InstanceKey: TimeSpan]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): (debts[host.index], given[host.index]) = ([], [:])
        case .wrote(let write):
            debts[write.host]?.removeAll { $0.write.key == write.key }
            guard write.kind == .register else { break }
            let own = Host.zoneName(world.hosts[write.host].zone)
            for peer in write.healthy where peer.isTarget && peer.zone != own {
                debts[write.host]?.append(Debt(write: write, zone: peer.zone))
            }
        case .noted(let host, .ruleChanged(let subject, _)):
            given[host.index]?[subject.key] = world.now
        case .replied(let host, let call, let answer):
            guard case .exchanged(.changes) = answer.outcome,
                let (zone, records) = sent(by: call, world)
            else { break }
            debts[host.index]?.removeAll { debt in
                debt.zone == zone && records.contains { $0.key == debt.write.key }
            }
        case .sent(let host, let call):
            guard let (zone, records) = sent(by: call, world) else { break }
            return records.lazy.compactMap { self.judge($0, from: host, to: zone, world) }.first
        default: break
        }
        return nil
    }

    private func sent(by call: NodeCall, _ world: World) -> (zone: String, records: [Record])? {
        guard case .exchange(.changes(let changes)) = call.request, !changes.isSameZone,
            let target = world.host(at: call.address)
        else { return nil }
        return (Host.zoneName(target.zone), changes.records)
    }

    private func judge(_ record: Record, from host: Host, to zone: String, _ world: World)
        -> String?
    {
        guard record.rule?.isEnd == false, record.origin.elementsEqual(host.address.utf8),
            let time = given[host.index]?[record.key],
            world.now - time < record.rule?.length ?? .zero
        else { return nil }
        let overtaken = debts[host.index]?.first { debt in
            guard debt.zone == zone, debt.write.time < time, debt.write.key.app == record.key.app,
                let held = world.instance(debt.write.key, on: host)
            else { return false }
            return held.version == debt.write.version && held.status == .up
        }
        return overtaken.map {
            "\(host.name) sends \(zone) a rule before the registration of "
                + Names.text($0.write.key)
        }
    }
}
