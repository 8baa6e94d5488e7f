/// How a start takes in what this node has written before.
///
/// The rows go through the same merge as records of other nodes. Whoever asks finds the instances
/// at once, and each has one lease to renew.
extension Node {
    /// Older instances are left out: the other nodes may have forgotten by then that some of them
    /// were evicted. Permanent instances have no such limit.
    package static let awayMax = 10 * Duration.minute

    /// Takes in the rows of the store. Nil: whatever it may hold is replaced.
    mutating func restore(_ stored: Transaction?, at now: Moment) {
        guard let stored else { return saving.startsOver = true }
        restore(stored.events)
        // A start with a hundred thousand instances is no event.
        isLearning = true
        defer { isLearning = false }
        let away = now.wall.subtractingSaturated(stored.time)
        // A store that is read late adds only dead instances to a node that knows all living ones.
        let isComplete = hasStarted && cluster.completeFrom <= now.monotonic
        let takesInstances = away <= Node.awayMax && !isComplete
        var restored = 0
        for index in Node.mergeOrder(of: stored.rows) {
            guard let record = record(of: stored.rows[index], away: away, at: now) else { continue }
            if let state = record.state, !takesInstances,
                declarations(of: record.key, state.content).lifetime != .permanent
            {
                if away < settings.protectionCeiling { keepLapsed(record, at: now.monotonic) }
                continue
            }
            // Merging an eviction is about an instance that is here.
            if record.kind == .evicted {
                if registry.holds(record.key) { continue }
                evictions.bury(
                    record.key, version: record.version, age: record.silence, at: now.monotonic)
                guard let state = record.lapsed?.state else { continue }
                keepLapsed(
                    Record(key: record.key, version: record.version, kind: .instance(state)),
                    at: now.monotonic)
            } else if case .taken = merge(record, at: now), record.state != nil {
                restored += 1
            }
        }
        // Before the start, what was restored need not be written. Later it must be, because the
        // transaction under way may hold older records of the same keys.
        if !hasStarted {
            _ = registry.drains.changes.take() + registry.changes.take()
            _ = cancels.changes.take() + evictions.changes.take()
        }
        for key in stored.rows.lazy.map(\.key) where !registry.holds(key) {
            if row(of: key, at: now).record == nil { saving.append(key, since: now.monotonic) }
        }
        // A store that was killed while it was filled holds too little to answer from.
        saving.hasRestoredAll = takesInstances && restored > 0 && stored.missing <= restored / 20
        if saving.hasRestoredAll { protectedUntil = nil }
        effects.append(.note(.restored(instances: restored, away: away)))
    }

    /// Drains come first, so that a drained instance is never shown without its drain. Removed
    /// instances come last: if there are too many to remember, the node takes no old instance.
    private static func mergeOrder(of rows: [Transaction.Row]) -> [Int] {
        var (drains, instances, removed): ([Int], [Int], [Int]) = ([], [], [])
        for index in rows.indices {
            if rows[index].key.isDrain {
                drains.append(index)
            } else if case .instance = rows[index].record?.kind {
                instances.append(index)
            } else {
                removed.append(index)
            }
        }
        // Tombstones end in the order in which they are buried.
        removed.sort { rows[$0].heard ?? .min < rows[$1].heard ?? .min }
        return drains + instances + removed
    }

    /// Puts the stored events before those that have happened since the start.
    private mutating func restore(_ stored: [Event]) {
        let (own, unsaved) = (events.events(from: 0), events.total - saving.eventCount)
        events = EventRing()
        for event in stored + own { events.append(event) }
        saving.eventCount = max(0, events.total - unsaved)
    }

    /// The record of a row, with the time since its client was heard of.
    private func record(of row: Transaction.Row, away: Int64, at now: Moment) -> Record? {
        guard var record = row.record else { return nil }
        // The row was written at some time before the node went away.
        if var state = record.state, state.health != nil || state.silenceReport != nil {
            state.healthAge = Duration.day
            if let report = state.silenceReport {
                let age = now.wall.subtractingSaturated(report.health.since)
                state.silenceReport?.age = max(report.age, age)
            }
            record.kind = .instance(state)
        }
        if away < 0 {
            // The clock was set back: how old the row is cannot be known. A drain begins again.
            record.silence = row.key.isDrain ? 0 : Node.awayMax
        } else if let heard = row.heard {
            record.silence = max(0, now.wall.subtractingSaturated(heard))
        } else {
            // The client had renewed within this time when the store was last told the time.
            record.silence = away.addingSaturated(settings.overdueAfter)
        }
        return record
    }
}
