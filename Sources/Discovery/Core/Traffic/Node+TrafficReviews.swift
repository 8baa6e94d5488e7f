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
        } else if registry.apps[index].shaping != nil {
            reviews.add(app, instanceCount: registry.apps[index].instanceCount, at: now)
        } else if !registry.traffic.rules.evacuations.isEmpty,
            !registry.apps[index].exemptions.isEmpty
                || !registry.apps[index].zones.contains(where: { $0.healthy.count > 0 })
        {
            reviews.add(app)
        }
    }

    /// Called before readers are served, so that a traffic rule never shows them an empty app.
    /// `work`: how much of `TrafficReviews.workPerStep` is left.
    mutating func reviewTraffic(work: inout Int, in step: inout Step) {
        for app in reviews.takeUrgent() {
            review(app, commitsMin: TrafficReviews.urgentCommitsMin, &work, in: &step)
        }
        // An urgent review may have queued its own app again.
        _ = reviews.takeUrgent()
        while work > 0, case let apps = reviews.next(appCount: registry.apps.count), !apps.isEmpty {
            for app in apps { review(app, commitsMin: 1, &work, in: &step) }
        }
    }

    private mutating func review(
        _ app: AppIndex, commitsMin: Int, _ work: inout Int, in step: inout Step
    ) {
        work -= TrafficReviews.appWork
        if registry.isVacant(app) { return }
        let count = max(commitsMin, work / TrafficReviews.commitWork)
        steer(app, in: &step)
        let exclusions = Exclusions(
            of: registry.apps[Int(app)].key, registry.traffic.rules.evacuations,
            registry.apps[Int(app)].shaping?.split, in: registry.apps[Int(app)].zones)
        let changes = outdated(in: app, exclusions)
        recordExemptions(of: app, exclusions.exemptions, moving: changes, in: &step)
        registry.exempt(app, from: exclusions.exemptions)
        work -= registry.apps[Int(app)].instanceCount * TrafficReviews.instanceWork
        for (slot, rule) in changes.prefix(count) {
            commit(.exclusion(rule), to: slot, in: &step)
            work -= TrafficReviews.commitWork
        }
        let isWeighed = reweigh(app, exclusions, &work, in: &step)
        if changes.count > count || !isWeighed { reviews.add(app) }
    }

    /// An exemption that moves no instance comes or goes with its rule, which has its own event. A
    /// joining node has only some instances, so its exemptions are no news.
    private mutating func recordExemptions(
        of app: AppIndex, _ new: [InstanceKey], moving changes: [(slot: Slot, rule: InstanceKey?)],
        in step: inout Step
    ) {
        let old = registry.apps[Int(app)].exemptions
        if old == new || isJoining { return }
        let key = OperatorRule.Subject.split(registry.apps[Int(app)].key).key.instance
        for rule in old + new where old.contains(rule) != new.contains(rule) {
            let begins = new.contains(rule)
            guard
                changes.contains(where: { rule == (begins ? registry[$0.slot].exclusion : $0.rule) }
                ),
                let entry = registry.traffic.rules[rule]
            else { continue }
            step.record(
                begins ? .exempted : .exemptionEnded, key, version: entry.record.version,
                text: Event.text(entry.subject.name))
        }
    }

    /// Instances that will take traffic are first, so the app is not empty in between.
    private mutating func outdated(in app: AppIndex, _ exclusions: Exclusions)
        -> [(slot: Slot, rule: InstanceKey?)]
    {
        guard registry.traffic.isExcluding || registry.apps[Int(app)].shaping?.split != nil else {
            return []
        }
        var (returning, others): ([(Slot, InstanceKey?)], [(Slot, InstanceKey?)]) = ([], [])
        for group in registry.apps[Int(app)].zones {
            let exclusion = exclusions.finder(in: group.name)
            for member in group.members {
                let (instance, rule) = (member.instance, exclusion(member.instance))
                if instance.exclusion == rule {
                    guard rule != nil, legacy.marksDrains, LegacyPeers.lacksMark(instance) else {
                        continue
                    }
                }
                if rule == nil, returning.count < TrafficReviews.urgentCommitsMin,
                    instance.standing.isUp
                {
                    returning.append((member.slot, nil))
                } else {
                    others.append((member.slot, rule))
                }
            }
        }
        return returning + others
    }

    /// Whether all traffic rules, and all changes of liveness, have taken effect.
    package var isTrafficSettled: Bool {
        reviews.isEmpty && previews.isEmpty && leases.regraded.isEmpty && !livenessSweep.isRunning
    }

    package func trafficRules(of app: AppKey? = nil, at now: Moment) -> TrafficListing {
        registry.trafficListing(of: app, at: now)
    }
}
