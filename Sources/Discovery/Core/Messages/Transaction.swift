/// What a node hands to its store at once, and what it gets back from it at the next start.
package struct Transaction: Sendable {
    /// What the store holds of one key.
    package struct Row: Sendable {
        package var key: InstanceKey
        /// Nil if the node knows nothing of the key any more: the store deletes the row.
        package var record: Record?
        /// When the client was last heard of, or when the instance was cancelled or evicted. Nil
        /// for an instance that renews in time: its renewals are not written. Those of a machine
        /// are, because the time tells its own services from those of the next machine.
        package var heard: WallTime?

        package init(key: InstanceKey, record: Record?, heard: WallTime?) {
            self.key = key
            self.record = record
            self.heard = heard
        }

        /// The row of a record when this machine's clock shows `time`.
        init(_ record: Record, at time: WallTime, overdueAfter: TimeSpan) {
            let isInTime =
                record.state != nil && record.silence < overdueAfter && !record.key.isOfMachine
            let heard = time - record.silence
            var record = record
            record.silence = .zero
            self.init(key: record.key, record: record, heard: isInTime ? nil : heard)
        }
    }

    /// This machine's clock. The next start sees from it how long the node was
    /// away.
    package var time: WallTime
    package var rows: [Row]
    /// Roughly how many records the store lacks after this; the largest number if that cannot be
    /// known, because the node does not know all instances itself.
    package var missing = 0
    /// New events. At a start: all that are kept.
    package var events: [Event] = []
    /// Whether the store forgets everything else first, events too, because it has missed changes.
    package var startsOver: Bool

    package init(time: WallTime, rows: [Row] = [], startsOver: Bool = false) {
        self.time = time
        self.rows = rows
        self.startsOver = startsOver
    }
}
