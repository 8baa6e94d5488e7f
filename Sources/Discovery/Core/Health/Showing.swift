/// Shows the health of instances to consumers, and to nodes that know nothing of health.
///
/// Go nodes and nodes of release 1.0 are sent a critical instance with status 2 and the mark of
/// `Health.markKey`. They take only newer versions, so each change of that raises the version by 1.
/// Every node does this by itself, and only while there are such nodes.
extension Node {
    struct Showing {
        /// When `reviewHealth` is due, monotonic.
        var nextReview = Int64.min
        /// When older nodes are next sent renewals of the permanent instances, monotonic.
        var nextRenewals = Int64.min
        /// Whether the older nodes have come or gone since the last review.
        var isOutdated = false
        /// Whether there are older nodes, and Go nodes among them.
        var olderPeers = (any: false, go: false)
        /// Apps with critical instances and none that takes traffic, while there are Go nodes.
        var emptyApps: Set<UInt32> = []
    }

    /// Versions this close differ only by `retell`: clients' writes are microseconds apart.
    static let retellingsMax: UInt64 = 1_000

    @inline(__always)
    var hasHealthWork: Bool { !checks.isEmpty || !verdicts.isEmpty || !permanents.isEmpty }
    var hasOlderPeers: Bool { cluster.peers.contains(where: \.isOlderRelease) }

    /// Nil if the instance passes. A crash outweighs the results of checks.
    func health(of slot: UInt32) -> Health? {
        if let held = verdicts[slot] { return held.verdict }
        guard let index = checks.index(of: slot), checks[index].state != .passing else {
            return nil
        }
        return checks[index].health
    }

    /// The health of the instances of an app that do not pass.
    func health(in app: UInt32) -> [InstanceKey: Health] {
        var found: [InstanceKey: Health] = [:]
        for zone in registry.applications[Int(app)].zones where hasHealthWork {
            for member in zone.members where member.instance.health != .passing {
                found[member.instance.key] = health(of: member.slot)
            }
        }
        return found
    }

    /// Lets consumers see what `health(of:)` says.
    mutating func showHealth(of slot: UInt32, at now: Moment) {
        let old = registry.instance(at: slot)
        let isHidden = checks.index(of: slot).map { checks[$0].silence?.isHidden } == true
        let new = old.showing(health(of: slot), isHidden: isHidden)
        registry.replace(slot, with: new, renewed: nil)
        let app = registry.slots[Int(slot)].app
        if new.face == old.face, new.isHidden == old.isHidden {
            registry.dropViews(app)
        } else {
            publish(app, version: now.wall, at: now)
            if isHidden { tidy(app) }
        }
        if old.isToldAsCritical || isToBeToldAsCritical(slot) { retell(slot, at: now.monotonic) }
    }

    /// Go nodes are not told while no instance of the app takes traffic: their clients would ask
    /// for the empty list without a pause.
    func isToBeToldAsCritical(_ slot: UInt32) -> Bool {
        let instance = registry.instance(at: slot)
        guard instance.isCritical, instance.ownStatus == .up, hasOlderPeers else { return false }
        return upCount(beside: slot) > 0 || !cluster.peers.contains(where: \.isGoNode)
    }

    /// Makes older nodes take the instance over as it is to be told now.
    mutating func retell(_ slot: UInt32, at now: Int64) {
        let old = registry.instance(at: slot)
        let new = old.changed(
            version: old.version.addingSaturated(hasOlderPeers ? 1 : 0),
            isToldAsCritical: isToBeToldAsCritical(slot))
        registry.replace(slot, with: new, renewed: nil)
        registry.dropViews(registry.slots[Int(slot)].app)
        for peer in olderTargets { cluster.peers[peer].outbox.append(old.key, since: now) }
    }

    private mutating func retellIfChanged(_ slot: UInt32, at now: Int64) {
        if registry.instance(at: slot).isToldAsCritical == isToBeToldAsCritical(slot) { return }
        retell(slot, at: now)
    }

    private var olderTargets: [Int] {
        cluster.peers.indices.filter {
            cluster.peers[$0].isOlderRelease && cluster.peers[$0].target != nil
        }
    }

    /// Whether two versions of an instance come from one write of its client.
    func isSameWrite(_ one: Int64, _ other: Int64) -> Bool {
        one == other
            || (one.subtractingSaturated(other).magnitude < Node.retellingsMax && hasOlderPeers)
    }

    /// Called when an app has changed; see `isToBeToldAsCritical`.
    mutating func retellCritical(of app: UInt32, at now: Int64) {
        guard !verdicts.isEmpty || checks.criticalCount > 0 || !showing.emptyApps.isEmpty,
            cluster.peers.contains(where: \.isGoNode)
        else { return }
        let application = registry.applications[Int(app)]
        let isEmpty =
            application.instanceCount > 0 && application.count(in: nil, InstanceStatus.up.mask) == 0
        if isEmpty == showing.emptyApps.contains(app) { return }
        if isEmpty { showing.emptyApps.insert(app) } else { showing.emptyApps.remove(app) }
        for member in application.zones.flatMap(\.members) where member.instance.isCritical {
            retellIfChanged(member.slot, at: now)
        }
    }

    /// Called whenever a peer may have turned out to be of another kind.
    mutating func noteOlderPeers() {
        let older = (any: hasOlderPeers, go: cluster.peers.contains(where: \.isGoNode))
        if exchange(&showing.olderPeers, with: older) != older { showing.isOutdated = true }
    }

    /// Does the periodic work, once a second.
    mutating func reviewHealth(at now: Moment) {
        guard showing.nextReview <= now.monotonic else { return }
        showing.nextReview = now.monotonic + Duration.second
        if !checks.isEmpty { reviewOwners(at: now) }
        noteOlderPeers()
        if exchange(&showing.isOutdated, with: false) {
            showing.emptyApps = []
            for slot in verdicts.keys.sorted() + checks.entries.compactMap({ $0?.slot }) {
                retellIfChanged(slot, at: now.monotonic)
                retellCritical(of: registry.slots[Int(slot)].app, at: now.monotonic)
            }
        }
        if !showing.olderPeers.any || now.monotonic < showing.nextRenewals { return }
        // Older nodes would evict a permanent instance.
        showing.nextRenewals = now.monotonic + min(settings.lease / 3, 30 * Duration.second)
        let slots = permanents.filter { leases[$0].state == .none }.sorted()
        for peer in olderTargets {
            for slot in slots { cluster.peers[peer].outbox.renew(slot, at: now.monotonic) }
        }
    }
}
