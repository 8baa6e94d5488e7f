import DiscoveryCore
import TestSupport

/// A node with a store that writes everything at once.
final class StoredNode {
    let node: TestNode
    private(set) var rows: [InstanceKey: Transaction.Row] = [:]
    private(set) var time: WallTime = 0
    private(set) var missing = 0
    private var written = 0

    /// `before`: what the store held; nil for a new one. `missing`: how many records it
    /// lacked, if that is not what the node has written.
    init(
        after before: StoredNode? = nil, away: TimeSpan = 0, clockStep: TimeSpan = 0,
        missing: Int? = nil, startupProtection: TimeSpan? = nil
    ) {
        var now = TestNode.start
        if let before {
            now.wall = before.node.now.wall + away + clockStep
            // The machine was restarted too.
            now.monotonic = Instant(after: .hour)
            rows = before.rows
            time = before.time
        }
        node = TestNode(at: now) {
            $0.hasStore = true
            if let startupProtection { $0.startupProtection = startupProtection }
        }
        var stored = before.map { _ in Transaction(time: time, rows: Array(rows.values)) }
        stored?.missing = missing ?? before?.missing ?? 0
        var batch = Batch()
        batch.inputs += [.restored(stored), .started]
        node.step(batch)
        write()
    }

    /// Lets the store write until nothing is left.
    func write() {
        while written < node.saves.count {
            let transaction = node.saves[written]
            written += 1
            time = transaction.time
            missing = transaction.missing
            if transaction.startsOver { rows = [:] }
            for row in transaction.rows { rows[row.key] = row.record == nil ? nil : row }
            var batch = Batch()
            batch.inputs.append(.saved(isEmpty: false))
            node.step(batch)
        }
    }

    func wait(_ duration: TimeSpan) {
        let end = node.now.monotonic + duration
        while node.now.monotonic < end {
            node.wait(min(TimeSpan.second, end - node.now.monotonic))
            write()
        }
    }
}
