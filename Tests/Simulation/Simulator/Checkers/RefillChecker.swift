import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a node withholds after its start what the guide says, and nothing else.
final class RefillChecker: Checker {
    let name = "refills"

    /// What the checker knows of one process.
    private struct Run {
        let began: TimeSpan
        /// Whether its store was fresh and complete.
        var isRestored = false
        /// Whether a peer of its zone has offered it a complete copy.
        var mayHaveCopied = false
        var leftOut: Set<AppKey> = []
        /// The apps of which an unknown instance has sent a heartbeat here.
        var heard: Set<AppKey> = []
    }

    static let refillTime = 35 * TimeSpan.second
    /// Room for clocks that drift.
    private static let slack = TimeSpan.second
    private static let wrongClocks: Set<FaultKind> = [
        .skew, .wallSteps, .wildClocks, .correctedClock, .oldStores, .longOutage,
    ]

    private var runs: [Int: Run] = [:]
    /// A node may know what became of these.
    private var removed: Set<InstanceKey> = []
    private var heardAnywhere: Set<AppKey> = []
    /// The polls that show a list from before their node's start, which the node does not have.
    private var earlierPolls: Set<RequestID> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): runs[host.index] = Run(began: world.now)
        case .judged(let host, .load): noteStore(of: host, world)
        case .replied(let host, let call, let reply):
            guard case .exchanged(let response) = reply.outcome,
                world.host(at: call.address)?.zone == host.zone
            else { break }
            if Self.isComplete(response) == true { runs[host.index]?.mayHaveCopied = true }
        case .wrote(let write) where write.kind == .cancel: removed.insert(write.key)
        case .noted(_, .evicted(let key, _, _)), .noted(_, .removed(let key)): removed.insert(key)
        case .received(let host, let id, let request):
            if showsEarlierList(request, at: host, world) { earlierPolls.insert(id) }
        case .answered(let host, let id, let request, let outcome):
            let isEarlier = earlierPolls.remove(id) != nil
            return judge(outcome, to: request.request, isEarlier: isEarlier, at: host, world)
        default: break
        }
        return nil
    }

    private func noteStore(of host: Host, _ world: World) {
        guard let stored = host.disk.stored else { return }
        let age = host.clock.moment(at: world.now).wall - stored.time
        let instances = stored.rows.filter { $0.record?.state != nil }
        if age.magnitude > Transaction.awayMax {
            runs[host.index]?.leftOut = Set(instances.map(\.key.app))
        } else if !instances.isEmpty, stored.missing <= instances.count / 20 {
            runs[host.index]?.isRestored = true
        }
    }

    private func showsEarlierList(_ request: PendingRequest, at host: Host, _ world: World) -> Bool
    {
        guard case .watcher(let index, _) = request.sender, world.watchers[index].hasInstances,
            case .client(.poll(let app, let latest, let zone, _)) = request.request, latest > 0,
            latest == world.watchers[index].latest, let run = runs[host.index],
            world.watchers[index].listTime < run.began - Self.slack,
            mustRefill(host, world), world.options.faults.isDisjoint(with: Self.wrongClocks)
        else { return false }
        let own = world.look(at: Names.app(app), zone: zone, statuses: 1, on: host)
        return own.map(Names.signature) != world.watchers[index].signature
    }

    private func mustRefill(_ host: Host, _ world: World) -> Bool {
        guard let run = runs[host.index], !run.isRestored, !run.mayHaveCopied else { return false }
        return world.now < max(run.began, host.opened) + Self.refillTime - Self.slack
    }

    private func judge(
        _ outcome: Outcome, to request: Message.Content, isEarlier: Bool, at host: Host,
        _ world: World
    ) -> String? {
        switch (request, outcome) {
        case (.client(.renew(let key)), .notFound):
            heardAnywhere.insert(key.app)
            if !removed.contains(key) { runs[host.index]?.heard.insert(key.app) }
        case (.client(.poll), .apps(let views, _)) where mustRefill(host, world):
            guard let app = views.first?.app else { break }
            if isEarlier { return "\(host.name) replaces a list from before its start" }
            if runs[host.index]?.heard.contains(app) == true {
                return "\(host.name) serves \(Names.text(app)), although it lacks instances"
            }
        case (.client(.poll(let app, _, _, _)), .refused(.notReady, _)):
            return judgeRefusal(of: Names.app(app), at: host, world)
        case (_, .exchanged(let response)):
            return Self.isComplete(response).flatMap { judgeStatement($0, of: host, world) }
        default: break
        }
        return nil
    }

    private func judgeRefusal(of app: AppKey, at host: Host, _ world: World) -> String? {
        guard let run = runs[host.index], !host.isWaiting, world.options.startupProtection == .zero
        else { return nil }
        let what = "\(host.name) refuses \(Names.text(app))"
        guard !run.isRestored, heardAnywhere.contains(app) || run.leftOut.contains(app) else {
            return "\(what), which is not short"
        }
        let isLate = world.now > max(host.opened, host.resumed) + Self.refillTime + Self.slack
        return isLate && host.own?.read { $0.isTransferring } == false
            ? "\(what) for too long" : nil
    }

    /// A node that has been paused, or has lost records, vouches for nothing either.
    private func judgeStatement(_ isComplete: Bool, of host: Host, _ world: World) -> String? {
        if isComplete, mustRefill(host, world) { return "\(host.name) denies that it is refilling" }
        guard !isComplete, runs[host.index]?.isRestored == true, !host.disk.isLost,
            world.options.faults.contains(.coldStarts)
        else { return nil }
        return "\(host.name) has restored everything, but says that it is refilling"
    }

    private static func isComplete(_ response: ExchangeReply) -> Bool? {
        switch response {
        case .same(let isComplete), .digests(_, let isComplete), .groups(_, let isComplete):
            isComplete
        default: nil
        }
    }
}
