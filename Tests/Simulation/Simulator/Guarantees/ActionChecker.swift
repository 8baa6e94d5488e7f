import DiscoveryCore

/// "Operator actions hold": in the end every node has the last deregistration, maintenance and
/// override of each tenant and the last maintenance of its machine, and no node that has shown the
/// last action drops it. No tenant's request reaches the service of another.
final class ActionChecker: Checker {
    let name = "actions"
    let seesSteps = true

    /// How long a write may be in one node's memory alone, where guarantees.md lets it be lost.
    private static let syncTime = 3 * TimeSpan.second

    /// How far the clocks of two nodes may be apart.
    private static let clockMargin = 3 * TimeSpan.second

    private enum OperatorAction: Equatable {
        /// `nil`: none is in effect. An action's value is the time at which it was taken.
        case known([UInt8]?)
        /// The action was taken at a node that had missed the service's deregistration, with which
        /// guarantees.md lets it go.
        case unknown
    }

    private struct Expectation {
        var isRegistered = false
        var isMachineOut = false
        /// When a check was last left on the machine, and when the service last registered.
        var checkLeft: TimeSpan?
        var lastRegister = TimeSpan.min
        var actions: [OperatorActions.Kind: OperatorAction] = [:]
        /// The last deregistration, by the wall clock of its node.
        var deregistered = WallTime.min
        /// When each host last took a write.
        var writes: [Int: TimeSpan] = [:]
        var mayBeLost = false
        /// The hosts that have shown the last action of a kind.
        var shown: [OperatorActions.Kind: Set<Int>] = [:]
    }

    private var tenants = Array(repeating: Expectation(), count: Tenant.count)
    /// By host, the instances of `Successor` for which it has shown the operator's override.
    private var overriding: [Int: Set<InstanceKey>] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .commanded(let host, let tenant, let action, let held):
            if let held, held.key != tenant.key {
                return "\(host.name) takes \(Names.text(held.key)) for \(Names.text(tenant.key))"
            }
            note(action, held: held, at: host, &tenants[tenant.index], world)
        case .stopped(let host):
            overriding[host.index] = nil
            for index in tenants.indices {
                let last = tenants[index].writes[host.index] ?? .min / 2
                if world.now - max(last, host.resumed) < Self.syncTime || host.isPaused {
                    tenants[index].mayBeLost = true
                }
                for kind in OperatorActions.Kind.allCases {
                    tenants[index].shown[kind]?.remove(host.index)
                }
            }
        case .stepped(let host):
            return dropped(at: host, world) ?? replacedOverride(at: host, world)
        case .mustHaveConverged: return judge(world) ?? overriddenSuccessor(world)
        default: break
        }
        return nil
    }

    private func note(
        _ action: Tenant.Action, held: Instance?, at host: Host, _ tenant: inout Expectation,
        _ world: World
    ) {
        tenant.writes[host.index] = world.now
        let isStale = held.map { $0.registered < tenant.deregistered } == true
        func give(_ kind: OperatorActions.Kind, isOn: Bool) {
            tenant.actions[kind] =
                isStale ? .unknown : .known(isOn ? Array("\(world.now.nanoseconds)".utf8) : nil)
            tenant.shown[kind] = []
        }
        switch action {
        case .register: (tenant.isRegistered, tenant.lastRegister) = (true, world.now)
        case .leaveCheck: tenant.checkLeft = world.now
        case .deregister:
            (tenant.isRegistered, tenant.actions, tenant.shown) = (false, [:], [:])
            tenant.deregistered = host.clock.moment(at: world.now).wall
        case .report, .changeChecks: break
        case .beginMaintenance, .endMaintenance:
            give(.maintenance, isOn: action == .beginMaintenance)
        case .beginOverride, .endOverride: give(.override, isOn: action == .beginOverride)
        case .beginMachineMaintenance, .endMachineMaintenance:
            tenant.isMachineOut = action == .beginMachineMaintenance
        }
    }

    private func dropped(at host: Host, _ world: World) -> String? {
        for index in tenants.indices where !tenants[index].mayBeLost {
            for kind in OperatorActions.Kind.allCases {
                guard case .known(let value?) = tenants[index].actions[kind] else { continue }
                let key = Tenant(index, world.options).key
                guard let held = world.instance(key, on: host) else { continue }
                if held.actions[kind] == value {
                    tenants[index].shown[kind]?.insert(host.index)
                } else if tenants[index].shown[kind]?.contains(host.index) == true {
                    return "\(host.name) drops the \(kind) of \(Names.text(key))"
                }
            }
        }
        return nil
    }

    private func replacedOverride(at host: Host, _ world: World) -> String? {
        for key in [Successor.overridden, Successor.contested] {
            guard let held = world.instance(key, on: host) else { continue }
            if held.actions.override == Successor.outOfService, !held.content.hasOwnOverride {
                overriding[host.index, default: []].insert(key)
            } else if overriding[host.index]?.contains(key) == true {
                return "\(host.name) lets an instance's own report replace an operator's override"
            }
        }
        return nil
    }

    private func overriddenSuccessor(_ world: World) -> String? {
        let host = world.hosts.first {
            let held = world.instance(Successor.key, on: $0)
            return held?.declared.lifetime == .permanent && held?.status != .up
        }
        return host.map { "\($0.name) keeps a successor out by the override of its predecessor" }
    }

    /// A check that has timed out is removed only for a service that has registered during the
    /// time-out. The time-out seems later by the time that the record of the check has spent on a
    /// link.
    private func judge(leftCheck isHeld: Bool, _ tenant: Expectation, _ world: World) -> String? {
        guard let left = tenant.checkLeft else { return nil }
        let delay = tenant.lastRegister.subtractingSaturated(left + Tenant.leftCheckTTL)
        let margin = Self.clockMargin + world.longestTransit
        if isHeld { return tenant.isRegistered && delay > margin ? "keeps" : nil }
        return delay < -Self.clockMargin ? "has lost" : nil
    }

    private func judge(_ world: World) -> String? {
        for (index, tenant) in tenants.enumerated() where !tenant.mayBeLost {
            let key = Tenant(index, world.options).key
            for host in world.hosts {
                let held = world.instance(key, on: host)
                if (held != nil) != tenant.isRegistered {
                    return "\(host.name) \(held == nil ? "lacks" : "lists") \(Names.text(key))"
                }
                let check = world.instance(Tenant(index, world.options).leftCheckKey, on: host)
                if let mistake = judge(leftCheck: check != nil, tenant, world) {
                    return "\(host.name) \(mistake) the check of the machine of \(Names.text(key))"
                }
                guard let held else { continue }
                for kind in OperatorActions.Kind.allCases {
                    guard case .known(let value) = tenant.actions[kind] ?? .known(nil),
                        held.actions[kind] != value
                    else { continue }
                    return "\(host.name) has not the last \(kind) of \(Names.text(key))"
                }
                let isFree = OperatorActions.Kind.allCases.allSatisfy { held.actions[$0] == nil }
                let isMachineOut = tenant.isMachineOut || check?.status == .waiting
                if (held.status == .up) != (isFree && !isMachineOut && held.exclusion == nil) {
                    return "\(host.name) shows \(Names.text(key)) as \(held.status)"
                }
            }
        }
        return nil
    }
}
