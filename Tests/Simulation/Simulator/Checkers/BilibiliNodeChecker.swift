import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a bilibili node that lacks an instance is told of it, and that a newer version on a
/// bilibili node is taken over.
final class BilibiliNodeChecker: Checker {
    let name = "bilibili-nodes"
    let seesSteps = true
    private static let bound = 5 * TimeSpan.second

    private struct Debt {
        let host: Host
        let incarnation: Int
        let target: Host
        let key: InstanceKey
        let due: TimeSpan
        /// The version that the bilibili node has; nil if it lacks the instance.
        var newer: RecordVersion?
    }

    private var debts: [Debt] = []
    /// For each host, the newest call that was under way when one of its calls last failed.
    private var lastFailures: [Int: UInt64] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): lastFailures[host.index] = nil
        case .replied(let host, let call, let reply): replied(host, call, reply, world)
        case .sent(let host, let call): pay(host, call, world)
        case .stepped: return overdue(world)
        default: break
        }
        return nil
    }

    private func replied(_ host: Host, _ call: NodeCall, _ reply: PeerAnswer, _ world: World) {
        guard let target = world.host(at: call.address) else { return }
        guard case .answered(let code, let record) = reply.outcome else {
            lastFailures[host.index] = host.calls.keys.max() ?? call.id
            // The bilibili node is told once it is reachable again. Another checker looks at how
            // soon.
            return debts.removeAll { $0.host === host && $0.target.zone == target.zone }
        }
        guard case .write(let write) = call.request, case .renew = write.action else { return }
        // A paused node cannot tell anything. And if an outbox has no room for a write, only a
        // comparison finds it, and comparisons with bilibili nodes are rare.
        let isNewer = code == -409 && record != nil
        guard code == -404 || isNewer, world.options.outboxMax == nil,
            world.options.faults.isDisjoint(with: [.pauses, .stalls]),
            world.phase != .faults, !isGivenUp(call, host)
        else { return }
        debts.append(
            Debt(
                host: host, incarnation: host.incarnation, target: target, key: write.key,
                due: world.now + BilibiliNodeChecker.bound, newer: isNewer ? record?.version : nil))
    }

    /// Whether the call was under way when its peer became unreachable. Such a call is repeated,
    /// and an answer to the first attempt is ignored.
    private func isGivenUp(_ call: NodeCall, _ host: Host) -> Bool {
        call.id <= lastFailures[host.index] ?? 0
    }

    /// The host has told the target of some instances. In another zone any node will do.
    private func pay(_ host: Host, _ call: NodeCall, _ world: World) {
        guard !debts.isEmpty, let target = world.host(at: call.address) else { return }
        for (key, _) in LoopChecker.writes(of: call.request) {
            debts.removeAll {
                $0.newer == nil && $0.host === host && $0.key == key
                    && ($0.target === target
                        || ($0.target.zone == target.zone && target.zone != host.zone))
            }
        }
    }

    private func overdue(_ world: World) -> String? {
        guard let first = debts.first, first.due < world.now else { return nil }
        debts.removeFirst()
        guard first.host.incarnation == first.incarnation, first.host.isServing,
            let held = world.instance(first.key, on: first.host)
        else { return nil }
        guard let newer = first.newer else {
            return "\(first.target.name) told \(first.host.name) that it lacks "
                + "\(Names.text(first.key)), and was not told of it"
        }
        // A node does not take over a newer version of its own instance. It writes an even newer
        // one, at most every ten seconds.
        let isNode = held.key.packed[held.key.appid.range].elementsEqual(BilibiliNode.nodesAppID)
        if isNode || held.version >= newer { return nil }
        return "\(first.host.name) was told that \(Names.text(first.key)) has "
            + "\(Trace.version(newer)), and keeps \(Trace.version(held.version))"
    }
}
