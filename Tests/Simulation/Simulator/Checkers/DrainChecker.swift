import DiscoveryCore

/// Checks that in the end all nodes know the same drains and show instances accordingly, and that
/// no drain is lost while a process runs that knew of it, or a host has it in its store. Where the
/// guarantees hold, the last drain or undrain of each instance must be in force.
final class DrainChecker: Checker {
    let name = "drains"

    private struct OperatorAction {
        /// How many drains and undrains of the instance there were.
        var count = 0
        /// Whether the drain lasts longer than the world.
        var isLasting = false
        /// The processes that knew of the drain when the operator was answered.
        var heldBy: [(host: Int, incarnation: Int)] = []
        /// Whether a node had written the drain to its store by then.
        var isStored = false
    }

    /// A drain or an undrain that a node has accepted.
    private struct Action {
        let isLasting: Bool
        /// Whether the operator has been told that no crash can lose the action.
        var isSafe = false
        /// How many accepted actions on the instance have no response yet.
        var unanswered: Int
    }

    private var actions: [InstanceKey: OperatorAction] = [:]
    private var last: [InstanceKey: Action] = [:]
    /// The action that a node is about to accept or to refuse.
    private var asked: (key: InstanceKey, time: TimeSpan, length: TimeSpan)?

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .ordered(let key, let length):
            actions[key, default: OperatorAction()].count += 1
            actions[key]?.isLasting = length == TimeSpan.hour
            asked = (key, world.now, length ?? .zero)
        case .noted(_, .ruleChanged(.drain(let key), let drain)):
            guard let asked, asked == (key, world.now, drain.length) else { break }
            last[key] = Action(
                isLasting: drain.length == TimeSpan.hour,
                unanswered: (last[key]?.unanswered ?? 0) + 1)
            self.asked = nil
        case .drained(_, let report):
            last[report.key]?.unanswered -= 1
            let isLast = last[report.key]?.unanswered == 0
            last[report.key]?.isSafe = isLast && report.isStored != false
            actions[report.key]?.heldBy = world.hosts
                .filter { drains(of: $0, world)[report.key] != nil }
                .map { ($0.index, $0.incarnation) }
            actions[report.key]?.isStored = report.isStored == true
        case .mustHaveConverged: return judge(world) ?? lostAction(world)
        default: break
        }
        return nil
    }

    /// The drains in effect, with their lengths.
    private func drains(of host: Host, _ world: World) -> [InstanceKey: TimeSpan] {
        guard let own = host.own else { return [:] }
        // A drain in a store begins again if the clock was set back, so nodes differ on its end.
        // The time that a drain spends on a thin link does not count towards its length.
        // guarantees.md names both.
        let faults = world.options.faults
        let mayEndLate =
            faults.isSuperset(of: [.stores, .wallSteps]) || faults.contains(.thinLinks)
        let entries = own.node.drains(at: host.clock.moment(at: world.now))
            .filter { !mayEndLate || $0.drain.length == TimeSpan.hour }
        return Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.drain.length) })
    }

    private func lostAction(_ world: World) -> String? {
        let options = world.options
        guard options.isGuaranteed, options.faults.isDisjoint(with: NewestWriteChecker.reordering)
        else { return nil }
        let known = drains(of: world.hosts[0], world)
        let lost = last.filter { $1.isSafe && $1.isLasting != (known[$0] == TimeSpan.hour) }
        return lost.keys.map(Names.text).min().map {
            "the last action on the drain of \($0) is lost"
        }
    }

    private func judge(_ world: World) -> String? {
        let own = world.hosts.filter { $0.own != nil }
        guard let first = own.first else { return nil }
        let known = drains(of: first, world)
        for host in own {
            let drains = drains(of: host, world)
            if drains != known {
                return "\(first.name) and \(host.name) know different drains: "
                    + "\(known.keys.map(Names.text)) and \(drains.keys.map(Names.text))"
            }
            for provider in world.providers {
                guard let held = world.instance(provider.key, on: host) else { continue }
                let isDrained = host.own?.node.drains(at: host.clock.moment(at: world.now))
                    .contains { $0.key == provider.key }
                let isOut = isDrained == true || held.isCritical || held.exclusion != nil
                let expected = isOut ? .waiting : held.ownStatus
                if held.status != expected {
                    return "\(host.name) shows \(Names.text(provider.key)) as \(held.status)"
                }
            }
        }
        for provider in world.providers where known[provider.key] == nil {
            // Only the first action is sure to have been the last one: the clocks differ.
            guard let action = actions[provider.key], action.count == 1, action.isLasting,
                let holder = action.heldBy.first(where: { holder in
                    let host = world.hosts[holder.host]
                    return action.isStored
                        || host.isRunning && host.incarnation == holder.incarnation
                })
            else { continue }
            return "no node knows the drain of \(Names.text(provider.key)), which "
                + "\(world.hosts[holder.host].name) knew"
        }
        return nil
    }
}
