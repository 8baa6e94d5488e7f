import DiscoveryCore
import DiscoveryGoNodes

/// Checks that a drain or a traffic rule overtakes the registrations that wait for another zone,
/// and that the app's own registrations follow a drain ahead of all others.
final class OvertakingChecker: Checker {
    let name = "overtaking"

    /// With these faults, a node may drop a write, forget a zone, or replicate as bilibili does.
    static let unjudged: Set<FaultKind> = [
        .goNodes, .releases, .tightLimits, .garbage, .fewSeeds, .balancer, .orders, .oldStores,
    ]

    /// What a process has yet to send to one zone.
    private struct Backlog {
        /// The registrations of its clients, and whether each has to follow a drain.
        var registrations: [InstanceKey: Bool] = [:]
        /// The rules that it has taken, and whether mere registrations have been sent since.
        var rules: [InstanceKey: Bool] = [:]
    }

    /// By host and zone.
    private var backlogs: [Int: [String: Backlog]] = [:]
    /// The apps that have had an operator action, each with the host that has taken it.
    private var actedOn: Set<[AppKey: Int]> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): backlogs[host.index] = [:]
        case .wrote(let write):
            if write.kind == .set { actedOn.insert([write.key.app: write.host]) }
            for zone in otherZones(of: world.hosts[write.host], among: write.healthy) {
                backlogs[write.host]?[zone, default: Backlog()].registrations[write.key] =
                    write.kind == .register ? false : nil
            }
        case .noted(let host, .ruleChanged(let subject, let rule)):
            note(rule, about: subject, at: host, world)
        case .sent(let host, let call):
            guard case .exchange(.changes(let changes)) = call.request, !changes.isSameZone,
                let peer = world.host(at: call.address)
            else { break }
            return judge(changes.records, from: host, to: peer.zoneName, world)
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
        actedOn.insert([subject.key.app: host.index])
        let peers = host.own?.node.peerReports(at: host.clock.moment(at: world.now)) ?? []
        for zone in otherZones(of: host, among: peers) {
            var backlog = backlogs[host.index]?[zone] ?? Backlog()
            backlog.rules[subject.key] = false
            // A traffic rule may keep an instance out before its review has shown that, and the
            // registration of a failing instance is as urgent as a drain.
            if case .drain(let drained) = subject, !rule.isEnd,
                world.options.faults.isDisjoint(with: [.traffic, .checks, .kills])
            {
                for key in backlog.registrations.keys
                where key.app == drained.app && world.instance(key, on: host)?.status == .up {
                    backlog.registrations[key] = true
                }
            }
            backlogs[host.index]?[zone] = backlog
        }
    }

    private func judge(_ records: [Record], from host: Host, to zone: String, _ world: World)
        -> String?
    {
        guard var backlog = backlogs[host.index]?[zone], !records.isEmpty else { return nil }
        defer { backlogs[host.index]?[zone] = backlog }
        let followers = backlog.registrations.filter { key, follows in
            follows && world.instance(key, on: host) != nil
        }
        let isOrdinary = records.allSatisfy { record in
            backlog.registrations[record.key] == false && record.state?.amendment == nil
        }
        for record in records {
            backlog.registrations[record.key] = nil
            if backlog.rules.removeValue(forKey: record.key) == true,
                record.origin.elementsEqual(host.address.utf8)
            {
                return "\(host.name) has let a rule wait behind registrations for \(zone)"
            }
        }
        guard isOrdinary else { return nil }
        backlog.rules = backlog.rules.mapValues { _ in true }
        // An update that takes an instance out is followed by its app's registrations too.
        if followers.isEmpty
            || records.contains(where: { actedOn.contains([$0.key.app: host.index]) })
        {
            return nil
        }
        return "\(host.name) sends \(zone) other registrations before those of a drained app"
    }
}
