import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a drain or a traffic rule overtakes the registrations that wait for another zone,
/// and that a node's first drain of an app is followed by the registrations that it has taken.
final class OvertakingChecker: Checker {
    let name = "overtaking"

    /// With these faults, a node may drop a write, forget a zone, or replicate as bilibili does.
    static let unjudged: Set<FaultKind> = [
        .bilibiliNodes, .tightLimits, .garbage, .fewSeeds, .balancer, .actions,
        .oldStores,
    ]

    /// What a process has yet to send to one zone.
    private struct Backlog {
        /// The registrations of its clients.
        var registrations: Set<InstanceKey> = []
        /// The registrations that have to follow a drain.
        var followers: [SourceWrite] = []
        /// The rules that it has taken, and the hosts that were sent mere registrations since. A
        /// host that does not get the rule may still get a record for which it has asked.
        var rules: [InstanceKey: Set<Int>] = [:]
    }

    /// By host and zone.
    private var backlogs: [Int: [String: Backlog]] = [:]
    /// By host: the registrations of its present process.
    private var taken: [Int: [SourceWrite]] = [:]
    /// The apps that have had an operator action, each with the host that has taken it.
    private var actedOn: Set<[AppKey: Int]> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): (backlogs[host.index], taken[host.index]) = ([:], [])
        case .wrote(let write):
            if write.kind == .set { actedOn.insert([write.key.app: write.host]) }
            if write.kind == .register { taken[write.host]?.append(write) }
            for zone in otherZones(of: world.hosts[write.host], among: write.healthy)
            where write.kind == .register {
                backlogs[write.host]?[zone, default: Backlog()].registrations.insert(write.key)
            }
        case .mustHaveConverged: return unsentFollower(world)
        case .noted(let host, .ruleChanged(let subject, let rule)):
            note(rule, about: subject, at: host, world)
        case .sent(let host, let call):
            guard case .exchange(.changes(let changes)) = call.request, !changes.isSameZone,
                let peer = world.host(at: call.address)
            else { break }
            return judge(changes.records, from: host, to: peer)
        default: break
        }
        return nil
    }

    private func otherZones(of host: Host, among peers: [PeerReport]) -> [String] {
        peers.filter { $0.isTarget && $0.isReachable && $0.zone != host.zoneName }.map(\.zone)
    }

    private func note(
        _ rule: OperatorRule, about subject: OperatorRule.Subject, at host: Host, _ world: World
    ) {
        guard world.actingHost === host else { return }
        let isFirst = actedOn.insert([subject.key.app: host.index]).inserted
        let peers = host.own?.node.peerReports(at: host.clock.moment(at: world.now)) ?? []
        for zone in otherZones(of: host, among: peers) {
            var backlog = backlogs[host.index]?[zone] ?? Backlog()
            backlog.rules[subject.key] = []
            // A traffic rule may keep an instance out before its review has shown that.
            if isFirst, subject.kind == .drain, !rule.isEnd,
                !world.options.faults.contains(.traffic)
            {
                backlog.followers += (taken[host.index] ?? []).filter {
                    $0.key.app == subject.key.app && isInTraffic($0, world)
                }
            }
            backlogs[host.index]?[zone] = backlog
        }
    }

    private func isInTraffic(_ write: SourceWrite, _ world: World) -> Bool {
        let held = world.instance(write.key, on: world.hosts[write.host])
        return held?.version == write.version && held?.status == .up
    }

    private func unsentFollower(_ world: World) -> String? {
        for host in world.hosts {
            let owed = (backlogs[host.index] ?? [:]).values.flatMap(\.followers)
            if owed.contains(where: { isInTraffic($0, world) }) {
                return "\(host.name) has not sent an app's registrations behind its drain"
            }
        }
        return nil
    }

    private func judge(_ records: [Record], from host: Host, to peer: Host) -> String? {
        let zone = peer.zoneName
        guard var backlog = backlogs[host.index]?[zone], !records.isEmpty else { return nil }
        defer { backlogs[host.index]?[zone] = backlog }
        let isOrdinary = records.allSatisfy { backlog.registrations.contains($0.key) }
        for record in records {
            backlog.registrations.remove(record.key)
            backlog.followers.removeAll { $0.key == record.key }
            if backlog.rules.removeValue(forKey: record.key)?.contains(peer.index) == true,
                record.origin.elementsEqual(host.address.utf8)
            {
                return "\(host.name) has let a rule wait behind registrations for \(zone)"
            }
        }
        if isOrdinary { backlog.rules = backlog.rules.mapValues { $0.union([peer.index]) } }
        return nil
    }
}
