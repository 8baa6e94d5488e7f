/// Keeps the schedules of apps, and the exclusions and weights of their instances, in step with the
/// rules.
extension Node {
    mutating func steer(_ app: AppIndex, in step: inout Step) {
        if registry.steer(app) { publish(app, version: step.version, in: &step) }
    }

    /// Called when an app has changed. An app that has neither a split nor a warm-up, is not exempt
    /// and has a healthy instance needs no review: each new instance comes with its condition.
    @inline(__always)
    mutating func noteTrafficChange(of app: AppIndex, at now: Instant) {
        if registry.traffic.isExcluding || registry.apps[Int(app)].shaping != nil {
            queueReview(of: app, at: now)
        }
    }

    private mutating func queueReview(of app: AppIndex, at now: Instant) {
        let index = Int(app)
        if registry.apps[index].count(in: nil, InstanceStatus.up.mask) == 0,
            registry.apps[index].zones.contains(where: { $0.excludedCount > 0 })
        {
            reviews.addUrgent(app)
        } else if needsReviewAtEachChange(app) {
            reviews.addChanged(app, at: now)
        }
    }

    private mutating func needsReviewAtEachChange(_ app: AppIndex) -> Bool {
        let index = Int(app)
        if registry.apps[index].shaping != nil { return true }
        return !registry.traffic.rules.evacuations.isEmpty
            && (!registry.apps[index].exemptions.isEmpty
                || !registry.apps[index].zones.contains { $0.healthy.count > 0 })
    }

    /// Called before readers are served, so that a traffic rule never shows them an empty app.
    /// `work`: how much of `TrafficReviews.workPerStep` is left.
    mutating func reviewTraffic(work: inout Int, in step: inout Step) {
        let begin = reviews.workDone
        let end = begin + min(work, reviews.sliceWork)
        reviewUrgentApps(in: &step)
        while reviews.workDone < end, case let apps = reviews.next(appCount: registry.apps.count),
            !apps.isEmpty
        {
            for app in apps { review(app, in: &step) }
        }
        reviewUrgentApps(in: &step)
        work -= reviews.workDone - begin
    }

    private mutating func reviewUrgentApps(in step: inout Step) {
        for app in reviews.takeUrgent() { review(app, isUrgent: true, in: &step) }
    }

    /// Does one slice of the app's review, which is all of it for a small app.
    ///
    /// The review is out of `reviews.states` while it runs, so `noteChange` cannot reach it. It
    /// misses nothing: it alone commits meanwhile, and `Change.isOfReview` exempts its commits.
    private mutating func review(_ app: AppIndex, isUrgent: Bool = false, in step: inout Step) {
        reviews.workDone += TrafficReviews.appWork
        if registry.isVacant(app) { return reviews.states[app] = nil }
        steer(app, in: &step)
        // A pass that is under way follows a plan from before the cause.
        if isUrgent { reviews.states[app]?.abandonPass() }
        guard var review = takeReview(of: app, at: step.wall) else { return }
        let size = reviews.sliceSize + review.takeChangeCount()
        if review.pass == nil {
            file(isUrgent ? .max : size, of: &review, app)
            if review.unfiled.isEmpty { plan(&review, app, in: &step) }
        }
        let hasPlan = review.pass != nil
        let isNews = carryOut(
            isUrgent ? TrafficReviews.urgentSize : size, of: &review, app, isUrgent: isUrgent,
            in: &step)
        let isCarriedOut = hasPlan && review.pass == nil
        if !isCarriedOut || keepsReview(app) {
            if !review.isFinished { reviews.add(app) }
            reviews.states[app] = review
        }
        if isNews { publish(app, version: step.version, in: &step) }
    }

    /// A very large app with excluded instances stays filed, so that an urgent review is short.
    private mutating func keepsReview(_ app: AppIndex) -> Bool {
        let count = registry.apps[Int(app)].instanceCount
        if count >= reviews.keptInstancesMin, needsReviewAtEachChange(app) { return true }
        return count > TrafficReviews.urgentSize
            && registry.apps[Int(app)].zones.contains { $0.excludedCount > 0 }
    }

    /// Nil if no rule concerns the app, and none has left anything behind.
    private mutating func takeReview(of app: AppIndex, at wall: WallTime) -> AppReview? {
        let (held, generation) = (registry.apps[Int(app)], reviews.generation)
        if var review = reviews.states.removeValue(forKey: app), review.app == held.key {
            // A pass ends as it was planned. The rules may have changed, so a review follows.
            if review.pass != nil {
                reviews.add(app)
                return review
            }
            if review.catchUp(with: held.shaping, generation: generation, at: wall) {
                return review
            }
        }
        guard
            held.shaping != nil || held.weighting != nil || !held.exemptions.isEmpty
                || held.staged != nil || registry.traffic.isExcluding
        else { return nil }
        return AppReview(
            of: held.key, held.zones, held.shaping, registry.traffic.rules.evacuations,
            generation: generation, at: wall)
    }

    private mutating func file(_ count: Int, of review: inout AppReview, _ app: AppIndex) {
        for _ in 0..<count {
            guard let slot = review.unfiled.popLast() else { return }
            let key = cohortKey(of: slot, review, app)
            review.index.file(slot, under: key)
        }
    }

