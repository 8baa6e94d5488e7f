/// Projects conditions onto status and metadata, for bilibili nodes.
///
/// These take only newer versions, so each change of a projection *reissues* the instance: its
/// version grows by 1. Every node does that by itself, and all arrive at the same version. A drain
/// always reissues, and health only while there are bilibili nodes. Nodes compare digests, so
/// both rules must stay. An evacuation reissues once a bilibili node is known.
///
/// A bilibili node is never shown an app without an instance that is up: its clients would ask for
/// the empty list without a pause.
///
/// An evacuated instance without heartbeats stays listed at a bilibili node that was unreachable in
/// the evacuation's first two minutes.
struct BilibiliPeers {
    /// Which condition of an instance has changed.
    enum Cause {
        /// A drain or an evacuation.
        case action
        case health
    }

    /// Whether a peer was a bilibili node at the last review.
    private var hadPeer = false
    private var needsReview = false
    /// When the permanent instances are next renewed at bilibili nodes, which would evict them.
    private var nextRenewals = Instant.min
    /// Apps with critical instances and none that is up, while there are bilibili nodes.
    private var emptyApps: Set<AppIndex> = []
    /// Whether drained instances get a `DrainMark`: from when the first bilibili node is known.
    private(set) var marksDrains = false
    /// By drained instance: whether bilibili nodes were last sent it as waiting. Never walked.
    private var drainsShown: [InstanceKey: Bool] = [:]
    /// Overruled instances that are sent once more; see `noteOverruled`.
    private var repeats = DeadlineQueue<InstanceKey>()

    @inline(__always)
    var nextDue: Instant? { repeats.nextDue }
    var hasEmptyApps: Bool { !emptyApps.isEmpty }

    // MARK: Projecting

    /// Completes a draft that is about to be stored. A critical instance needs no mark of its
    /// drain: that of its health restores the status.
    @inline(__always)
    func annotate(_ draft: inout Instance.Draft, _ rules: borrowing RuleTable) {
        draft.projection.annotation = nil
        guard marksDrains, Self.needsMark(draft.spec.status, draft.conditions),
            let terms = draft.conditions.isDrained
                ? rules.drain(of: draft.key).map({
                    (version: $0.record.version, length: $0.rule.length)
                })
                : DrainMark.evacuationTerms
        else { return }
        draft.projection.annotation =
            DrainMark(version: draft.version, begin: terms.version, length: terms.length).entry
    }

    private static func needsMark(_ status: InstanceStatus, _ conditions: Conditions) -> Bool {
        (conditions.isDrained || conditions.exclusion != nil) && status == .up
            && conditions.health?.state != .critical
    }

    /// Whether the instance was withdrawn before any bilibili node was known.
    static func lacksMark(_ instance: Instance) -> Bool {
        instance.projection.annotation == nil && needsMark(instance.ownStatus, instance.conditions)
    }

    /// Whether the instance has the mark that its present drain would give it.
    func isAnnotated(_ instance: Instance, _ rules: borrowing RuleTable) -> Bool {
        var draft = instance.draft
        annotate(&draft, rules)
        return draft.projection == instance.projection
    }

    /// Whether bilibili nodes are to be sent the instance as out, for its health. `hasPeer`, here
    /// and below: whether a peer is a bilibili node.
    static func projectsOut(
        _ draft: Instance.Draft, at slot: Slot, _ registry: borrowing Registry, hasPeer: Bool
    ) -> Bool {
        draft.conditions.health?.state == .critical && draft.spec.status == .up
            && hasPeer && registry.upCount(beside: slot) > 0
    }

    static func isOutdated(_ slot: Slot, _ registry: borrowing Registry, hasPeer: Bool) -> Bool {
        let draft = registry[slot].draft
        return draft.projection.isOut != projectsOut(draft, at: slot, registry, hasPeer: hasPeer)
    }

