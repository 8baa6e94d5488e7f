import DiscoveryCore

/// What a machine's disk holds of its node. It outlives the process.
struct Disk {
    private var time: WallTime?
    private var rows: [InstanceKey: Transaction.Row] = [:]

    mutating func write(_ transaction: Transaction) {
        time = transaction.time
        if transaction.startsOver { rows = [:] }
        for row in transaction.rows { rows[row.key] = row.record == nil ? nil : row }
    }

    /// What the next start reads; nil if nothing was written.
    var stored: Transaction? {
        time.map { time in
            // A dictionary has another order in each run.
            let sorted = rows.values.sorted {
                $0.key.packed.lexicographicallyPrecedes($1.key.packed)
            }
            return Transaction(time: time, rows: sorted)
        }
    }
}
