/// Keeps the schedules of apps, and the evacuations of their instances, in step with the rules.
extension Node {
    mutating func steer(_ app: AppIndex, in step: inout Step) {
        if registry.steer(app) { publish(app, version: step.version, in: &step) }
    }

    /// Called when an app has changed while an evacuation is in force. An app that is not exempt
    /// and has a healthy instance needs no review: each new instance comes with its condition.
    mutating func noteEvacuatedChange(of app: AppIndex) {
        let index = Int(app)
        if registry.apps[index].count(in: nil, InstanceStatus.up.mask) == 0 {
            reviews.addUrgent(app)
        } else if !registry.apps[index].exemptions.isEmpty
            || !registry.apps[index].zones.contains(where: { $0.healthy.count > 0 })
        {
            reviews.add(app)
        }
    }

    /// Called before readers are served, so that an evacuation never shows them an empty app.
    /// `work`: how much of `TrafficReviews.workPerStep` is left.
    mutating func reviewTraffic(work: Int, in step: inout Step) {
        var work = work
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
        let exemptions = registry.traffic.rules.evacuations.exemptions(
            registry.apps[Int(app)].key, in: registry.apps[Int(app)].zones)
        registry.exempt(app, from: exemptions)
        let changes = outdated(in: app)
        work -= registry.apps[Int(app)].instanceCount * TrafficReviews.instanceWork
        for (slot, evacuation) in changes.prefix(count) {
            commit(.evacuation(evacuation), to: slot, in: &step)
            work -= TrafficReviews.commitWork
        }
        if changes.count > count { reviews.add(app) }
    }

    /// Instances that will take traffic are first, so the app is not empty in between.
    private mutating func outdated(in app: AppIndex) -> [(slot: Slot, evacuation: InstanceKey?)] {
        guard registry.traffic.isEvacuating else { return [] }
        let evacuations = registry.traffic.rules.evacuations
        let (held, marksDrains) = (registry.apps[Int(app)], legacy.marksDrains)
        var (returning, others): ([(Slot, InstanceKey?)], [(Slot, InstanceKey?)]) = ([], [])
        evacuations.forEachMember(of: held.key, in: held.zones, exemptions: held.exemptions) {
            member, evacuation in
            let instance = member.instance
            if instance.evacuation == evacuation {
                guard evacuation != nil, marksDrains, LegacyPeers.lacksMark(instance) else {
                    return
                }
            }
            if evacuation == nil, returning.count < TrafficReviews.urgentCommitsMin,
                instance.isUpUnlessEvacuated
            {
                returning.append((member.slot, nil))
            } else {
                others.append((member.slot, evacuation))
            }
        }
        return returning + others
    }

    /// Whether all traffic rules, and all changes of liveness, have taken effect.
    package var isTrafficSettled: Bool {
        reviews.isEmpty && previews.isEmpty && leases.regraded.isEmpty && livenessSweep == nil
    }

    package func trafficRules(of app: AppKey? = nil, at now: Moment) -> TrafficListing {
        registry.trafficListing(of: app, at: now)
    }
}
