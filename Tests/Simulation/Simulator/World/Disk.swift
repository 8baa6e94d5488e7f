import DiscoveryCore

/// What a machine's disk holds of its node. It outlives the process.
struct Disk {
    /// What a start finds.
    enum Fate: CaseIterable { case fresh, old, fromFuture, lost }

    private var missing = 0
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
        (time, label, missing) = (transaction.time, transaction.label, transaction.missing)
        if transaction.isCaughtUp { isLost = false }
        if transaction.startsOver { rows = [:] }
        for row in transaction.rows { rows[row.key] = row.record == nil ? nil : row }
        return true
    }

    mutating func suffer(_ fate: Fate) {
        switch fate {
        case .fresh: break
        case .old: time = time.map { $0 - 20 * TimeSpan.minute }
        case .fromFuture: time = time.map { $0 + 400 * TimeSpan.day }
        case .lost: self = Disk()
        }
    }

    /// What the next start reads; nil if nothing was written.
    var stored: Transaction? {
        time.map { time in
            // A dictionary has another order in each run.
            let sorted = rows.values.sorted {
                $0.key.packed.lexicographicallyPrecedes($1.key.packed)
            }
            var stored = Transaction(time: time, rows: sorted)
            (stored.label, stored.missing) = (label, missing)
            return stored
        }
    }
}
