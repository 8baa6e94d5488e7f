/// All records and events of a node at one moment, for a backup.
///
/// Taking a snapshot copies nothing: it shares the node's arrays until the node changes them. Any
/// thread may read it.
package struct Snapshot: Sendable {
    private let records: StoredRecords
    private let overdueAfter: TimeSpan
    private let ring: EventRing
    private let now: Instant
    /// As in `Transaction`.
    package let time: WallTime
    package var missing: Int

    init(_ records: RecordSource, events: EventRing, holdsAll: Bool, at moment: Moment) {
        (self.records, overdueAfter) = (records.stored, records.leases.settings.overdueAfter)
        (ring, now, time, missing) = (events, moment.monotonic, moment.wall, holdsAll ? 0 : .max)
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
        for key in records.keysWithoutInstance {
            try add(records.recordWithoutInstance(of: key, at: now))
        }
        for (index, entry) in records.slots.enumerated() {
            try add(entry.instance.map { records.record(of: $0, at: Slot(UInt32(index)), now) })
        }
    }
}
