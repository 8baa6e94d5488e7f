/// Deltas: what has changed in a list since a cursor.
extension Registry {
    /// The present cursor of a list.
    func cursor(of app: AppIndex, zone: [UInt8]?, statuses: UInt8) -> Cursor {
        let name = apps[Int(app)].key.packed + [statuses] + (zone ?? [])
        return Cursor(
            list: ByteHash.join(nodeID, ByteHash.common.wide(name.span)),
            change: apps[Int(app)].lastChange)
    }

    /// Whether a delta can start from this change of the app.
    @inline(__always)
    func hasDeltaLog(of app: AppIndex, since change: UInt64) -> Bool {
        apps[Int(app)].hasDeltaLog(since: change)
            && change <= apps[Int(app)].lastChange
    }

    /// Takes time only for the changes, however large the app is. Needs `hasDeltaLog`.
    func makeDelta(
        _ app: AppIndex, since change: UInt64, zone: [UInt8]?, statuses: UInt8, at now: Instant
    ) -> AppView {
        let application = apps[Int(app)]
        let cursor = cursor(of: app, zone: zone, statuses: statuses)
        let (keys, hasSchedule) = application.deltaLog?.changes(after: change) ?? ([], false)
        var delta = Delta(base: Cursor(list: cursor.list, change: change), hasSchedule: hasSchedule)
        // Never 0, which is an empty list.
        var byteCount = 100
        for key in keys where zone?.elementsEqual(key.packed[key.zone.range]) != false {
            let held = find(key.packed.span).map { slots[Int($0)] }
            if let held, let instance = held.instance, !instance.isUnlisted,
                instance.status.mask & statuses != 0
            {
                delta.changed.append(
                    RegistryView.Row(instance: instance, renewed: held.renewed))
                byteCount += instance.byteCount
            } else {
                delta.removed.append(key)
                byteCount += key.packed.count
            }
        }
        return AppView(
            app: application.key, latest: application.latest(in: zone), zones: [], env: nil,
            schedule: application.schedule, filter: zone, statuses: statuses, made: now,
            byteCount: byteCount, cursor: cursor, delta: delta,
            attachment: makeAttachment?(keys.count))
    }
}