    /// Nil unless a zone of the app has the slot's instance.
    private mutating func cohortKey(of slot: Slot, _ review: borrowing AppReview, _ app: AppIndex)
        -> CohortIndex.Key?
    {
        reviews.workDone += TrafficReviews.instanceWork
        let held = registry.slots[Int(slot)]
        guard let instance = held.instance, held.app == app, !instance.isUnlisted else {
            return nil
        }
        let zone = instance.key.packed.copy(instance.key.zone)
        return CohortIndex.Key(
            zone: zone,
            cohort: Cohort(
                of: instance, in: zone, review.shaping, review.exclusions, at: review.wall),
            exclusion: instance.exclusion, weight: instance.shapedWeight,
            lacksMark: bilibili.marksDrains && instance.exclusion != nil
                && BilibiliPeers.lacksMark(instance))
    }

    private mutating func plan(_ review: inout AppReview, _ app: AppIndex, in step: inout Step) {
        reviews.workDone += review.index.groupCount * TrafficReviews.instanceWork
        let plan = AppPlan(review.index.zones, review.shaping, review.exclusions) {
            registry.traffic.schedule(of: review.app, $0)
        }
        let outdated = review.begin(plan, at: step.now)
        recordExemptions(of: app, plan.exclusions, moving: outdated, in: &step)
        registry.exempt(app, from: plan.exclusions.exemptions)
        if let end = review.postponedUntil { reviews.plan(app, in: end - step.now, from: step.now) }
        if plan.shape?.isWarming == true,
            let wait = review.shaping?.warmUp?.timeToNextTick(from: step.wall)
        {
            reviews.plan(app, in: wait, from: step.now)
        }
    }

    /// Commits a slice of the pass. Readers see nothing of a pass until its last slice, unless
    /// they would see an empty app. Returns whether the caller has to publish the app.
    private mutating func carryOut(
        _ count: Int, of review: inout AppReview, _ app: AppIndex, isUrgent: Bool,
        in step: inout Step
    ) -> Bool {
        guard var pass = review.pass.take() else { return false }
        if pass.pending.count > count, !isUrgent { registry.beginStaging(app) }
        for _ in 0..<count {
            guard let slot = pass.pending.popLast() else { break }
            if apply(pass.plan, to: slot, review, app, in: &step) { pass.hasChanges = true }
            review.unfiled.append(slot)
        }
        if !pass.pending.isEmpty { review.pass = pass }
        guard review.pass == nil || isUrgent else { return false }
        let known = registry.traffic.splitProblems[review.app]
        let isNews = registry.show(pass.plan.weighting, in: app)
        if !isJoining { logSplitProblems(of: review.app, except: known, in: &step) }
        return isNews || pass.hasChanges
    }

    /// Returns whether the instance has changed.
    private mutating func apply(
        _ plan: AppPlan, to slot: Slot, _ review: borrowing AppReview, _ app: AppIndex,
        in step: inout Step
    ) -> Bool {
        guard var key = cohortKey(of: slot, review, app) else { return false }
        let rule = plan.exclusions.rule(excluding: key.cohort)
        let moves = rule != key.exclusion || key.lacksMark
        if moves {
            commit(.exclusion(rule), to: slot, in: &step)
            reviews.workDone += TrafficReviews.commitWork
            // The end of an exclusion may have started a warm-up.
            if rule == nil, let new = cohortKey(of: slot, review, app) { key = new }
        }
        let weight = plan.weight(of: key.cohort, in: key.zone)
        if weight == key.weight { return moves }
        commit(.weight(weight), to: slot, in: &step)
        reviews.workDone += TrafficReviews.commitWork
        return true
    }

    /// An exemption that moves no instance comes or goes with its rule, which has its own event. A
    /// joining node has only some instances, so its exemptions are no news.
    private mutating func recordExemptions(
        of app: AppIndex, _ exclusions: Exclusions, moving outdated: [CohortIndex.Key],
        in step: inout Step
    ) {
        let (old, new) = (registry.apps[Int(app)].exemptions, exclusions.exemptions)
        if old == new || isJoining { return }
        let key = OperatorRule.Subject.split(registry.apps[Int(app)].key).key.instance
        for rule in old + new where old.contains(rule) != new.contains(rule) {
            let begins = new.contains(rule)
            let moves = outdated.contains {
                let planned = exclusions.rule(excluding: $0.cohort)
                return planned != $0.exclusion && rule == (begins ? $0.exclusion : planned)
            }
            guard moves, let entry = registry.traffic.rules[rule] else { continue }
            step.record(
                begins ? .exempted : .exemptionEnded, key, version: entry.record.version,
                text: Event.text(entry.subject.name))
        }
    }

    /// Whether all traffic rules, and all changes of liveness, have taken effect.
    package var isTrafficSettled: Bool {
        reviews.isEmpty && previews.isEmpty && leases.regraded.isEmpty && !livenessSweep.isRunning
    }

    package func trafficRules(of app: AppKey? = nil, at now: Moment) -> TrafficListing {
        let maintenances = protocolRules.machines.maintenances(of: app, registry)
        return registry.trafficListing(of: app, maintenances: maintenances, at: now)
    }
}
