import DiscoveryCore

/// A split gives each version its percentage in each zone, and a warm-up ends. Without either rule,
/// every instance has its own weight. Even during a review, no list has both kinds of weights.
///
/// The checker reads only the rules and what consumers get. All providers have the same own weight.
final class ShapingChecker: Checker {
    let name = "shaping"
    let seesSteps = true

    /// The window of every warm-up. A ramp takes up to a third longer.
    static let window = 30 * TimeSpan.second

    private var isShaping = false
    private var nextLooks: [Int: TimeSpan] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .steering(let request): isShaping = isShaping || request.subject.kind.isShaping
        case .stepped(let host) where isShaping && world.now >= nextLooks[host.index] ?? .zero:
            guard let isSettled = host.own?.read({ $0.isTrafficSettled }) else { break }
            if isSettled { nextLooks[host.index] = world.now + TimeSpan.second }
            for app in (0..<world.options.apps).map(Names.app) {
                if let what = isSettled ? judge(app, at: host, world) : halfRule(app, at: host) {
                    return "\(host.name) \(what) in \(Names.text(app))"
                }
            }
        default: break
        }
        return nil
    }

    /// Whether a warm-up may still change the instance's weight at this host. guarantees.md lets a
    /// wrong clock prolong a rule.
    static func mayWarmUp(_ instance: Instance, at host: Host, _ world: World) -> Bool {
        !world.options.faults.isDisjoint(with: [.wallSteps, .wildClocks, .correctedClock])
            || host.clock.moment(at: world.now).wall - instance.servingSince < 2 * window
    }

    private func halfRule(_ app: AppKey, at host: Host) -> String? {
        let instances = host.own?.read { $0.held(app)?.instances ?? [] } ?? []
        let kinds = Set(instances.map { $0.shapedWeight == nil })
        return kinds.count > 1 ? "mixes own and computed weights" : nil
    }

    private func judge(_ app: AppKey, at host: Host, _ world: World) -> String? {
        let moment = host.clock.moment(at: world.now)
        let rules =
            host.own?.read { $0.trafficRules(of: app, at: moment).entries.map(\.rule) } ?? []
        let split = rules.lazy.compactMap(\.split).first
        let isShaped = split != nil || rules.contains { $0.window > .zero }
        let listed =
            world.look(at: app, statuses: InstanceStatus.up.mask, on: host)?.instances ?? []
        if let odd = listed.first(where: { ($0.shapedWeight != nil) != isShaped }) {
            return "gives \(Names.text(odd.key)) the weight \(odd.weight)"
        }
        let failsOpen = listed.contains { $0.liveness == .unreachable }
        // An app that fails open while it is exempt from its split has no percentages.
        let isExempt = listed.contains { one in
            split.map { $0.percents[$0.subset(of: one.content)] == 0 } ?? false
        }
        if failsOpen, isExempt { return nil }
        let zones = Dictionary(grouping: listed) { $0.key.packed[$0.key.zone.range] }
        return zones.values.compactMap { instances in
            let subsets = Dictionary(grouping: instances) { split?.subset(of: $0.content) ?? 0 }
            return subsets.values.compactMap { unfinishedRamp(among: $0, at: host, world) }.min()
                ?? split.flatMap { wrongShare(of: $0, subsets, failsOpen: failsOpen) }
        }.min()
    }

    private func unfinishedRamp(among subset: [Instance], at host: Host, _ world: World) -> String?
    {
        let most = subset.map(\.weight).max()
        return subset.first { $0.weight != most && !Self.mayWarmUp($0, at: host, world) }.map {
            "still holds \(Names.text($0.key)) at the weight \($0.weight)"
        }
    }

    private func wrongShare(of split: Split, _ subsets: [Int: [Instance]], failsOpen: Bool)
        -> String?
    {
        let healthy = subsets.filter { $0.value.contains { $0.liveness == .healthy } }
        let counting = healthy.isEmpty || failsOpen ? subsets : healthy
        let whole = Double(counting.keys.reduce(0) { $0 + split.percents[$1] })
        let total = Double(subsets.values.joined().reduce(0) { $0 + $1.weight })
        guard whole > 0 else { return nil }
        // Each weight is rounded, which matters once a subset has ten times the instances of
        // another. A weight of 0 becomes 1.
        let rounding = subsets.values.joined().reduce(0.0) { $0 + ($1.weight == 1 ? 1 : 0.5) }
        let tolerance = max(0.0051, rounding / total)
        return subsets.compactMap { subset, instances in
            let wanted = counting[subset] == nil ? 0 : Double(split.percents[subset]) / whole
            let share = Double(instances.reduce(0) { $0 + $1.weight }) / total
            return abs(share - wanted) <= tolerance
                ? nil : "gives subset \(subset) of \(split.text) a share of \(share)"
        }.min()
    }
}
