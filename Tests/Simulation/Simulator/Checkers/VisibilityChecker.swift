import DiscoveryCore

/// Checks that in a healthy network a write is on every node within a second. That means that it
/// was told, and not found by a comparison.
final class VisibilityChecker: Checker {
    let name = "visibility"
    let seesSteps = true
    private static let bound = TimeSpan.second
    /// How long all nodes need to start and to find each other.
    private static let quiet = 15 * TimeSpan.second

    /// Faults that leave the network healthy.
    private static let harmless: Set<FaultKind> = [
        .skew, .drift, .wallSteps, .clientLoss, .tightLimits, .startupProtection,
    ]

    /// Writes to be checked, in the order of their time.
    private var awaited: [SourceWrite] = []
    private var first = 0
    private var evicted: [InstanceKey: TimeSpan] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .wrote(let write):
            let isExpected = world.now > VisibilityChecker.quiet && isWhole(world)
            if isExpected { awaited.append(write) }
        case .noted(_, .evicted(let key, _, _)), .noted(_, .evictedElsewhere(let key, _)):
            evicted[key] = world.now
        case .stepped:
            while first < awaited.count,
                awaited[first].time + VisibilityChecker.bound < world.now
            {
                first += 1
                if let what = judge(awaited[first - 1], world) { return what }
            }
        default: break
        }
        return nil
    }

    private func isWhole(_ world: World) -> Bool {
        // If an outbox has no room for a write, only a comparison finds it.
        world.options.bilibiliNodes.isEmpty && world.options.script.isEmpty
            && world.options.outboxMax == nil
            && world.options.faults.isSubset(of: VisibilityChecker.harmless)
    }

    private func judge(_ write: SourceWrite, _ world: World) -> String? {
        // Another write with the same version or a newer one may have taken its place. Or the
        // instance was evicted, because its client had sent no heartbeat for long before this
        // write.
        let others = world.oracle.writes(of: write.key).filter { $0.number != write.number }
        if others.contains(where: { $0.version >= write.version }) { return nil }
        if evicted[write.key] ?? .min >= write.time { return nil }
        for host in world.hosts {
            let held = world.instance(write.key, on: host)
            let isThere =
                write.kind == .cancel ? held == nil : (held?.version ?? .min) >= write.version
            if isThere { continue }
            return "\(host.name) has not got \(write.kind) of \(Names.text(write.key)) "
                + "\(Trace.version(write.version)) at n\(write.host) "
                + "\(Trace.text(world.now - write.time)) s ago"
        }
        return nil
    }
}
