import DiscoveryCore

/// Checks that a node protects its instances as soon as too many of them have missed renewals, and
/// stops once they renew again, both in the providers' env and in each of its zones. Fewer than
/// half of the instances, on at most two machines, are not too many.
///
/// An instance counts in the zone of the node that has taken its registration, or in its own zone
/// if that node is near. No instance is evicted while its zone is protected.
///
/// Both are counted from what clients did, not from the node's own counts. If it is not certain
/// that the node has got a renewal, the node may do either.
final class ProtectionChecker: Checker {
    let name = "protection"
    let seesSteps = true

    /// The instances that a node protects: those of a zone, or all if `zone` is empty.
    private struct Scope: Hashable {
        let host: Int
        let zone: String
    }

    private struct Holding {
        var keys: Set<InstanceKey> = []
        /// Instances that have renewed at the node. Other instances need not start
        /// self-preservation when they are overdue.
        var tried: Set<InstanceKey> = []
        /// Instances that newer ones have replaced. They count again only if they renew.
        var replaced: Set<InstanceKey> = []
        /// Instances that were removed lately. Until then they counted among the expected ones.
        var removals: [(time: TimeSpan, zones: Set<String>)] = []
        var nextLook: TimeSpan = .zero
        /// When the node first answered a client. It evicts and protects nothing for one lease.
        var firstAnswer: TimeSpan?
    }

    private var holdings: [Int: Holding] = [:]
    private var protected: Set<Scope> = []
    /// When a client last sent a renewal or register: `given` even if the node did not take it,
    /// `taken` only if a node did.
    private var given: [InstanceKey: TimeSpan] = [:]
    private var taken: [InstanceKey: TimeSpan] = [:]
    /// The zones of the nodes that have taken writes of each instance.
    private var origins: [InstanceKey: Set<String>] = [:]
    /// A node that first learns of an instance by an update does not know its origin.
    private var updated: Set<InstanceKey> = []
    private var started: TimeSpan = .zero
    /// Since when so few instances are late that protection must end.
    private var calm: [Scope: TimeSpan] = [:]

