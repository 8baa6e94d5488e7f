/// Limits on the number of instances, applications and held polls. Only deprecated keys set them.
extension Node {
    /// Returns a refusal if there is no room for one more instance. `app`: its application, if the
    /// registry knows it.
    mutating func refuseForCount(instanceOf app: UInt32?) -> Outcome? {
        if registry.instanceCount >= settings.instancesMax {
            return refuse("registry.instances_max", settings.instancesMax)
        }
        if registry.populatedCount < settings.appsMax { return nil }
        if let app, registry.applications[Int(app)].instanceCount > 0 { return nil }
        return refuse("registry.apps_max", settings.appsMax)
    }

    /// Returns a refusal if there is no room to hold a poll. Applications that are only waited for
    /// are counted apart from those with instances, so that polls cannot keep providers out.
    mutating func refuseForCount(pollOf apps: [PolledApp]) -> Outcome? {
        if waiterCount >= settings.waitersMax {
            return refuse("polls.waiters_max", settings.waitersMax)
        }
        let unknown = apps.count { $0.app == nil && !$0.isHidden }
        let waitedFor = registry.applicationCount - registry.populatedCount
        if unknown == 0 || waitedFor + unknown <= settings.appsMax { return nil }
        return refuse("registry.apps_max", settings.appsMax)
    }

    private mutating func refuse(_ key: String, _ limit: Int) -> Outcome {
        statistics.refusedForCount += 1
        return .refused(.overloaded, "this node has reached \(key), which is \(limit)")
    }
}
