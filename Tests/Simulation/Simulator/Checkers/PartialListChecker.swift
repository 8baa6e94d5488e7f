import DiscoveryCore

/// Checks that a node withholds an app's list in its first minute, once it has got a heartbeat of
/// an instance that the cluster has lost. Only for worlds where nothing but a peer has a copy.
final class PartialListChecker: Checker {
    let name = "partial-lists"

    private struct Start {
        /// Until then no running node can know all instances.
        let end: TimeSpan
        var incomplete: Set<AppKey> = []
    }

    /// Room for clocks that drift.
    private static let slack = TimeSpan.second

    private var starts: [Int: Start] = [:]
    /// A node may know what became of these.
    private var removed: Set<InstanceKey> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host):
            let own = world.now + min(TimeSpan.minute, world.options.lease) - Self.slack
            let others = world.hosts.filter { $0.isRunning && $0 !== host }
            starts[host.index] = Start(
                end: others.compactMap { starts[$0.index]?.end }.reduce(own, min))
        case .wrote(let write) where write.kind == .cancel: removed.insert(write.key)
        case .noted(_, .evicted(let key, _, _)), .noted(_, .removed(let key)): removed.insert(key)
        case .answered(let host, _, let request, let outcome):
            guard case .client(let client) = request.request else { break }
            if case .renew(let key) = client, case .notFound = outcome, !removed.contains(key) {
                starts[host.index]?.incomplete.insert(key.app)
            }
            guard case .apps(let views, _) = outcome, let start = starts[host.index],
                world.now < start.end,
                let view = views.first(where: { start.incomplete.contains($0.app) })
            else { break }
            return "\(host.name) serves \(Names.text(view.app)), although it lacks instances"
        default: break
        }
        return nil
    }
}
