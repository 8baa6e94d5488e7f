/// Gives instances the weights of their app's split and warm-up, and keeps the times from which
/// they warm up.
extension Node {
    /// Commits the weights, and publishes them as one change. Returns whether all are committed.
    mutating func reweigh(
        _ app: AppIndex, _ exclusions: Exclusions, _ work: inout Int, in step: inout Step
    ) -> Bool {
        guard registry.apps[Int(app)].needsWeighing else { return true }
        work -= registry.apps[Int(app)].instanceCount * TrafficReviews.instanceWork
        let (changes, hasNewSchedule) = outdatedWeights(in: app, exclusions, in: &step)
        for (slot, weight) in changes.prefix(TrafficReviews.weightsPerReviewMax) {
            commit(.weight(weight), to: slot, in: &step)
            work -= TrafficReviews.weightWork
        }
        if hasNewSchedule || !changes.isEmpty { publish(app, version: step.version, in: &step) }
        return changes.count <= TrafficReviews.weightsPerReviewMax
    }

    /// The schedule follows from the zones' capacities, and the unit of the weights from the
    /// schedule. Nothing follows from the weights, so the review after this one finds no change.
    private mutating func outdatedWeights(
        in app: AppIndex, _ exclusions: Exclusions, in step: inout Step
    ) -> (changes: [(slot: Slot, weight: ShapedWeight?)], hasNewSchedule: Bool) {
        let (zones, shaping) = (registry.apps[Int(app)].zones, registry.apps[Int(app)].shaping)
        guard let shaping else {
            let shaped = zones.lazy.flatMap(\.members).filter { $0.instance.shapedWeight != nil }
            return (shaped.map { ($0.slot, nil) }, registry.take(nil, for: app))
        }
        let shape = AppShape(zones, shaping, exclusions, at: step.wall)
        if shape.isWarming, let wait = shaping.warmUp?.timeToNextTick(from: step.wall) {
            reviews.plan(app, in: wait, from: step.now)
        }
        let hasNewSchedule = registry.take(shape, for: app)
        let (unit, weights) = shape.weights(under: registry.apps[Int(app)].schedule)
        registry.setWeightUnit(unit, of: app)
        return (shape.changes(to: weights), hasNewSchedule)
    }

    @inline(__always)
    mutating func provisionalWeight(
        of draft: Instance.Draft, in app: AppIndex, _ step: borrowing Step
    )
        -> ShapedWeight?
    {
        registry.apps[Int(app)].shaping?.provisionalWeight(
            of: draft, unit: Int64(registry.apps[Int(app)].weightUnit), at: step.wall)
    }

    // MARK: The start of a warm-up
    //
    // `Instance.servingSince` is the time of the first registration, unless that follows an empty
    // start of the node. It moves forward with a write that shows a new process, and with a pass of
    // a check that had failed. Records carry it to the peers, where the later time wins.

    /// When the instance of a newer record began to serve. A record of another release does not
    /// say that, so each node derives the same time from it.
    mutating func servingSince(
        of old: Instance, after record: Record, _ state: Record.State, in step: borrowing Step
    ) -> WallTime {
        if let stated = statedStart(of: state, in: step) { return max(old.servingSince, stated) }
        let isRestart =
            (old.ownStatus == .waiting && state.status == .up)
            || (old.isCritical && state.registered != old.registered)
            || !old.content.isOfSameProcess(as: state.content)
        return isRestart
            ? max(old.servingSince, min(record.version.time, step.wall)) : old.servingSince
    }

    @inline(__always)
    func statedStart(of state: Record.State, in step: borrowing Step) -> WallTime? {
        state.servingSince.map { WarmUp.isAhead($0, of: step.wall) ? .epoch : $0 }
    }

    /// Called when this node's clock has been set back.
    mutating func forgetStartsAhead(in step: inout Step) {
        for slot in registry.allSlots
        where WarmUp.isAhead(registry[slot].servingSince, of: step.wall) {
            commit(.start(.epoch), to: slot, in: &step)
        }
        reviews.addAll()
    }

    /// A pass of a check makes no new version of its instance, so a record of any version may bring
    /// a later start. The latest start wins.
    @inline(__always)
    mutating func mergeStart(
        of key: InstanceKey, _ state: Record.State, at slot: Slot?, in step: inout Step
    ) {
        guard let slot, let held = registry.slots[Int(slot)].instance,
            let start = statedStart(of: state, in: step), start > held.servingSince, held.key == key
        else { return }
        commit(.start(start), to: slot, in: &step)
    }

    /// Called before the instance gets this result of its checks. A pass after a failure starts a
    /// warm-up, because Consul's clients do not register again after a restart. Only the node that
    /// has seen the pass knows what came before it.
    mutating func noteStart(of slot: Slot, before health: Health?, in step: inout Step) {
        let held = registry[slot]
        guard held.liveness == .failing, held.conditions.check?.state == .critical,
            health?.state != .critical,
            let report = checks.entries.entry(of: slot)?.accepted?.health,
            report.observer == own.origin, step.wall > held.servingSince
        else { return }
        commit(.start(step.wall), to: slot, in: &step)
    }
}
