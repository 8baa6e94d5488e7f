import DiscoveryCore

/// What a machine's disk holds of its node. It outlives the process.
struct Disk {
    private var time: WallTime?
    private var label: Transaction.Label?
    private(set) var rows: [InstanceKey: Transaction.Row] = [:]
    /// Whether the next transaction finds the store deleted.
    var isDoomed = false
    /// See `Input.storeLost`.
    var isLost = false

    /// Returns false if the store is empty instead.
    @discardableResult
    mutating func write(_ transaction: Transaction) -> Bool {
        if isDoomed {
            self = Disk()
            return false
        }
        (time, label) = (transaction.time, transaction.label)
        if transaction.isCaughtUp { isLost = false }
        if transaction.startsOver { rows = [:] }
        for row in transaction.rows { rows[row.key] = row.record == nil ? nil : row }
        return true
    }

    /// What the next start reads; nil if nothing was written.
    var stored: Transaction? {
        time.map { time in
            // A dictionary has another order in each run.
            let sorted = rows.values.sorted {
                $0.key.packed.lexicographicallyPrecedes($1.key.packed)
            }
            var stored = Transaction(time: time, rows: sorted)
            stored.label = label
            return stored
        }
    }
}