    private static let percentMax = NodeSettings().overduePercentMax
    private static let lookInterval = TimeSpan.second
    /// Room for timers, clocks that drift, and messages under way. Duplicates of messages are up to
    /// three seconds late on each way.
    private static let slack = 2 * TimeSpan.second
    private static let slackOfCopies = 14 * TimeSpan.second
    /// How long a renewal may take to reach every node of a healthy network.
    private static let spreading = 5 * TimeSpan.second
    private static let calmMax = 3 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host):
            started = world.now
            forget(host)
        case .received(_, _, let request):
            if let key = ProtectionChecker.sign(in: request) { given[key] = request.sent }
        case .answered(let host, _, let request, let answer):
            if holdings[host.index]?.firstAnswer == nil {
                holdings[host.index]?.firstAnswer = world.now
            }
            if Delivery.code(answer) == 0, let key = ProtectionChecker.sign(in: request) {
                // A renewal that comes together with the registration does not count.
                if case .client(.renew) = request.request, let last = taken[key],
                    request.sent - last >= TimeSpan.second
                {
                    holdings[host.index]?.tried.insert(key)
                }
                taken[key] = request.sent
            }
        case .wrote(let write):
            origins[write.key, default: []].insert(world.hosts[write.host].zoneName)
            if write.kind == .set { updated.insert(write.key) }
        case .noted(_, .protectionEntered(let scope, _, _, _)) where scope.env != "dev",
            .noted(_, .protectionLeft(let scope, _, _, _)) where scope.env != "dev":
            break
        case .noted(let host, let note):
            defer { noted(note, host, world) }
            return evictedDespiteProtection(note, host, world)
        case .stepped(let host): return judge(host, world)
        default: break
        }
        return nil
    }

    private static func sign(in request: PendingRequest) -> InstanceKey? {
        switch request.request {
        case .client(.register(let registration)): registration.key
        case .client(.renew(let key)): key
        default: nil
        }
    }

    private func forget(_ host: Host) {
        holdings[host.index] = Holding()
        protected = protected.filter { $0.host != host.index }
        calm = calm.filter { $0.key.host != host.index }
    }

    private func noted(_ note: Note, _ host: Host, _ world: World) {
        switch note {
        case .added(let instance) where instance.key.app != Neighbour.twinKey.app:
            holdings[host.index]?.keys.insert(instance.key)
        case .removed(let key), .evicted(let key, _, _), .evictedElsewhere(let key, _):
            holdings[host.index]?.tried.remove(key)
            holdings[host.index]?.replaced.remove(key)
            if holdings[host.index]?.keys.remove(key) != nil {
                holdings[host.index]?.removals.append((world.now, zones(of: key, at: host, world)))
            }
        case .takenOver(let key, _): holdings[host.index]?.replaced.insert(key)
        case .protectionEntered(let scope, _, _, _): protected.insert(place(scope, host))
        case .protectionLeft(let scope, _, _, _):
            protected.remove(place(scope, host))
            calm[place(scope, host)] = nil
        default: break
        }
    }

    /// The zones in which the host may count the instance.
    private func zones(of key: InstanceKey, at host: Host, _ world: World) -> Set<String> {
        let listed = String(decoding: key.packed[key.zone.range], as: UTF8.self)
        let zones = Set(origins[key, default: []].map { $0 == host.zoneName ? listed : $0 })
        let knowsOrigins = world.options.faults.isDisjoint(with: [.bilibiliNodes, .fewSeeds])
        return knowsOrigins && !zones.isEmpty && !updated.contains(key)
            ? zones : zones.union([listed])
    }

    private func evictedDespiteProtection(_ note: Note, _ host: Host, _ world: World) -> String? {
        guard case .evicted(let key, let age, nil) = note, age < world.options.ceiling,
            key.app != Neighbour.twinKey.app,
            zones(of: key, at: host, world).allSatisfy({
                protected.contains(Scope(host: host.index, zone: $0))
            })
        else { return nil }
        return "\(host.name) evicts \(Names.text(key)), though it protects the zone of its origin"
    }

    private func place(_ scope: ProtectionScope, _ host: Host) -> Scope {
        Scope(host: host.index, zone: scope.zone ?? "")
    }

    /// Whether the checker can tell that a node must protect something. It cannot if messages can
    /// make a renewal look more recent than it is.
    private func knowsOverdue(_ world: World) -> Bool {
        world.options.bilibiliNodes.isEmpty
            && world.options.faults.isDisjoint(with: FaultKind.makingYounger)
    }

    /// Since when every renewal reaches every node; nil if the checker cannot tell.
    private func wholeSince(_ world: World) -> TimeSpan? {
        let since = max(world.partitionEndedAt, started) + world.options.convergenceBound
        // By then nodes have renewed their own instances, which they do as often as clients.
        let isWhole = world.now > since + world.options.lease / 3 + ProtectionChecker.slack
        guard world.phase != .faults, isWhole, world.options.bilibiliNodes.isEmpty,
            !world.options.faults.contains(.garbage)
        else { return nil }
        return since
    }

    /// The instances of one scope.
    private struct Count {
        var expected = 0
        /// Instances that have been overdue for so long that the node must know it.
        var overdue = 0
        /// Instances that may be late, as far as the checker can tell.
        var perhapsLate = 0
        var replaced = 0
        /// The machines of the overdue instances.
        var machines: Set<Int> = []

        mutating func add(_ other: Count) {
            expected += other.expected
            overdue += other.overdue
            replaced += other.replaced
            machines.formUnion(other.machines)
            perhapsLate += other.perhapsLate
        }
    }

    private func judge(_ host: Host, _ world: World) -> String? {
        guard host.own != nil, let holding = holdings[host.index], holding.nextLook <= world.now
        else { return nil }
        holdings[host.index]?.nextLook = world.now + ProtectionChecker.lookInterval
        let whole = protected.isEmpty ? nil : wholeSince(world)
        let knowsOverdue = knowsOverdue(world)
        guard knowsOverdue || whole != nil else { return nil }
        let missed = world.options.lease * 2 / 3
        let slack =
            world.options.faults.contains(.duplication)
            ? ProtectionChecker.slackOfCopies : ProtectionChecker.slack
        let last = world.now - missed - slack - 2 * world.longestTransit
        let newest = max(whole ?? .max, world.now - missed + ProtectionChecker.spreading)
        var counts: [String: Count] = ["": Count()]
        var uncertain: Set<String> = []
        for key in holding.keys where !key.isOfNode {
            var count = Count(expected: 1)
            if let sign = given[key], sign < last, holding.tried.contains(key) { count.overdue = 1 }
            if holding.replaced.contains(key) { (count.overdue, count.replaced) = (0, 1) }
            if count.overdue > 0, let index = world.providerIndexes[key] {
                count.machines = [world.providers[index].machine]
            }
            if taken[key] ?? .min < newest { count.perhapsLate = 1 }
            counts["", default: Count()].add(count)
            let zones = zones(of: key, at: host, world)
            if zones.count > 1 { uncertain.formUnion(zones) }
            for zone in zones { counts[zone, default: Count()].add(count) }
        }
        for zone in counts.keys.sorted() where !uncertain.contains(zone) {
            guard let count = counts[zone] else { continue }
            let scope = Scope(host: host.index, zone: zone)
            if protected.contains(scope) {
                if whole != nil, let what = mustLeave(scope, count, host, world) { return what }
            } else if knowsOverdue {
                if let what = mustEnter(scope, count, host, world) { return what }
            }
        }
        return nil
    }

    private static func allowed(of expected: Int) -> Int { max(1, expected * percentMax / 100) }

    /// A node decides when an instance misses renewals, and again when the lease of one ends.
    /// Instances that were removed in between may have counted among the expected ones.
    private func mustEnter(
        _ scope: Scope, _ count: Count, _ host: Host, _ world: World
    ) -> String? {
        let window = world.options.lease / 3 + ProtectionChecker.slack
        holdings[host.index]?.removals.removeAll { world.now - $0.time > window }
        let removed = holdings[host.index]?.removals.count {
            scope.zone.isEmpty || $0.zones.contains(scope.zone)
        }
        let expected = count.expected + (removed ?? 0)
        guard count.overdue > ProtectionChecker.allowed(of: expected),
            count.machines.count > 2 || 2 * count.overdue >= expected,
            let firstAnswer = holdings[host.index]?.firstAnswer,
            world.now > firstAnswer + world.options.lease + ProtectionChecker.slack,
            !world.awaitsHeartbeats(host)
        else { return nil }
        return "\(host.name) protects nothing\(text(scope)), where \(count.overdue) of "
            + "\(expected) are overdue"
    }

    private func mustLeave(
        _ scope: Scope, _ count: Count, _ host: Host, _ world: World
    ) -> String? {
        // Half of the instances may have registered without ever renewing. Then they do not count
        // either.
        let expected = max(0, count.expected - count.replaced) / 2
        guard count.perhapsLate <= ProtectionChecker.allowed(of: expected) else {
            calm[scope] = nil
            return nil
        }
        let since = calm[scope] ?? world.now
        calm[scope] = since
        guard world.now - since > ProtectionChecker.calmMax else { return nil }
        return "\(host.name) goes on protecting what it holds\(text(scope)), though at most "
            + "\(count.perhapsLate) of \(expected) have been late for "
            + "\(Trace.text(world.now - since)) s"
    }

    private func text(_ scope: Scope) -> String {
        scope.zone.isEmpty ? "" : " in \(scope.zone)"
    }
}
