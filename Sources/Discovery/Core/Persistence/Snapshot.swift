/// All records and events of a node at one moment, for a backup.
///
/// Taking a snapshot copies nothing: it shares the node's arrays until the node changes them. It
/// leaves out the registry's indices and views, which would be copied or kept alive for nothing.
/// Any thread may read it.
package struct Snapshot: Sendable {
    private let slots: [Registry.Entry]
    private let origins: Origins
    private let rules: RuleTable
    private let amendments: [Slot: Amendment]
    private let orderVersions: [Slot: OrderVersions]
    private let heartbeats: Heartbeats
    private let checks: CheckTable
    private let openPorts: OpenPorts
    private let removals: Removals
    private let overdueAfter: Int64
    private let ring: EventRing
    private let now: Instant
    /// As in `Transaction`.
    package let time: Int64
    package var missing: Int

    init(_ records: RecordSource, events: EventRing, holdsAll: Bool, at moment: Moment) {
        let registry = records.registry
        (slots, origins) = (registry.slots, registry.origins)
        (amendments, checks, removals) = (registry.amendments, records.checks, records.removals)
        (orderVersions, rules) = (registry.orderVersions, registry.traffic.rules)
        (heartbeats, overdueAfter) = (
            records.leases.heartbeats, records.leases.settings.overdueAfter
        )
        (ring, now, time) = (events, moment.instant, moment.wall)
        (openPorts, missing) = (records.openPorts, holdsAll ? 0 : .max)
    }

    /// The oldest first.
    package var events: [Event] { ring.events(from: 0) }

    /// Visits the rows that the node's store holds when it has caught up. A key may come twice;
    /// then the later row counts.
    package func forEachRow<Failure>(
        _ visit: (Transaction.Row) throws(Failure) -> Void
    ) throws(Failure) {
        func add(_ record: Record?) throws(Failure) {
            guard let record, !record.key.isOfNode else { return }
            try visit(Transaction.Row(record.unmarked, at: time, overdueAfter: overdueAfter))
        }
        for key in removals.evictedKeys { try add(removals.storedEviction(of: key, at: now)) }
        for key in removals.cancelledKeys { try add(removals.cancel(of: key, at: now)) }
        for entry in rules.all { try add(entry.record(at: now)) }
        for (index, entry) in slots.enumerated() {
            guard let instance = entry.instance else { continue }
            let slot = Slot(UInt32(index))
            var state = Record.State(
                instance, checks.entry(of: slot), amendments[slot], orderVersions[slot], at: now)
            state.openPort = openPorts[slot]
            try add(
                Record(
                    key: instance.key, version: instance.version, kind: .instance(state),
                    origin: origins[instance.origin], silence: heartbeats.age(of: slot, at: now)))
        }
    }
}
