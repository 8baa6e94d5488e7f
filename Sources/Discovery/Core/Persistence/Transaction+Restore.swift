/// Reads the rows of a store as the records that a peer would send.
extension Transaction {
    /// Older instances are left out: peers may have forgotten by then that some of them were
    /// evicted. Permanent instances have no such limit.
    package static let awayMax = 10 * TimeSpan.minute

    /// Drains and operator actions come first, so that no instance is ever shown without them.
    /// Removed instances come last: if there are too many to keep, the node takes no old instance.
    var mergeOrder: [Int] {
        var (drains, instances, removed): ([Int], [Int], [Int]) = ([], [], [])
        for index in rows.indices {
            if rows[index].key.isRule {
                drains.append(index)
            } else if case .instance = rows[index].record?.kind {
                instances.append(index)
            } else {
                removed.append(index)
            }
        }
        // Tombstones end in the order in which they are added.
        removed.sort { rows[$0].heard ?? .min < rows[$1].heard ?? .min }
        return drains + instances + removed
    }

    /// The tombstone of a permanent instance and an ended traffic rule age only while the node
    /// runs, so that a whole cluster can return after any time. Nil if the row has aged as usual.
    func pausedAge(of row: Row, at wall: WallTime) -> TimeSpan? {
        let length = row.record?.isLasting == true ? TimeSpan.zero : row.record?.trafficRule?.length
        guard wall - time > Self.absenceMin, let length, let heard = row.heard,
            wall - heard > length
        else { return nil }
        return max(length, time - heard)
    }

    /// The record of a row, with the ages that it has at `wall`.
    func record(at index: Int, overdueAfter: TimeSpan, wall: WallTime) -> Record? {
        let (row, away) = (rows[index], wall - time)
        guard var record = row.record else { return nil }
        if row.key.isRule || row.heard == nil || away < .zero { record.isAgeEstimated = true }
        // The row was written at some time before the node went away.
        if var state = record.state,
            state.health != nil || state.timeoutReport != nil || !state.heartbeatAges.isEmpty
                || state.crash != nil
        {
            (state.healthAge, state.heartbeatAges) = (TimeSpan.day, [])
            state.crash?.age = max(.zero, away)
            if let report = state.timeoutReport {
                let age = wall - report.health.since.time
                state.timeoutReport?.age = max(report.age, age)
            }
            record.kind = .instance(state)
        }
        if away < .zero, row.key.isTrafficRule || row.key.isOfMachine {
            // No operator action may begin again, and no machine's time-out may seem longer than it
            // was.
            record.age = max(.zero, time - (row.heard ?? time))
        } else if away < .zero {
            // The clock was set back: how old the row is cannot be known. A drain begins again.
            record.age = row.key.isDrain ? .zero : Self.awayMax
        } else if let heard = row.heard {
            record.age = pausedAge(of: row, at: wall) ?? max(.zero, wall - heard)
        } else {
            // The client had renewed within this time when the store was last sent the time.
            record.age = away.addingSaturated(overdueAfter)
        }
        return record
    }
}
