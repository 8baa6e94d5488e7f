import DiscoveryCore

/// "Operator actions hold" for traffic rules, and: an evacuation or a split takes out what it
/// covers, but never the last instance of an app.
final class TrafficChecker: Checker {
    let name = "traffic"
    let seesSteps = true

    /// By subject: its last rule, and whether no crash can have lost the rule.
    private var last: [OperatorRule.Subject: (order: OperatorRule, isSafe: Bool)] = [:]

    /// By subject: the updates at other nodes that were under way when the last rule was given.
    private var rivals: [OperatorRule.Subject: [[UInt8]]] = [:]

    /// By reason: the host that was given the rule. That host takes the next step.
    private var origins: [[UInt8]: Int] = [:]
    private var arriving: [UInt8]?
    /// The reasons of the updates of splits.
    private var updates: Set<[UInt8]> = []

    /// The hosts that have noted no change since they were last judged at rest.
    private var judged: Set<Int> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .steering(let request):
            let ended = last.keys.filter {
                request.subject.kind == .schedule && $0.app == request.subject.app
                    && !$0.kind.isShaping
            }
            for subject in ended + [request.subject] {
                (last[subject], rivals[subject]) = ((request.rule, false), nil)
            }
            arriving = request.rule.reason
            if request.change != .replacement { updates.insert(request.rule.reason) }
        case .willStep(let host): if let reason = arriving.take() { origins[reason] = host.index }
        case .steered(let report):
            let (subject, rule) = (report.entry.subject, report.entry.rule)
            // An update is written when its node has asked the peers. Only that node can put the
            // update in order with the rules that were given meanwhile, as guarantees.md says.
            if updates.contains(rule.reason), let other = last[subject]?.order.reason,
                origins[other] != origins[rule.reason]
            {
                rivals[subject, default: []].append(rule.reason)
                break
            }
            for (subject, given) in last where given.order.reason == rule.reason {
                last[subject]?.isSafe = report.isStored != false
            }
        case .noted(let host, _), .started(let host): judged.remove(host.index)
        case .stepped(let host) where !judged.contains(host.index):
            return misjudged(at: host, world)
        case .mustHaveConverged:
            return disagreement(world) ?? lostRule(world) ?? untoldBilibiliNode(world)
        default: break
        }
        return nil
    }

    private func rules(at host: Host, _ world: World) -> [TrafficEntry] {
        host.own?.read { $0.trafficRules(at: host.clock.moment(at: world.now)).entries } ?? []
    }

    private func misjudged(at host: Host, _ world: World) -> String? {
        guard !last.isEmpty, let own = host.own else { return nil }
        let isSettled = own.read { $0.isTrafficSettled }
        if isSettled { judged.insert(host.index) }
        let entries = rules(at: host, world)
        for app in (0..<world.options.apps).map(Names.app) {
            let all = own.read { $0.held(app) }?.instances ?? []
            let able = all.filter {
                $0.availability.causes.allSatisfy { $0 == .evacuation || $0 == .split }
            }
            if !able.isEmpty, !able.contains(where: { $0.status == .up }) {
                return "\(host.name) has evacuated all of \(Names.text(app))"
            }
            guard isSettled else { continue }
            // `DeadTrafficChecker` judges who is healthy.
            let healthy = able.filter { $0.liveness == .healthy }
            let living = healthy.isEmpty ? able : healthy
            if !living.isEmpty, !living.contains(where: { $0.status == .up }) {
                return "\(host.name) has evacuated all of \(Names.text(app)) that is healthy"
            }
            func isCovered(_ instance: Instance) -> Bool {
                entries.contains { $0.subject.covers(instance, by: $0.rule) }
            }
            let hasRefuge = living.contains { !isCovered($0) }
            for instance in all {
                let isOut = instance.exclusion != nil
                if isOut ? isCovered(instance) : !(isCovered(instance) && hasRefuge) { continue }
                return
                    "\(host.name) has \(Names.text(instance.key)) wrongly \(isOut ? "out" : "in")"
            }
        }
        return nil
    }

    private func disagreement(_ world: World) -> String? {
        let own = world.hosts.filter { $0.own != nil }
        let all = own.map { host in rules(at: host, world).map(\.rule) }
        return all.firstIndex { $0 != all[0] }.map {
            "\(own[0].name) and \(own[$0].name) have different rules in force"
        }
    }

    private func lostRule(_ world: World) -> String? {
        let options = world.options
        guard options.isGuaranteed, options.faults.isDisjoint(with: NewestWriteChecker.reordering)
        else { return nil }
        let held = rules(at: world.hosts[0], world)
        let lost = last.filter { subject, given in
            let reason = held.first { $0.subject == subject }?.rule.reason
            if !given.isSafe || reason == given.order.reason { return false }
            if let reason, rivals[subject]?.contains(reason) == true { return false }
            return reason != nil || given.order.length >= TimeSpan.day
        }
        return lost.keys.map(\.name).min().map { "the last rule is not in force: \($0)" }
    }

    /// A bilibili node that is compared with a node of its zone shows a living instance as that one
    /// does.
    private func untoldBilibiliNode(_ world: World) -> String? {
        guard world.options.faults.isDisjoint(with: [.checks, .kills, .drains]) else {
            return nil
        }
        for host in world.hosts {
            guard let bilibili = host.bilibili,
                let own = world.hosts.first(where: { $0.own != nil && $0.zone == host.zone })
            else { continue }
            for provider in world.providers
            where provider.state == .alive && provider.operation == nil {
                guard let held = world.instance(provider.key, on: own),
                    let status = bilibili.instances[provider.key]?.status, status != held.status
                else { continue }
                return "\(host.name) shows \(Names.text(provider.key)) as \(status)"
            }
        }
        return nil
    }
}
