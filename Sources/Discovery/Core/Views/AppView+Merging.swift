/// Shows apps whose names differ only in case as one, for protocols that ignore case. Such apps are
/// rare, so the view is made anew for each response, away from the node's queue.
extension AppView {
    /// Nil without views. If several views have a schedule, the first view's schedule applies.
    package static func merging(_ views: [AppView]) -> AppView? {
        guard views.count > 1 else { return views.first }
        return AppView(
            app: views[0].app, merging: views.flatMap { $0.zones.map(\.group) },
            latest: views[0].latest, schedule: views.lazy.compactMap(\.schedule).first,
            statuses: views[0].statuses)
    }

    fileprivate convenience init(
        app: AppKey, merging groups: [ZoneGroup], latest: Int64, schedule: ZoneSchedule?,
        statuses: UInt8
    ) {
        var merged: [[UInt8]: ZoneGroup] = [:]
        // One spelling may fail open, although another has healthy instances.
        let hasHealthy = groups.contains { $0.healthy.count > 0 }
        for group in groups {
            for member in group.members
            where !hasHealthy || member.instance.status != .up
                || member.instance.liveness == .healthy
            {
                merged[group.name, default: ZoneGroup(name: group.name)].insert(
                    member.instance, slot: member.slot)
            }
        }
        let zones = merged.values.sorted { $0.name.precedes($1.name) }
        self.init(
            app: app, latest: latest,
            zones: zones.map { Zone($0, statuses: statuses) { _ in .epoch } },
            env: nil, schedule: schedule, filter: nil, statuses: statuses, made: .min,
            byteCount: zones.reduce(0) { $0 + $1.byteCount })
    }
}

extension CatalogView {
    /// The instances of every status of the apps that are spelled like `key`.
    package func merging(spellingsOf key: AppKey) -> AppView {
        let folded = key.folded ?? key.packed
        let found = unsorted.filter {
            $0.key.packed.count == folded.count && $0.key.folded ?? $0.key.packed == folded
        }.sorted { $0.key.precedes(before: $1.key) }
        return AppView(
            app: key, merging: found.flatMap(\.zones), latest: latest,
            schedule: found.lazy.compactMap(\.schedule).first,
            statuses: InstanceStatus.up.mask | InstanceStatus.waiting.mask)
    }
}

extension AppKey {
    /// The packed key with the ASCII letters of its env and appid in lower case; nil if they have
    /// no capital.
    var folded: [UInt8]? {
        var folded = packed
        for index in env.range.lowerBound..<appid.range.upperBound
        where index != env.range.upperBound && packed[index] != packed[index].lowercased {
            folded[index] = packed[index].lowercased
        }
        return folded == packed ? nil : folded
    }
}