    /// Gives the draft the next version, and the projection that bilibili nodes are to take.
    mutating func reissue(
        _ draft: inout Instance.Draft, for cause: Cause, at slot: Slot,
        _ registry: borrowing Registry,
        hasPeer: Bool
    ) {
        if cause == .action {
            draft.version = draft.version.next
            guard registry.traffic.rules.drain(of: draft.key) != nil else { return }
            drainsShown[draft.key] = registry.upCount(beside: slot) > 0
        } else {
            draft.version = draft.version.advanced(by: hasPeer ? 1 : 0)
            draft.projection.isOut = Self.projectsOut(draft, at: slot, registry, hasPeer: hasPeer)
        }
    }

    // MARK: Finding outdated projections

    /// The drained instances to reissue after a change of their app, because it has lost its last
    /// instance that is up, or has one again.
    func outdatedDrains(in app: AppIndex, _ registry: borrowing Registry, hasPeer: Bool) -> [Slot] {
        let held = registry.apps[Int(app)]
        guard hasPeer, held.count(in: nil, InstanceStatus.up.mask) <= 1,
            held.count(in: nil, InstanceStatus.waiting.mask) > 0
        else { return [] }
        var slots: [Slot] = []
        for key in registry.traffic.rules.drainedInstances(of: held.key) {
            guard let slot = registry.find(key), registry[slot].isDrained,
                drainsShown[key] != (registry.upCount(beside: slot) > 0)
            else { continue }
            slots.append(slot)
        }
        return slots
    }

    /// The same for critical instances.
    mutating func outdatedHealth(in app: AppIndex, _ registry: borrowing Registry, hasPeer: Bool)
        -> [Slot]
    {
        guard hasPeer else { return [] }
        let held = registry.apps[Int(app)]
        let isEmpty = held.instanceCount > 0 && held.count(in: nil, InstanceStatus.up.mask) == 0
        if isEmpty == emptyApps.contains(app) { return [] }
        if isEmpty { emptyApps.insert(app) } else { emptyApps.remove(app) }
        var slots: [Slot] = []
        for member in held.zones.flatMap(\.members)
        where member.instance.isCritical && Self.isOutdated(member.slot, registry, hasPeer: hasPeer)
        {
            slots.append(member.slot)
        }
        return slots
    }

    func criticalInstancesOfEmptyApps(_ registry: Registry) -> [Slot] {
        emptyApps.map { Int($0) }.sorted().flatMap { registry.apps[$0].zones.flatMap(\.members) }
            .filter(\.instance.isCritical).map(\.slot)
    }

    /// Whether a record from a bilibili node has to be overruled: that node knows no operator
    /// actions.
    static func needsOverruling(_ instance: Instance) -> Bool {
        instance.isOutByOperator && instance.ownStatus == .up
    }

    /// A bilibili node passes an update on to the others by itself, and they take it whatever its
    /// version. So it may undo this node's answer at one that got the answer first.
    mutating func noteOverruled(_ key: InstanceKey, at now: Instant) {
        if repeats.count < RuleTable.drainsMax / 2 { repeats.add(key, due: now + .second) }
    }

    mutating func nextRepeat(at now: Instant) -> InstanceKey? { repeats.popDue(at: now) }

    mutating func forgetDrain(of key: InstanceKey) { drainsShown[key] = nil }

    /// Returns true the first time. Then all drained instances need their marks.
    mutating func beginMarkingDrains() -> Bool { !exchange(&marksDrains, with: true) }

    /// Called whenever a peer may have turned out to be of another kind.
    mutating func note(hasPeer new: Bool) {
        if exchange(&hadPeer, with: new) != new { needsReview = true }
    }

    /// Whether bilibili nodes have come or gone, so that any projection of health may be outdated.
    mutating func takeNeedOfReview() -> Bool {
        guard exchange(&needsReview, with: false) else { return false }
        emptyApps = []
        return true
    }

    /// Whether it is time to renew the permanent instances at bilibili nodes.
    mutating func takeRenewalsDue(lease: TimeSpan, at now: Instant) -> Bool {
        guard hadPeer, now >= nextRenewals else { return false }
        nextRenewals = now + min(lease / 3, 30 * TimeSpan.second)
        return true
    }
}
