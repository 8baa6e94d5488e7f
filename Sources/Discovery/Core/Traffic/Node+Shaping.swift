/// Gives instances the weights of their app's split and warm-up.
extension Node {
    /// Commits the weights, and publishes them as one change. Returns whether all are committed.
    mutating func reweigh(
        _ app: AppIndex, _ exclusions: Exclusions, _ work: inout Int, in step: inout Step
    ) -> Bool {
        let key = registry.apps[Int(app)].key
        let known = registry.traffic.splitProblems[key]
        guard registry.apps[Int(app)].needsWeighing || known != nil else { return true }
        work -= registry.apps[Int(app)].instanceCount * TrafficReviews.instanceWork
        let (changes, hasNewSchedule) = outdatedWeights(in: app, exclusions, in: &step)
        if !isJoining { logSplitProblems(of: key, except: known, in: &step) }
        for (slot, weight) in changes.prefix(TrafficReviews.weightsPerReviewMax) {
            commit(.weight(weight), to: slot, in: &step)
            work -= TrafficReviews.weightWork
        }
        if hasNewSchedule || !changes.isEmpty { publish(app, version: step.version, in: &step) }
        return changes.count <= TrafficReviews.weightsPerReviewMax
    }

    /// A joining node has only some instances, so it logs all problems when it has joined.
    mutating func logSplitProblems(in step: inout Step) {
        for key in registry.traffic.splitProblems.keys.sorted(by: { $0.packed.precedes($1.packed) })
        {
            logSplitProblems(of: key, except: nil, in: &step)
        }
    }

    private mutating func logSplitProblems(
        of app: AppKey, except known: SplitProblems?, in step: inout Step
    ) {
        guard let problems = registry.traffic.splitProblems[app], problems != known else { return }
        let old = known?.texts ?? []
        let news = problems.texts.filter { !old.contains($0) }.joined(separator: "; ")
        if !news.isEmpty { step.log(.splitProblem(app, news), about: app, cause: news) }
    }

    /// The schedule follows from the zones' capacities, and the unit of the weights from the
    /// schedule. Nothing follows from the weights, so the review after this one finds no change.
    private mutating func outdatedWeights(
        in app: AppIndex, _ exclusions: Exclusions, in step: inout Step
    ) -> (changes: [(slot: Slot, weight: ShapedWeight?)], hasNewSchedule: Bool) {
        let (zones, shaping) = (registry.apps[Int(app)].zones, registry.apps[Int(app)].shaping)
        guard let shaping else {
            registry.setWeightUnit(AppShape.units[0], scale: nil, of: app)
            let shaped = zones.lazy.flatMap(\.members).filter { $0.instance.shapedWeight != nil }
            return (shaped.map { ($0.slot, nil) }, registry.take(nil, for: app))
        }
        let shape = AppShape(zones, shaping, exclusions, at: step.wall)
        if shape.isWarming, let wait = shaping.warmUp?.timeToNextTick(from: step.wall) {
            reviews.plan(app, in: wait, from: step.now)
        }
        let hasNewSchedule = registry.take(shape, for: app)
        let (unit, weights) = shape.weights(under: registry.apps[Int(app)].schedule)
        let scale = shape.scale(of: weights, unit: unit)
        registry.setWeightUnit(unit, scale: scale, of: app)
        return (shape.changes(to: weights, scale), hasNewSchedule)
    }

    @inline(__always)
    mutating func provisionalWeight(
        of draft: Instance.Draft, in app: AppIndex, _ step: borrowing Step
    )
        -> ShapedWeight?
    {
        registry.apps[Int(app)].shaping?.provisionalWeight(
            of: draft, unit: Int64(registry.apps[Int(app)].weightUnit),
            scale: registry.apps[Int(app)].weightScale, at: step.wall)
    }
}
