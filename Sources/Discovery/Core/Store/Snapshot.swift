/// All records and events of a node at one moment, for a backup.
///
/// Taking a snapshot copies nothing: it shares the node's arrays until the node changes them. Any
/// thread may read it meanwhile.
package struct Snapshot: Sendable {
    private let slots: [Registry.Slot]
    private let origins: Origins
    private let leases: Leases
    private let checks: CheckTable
    private let drains: Drains
    private let cancels: Tombstones
    private let evictions: Tombstones
    private let lapsed: LapsedRecords
    private let amendments: [UInt32: Amendment]
    private let ring: EventRing
    private let overdueAfter: Int64
    /// Monotonic.
    private let moment: Int64
    /// As in `Transaction`.
    package let time: Int64
    package var missing: Int

    fileprivate init(of node: borrowing Node, at now: Moment) {
        (slots, origins) = (node.registry.slots, node.registry.origins)
        (leases, checks, drains) = (node.leases, node.checks, node.registry.drains)
        (cancels, evictions, ring) = (node.cancels, node.evictions, node.events)
        (lapsed, amendments) = (node.lapsed, node.amendments)
        (overdueAfter, moment) = (node.settings.overdueAfter, now.monotonic)
        time = now.wall
        missing = node.holdsAll(at: now.monotonic) ? 0 : .max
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
        for key in evictions.keys {
            try add(lapsed.completing(evictions.record(of: key, .evicted, at: moment)))
        }
        for key in cancels.keys { try add(cancels.record(of: key, .cancelled, at: moment)) }
        for key in drains.keys { try add(drains.record(of: key, at: moment)) }
        for (slot, held) in slots.enumerated() {
            guard let instance = held.instance else { continue }
            let silence = leases.silence(of: UInt32(slot), at: moment)
            let checked = checks.index(of: UInt32(slot)).map { checks[$0] }
            try add(
                Record(
                    instance, origin: origins[instance.origin], silence: silence, checked: checked,
                    amendment: amendments[UInt32(slot)], at: moment))
        }
    }
}

extension Node {
    /// `moment` is by this machine's clock, right or wrong, like the time of a transaction.
    package func snapshot(at moment: Moment) -> Snapshot {
        Snapshot(of: self, at: moment)
    }
}
